"""The CAP theorem as a synthesis problem: does any strategy for a replicated register have these properties?

``scenarios.py`` answers this for strategies with unlimited memory, using three runs. The other modules search finite
transition tables:

- ``strategy.py``: tables and families of tables.
- ``runs.py``: the transition system of a strategy.
- ``demands.py``: the required properties, and their violations.
- ``relevance.py``: the table entries that a violation depends on.
- ``search.py``: the counterexample-guided search.
- ``model.py``: converts a strategy to a protocol.

``cap.py`` runs all the queries.
"""

from .cap import CapReport, TableAnswer, prove_cap
from .model import SynthesisedRegister, as_python

__all__ = ["CapReport", "SynthesisedRegister", "TableAnswer", "as_python", "prove_cap"]
