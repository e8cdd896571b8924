"""Stores results, so that a search can be resumed."""
