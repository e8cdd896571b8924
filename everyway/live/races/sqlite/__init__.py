"""Runs a suite that names SQLite on the private PostgreSQL, since races need a server with concurrent transactions.

``django.py`` and ``sqlalchemy.py`` redirect the connections, ``databases.py`` gives each file its database, and
``dialect.py`` imitates what tests most often rely on. ``rerun.py`` finds the tests that fail because of the switch.
"""
