"""The table engine: states as rows of integers, and answers of the model as tables. ``docs/engine.md`` explains it.

What is known of a model:
    ``model.py`` has parts, looks at them, moves, and the layout of rows; start there. ``protocol.py`` says which looks
    and moves a protocol has under its faults, ``shared.py`` those of a model with shared variables.

The work on a block of states:
    ``worker.py`` does it. ``expansion.py`` finds the steps, with ``observing.py`` for observers and ``rounds.py`` for
    late timeouts. ``symmetry.py`` finds the rows that stand for others, ``promises.py`` what properties say. The loops
    that run for every state are in ``kernel.c``.

The search:
    ``search.py`` takes block after block in some ``order.py``, and keeps what is new in ``states.py``. ``deciding.py``
    gives the verdicts, and ``checkpoint.py`` keeps a search on disk. ``walks.py`` goes at random instead.
"""
