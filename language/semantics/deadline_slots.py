"""Finds the deadlines within values, gives new ones their slots, and replaces those that pass.

The timer of a deadline runs while its maker holds the deadline, also while that node is down or paused. After each
step, the maker's ``open_deadlines`` become those that occur in other nodes, in variables or in messages. So the timers
of a node follow from its own value, and a deadline that nobody holds costs no clock.
"""

import dataclasses
import itertools
from collections.abc import Callable, Collection, Iterable
from enum import Enum
from functools import lru_cache
from typing import Any

import attrs
from attrs import evolve, frozen

from everyway.inspection.attributes import attributes_of
from everyway.language.copying import constructor_values, with_fields
from everyway.language.deadlines import PASSED, TESTED, Deadline, DeadlineDeclaration, DeadlineReaders
from everyway.language.map import Map
from everyway.language.message import Call, NodeId
from everyway.language.network import Link
from everyway.language.node import Node, Process, as_declared, with_time_state
from everyway.language.step import Step
from everyway.language.variables import Entry
from everyway.support.errors import ModelError
from everyway.support.naming import order_key


def _parts(value: Any) -> Iterable[Any]:
    kind: Any = type(value)
    if isinstance(value, tuple | frozenset):
        return value
    if isinstance(value, frozendict):
        return tuple(value.items())
    if attrs.has(kind):
        return constructor_values(value).values()
    if value is None or isinstance(value, str | int | Enum) or callable(value):
        return ()
    return dict(attributes_of(value)).values()


@lru_cache(maxsize=1 << 16)
def deadlines_in(value: Any) -> frozenset[Deadline]:
    """Return the running deadlines within a value."""
    if isinstance(value, DeadlineDeclaration):
        value.refuse_as_value()
    if isinstance(value, Deadline):
        return frozenset([value] if value.name else [])
    return frozenset().union(*map(deadlines_in, _parts(value)))


def with_deadlines(value: Any, change: Callable[[Deadline], Deadline]) -> Any:
    """Return a value with a change to each running deadline in it.

    Raises ``ModelError`` if a deadline is in a place where it could not pass without changing something else.
    """
    if not deadlines_in(value):
        return value
    kind: Any = type(value)
    if kind is Deadline:
        return change(value)
    if isinstance(value, tuple):
        return getattr(kind, "_make", tuple)(with_deadlines(item, change) for item in value)
    if isinstance(value, frozenset):
        items = frozenset(with_deadlines(item, change) for item in value)
        if len(items) < len(value):
            raise ModelError("a deadline cannot tell the items of a set apart. Give each item an id.")
        return items
    if isinstance(value, Map | frozendict) and any(map(deadlines_in, value)):
        raise ModelError(
            "the keys of a Map cannot hold a deadline. Use ids as keys, and deadlines as values."
        )
    if isinstance(value, frozendict):
        return frozendict(with_deadlines(tuple(value.items()), change))
    if attrs.has(kind):
        fields = constructor_values(value)
        return with_fields(value, {name: with_deadlines(item, change) for name, item in fields.items()})
    if dataclasses.is_dataclass(kind):
        names = [field.name for field in dataclasses.fields(kind) if field.init]
        return dataclasses.replace(
            value, **{name: with_deadlines(getattr(value, name), change) for name in names}
        )
    raise ModelError(f"a {kind.__name__} cannot hold a deadline. Use a tuple, a Map or a class with @frozen.")


def after_expiry(value: Any, expired: Deadline) -> Any:
    """Return a node, an envelope or the value of a variable once a deadline has passed."""
    if expired not in deadlines_in(value):
        return value
    if isinstance(value, Node):
        pause = value.open_pause
        if pause and pause.unfinished:
            kept = with_deadlines(pause.unfinished, lambda one: TESTED if one == expired else one)
            pause = evolve(pause, unfinished=kept)
        value = with_time_state(value, value.open_deadlines - {expired}, pause)
    return with_deadlines(value, lambda one: PASSED if one == expired else one)


@frozen
class Expiry:
    """The change to a link when a deadline passes."""

    expired: Deadline

    def applied(self, link: Link) -> Link:
        """Return the link with this change applied."""
        if self.expired not in deadlines_in(link.content()):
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
    return node if own == node.open_deadlines else with_time_state(node, own, node.open_pause)


def with_slots(
    before: Node, step: Step, writes: tuple[Entry, ...], names: Collection[NodeId], readers: DeadlineReaders
) -> tuple[Step, tuple[Entry, ...]]:
    """Return a step and its writes, in which each new deadline has the lowest free slot.

    Raises ``ModelError`` if a deadline is made for something other than one of the ``names`` of the nodes.
    """
    parts = as_declared(step.state), step.sends, writes
    slots = {TESTED: PASSED}
    for new in sorted((one for one in deadlines_in(parts) if not one.slot), key=order_key):
        if new.reader and new.reader not in names:
            raise ModelError(
                f"self.{new.name}({new.reader!r}) takes no duration or key, but at most the node that will read the "
                f"deadline. The nodes are {', '.join(names)}."
            )
        reader, taken = (
            new.reader or _only_receiver(before, step, new),
            {*deadlines_in(before), *slots.values()},
        )
        candidates = (evolve(new, reader=reader, slot=slot) for slot in itertools.count(1))
        slots[new] = next(one for one in candidates if one not in taken)
        readers.watch(slots[new])
    state, sends, writes = with_deadlines(parts, lambda one: slots.get(one, one))
    with_deadlines(
        (state, sends, writes), lambda _: PASSED
    )  # a misuse is reported here, where its handler is known
    for held in deadlines_in(state):
        readers.note_holder(held, before.id)
    return evolve(step, state=with_time_state(state, before.open_deadlines, None), sends=sends), writes


def _only_receiver(before: Node, step: Step, new: Deadline) -> NodeId:
    """Return the node that a new deadline is sent to, if there is exactly one; otherwise an empty name.

    So the leases that a store grants to different nodes do not seem to be one deadline with several readers.
    """
    caller = before.caller if isinstance(before, Process) else None
    receivers: set[NodeId] = set()
    for send in step.sends:
        if new in deadlines_in(send.message):
            receivers.update([caller] if caller and send.call is Call.ANSWER else send.to)
    return receivers.pop() if len(receivers) == 1 else ""
