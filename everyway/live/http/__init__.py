"""Fakes of outside services, which actors reach over HTTP."""
