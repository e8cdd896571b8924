"""Finds a run of a model that matches logs.

``log_search.py`` is the search. ``printed.py`` parses logged values, and ``comparison.py`` compares them with the
model's.
"""
