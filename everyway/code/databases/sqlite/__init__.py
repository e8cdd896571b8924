"""Runs a database adapter on SQLite."""
