"""Runs one check, in any process."""
