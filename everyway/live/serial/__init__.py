"""The oracle that needs no check: a concurrent schedule must end like some serial order of the same actors.

``contents.py`` reads what a schedule has changed in the servers, and ``calls.py`` counts an actor's mails and calls to
mocks. ``observer.py`` runs schedules and returns both. ``oracle.py`` and ``exact_oracle.py`` compare them, and
``search.py`` is ``Live.verify_serializable``.
"""
