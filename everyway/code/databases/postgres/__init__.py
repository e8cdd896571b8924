"""Runs a database adapter on a PostgreSQL server."""
