"""The automatic search: under which faults, and up to which sizes, each promise holds.

``climb.py`` runs the checks that ``plan.py`` chooses among the ``configurations.py`` that the ``axes.py`` span: the
``targets.py`` to decide, and ``samples.py`` of others. It skips what follows from the ``evidence.py`` so far and from
``inference.py``, and keeps to the budget of ``work.py``.
``reduced_plan.py`` chooses the checks of the reduced search, and ``diagram_policy.py`` those with decision diagrams.
``tasks.py`` runs one check in any process, always through ``decide``: ``cached_checker.py`` on the engine of
``shared_tables.py``, which reuses transition tables between checks, and ``engine_checks.py`` on the other engines.
``frontier.py`` builds the result, with the help of ``extent.py``, ``budgets.py`` and ``coverage.py``.
``novelty_bounds.py`` chooses the bounds of the novelty search, and ``novelty_schedule.py`` divides its work.
``journal.py`` stores results, so that a search can be resumed.
"""
