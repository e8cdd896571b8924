"""New Python interpreters for the audit, each with its own hash seed and its own import of the application.

``transfer.py`` and ``pickling.py`` carry the actors there, ``pool.py`` starts the interpreters, and ``main.py`` is
their program. Each then serves as a fork server, so that a schedule costs no more in them than in forks of the test.
"""
