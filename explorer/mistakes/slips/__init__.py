"""Slips in promises: conditions that can never be true, or never false, whatever the protocol does.

The promises are evaluated on a sample of states, with code that records the operands of each condition
(``instrumentation.py``). ``conditions.py`` then judges each condition by the kinds of its operands (``kinds.py``). A
sample cannot show that a variable never holds another kind of value, so that takes further evidence: the form of the
expression (``expressions.py``), a field's annotation, or what the model's code may store (``stored.py``,
``writes.py``). ``detection.py`` runs these steps; it is imported only for a model with code of the user's.

``unknown_names.py`` needs no sample, and also examines handlers. It finds the tests for strings (``comparisons.py``)
that the model can neither store nor compute (``strings.py``, ``flows.py``), and the class patterns with an unknown
field (``patterns.py``), in the functions that a check runs (``running_code.py``).
"""

from .assumptions import SLIP, unknown_promises_in_assumptions
from .declarations import ineffective_declarations
from .ineffective_code import INEFFECTIVE_CODE, find_ineffective_code

__all__ = [
    "INEFFECTIVE_CODE",
    "SLIP",
    "find_ineffective_code",
    "ineffective_declarations",
    "unknown_promises_in_assumptions",
]
