"""Runs one search of a check with its purity test, audit and confirmation. ``conclusion/`` takes it from there.

Start with ``procedure.py``. Each module imports only those before it:

- ``decision.py``: the result.
- ``audited_search.py``: one search and its audit.
- ``weakening.py``: the safeguards after it.
- ``numbered_search.py``: the second search, if numbered traffic starves a timer.
- ``overdue_search.py``: the second search, if the loop of a counterexample starves a timer.
- ``procedure.py``: their order.
- ``after_faults/``: an engine for progress under faults, which runs several checks.
- ``metered_engines.py``: the engine for each method of the planner.
"""

from .audited_search import AuditExtent
from .decision import Decision
from .procedure import decide

__all__ = ["AuditExtent", "Decision", "decide"]
