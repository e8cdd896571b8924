"""Searches that choose their own checks, and run them with the engines of ``explorer/``.

- ``frontier/``: the automatic choice of bounds, which plain ``everyway check`` and ``climb`` use.
- ``novelty/``: a heuristic search for violations that lie too deep for an exhaustive one.
- ``rounds/``: samples runs with several terms, views or ballots, one round of messages at a time.
- ``mutation/``: mutation testing, which ``strength`` uses.
- ``side_checks.py``, ``growth_trial.py``: the smaller checks beside a long single check.
- ``link_work.py``: the work for links with many values, which the first two count against their budgets.
- ``code_states.py``: the count of local states by which production code is priced.
"""
