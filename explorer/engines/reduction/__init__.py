"""The reduced search: decides promises about nodes and observers exactly, with far fewer states.

It combines four reductions: dead messages, symmetry, covering and lazy steps. ``docs/internals/reductions.md``
states each one, its conditions, and why it is exact.

- ``search.py`` runs the attempts, validates their guesses, and gives the verdicts.
- ``conditions.py`` lists the systems, faults and promises to which the reductions apply.
- ``tables.py`` turns the protocol into integers, with ``budgets.py`` for faults and ``events.py`` for observers.
- ``node_bound.py`` applies a bound on the fields of nodes, and says why that is sound.
- ``symmetry.py`` renames these integers, and checks that the protocol is symmetric.
- ``judge.py`` evaluates a promise, and records what it reads.
- ``runs.py`` repeats a run of the search on the reference semantics.
- ``occurrences.py`` counts the kinds of steps that occurred, for the notices about what never happens.
- ``unhandled.py`` and ``read_tree.py`` save calls of handlers and of promises.
- ``kernel.c`` and its headers hold the search and the reductions; ``kernel.py`` calls them.
"""
