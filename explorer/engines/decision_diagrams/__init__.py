"""The diagram engine: symbolic saturation over multi-valued decision diagrams.

``docs/how-to/big-searches.md`` is its manual.

Sets and relations:
    ``kernel.c`` has the diagrams and saturation, ``mdd.py`` their Python interface, and ``counting.py`` exact counts.

The model:
    ``adapter.py`` reads the table engine's lookups, and ``events.py`` learns relations from them. ``order.py`` assigns
    the parts of a state to levels.

The search:
    ``space.py`` finds the reachable states, with ``timeouts.py`` for late timeouts. ``predicates.py`` evaluates
    properties, ``paths.py`` extracts counterexamples, and ``verdicts.py`` combines the two. ``search.py`` runs it all
    within the limits; start there.
"""
