"""The value ``Deadline``, which refuses every use but ``has_passed``."""

import sys
from collections.abc import Callable
from contextvars import ContextVar
from opcode import opmap
from types import FrameType
from typing import NoReturn

from attrs import evolve, frozen

from everyway.inspection.ownership import Owner, owner_of_file
from everyway.language.action import Action, Kind
from everyway.language.message import NodeId
from everyway.language.world import Timer, World
from everyway.support.errors import ModelError

ONLY_HAS_PASSED = (
    "a deadline has only has_passed, and neither it nor a value that holds it can be compared.\n"
    "For a margin, declare a shorter deadline and make both in one step. To tell two leases apart, number them. In "
    "place of max(), keep both deadlines."
)
_COMPARING_METHODS = frozenset({"__eq__", "__ne__", "__contains__"})
_COMPARING_OPCODES = frozenset({opmap["COMPARE_OP"], opmap["CONTAINS_OP"]})


class _WithNotes:
    """The attributes of a ``Deadline`` that are no part of its value. A copy has neither."""

    __slots__ = ("_label", "_readers")


@frozen(eq=False, repr=False)
class Deadline(_WithNotes):
    """A point in time. Get one from a ``deadline(...)`` of a node class; ``PASSED`` is any time in the past."""

    name: str = ""
    maker: NodeId = ""
    reader: NodeId = ""
    """The node that it was made for, or else the only one that it was first sent to; otherwise empty."""
    slot: int = 0
    """Counted from 1. It is 0 until the handler that makes the deadline has returned."""

    def __attrs_post_init__(self) -> None:
        if self.name and not self.maker:
            raise ModelError(f"Deadline({self.name!r}) makes no deadline. {how_to_declare('lease')}")

    @property
    def has_passed(self) -> bool:
        """Whether the clock has reached the deadline. At the very instant, either answer is tried."""
        if self.maker == TESTED.maker:
            return _answer_of_tested.get()()
        if (readers := getattr(self, "_readers", None)) is not None:
            readers.note_read(self)
        return not self.name

    def __hash__(self) -> int:
        if _opcode_in_model(sys._getframe(1)) == opmap["CONTAINS_OP"]:
            self._refuse()
        return hash((self.name, self.maker, self.reader, self.slot))

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Deadline):
            return NotImplemented
        own = self.name, self.maker, self.reader, self.slot
        is_equal = own == (other.name, other.maker, other.reader, other.slot)
        # A set may compare equal items when it is built. Unequal ones are compared by a search, such as ``index``.
        opcode = _opcode_in_model(_comparing_frame(sys._getframe(1)))
        if opcode in _COMPARING_OPCODES or not (opcode is None or is_equal):
            self._refuse()
        return is_equal

    def _refuse(self, *_: object) -> NoReturn:
        raise ModelError(ONLY_HAS_PASSED)

    __lt__ = __le__ = __gt__ = __ge__ = __add__ = __radd__ = __sub__ = __rsub__ = _refuse

    def __str__(self) -> str:
        if not self.name:
            return "passed"
        return f"{self.name} of {self.maker}" + (f" for {self.reader}" if self.reader else "")

    __repr__ = __str__


PASSED = Deadline()
"""A deadline in the past: the initial value of a field that holds one."""

TESTED = Deadline("deadline", maker="a paused step", slot=1)
"""A deadline that a handler has tested before a pause; see ``semantics/unfinished_steps.py``. It has no timer."""
_answer_of_tested: ContextVar[Callable[[], bool]] = ContextVar("answer_of_tested", default=lambda: False)
answering_tests = _answer_of_tested.set
"""Returns a context in which the given function answers ``TESTED.has_passed``."""


def _comparing_frame(frame: FrameType) -> FrameType | None:
    """Return the frame that has started a comparison, perhaps of containers; None if it compares steps or worlds."""
    while frame.f_code.co_name in _COMPARING_METHODS and frame.f_back is not None:
        if isinstance(frame.f_locals.get("self"), World | Action):
            return None
        frame = frame.f_back
    return frame


def _opcode_in_model(frame: FrameType | None) -> int | None:
    """Return the instruction that a frame executes, if its code is the user's."""
    if frame is None or owner_of_file(frame.f_code.co_filename) is not Owner.USER:
        return None
    return frame.f_code.co_code[frame.f_lasti]


def how_to_declare(name: str) -> str:
    """Return the advice for a model that makes a deadline in the wrong way."""
    return f'Write {name} = deadline("10s") in the body of a node class, and self.{name}() in its handlers.'


def timer_of_deadline(running: Deadline) -> Timer:
    """Return the timer of a deadline's slot."""
    return Timer(running.maker, running.name, f"{running.reader}#{running.slot}")


def expiry_of(running: Deadline) -> Action:
    """Return the step in which a deadline passes."""
    return Action(Kind.EXPIRY, node=running.maker, handler=running.name, deadline=running)


def labelled(running: Deadline, label: str) -> Deadline:
    """Return an equal deadline, which reports show by a label."""
    copy = evolve(running)
    object.__setattr__(copy, "_label", label)
    return copy


def label_of(value: Deadline) -> str:
    """Return the text of a deadline in reports. Stored schedules use ``str``, which has no times."""
    return getattr(value, "_label", str(value))
