"""The automatic search: under which faults, and up to which sizes, each promise holds.

Its terms:

- An *axis* is a setting that the search varies: a parameter, a kind of fault, or a bound.
- A *level* is a position on an axis, and has no other meaning here. A *configuration* has one level for each axis. The
  level of the bound on growing parts is kept apart, under the name ``rises``.
- The *table* has a row for each promise and a column for each kind of fault. A *cell* is a column's configuration, with
  one such fault, or else its entry in a row. It is *open* while it has no verdict.
- A *standing* is what is known about one promise: its row, its violations and its doubts (``explorer/conclusion/``).

Each part imports only those above it. ``README.md`` says where a new stage, axis or rule goes.

- ``space/``: the configurations at which a model can be checked, and which results carry over between them.
- ``checks/``: runs one check, in any process, and counts its work.
- ``knowledge/``: what the checks so far have shown.
- ``planning/``: chooses the next checks. Read its list of stages first.
- ``storage/``: the journal, from which a search is resumed.
- ``frontier.py``: the read-only result.
- ``ending.py``: the limits on time and work.
- ``agenda.py``: the waiting requests, and those that a result calls for.
- ``dispatcher.py``: submits them, and takes their results in order.
- ``climb.py``: the main loop, which connects the parts above.
- ``further.py``: repeats it in changed systems, such as with slow choices or fair repairs.
- ``smaller_checks.py``: runs its first stages beside a long single check, one check at a time.
- ``results/``: builds that result, and the progress of a running search. Reports see only these two values.
"""
