"""A clinic on SQLAlchemy, with a bug in each service."""
