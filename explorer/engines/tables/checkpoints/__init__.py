"""Saving a table search, and resuming it."""
