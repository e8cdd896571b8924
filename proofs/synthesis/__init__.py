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

from .cap import (
    QUESTIONS,
    CapReport,
    Question,
    Recheck,
    TableAnswer,
    prove_cap,
    recheck_model,
    solve_question,
)
from .demands import Demand, Promise, Violation, violations
from .model import SynthesisedRegister, as_python, protocol_of
from .scenarios import AVAILABILITY, CONSISTENCY, Induction, ScenarioAnswer, ask, induction
from .search import Result, Synthesis, synthesise
from .strategy import Family, Strategy

__all__ = [
    "AVAILABILITY",
    "CONSISTENCY",
    "QUESTIONS",
    "CapReport",
    "Demand",
    "Family",
    "Induction",
    "Promise",
    "Question",
    "Recheck",
    "Result",
    "ScenarioAnswer",
    "Strategy",
    "Synthesis",
    "SynthesisedRegister",
    "TableAnswer",
    "Violation",
    "as_python",
    "ask",
    "induction",
    "protocol_of",
    "prove_cap",
    "recheck_model",
    "solve_question",
    "synthesise",
    "violations",
]
