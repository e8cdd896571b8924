"""Tests whether a violation is real, or only an effect of the bound on the copies of a message.

A withheld copy is a loss that no fault budget allows. So a violation is reported only if it also occurs when every copy
is sent. That system may be infinite, and the tests answer "no" when in doubt.

- ``real_run.py`` repeats a run with every copy sent.
- ``unreachability.py`` shows that no number of copies leads to a goal; for a large system, ``node_by_node.py`` may.
- ``confirmation.py`` applies them to a verdict.

``conclusion/`` says what follows from a violation that is not confirmed.
"""

from .confirmation import (
    MAX_BURST_COPIES,
    MAX_COPIES,
    UnconfirmedError,
    as_unconfirmed,
    confirm,
    confirm_error,
    has_reached_bound,
    needs_copies,
)

__all__ = [
    "MAX_BURST_COPIES",
    "MAX_COPIES",
    "UnconfirmedError",
    "as_unconfirmed",
    "confirm",
    "confirm_error",
    "has_reached_bound",
    "needs_copies",
]
