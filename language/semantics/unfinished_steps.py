"""Steps that a pause interrupts between a test of a deadline and the transaction on the shared variables.

A node reads its own clock for a deadline in its fields or in a message, and may pause afterwards. The first half of
such a step only takes the message or fires the timer, and keeps the handler's arguments in the ``Pause``. The second
half is the resumption. It runs the handler with the variables of that moment, so a fencing token still protects a
write. A deadline in the kept arguments that passes meanwhile becomes ``TESTED``, which gives the answer from before the
pause. A deadline in a variable is tested within the transaction, and gives the present answer.
"""

from collections.abc import Callable
from enum import Enum
from typing import Any

from attrs import evolve

from everyway.language.action import Action, Kind
from everyway.language.deadlines import TESTED, answering_tests
from everyway.language.node import Node
from everyway.language.variables import Now, Read, VariableLayout, run_with_each_pick

from .deadline_slots import after_expiry
from .handler_outcome import HandlerOutcome


class Access(Enum):
    """The first access of the variables that follows a pause. Any later test of a deadline reads the clock again."""

    READ = "read"
    WRITE = "write"

    def has_happened(self, now: Now | None) -> bool:
        """Return whether a handler has come this far. One that takes no ``now`` was not interrupted."""
        return now is None or bool(now._writes) or (self is Access.READ and bool(now._reads))


def access_after_test(layout: VariableLayout, read: Read, run: Callable[[Now], Any]) -> Access | None:
    """Return the latest access before which a handler tests ``TESTED``; None if it tests it before none."""

    def accesses_after_test(now: Now) -> list[Access]:
        still_to_come: set[Access] = set()

        def note_test() -> bool:
            still_to_come.update(access for access in Access if not access.has_happened(now))
            return False

        with answering_tests(note_test):
            run(now)
        return [access for access in still_to_come if access.has_happened(now)]

    found = {
        access for _, some, _ in run_with_each_pick(layout, read, accesses_after_test) for access in some
    }
    return Access.WRITE if Access.WRITE in found else next(iter(found), None)


def as_resumption(step: HandlerOutcome, paused: Node) -> HandlerOutcome:
    """Return an outcome of the interrupted handler as the step in which its node resumes."""

    def resuming(action: Action) -> Action:
        whole = evolve(action, envelope=after_expiry(action.envelope, TESTED))
        finishes = None if action.kind.effects.starts_node else whole  # the first half has started the node
        return evolve(
            action, kind=Kind.RESUME, envelope=None, about=None, note="", is_false=False, finishes=finishes
        )

    return HandlerOutcome(resuming(step.action), step.state, paused, tuple(map(resuming, step.interrupted)))
