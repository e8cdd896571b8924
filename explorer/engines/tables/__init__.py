"""The table engine: states are rows of integers, and the model's results are cached in tables.

See ``docs/internals/engine.md``.

The tables:
    Start with ``transitions.py``: parts, lookups and moves. ``layout.py`` packs parts into rows. ``parts.py`` and
    ``protocol.py`` encode a protocol under its faults, ``shared.py`` a model with shared variables, whose sets and maps
    ``elements/`` tracks by element. ``links/`` lets the kernel compute the steps of links with many messages.

The work on a block of states (``worker.py``):
    ``steps.py`` and ``expansion.py`` find the steps, with ``observers.py`` for observers, and ``timeouts.py`` and
    ``livelocks.py``, ``retry_cycles.py``, ``numbered_cycles.py`` and ``due_timeouts.py`` for late timeouts.
    ``symmetry/`` checks symmetry and computes representatives, and
    ``properties.py`` evaluates properties, with ``caches/``. The inner loops are in ``kernel.c``.

The search:
    ``search.py`` expands blocks in an ``order.py`` and stores new states in ``states.py``. ``explored.py`` recovers
    paths and edges, ``verdicts.py`` builds the verdicts, and ``checkpoints/`` saves and resumes a search.
    ``quiescence.py`` shows that a depth limit has hidden no late timeout.
"""

from everyway.support.address_space import require_library

require_library("numpy")  # every module here imports it
