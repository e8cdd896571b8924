"""Recording: asks questions about worlds, and notes which parts of them they read (``reads.py``).

A question is plain Python. It is asked about copies, of the same classes, that get each field only when it is first
read (``language/watchable.py``). So a node's field counts as read whoever accesses it: a predicate, a method of the
node, ``==``, ``hash``, ``repr`` or a pattern. Merely holding a node reads nothing.

Not recorded, so the answer must not depend on it: object identity and set order. Not recorded because no step changes
it: the roster, each node's ``id`` and its class.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import cache
from types import MemberDescriptorType
from typing import Any, TypeVar

import attrs

from everyway.language.message import Envelope, NodeId
from everyway.language.network import Mailbox, in_flight
from everyway.language.node import Node
from everyway.language.timers import Clock
from everyway.language.world import World

from .reads import Part, Parts, Read

T = TypeVar("T")
Reads = dict[Read, None]

_put = object.__setattr__
"""Sets a field of a frozen copy."""
_HASH = "_attrs_cached_hash"
MAX_COPIES = 50_000
"""Number of copies that a recorder keeps from one question to the next."""


def recorded(worlds: Sequence[World], question: Callable[..., T]) -> tuple[T, tuple[Read, ...]]:
    """Ask a question about some worlds; return the answer, and its reads in order of first access.

    For other worlds of the same system in which all these reads have equal values (``value_of``), the answer is the
    same, and so are the reads and their order. Reads of a nested recording count for both.

    Args:
        worlds: the arguments, e.g. the states before and after a step.
        question: the function to call; its exceptions are passed on.

    >>> from everyway.models.gray_lamport import TwoPhase, states
    >>> from everyway.language import System
    >>> world = next(System(TwoPhase(managers=2)).initial())
    >>> _, reads = recorded([world], lambda world: len(states(world)) <= 1 or world.is_up("TM"))
    >>> [(world.roster.names[read.position], read.field) for read in reads]
    [('R1', 'state'), ('R2', 'state')]
    """
    recorder = Recorder()
    answer = recorder.ask(question, [Parts.of(world) for world in worlds])
    return answer, tuple(recorder.reads)


class Recorder:
    """Asks one question again and again, and notes all that it has ever read."""

    def __init__(self) -> None:
        self.reads: Reads = {}
        self._copies: dict[tuple[int, Part, int, int], Any] = {}
        """The copies by their place (world, part, position) and the address of the original, which each keeps alive.
        What one of them shows without asking its watch was read before."""
        self._nodes: defaultdict[int, dict[int, Node]] = defaultdict(dict)
        """Those of nodes once more, by the world and the address alone, which tells the position."""

    def ask(self, question: Callable[..., T], worlds: Sequence[Parts], action: Any = None) -> T:
        """Return the answer to a question.

        Args:
            question: the function to call; its exceptions are passed on.
            worlds: the parts of the worlds to call it with.
            action: passed after the worlds, if given.
        """
        if len(self._copies) > MAX_COPIES:
            self._copies.clear()
            self._nodes.clear()
        copies = map(self._world, range(len(worlds)), worlds)
        return question(*copies) if action is None else question(*copies, self.copy(0, "action", 0, action))

    def copy(self, number: int, part: Part, position: int, original: Any) -> Any:
        """Return a copy of a part of a world that notes what is read of it."""
        place = number, part, position, id(original)
        found = self._copies.get(place)
        if found is None:
            found = self._copies[place] = self._copied(Read(number, part, position), original)
        return found

    def _copied(self, whole: Read, original: Any) -> Any:
        kind: Any = type(original)
        if not _can_lack_fields(kind):
            self.reads[whole] = None
            return original
        copy = object.__new__(kind)
        _put(copy, "_watch", Watch(self.reads, whole, original))
        if hasattr(kind, _HASH) or (kind.__dictoffset__ and _HASH in vars(original)):
            _put(copy, _HASH, None)
        if whole.part == "node":
            _put(copy, "id", original.id)
        return copy

    def _world(self, number: int, parts: Parts) -> World:
        world = object.__new__(_WatchedWorld)
        _put(world, "roster", parts.roster)
        known = self._nodes[number]
        try:
            states = tuple([known[id(state)] for state in parts.states])
        except KeyError:
            states = tuple([self.copy(number, "node", *placed) for placed in enumerate(parts.states)])
            known.update(zip(map(id, parts.states), states, strict=True))
        _put(world, "states", states)
        _put(world, _HASH, None)
        _put(world, "_seen", (self, number, parts))
        return world


class Watch:
    """Gives a copy each field when it is first read, and notes that."""

    __slots__ = ("original", "reads", "whole")

    def __init__(self, reads: Reads, whole: Read, original: Any) -> None:
        self.reads, self.whole, self.original = reads, whole, original

    def look(self, copy: Any, name: str) -> Any:
        """Return an attribute that the copy lacks. Raises ``AttributeError`` if the original does, too."""
        kind: Any = type(copy)
        if name in _fields(kind):
            value = getattr(self.original, name)
            if self.whole not in self.reads:
                self.reads[Read(*self.whole[:3], name)] = None
            _put(copy, name, value)
            return value
        if _has_own_constructor(kind):  # it may have stored anything
            self.reads[self.whole] = None
            return getattr(self.original, name)
        raise AttributeError(f"'{kind.__name__}' object has no attribute '{name}'", name=name, obj=copy)


@cache
def _fields(kind: Any) -> frozenset[str]:
    return frozenset(declared.name for declared in attrs.fields(kind))


@cache
def _has_own_constructor(kind: Any) -> bool:
    maker = next(vars(base) for base in kind.__mro__ if "__init__" in vars(base))
    is_generated = "__attrs_attrs__" in maker and "__attrs_init__" not in maker
    hooks = "__attrs_pre_init__", "__attrs_post_init__"
    return not is_generated or any(hasattr(kind, name) for name in hooks)


class _Anything:
    """Stands for the watch of a copy that is only made to see whether it would be asked."""

    def look(self, copy: Any, name: str) -> Any:
        return self


@cache
def _can_lack_fields(kind: Any) -> bool:
    """Return whether a copy without fields asks its watch for each, and does not show what it has in another way."""
    if getattr(kind, "__dictoffset__", 0) and _has_own_constructor(kind):
        return False
    asked, copy = _Anything(), object.__new__(kind)
    _put(copy, "_watch", asked)
    try:
        return all(
            isinstance(_static(kind, name), MemberDescriptorType) and getattr(copy, name) is asked
            for name in _fields(kind)
        )
    except Exception:  # of the model's own __getattr__
        return False


def _static(kind: type, name: str) -> Any:
    return next((vars(base)[name] for base in kind.__mro__ if name in vars(base)), None)


class _WatchedWorld(World):
    """A world that notes what is read of it.

    It passes for a ``World`` where classes are compared, and where it is copied.
    """

    __slots__ = ("_seen",)
    _seen: tuple[Recorder, int, Parts]

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return World

    def __reduce__(self) -> Any:
        return World, tuple([getattr(self, declared.name) for declared in attrs.fields(World)])

    def _note(self, part: Part, positions: Sequence[int] = (0,), field: str = "") -> Parts:
        recorder, number, parts = self._seen
        for position in positions:
            if not field or Read(number, part, position) not in recorder.reads:
                recorder.reads[Read(number, part, position, field)] = None
        return parts

    def _observer(self, position: int) -> Any:
        """Return a copy of an observer; holding it reads its class."""
        parts = self._note("observer", [position], "__class__")
        recorder, number, _ = self._seen
        return recorder.copy(number, "observer", position, parts.memory[position])

    # What is read as a whole.

    @property
    def up(self) -> tuple[bool, ...]:
        return self._note("up", range(len(self.states))).up

    @property
    def mailboxes(self) -> tuple[Mailbox, ...]:
        return self._note("messages", range(len(self.states))).mailboxes()

    @property
    def cut_off(self) -> frozenset[NodeId] | None:
        return self._note("cut_off").cut_off

    @property
    def left(self) -> tuple[int, ...]:
        return self._note("left").left

    @property
    def memory(self) -> tuple[Any, ...]:
        return tuple([self._observer(position) for position in range(len(self.roster.observers))])

    @property
    def start(self) -> int:
        return self._note("start").start

    @property
    def cells(self) -> tuple[Any, ...]:
        return self._note("variable", range(len(self._seen[2].cells))).cells

    @property
    def clock(self) -> Clock | None:
        return None if self._seen[2].clock is None else self._note("clock").clock

    # What methods read less of.

    def is_up(self, node: Node | NodeId) -> bool:
        position = self._position(node if isinstance(node, str) else node.id)
        recorder, number, parts = self._seen
        if (number, "up", position, "") not in recorder.reads:
            self._note("up", [position])
        return parts.up[position]

    def live(self, kind: type[Any] = Node) -> tuple[Any, ...]:
        return tuple(node for node in self.states if isinstance(node, kind) and self.is_up(node.id))

    def in_flight(self, message: type[Any] = object) -> tuple[Envelope, ...]:
        # What is an instance of a union or of an abstract class cannot be told by its bases.
        name = message.__name__ if type(message) is type and message is not object else ""
        return in_flight(self._note("messages", range(len(self.states)), name).mailboxes(), message)

    def faults_left(self, kind: str) -> int:
        left = World.faults_left(self._seen[2].world(), kind)  # raises if there are no such faults
        self._note("left", field=kind)
        return left

    def cell(self, place: int) -> Any:
        return self._note("variable", [place]).cells[place]

    def observer(self, name: str) -> Any:
        if name not in self.roster.observers:
            World.observer(self._seen[2].world(), name)  # raises
        return self._observer(self.roster.observers.index(name))
