"""A node: one participant's local state, with durable and volatile fields."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from enum import Enum
from typing import Any, ClassVar, TypeVar, cast

import attrs
from attrs import field, frozen

from .declaration import constructor_fields, own_annotations
from .errors import ModelError, UndeclaredFieldError, did_you_mean
from .finding import Finding
from .message import NodeId
from .naming import shown, spaced
from .step import Step
from .watchable import Watchable

T = TypeVar("T")

SURVIVES = "everyway_survives_a_crash"
"""Where a field keeps whether it survives a crash, in its metadata."""
_IS_GIVEN = "everyway_sets_it"
_GIVEN = {_IS_GIVEN: True, SURVIVES: False}
"""Of a volatile field that everyway sets, and no handler."""
_REQUIRED: Any = object()


def durable(default: T = _REQUIRED) -> T:
    """Declare a field that survives a crash: it is written to disk before the step's messages are sent."""
    return _declare(default, survives=True)


def volatile(default: T = _REQUIRED) -> T:
    """Declare a field that a crash resets to its value in the initial state."""
    return _declare(default, survives=False)


def _declare(default: T, survives: bool) -> T:
    metadata = {SURVIVES: survives}
    made = field(metadata=metadata) if default is _REQUIRED else field(default=default, metadata=metadata)
    # For type checkers, the field has the type of its default.
    return cast(T, made)


@frozen
class Node(Watchable):
    """Base of all nodes: a frozen attrs class that holds one node's local state.

    Its behaviour is defined by pure methods decorated with ``on``, ``timeout``, ``choice``, ``restart`` or
    ``suspect``. Each returns the node's possible steps. A method never changes ``self``; it makes the next state
    with ``self.become``.

    ``durable(default)`` fields survive a crash, ``volatile(default)`` fields are reset. Plain fields are for
    constants, such as the names of the node's peers.

    ``str(node)`` is the node's label in diagrams: the first enum field, or else all durable and volatile fields that
    differ from their defaults. Override ``__str__`` for another label.
    """

    id: NodeId = field(default="", kw_only=True, repr=False, metadata={_IS_GIVEN: True})
    """The node's name; set from the keys of the protocol's ``nodes()``."""

    role: ClassVar[str] = ""
    """The node's role; by default the name of the first class below ``Node``."""
    can_fail: ClassVar[bool] = True
    """False for parts of the environment, such as a clock or a store assumed to be reliable: they never crash, take no
    part in false suspicions, and their messages are neither lost nor duplicated."""

    def become(self, **changes: Any) -> Step:
        """Return the step that sets these fields."""
        kind: Any = type(self)
        aliases = constructor_fields(kind)
        for name in changes:
            if name not in aliases:
                raise ModelError(
                    f"{kind.__name__} has no field '{name}'.{did_you_mean(name, aliases)} "
                    f"Its fields are {', '.join(aliases)}.",
                    code="unknown-field",
                )
        # Like attrs.evolve, but with cached field names: models spend most of their time here.
        values = {
            alias: changes[name] if name in changes else getattr(self, name)
            for name, alias in aliases.items()
        }
        return Step(kind(**values))

    def send(self, to: NodeId | Iterable[NodeId], message: Any) -> Step:
        """Return the step that sends ``message`` to one or more nodes and keeps the state."""
        return Step(self).send(to, message)

    def stay(self) -> Step:
        """Return the step that only consumes the delivered message, if any."""
        return Step(self)

    _is_under_test: ClassVar[bool] = False
    """Whether what it runs is production code, in which mistakes matter, and not part of its surroundings."""

    def _runs(self) -> Iterable[Any]:
        """Return functions and classes that its handlers call, though its class does not name them."""
        return ()

    def _knows(self) -> Iterable[NodeId]:
        """Return the names of other nodes that what it runs was given."""
        return ()

    def _findings(self, nodes: Mapping[NodeId, Node]) -> Iterable[Finding]:
        """Return what the search has not covered of the code that this node runs.

        It is called on the initial node after the search; ``nodes`` are all initial nodes.
        """
        return ()

    def _implicit_promises(self) -> Iterable[Any]:
        """Return the properties that every check of a system with this node decides, even if none lists them."""
        return ()

    @staticmethod
    def _verifier(nodes: Mapping[NodeId, Node]) -> Callable[[], None] | None:
        """Return what checks, after a search, that the code of some initial nodes kept no state outside of them.

        It is called before the search, once for all nodes that share this method.
        """
        return None

    def _calls_at_least_once(self) -> bool:
        """Return whether the network may duplicate this node's requests."""
        return False

    def _may_overlap_calls(self, callee: NodeId) -> bool:
        """Return whether this node may have several requests at ``callee`` at once, judging by the search so far."""
        return True

    def __str__(self) -> str:
        fields = [declared for declared in _as_declared(type(self)) if not is_managed_field(declared)]
        varying = [declared for declared in fields if SURVIVES in declared.metadata]
        for declared in varying or fields:
            value = getattr(self, declared.name)
            if isinstance(value, Enum):
                return str(value.name or value.value).replace("_", " ")  # a Flag of nothing has no name
        text = [
            name.replace("_", " ") if value is True else f"{name.replace('_', ' ')} {shown(value)}"
            for name, value, default in ((d.name, getattr(self, d.name), d.default) for d in varying)
            if value != default
        ]
        return ", ".join(text) or "-"


