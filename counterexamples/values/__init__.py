"""Reads values from states and predicates.

``parts.py`` splits a state into named components. ``invocation.py`` calls a predicate to learn its ``scope.py``,
``comparison.py`` finds the conditions that decided it, and ``expressions.py`` formats them.
"""
