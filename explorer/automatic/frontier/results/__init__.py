"""Builds what the reports read: the ``Frontier`` of a search, and its ``Progress`` while it runs."""
