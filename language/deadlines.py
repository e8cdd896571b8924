"""Deadlines as values: what ``now() + 30 s`` is in real code. Nodes store them, send them and test ``has_passed``.

A deadline that has not passed is a *slot* of the node that has made it, and each slot is a timer of that node. When it
expires, every occurrence of the deadline in the world becomes the one value ``PASSED``. So a slot is free again at
once, no stale copy can come back to life, and ``has_passed`` reads nothing but the value.

The timer runs while its maker holds the deadline, also while that node is down or paused. After each step, the maker's
``open_deadlines`` become those that occur in other nodes, in variables or in messages. So the timers of a node follow
from its own value, and a deadline that nobody holds costs no clock.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Hashable, Iterable, Iterator
from enum import Enum
from functools import lru_cache
from opcode import opmap
from typing import Any, NoReturn

import attrs
from attrs import evolve, frozen

from everyway.inspection.attributes import attributes_of
from everyway.inspection.name_clashes import HANDLER_MARK
from everyway.inspection.ownership import Owner, owner_of_file
from everyway.support.errors import ModelError
from everyway.support.naming import order_key

from .action import Action, Kind
from .copying import constructor_values, with_fields
from .handler import After, Occasion, Trigger
from .map import Map
from .message import NodeId
from .network import Link
from .node import Node
from .step import Step
from .world import Timer

MAX_SLOTS = 8
"""The most deadlines of one name that a node may have running. Each is a clock, and the zones grow fast."""
_ONLY_HAS_PASSED = (
    "a deadline has only has_passed. For a margin, declare a shorter deadline and make both in one step. "
    "To tell two leases apart, number them. In place of max(), keep both deadlines."
)


@frozen(eq=False)
class Deadline:
    """A point in time. Get one from a ``deadline(...)`` of a node class; ``PASSED`` is any time in the past."""

    name: str = ""
    reader: Hashable = ""
    maker: NodeId = ""
    slot: int = 0
    """Counted from 1. It is 0 until the handler that makes the deadline has returned."""

    @property
    def has_passed(self) -> bool:
        """Whether the clock has reached the deadline. At the very instant, either answer is tried."""
        return not self.name

    @property
    def timer(self) -> Timer:
        """The timer of its slot."""
        return Timer(self.maker, self.name, f"{self.reader}#{self.slot}")

    @property
    def expiry(self) -> Action:
        """The step in which it passes."""
        return Action(Kind.EXPIRY, node=self.maker, handler=self.name, deadline=self)

    def __hash__(self) -> int:
        return hash((self.name, self.reader, self.maker, self.slot))

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Deadline):
            return NotImplemented
        caller = sys._getframe(1)
        is_operator = caller.f_code.co_code[caller.f_lasti] == opmap["COMPARE_OP"]
        if is_operator and owner_of_file(caller.f_code.co_filename) is Owner.USER:
            self._refuse()  # all that have passed are equal here, unlike real timestamps
        return (self.name, self.reader, self.maker, self.slot) == attrs.astuple(other, recurse=False)

    def _refuse(self, *_: object) -> NoReturn:
        raise ModelError(_ONLY_HAS_PASSED)

    __lt__ = __le__ = __gt__ = __ge__ = __add__ = __sub__ = _refuse

    def __str__(self) -> str:
        return f"{self.maker}.{self.name}{self.timer.callee}" if self.name else "passed"


PASSED = Deadline()
"""A deadline in the past: the initial value of a field that holds one."""


class _Declaration:
    def __init__(self, after: After) -> None:
        setattr(self, HANDLER_MARK, Trigger(Occasion.DEADLINE, after=after))

    def __set_name__(self, _: type, name: str) -> None:
        self._name = name

    def __call__(self, reader: Hashable = "") -> Deadline:
        return Deadline(self._name, reader)


def deadline(after: After) -> Callable[..., Deadline]:
    """Declare a kind of deadline in a node class. With ``lease = deadline("10s")``, ``self.lease()`` is now + 10 s.

    ``after`` is as for ``@timeout``. ``self.lease(reader)`` makes a separate deadline for each argument: with a range,
    they pass at different times, as one timestamp does on skewed clocks.
    """
    return _Declaration(after)


# Finding and replacing deadlines in values.


def _parts(value: Any) -> Any:
    if isinstance(value, tuple | frozenset):
        return value
    if value is None or isinstance(value, str | int | Enum) or callable(value):
        return ()
    if isinstance(value, frozendict):
        return tuple(value.items())
    kind: Any = type(value)
    return (constructor_values(value) if attrs.has(kind) else dict(attributes_of(value))).values()


@lru_cache(maxsize=1 << 16)
def deadlines_in(value: Any) -> frozenset[Deadline]:
    """Return the deadlines within a value that have not passed."""
    if isinstance(value, Deadline):
        return frozenset(() if value.has_passed else (value,))
    return frozenset().union(*map(deadlines_in, _parts(value)))


def _replaced(value: Any, old: Deadline, new: Deadline) -> Any:
    if old not in deadlines_in(value):
        return value
    kind: Any = type(value)
    if kind is Deadline:
        return new
    if isinstance(value, tuple):
        return getattr(kind, "_make", tuple)(_replaced(item, old, new) for item in value)
    if isinstance(value, frozenset):
        if len(found := frozenset(_replaced(item, old, new) for item in value)) == len(value):
            return found
    elif isinstance(value, Map):
        if not any(map(deadlines_in, value)):
            return with_fields(value, {"entries": _replaced(value.entries, old, new)})
    elif attrs.has(kind):
        fields = constructor_values(value)
        return with_fields(value, {name: _replaced(item, old, new) for name, item in fields.items()})
    else:
        raise ModelError(
            f"a {kind.__name__} cannot hold a deadline. Use a tuple, a Map or a class with @frozen."
        )
    raise ModelError(
        "a deadline cannot tell the items of a set or the keys of a Map apart. Give each item an id."
    )


def after_expiry[T](value: T, expired: Deadline) -> T:
    """Return a node, an envelope or the value of a variable once a deadline has passed."""
    if isinstance(value, Node) and expired in value.open_deadlines:
        value = with_fields(value, {"open_deadlines": value.open_deadlines - {expired}})
    found: T = _replaced(value, expired, PASSED)
    return found


@frozen
class Expiry:
    """The change to a link when a deadline passes."""

    expired: Deadline

    def applied(self, link: Link) -> Link:
        """Return the link with this change applied."""
        if not any(self.expired in deadlines_in(envelope) for envelope in link.content()):
            return link
        return link.mapped(lambda envelope: after_expiry(envelope, self.expired))


def own_deadlines(node: Node) -> list[Deadline]:
    """Return the deadlines whose timers run at a node."""
    return sorted((one for one in deadlines_in(node) if one.maker == node.id), key=order_key)


def foreign_deadlines(part: Any) -> frozenset[Deadline]:
    """Return the deadlines in a node, a link or the value of a variable, except those that the node has made."""
    found = deadlines_in(part.content() if isinstance(part, Link) else part)
    return frozenset(one for one in found if one.maker != part.id) if isinstance(part, Node) else found


def with_open_deadlines[N: Node](node: N, foreign: Iterable[Deadline]) -> N:
    """Return a node that holds its own among the ``foreign_deadlines`` of the whole world."""
    own = frozenset(one for one in foreign if one.maker == node.id)
    return node if own == node.open_deadlines else with_fields(node, {"open_deadlines": own})


def with_slots(before: Node, step: Step, writes: tuple[Any, ...]) -> tuple[Step, tuple[Any, ...]]:
    """Return a step and its writes, in which each new deadline has the lowest free slot."""
    parts = step.state, step.sends, writes
    for new in sorted((one for one in deadlines_in(parts) if not one.slot), key=order_key):
        free = next(one for one in _slots(new, before.id) if one not in deadlines_in(before))
        parts = _replaced(parts, new, free)
    state, sends, writes = parts
    state = with_fields(
        state, {"open_deadlines": before.open_deadlines}
    )  # a handler may build its state anew
    return evolve(step, state=state, sends=sends), writes


def _slots(new: Deadline, maker: NodeId) -> Iterator[Deadline]:
    yield from (evolve(new, maker=maker, slot=slot) for slot in range(1, MAX_SLOTS + 1))
    raise ModelError(
        f"more than {MAX_SLOTS} deadlines '{new.name}' of {maker} are held at once. Limit how often the node makes "
        "one, by a timer or by a counter."
    )
