"""Deprecated functions and parameters of the library's models. Each works as it did, and warns when it is used.

They are attached to a model's module when it is imported, so that a copy of its file does not inherit them.
"""

from __future__ import annotations

import functools
import heapq
import inspect
from collections.abc import Callable, Iterable
from fractions import Fraction
from types import ModuleType
from typing import Any, ClassVar, ParamSpec, TypeVar

import attrs

from everyway.inspection.classes import with_subclasses
from everyway.language import (
    Envelope,
    Event,
    Message,
    ModelError,
    NodeId,
    Observer,
    Parameter,
    Protocol,
    World,
)
from everyway.support.deprecation import Call, warn, with_old_arguments

P = ParamSpec("P")
R = TypeVar("R")
C = TypeVar("C", bound=type[Protocol])

_RETRY_LIMITS = {
    "alternating_bit": ("AlternatingBit", "retries", 2),
    "outbox": ("Outbox", "retries", 1),
    "saga": ("Saga", "retries", 2),
    "tcc": ("Tcc", "retries", 1),
    "two_phase_commit": ("TwoPhaseCommit", "inquiries", 1),
}
"""By module: the protocol, and the name and default of its former limit on retries."""
_FUNCTIONS: dict[str, dict[str, Callable[..., Any]]] = {}
"""By module: its former functions, by name. ``_formerly`` registers them."""


def attach_former_names(name: str, module: ModuleType) -> None:
    """Give a module of the library, such as ``"raft"``, what earlier releases defined in it."""
    vars(module).update(_FUNCTIONS.get(name, {}))
    if name in _RETRY_LIMITS:
        protocol, limit, default = _RETRY_LIMITS[name]
        with_retry_limit(limit, default)(getattr(module, protocol))
    elif name == "acid":
        _attach_former_variant(module)
    elif name == "cap_policies":
        _accept_replicas(module)
    elif name == "lease_lock":
        vars(module)["LeaseExpiry"] = LeaseExpiry


def _attach_former_variant(acid: Any) -> None:
    @attrs.frozen
    class _NoTimeOutAsSpelledBefore(acid.NoTimeOut):  # type: ignore[misc]
        """Deprecated: another name for no-timeout."""

        __module__ = acid.__name__
        __qualname__ = "_NoTimeOutAsSpelledBefore"
        variant = "no-time-out"

        def __attrs_post_init__(self) -> None:
            warn("the variant 'no-time-out' of acid is deprecated: use 'no-timeout'.")

    acid._NoTimeOutAsSpelledBefore = _NoTimeOutAsSpelledBefore


# Parameters.


def _accept_replicas(cap_policies: Any) -> None:
    default = cap_policies.Cap()

    def translate(
        check: Any, faults: Any = None, register: Any = None, *, replicas: int = default.replicas
    ) -> Call:
        if replicas != default.replicas:
            warn("what_gives(replicas=...) is deprecated: pass register=Cap(replicas=...).")
            register = attrs.evolve(register or default, replicas=replicas)
        return (check, faults, register), {}

    cap_policies.what_gives = with_old_arguments(
        cap_policies.what_gives, {"replicas": default.replicas}, translate
    )


def retry_limit(name: str, default: int) -> Parameter:
    """Return a former parameter that limited how often a node sends a message again."""
    help = "deprecated, and has no effect: nodes retry without limit"
    return Parameter(name, int, default, help, bounds=(default, default))


def _accept_retry_limit(kind: Any) -> None:
    """Let the constructor that attrs has generated for a class take the limit, after its fields."""
    limit = kind._ignored_limit() if "__attrs_attrs__" in vars(kind) else None
    if limit is None:
        return
    constructor = kind.__init__
    signature = inspect.signature(constructor)
    if limit.name in signature.parameters:
        return
    count = sum(field.init and not field.kw_only for field in attrs.fields(kind))

    @functools.wraps(constructor)
    def initialize(self: Protocol, /, *args: Any, **kwargs: Any) -> None:
        is_positional = len(args) == count + 1
        if is_positional or limit.name in kwargs:
            warn(
                f"the parameter '{limit.name}' of {self.title()} is deprecated: it has no effect, as nodes "
                f"retry without limit. Leave it out, and limit the losses instead."
            )
            kwargs.pop(limit.name, None)
            args = args[:count] if is_positional else args
        constructor(self, *args, **kwargs)

    added = inspect.Parameter(limit.name, inspect.Parameter.POSITIONAL_OR_KEYWORD, default=limit.default)
    parameters = sorted([*signature.parameters.values(), added], key=lambda parameter: parameter.kind)
    kind.__init__ = initialize
    kind.__init__.__signature__ = signature.replace(parameters=parameters)


