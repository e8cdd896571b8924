"""SAT-based checking of invariants: bounded model checking and k-induction.

- ``automata.py``: builds a local automaton from each node's handlers.
- ``frames.py``: encodes states and steps as clauses for the solver in ``sat.py``.
- ``claims.py``: encodes a property by evaluating it on proposed states.
- ``bounded.py``: finds shortest violations.
- ``induction.py``: finds proofs.
- ``deciding.py``: combines the two.
"""

from .deciding import SymbolicVerdict, decide

__all__ = ["SymbolicVerdict", "decide"]
