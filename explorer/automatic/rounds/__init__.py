"""Sampling by rounds: finds the bugs that take several terms, views or ballots. It proves nothing.

A *round* fires one timer or choice, and delivers its consequences within a group of nodes. The *shape* of a state says
which nodes are ahead of others, behind them, or diverged.

- ``run.py`` takes single steps of the reference semantics, within the fault budgets.
- ``scheduler.py`` chooses these steps, round by round.
- ``shapes.py`` keeps a short run to each shape.
- ``traps.py`` tests whether the goal of a ``recoverable`` promise is still reachable.
- ``search.py`` keeps extending the runs to rare shapes.

``frontier/`` chooses the fault budgets, and replays and shrinks each violation.
"""