class _IgnoresRetryLimit(Protocol):
    """A protocol that accepts its former limit on retries as its last parameter, and ignores it.

    The limit is not a field, so it shifts no field of a subclass and appears in no report.
    """

    __slots__ = ()
    _retry_limit: ClassVar[Parameter]

    @classmethod
    def __attrs_init_subclass__(cls) -> None:
        _accept_retry_limit(cls)

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        if limit := vars(cls).get("_retry_limit"):
            setattr(cls, limit.name, limit.default)
        _accept_retry_limit(cls)  # attrs calls the hook above only from 24.1 on

    @classmethod
    def _ignored_limit(cls) -> Parameter | None:
        """Return the former parameter; None if a subclass has a field of that name."""
        return None if cls._retry_limit.name in attrs.fields_dict(cls) else cls._retry_limit

    @classmethod
    def parameters(cls) -> tuple[Parameter, ...]:
        limit = cls._ignored_limit()
        return super().parameters() + (() if limit is None else (limit,))


class WithRetryLimit(_IgnoresRetryLimit):
    """The released form of that base. The library avoids it, because the prover refuses a hand-written constructor."""

    __slots__ = ()

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)


def with_retry_limit(name: str, default: int) -> Callable[[C], C]:
    """Return a class decorator that lets a protocol and its variants accept and ignore a limit."""

    def decorate(protocol: C) -> C:
        kind: Any = protocol
        kind.__bases__ = (_IgnoresRetryLimit,)
        kind._retry_limit = retry_limit(name, default)
        setattr(kind, name, default)
        for subclass in with_subclasses(kind):
            _accept_retry_limit(subclass)
        return protocol

    return decorate


# Functions.


def _formerly(name: str, advice: str) -> Callable[[Callable[P, R]], Callable[P, R]]:
    """Return a decorator that deprecates a function, exported by its model as ``name``, such as ``crdt.total``."""

    def decorate(function: Callable[P, R]) -> Callable[P, R]:
        @functools.wraps(function)
        def warning(*args: P.args, **kwargs: P.kwargs) -> R:
            warn(f"everyway.models.{name} is deprecated: {advice}.")
            return function(*args, **kwargs)

        warning.__module__, _, warning.__name__ = f"everyway.models.{name}".rpartition(".")
        warning.__qualname__ = warning.__name__
        _FUNCTIONS.setdefault(name.partition(".")[0], {})[warning.__name__] = warning
        return warning

    return decorate


@_formerly("cluster.throughput", "compute servers * capacity / (1 - writes + servers * writes)")
def cluster_throughput(servers: int, capacity: Fraction, writes: Fraction) -> Fraction:
    """Return the operations per unit of time of servers that all hold all data; ``writes`` is the share of writes."""
    return servers * capacity / (1 - writes + servers * writes)


@_formerly("leader_workers.throughput", "compute min(1 / dispatch, workers / service)")
def leader_throughput(workers: int, dispatch: Fraction, service: Fraction) -> Fraction:
    """Return the tasks per unit of time, limited by either the leader or the workers."""
    return min(1 / dispatch, workers / service)


@_formerly("leader_workers.makespan", "no model uses it, so copy it from everyway.models.deprecated")
def makespan(tasks: int, workers: int, dispatch: Fraction, service: Fraction) -> Fraction:
    """Return when the last task is done if the leader gives each to the worker that is free first."""
    free = [Fraction(0)] * workers
    ready, last = Fraction(0), Fraction(0)
    for _ in range(tasks):
        ready = max(ready, free[0] - dispatch) + dispatch
        last = max(last, ready + service)
        heapq.heapreplace(free, ready + service)
    return last


@_formerly("crdt.added", "keep the counts in an everyway.Map, and use its put()")
def added(counts: frozenset[tuple[NodeId, int]], replica: NodeId, more: int) -> frozenset[tuple[NodeId, int]]:
    """Return the counts with that of one replica raised."""
    before = dict(counts)
    return frozenset((before | {replica: before.get(replica, 0) + more}).items())


@_formerly("crdt.total", "keep the counts in an everyway.Map, and use sum(counts.values())")
def total(counts: frozenset[tuple[NodeId, int]]) -> int:
    """Return the sum of all replicas' counts."""
    return sum(dict(counts).values())


