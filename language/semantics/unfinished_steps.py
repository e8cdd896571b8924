"""Steps that a pause interrupts between a test of a deadline and the transaction on the shared variables.

A node reads its own clock for a deadline in its fields or in a message, and may pause afterwards. The first half of
such a step only takes the message or fires the timer, and keeps the handler's arguments in the ``Pause``. The second
half is the resumption. It runs the handler with the variables of that moment, so a fencing token still protects a
write. A deadline in the kept arguments that passes meanwhile becomes ``TESTED``, which gives the answer from before the
pause. A deadline in a variable is tested within the transaction, and gives the present answer.
"""

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from attrs import evolve

from everyway.language.action import Action, Kind
from everyway.language.deadlines import TESTED, answering_tests
from everyway.language.node import Node
from everyway.language.variables import Now, Read, VariableLayout, run_with_each_pick

from .deadline_slots import after_expiry
from .handler_outcome import HandlerOutcome


class Access(NamedTuple):
    """The access of the variables that follows a pause. Any later test of a deadline reads the clock again."""

    is_write: bool = False
    cells_written: int = 0
    """How many cells the transaction has written before. These writes take effect after the pause too."""

    def has_happened(self, now: Now | None) -> bool:
        """Return whether a handler has come this far. One that takes no ``now`` was not interrupted."""
        return (
            now is None or len(now._writes) > self.cells_written or (not self.is_write and bool(now._reads))
        )


def access_after_test(layout: VariableLayout, read: Read, run: Callable[[Now], Any]) -> Access | None:
    """Return the last write that follows a test of ``TESTED``, or else the first read if it does; otherwise None."""

    def accesses(now: Now) -> Iterator[Access]:
        tests: list[tuple[dict[int, Any], bool]] = []

        def note_test() -> bool:
            tests.append((dict(now._writes), bool(now._reads)))
            return False

        with answering_tests(note_test):
            run(now)
        for written, has_read in tests:
            if written != now._writes:
                yield Access(is_write=True, cells_written=len(written))
            elif now._reads and not (written or has_read):
                yield Access()

    paths = run_with_each_pick(layout, read, lambda now: list(accesses(now)))
    return max((access for _, found, _ in paths for access in found), default=None)


def as_resumption(step: HandlerOutcome, paused: Node) -> HandlerOutcome:
    """Return an outcome of the interrupted handler as the step in which its node resumes."""

    def resuming(action: Action) -> Action:
        whole = evolve(action, envelope=after_expiry(action.envelope, TESTED))
        finishes = None if action.kind.effects.starts_node else whole  # the first half has started the node
        return evolve(
            action, kind=Kind.RESUME, envelope=None, about=None, note="", is_false=False, finishes=finishes
        )

    return HandlerOutcome(resuming(step.action), step.state, paused, tuple(map(resuming, step.interrupted)))
