"""Checks that a model's code is pure and deterministic."""
