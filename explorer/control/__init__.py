"""Limits on a search, and the means of stopping it."""