@frozen
class Process(Node):
    """A node that calls others and answers them, as over a connection; it serves one request at a time.

    ``self.call("db", Select())`` sends a request, and ``self.answer(Found())`` answers the one that the process works
    on. Both return a step, and can follow ``self.become(...)``. Requests and answers are handled by ``@on(...)``, like
    any message. Further requests wait while the process works on one or waits for an answer; other messages do not.

    An answer reaches only the call that asked for it. The caller *hangs up* when it answers its own caller, calls the
    same node again, or crashes; or by ``.hang_up()``, for example when enough others have answered. The other node does
    not notice, and carries out the request all the same.

    ``@timeout(awaiting="calls")`` marks the method that is called when an answer does not come. It closes that call,
    and may take the id of the node that was called.
    """

    caller: NodeId | None = field(default=None, kw_only=True, metadata=_GIVEN)
    """Who sent the request that it works on; set by everyway."""
    calls: frozenset[NodeId] = field(default=frozenset(), kw_only=True, metadata=_GIVEN)
    """The nodes whose answers it waits for; set by everyway."""

    def call(self, to: NodeId | Iterable[NodeId], request: Any) -> Step:
        """Return the step that calls one or more processes; see ``Step.call``."""
        return Step(self).call(to, request)

    def answer(self, message: Any) -> Step:
        """Return the step that answers the request that it is at; see ``Step.answer``."""
        return Step(self).answer(message)


@frozen
class Server(Process):
    """A process that works on many requests at a time, and may call the same node several times at once.

    It keeps account of its calls itself, so nobody writes one by hand; ``everyway.code`` runs functions in it. Its
    steps number the calls as ``Calls`` does, and its handlers for messages get the whole envelope.
    """

    callers: frozenset[NodeId] = field(default=frozenset(), kw_only=True, metadata=_GIVEN)
    """Whose requests it works on."""


def _as_declared(kind: type[Node]) -> list[attrs.Attribute[Any]]:
    """Return the fields in the order of their first declaration.

    attrs moves a field to the end when a subclass, such as a variant, redeclares it.
    """
    order = [name for base in reversed(kind.__mro__) for name in own_annotations(base)]
    return sorted(attrs.fields(kind), key=lambda declared: order.index(declared.name))


def is_managed_field(field: attrs.Attribute[Any]) -> bool:
    """Return whether everyway sets a field, and no handler."""
    return _IS_GIVEN in field.metadata


def survives(field: attrs.Attribute[Any]) -> bool | None:
    """Return whether a field survives a crash; None if it was declared neither durable nor volatile."""
    found: bool | None = field.metadata.get(SURVIVES)
    return found


def role_of(kind: type[Node]) -> str:
    """Return the role of a node class, e.g. ``"coordinator"``; subclasses in variants inherit it."""
    if isinstance(kind.role, str) and kind.role:  # a model may have a field named role
        return kind.role
    below = [base for base in kind.__mro__ if issubclass(base, Node) and base not in (Node, Process, Server)]
    return spaced(below[-1].__name__)


def after_crash(node: Node, initial: Node) -> Node:
    """Return a node after a crash: volatile fields are reset to their initial values.

    Raises ``UndeclaredFieldError`` if a field that is neither durable nor volatile has changed.
    """
    fresh = {}
    for declared in attrs.fields(type(node)):
        lasts = survives(declared)
        before, now = getattr(initial, declared.name), getattr(node, declared.name)
        if lasts is None and now != before:
            raise UndeclaredFieldError(
                f"{type(node).__name__}.{declared.name} changed at node {node.id} before it crashed "
                f"(from {shown(before)} to {shown(now)}), but the field does not say whether it survives.\n"
                f"Declare it with durable(...) or volatile(...)."
            )
        if lasts is False and now != before:
            fresh[declared.name] = before
    return attrs.evolve(node, **fresh) if fresh else node
