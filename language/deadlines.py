"""Deadlines: what ``now() + 30 s`` is in real code. Nodes store them, send them and test ``has_passed``.

A running deadline is a *slot* of the node that has made it, and each slot is a timer of that node. When the timer
expires, every occurrence of the deadline in the world becomes ``PASSED``. So the slot is free again at once, no stale
copy can come back to life, and ``has_passed`` reads nothing but the value. ``semantics/deadline_slots.py`` does that.

All deadlines that have passed are equal in the model, unlike real timestamps. So a model must not compare them.
"""

import sys
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from inspect import Signature
from opcode import opmap
from types import FrameType
from typing import NoReturn, Self

from attrs import evolve, frozen

from everyway.inspection.name_clashes import HANDLER_MARK
from everyway.inspection.ownership import Owner, owner_of_file
from everyway.support.errors import ModelError

from .action import Action, Kind
from .handler import After, Occasion, Trigger
from .message import NodeId
from .node import Node
from .world import Timer, World

ONLY_HAS_PASSED = (
    "a deadline has only has_passed, and neither it nor a value that holds it can be compared.\n"
    "For a margin, declare a shorter deadline and make both in one step. To tell two leases apart, number them. In "
    "place of max(), keep both deadlines."
)
_Origin = tuple[NodeId, str, NodeId]
"""The maker, the name and the reader of a deadline."""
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
            raise ModelError(f"Deadline({self.name!r}) makes no deadline. {_how_to_declare('lease')}")

    @property
    def has_passed(self) -> bool:
        """Whether the clock has reached the deadline. At the very instant, either answer is tried."""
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


def _how_to_declare(name: str) -> str:
    return f'Write {name} = deadline("10s") in the body of a node class, and self.{name}() in its handlers.'


class DeadlineDeclaration:
    """The result of ``deadline``. Like a method, it is bound to the node through which it is read."""

    __signature__ = Signature()  # ``inspect`` would take it for a built-in method

    def __init__(self, after: After, name: str = "", maker: NodeId = "") -> None:
        self._after, self._name, self._maker = after, name, maker
        setattr(self, HANDLER_MARK, Trigger(Occasion.DEADLINE, after=after))

    def __set_name__(self, _: type, name: str) -> None:
        self._name = name

    def __get__(self, node: Node | None, _: type) -> Self:
        return self if node is None else type(self)(self._after, self._name, node.id)

    def __call__(self, reader: NodeId = "") -> Deadline:
        """Return a new deadline."""
        if not self._maker:
            self.refuse_as_value()
        return Deadline(self._name, self._maker, reader)

    def __getattr__(self, name: str) -> NoReturn:
        if name == "has_passed":
            self.refuse_as_value()
        raise AttributeError(name)

    def refuse_as_value(self) -> NoReturn:
        """Raise ``ModelError``, because the model uses the declaration in the place of a deadline."""
        raise ModelError(
            f"deadline(...) only declares a duration. {_how_to_declare(self._name or 'lease')} Keep the result in a "
            "field that starts as PASSED."
        )


def deadline(after: After) -> Callable[..., Deadline]:
    """Declare a kind of deadline in a node class. With ``lease = deadline("10s")``, ``self.lease()`` is now + 10 s.

    ``after`` is as for ``@timeout``. ``self.lease(reader)`` makes a separate deadline for each node that it is given:
    with a range, they pass at different times, as one timestamp does on skewed clocks.
    """
    return DeadlineDeclaration(after)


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


class DeadlineReaders:
    """Records which nodes read the running deadlines of one system.

    Deadlines that differ only in their slots count as one. A promise that reads a deadline stands for each node that
    stores it.
    """

    def __init__(self) -> None:
        self._acting: NodeId | None = None
        """The node whose handler is running."""
        self._readers: defaultdict[_Origin, set[NodeId | None]] = defaultdict(set)
        self._holders: defaultdict[_Origin, set[NodeId]] = defaultdict(set)

    @contextmanager
    def acting_as(self, node: NodeId) -> Iterator[None]:
        """Count the reads within the context as those of a node."""
        self._acting = node
        try:
            yield
        finally:
            self._acting = None

    def watch(self, new: Deadline) -> None:
        """Have a deadline report its reads."""
        object.__setattr__(new, "_readers", self)

    def note_read(self, read: Deadline) -> None:
        """Record that the acting node, or else a promise, has read a deadline."""
        self._readers[read.maker, read.name, read.reader].add(self._acting)

    def note_holder(self, held: Deadline, node: NodeId) -> None:
        """Record that a node stores a deadline in a field."""
        self._holders[held.maker, held.name, held.reader].add(node)

    def by_deadline(self) -> list[tuple[Deadline, list[NodeId]]]:
        """Return each deadline that was read, without its slot, and its readers."""
        found = []
        for key, readers in sorted(self._readers.items()):
            maker, name, reader = key
            nodes = readers | self._holders[key] if None in readers else readers
            found.append((Deadline(name, maker, reader), sorted(filter(None, nodes))))
        return found
