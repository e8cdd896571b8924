"""``pytest --races``: races the requests of a project's existing tests. ``docs/applications/races.md`` is the manual.

1. ``frameworks/`` intercepts each request. Before it runs, ``recorder.py`` reads what has changed in the servers
   (``capture.py``, with ``viewing.py`` and ``tables.py``) and forks the process (``hunter.py``), so that the fork has
   the mocks and caches as the request found them. ``sqlite/`` has moved a suite on SQLite to those servers.
2. If the request wrote in a new way (``planning.py``), the fork waits for the end of the test. It then runs ``race.py``
   on a copy of PostgreSQL (``twin.py``), cut off from the test's descriptors (``isolation.py``).
3. ``anomalies.py`` compares each schedule with the serial orders, and ``findings.py`` names the causes.
4. All processes write to one ``ledger.py``. From it ``plugin.py`` makes the ``report.py``, less ``accepted.py``.
"""
