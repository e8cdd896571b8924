"""Symmetry reduction for the table engine."""
