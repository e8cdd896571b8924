"""The searches. All extend ``bounded_search.py``, and must agree with ``reference/`` (``disagreement.py``).

- ``tables/`` searches rows of integers. ``large/`` runs it on disk and on several processes, ``dead_messages/`` lets it
  visit fewer states, and ``distance.py`` computes each state's distance to a violation.
- ``decision_diagrams/`` searches sets of states.
- ``reduction/`` decides promises about nodes, with exact reductions.
- ``timed/`` searches zones of clock values.
- ``simulation/`` takes random walks.
"""