@_formerly("raft.all_have_stored", "use raft.all_are_alike")
def all_have_stored(world: World) -> bool:
    """Every server has applied all that is committed."""
    from everyway.models.raft_server import Server

    last = max((index for index, _, _ in world.observer("committed").values), default=0)
    return all(server.commit >= last for server in world.nodes(Server))


@_formerly("raft.something_is_committed", "use bool(raft.committed(world))")
def something_is_committed(world: World) -> bool:
    """An entry was committed."""
    return bool(world.observer("committed").values)


@_formerly("split_brain.told", "use split_brain.format_nodes")
def told(nodes: Iterable[NodeId]) -> str:
    """Return nodes as text."""
    return " ".join(sorted(nodes))


@_formerly("split_brain.told_pieces", "use split_brain.format_pieces")
def told_pieces(pieces: Iterable[Iterable[NodeId]]) -> str:
    """Return the sides of a partition as text."""
    return " | ".join(sorted(" ".join(sorted(piece)) for piece in pieces))


# The observers and helpers of lease-lock in release 0.13.


@_formerly("lease_lock.lease_has_expired", "read the service's has_expired")
def lease_has_expired(service: Any, world: World) -> bool:
    """Return whether the service still has a holder whose lease has expired."""
    return bool(getattr(service, "has_expired", False))


@_formerly("lease_lock.names_current_lease", "compare the tokens")
def names_current_lease(message: Message, service: Any) -> bool:
    """Return whether a message has the current token."""
    return bool(getattr(message, "token", None) == service.token)


@_formerly("lease_lock.is_release_by_holder", "compare the sender and the token with those of the lease")
def is_release_by_holder(envelope: Envelope, service: Any, world: World) -> bool:
    """Return whether a message is from the holder, and names no other lease."""
    token = getattr(envelope.message, "token", service.token)
    return (envelope.sender, token) == (service.holder, service.token)


@attrs.frozen
class LeaseExpiry(Observer):
    """Deprecated: no promise reads this observer, so it records nothing."""

    __module__ = "everyway.models.lease_lock"
    is_possible: bool = False

    def observe(self, event: Event) -> LeaseExpiry:
        return self


@attrs.frozen
class WriteOrder(Observer):
    """The base of ``InOrder`` in a copy of 0.13's ``lease_lock.py``, which names its own classes in attributes.

    It judges writes as today's ``lease_lock.InOrder`` does.
    """

    is_stale_refused: ClassVar[bool] = False
    granted: tuple[tuple[NodeId, int], ...] = ()
    newest: int = -1
    stale: NodeId | None = None

    def observe(self: Any, event: Event) -> Any:
        for one in event.action.sent:
            if (
                isinstance(one.message, self.grant_class)
                and self._key(one.to, one.message) not in self.granted
            ):
                return attrs.evolve(self, granted=(*self.granted, self._key(one.to, one.message)))
        write = self._applied_write(event) if isinstance(event.after, self.storage_class) else None
        if write is None:
            return self
        if write in self.granted[max(self.newest, 0) :]:
            return attrs.evolve(self, newest=self.granted.index(write))
        return attrs.evolve(self, stale=write[0])

    def _key(self: Any, client: NodeId, message: Message) -> tuple[NodeId, Any]:
        return client, getattr(message, self.number_field, None)

    def _applied_write(self: Any, event: Event) -> Any:
        if hasattr(event.after, "stored_write") or not isinstance(event.message, self.write_class):
            return getattr(event.after, "stored_write", None)
        confirmed = [one.to for one in event.action.sent if isinstance(one.message, self.confirmation_class)]
        return self._key(confirmed[0], event.message) if confirmed else None

    def places_of(self, client: NodeId) -> list[int]:
        """Return the indexes of a client's grants."""
        return [index for index, (holder, _) in enumerate(self.granted) if holder == client]

    def refuse_doubt(self: Any, world: World) -> None:
        """Raise ``ModelError`` if a client's write has succeeded, although this observer has seen none."""
        has_data = any(hasattr(storage, "stored_write") for storage in world.nodes(self.storage_class))
        if self.newest < 0 and not has_data and any(map(self.has_succeeded, world.nodes(self.client_class))):
            raise ModelError(
                "cannot tell when the storage applies a write.\n"
                "Copy lease_lock.py again, and set stored_write to (client, token) where your edit applies one."
            )
