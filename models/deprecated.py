"""Deprecated functions and parameters of the library's models. Each works as it did, and warns when it is used."""

from __future__ import annotations

import functools
import heapq
import inspect
from abc import ABCMeta
from collections.abc import Callable, Iterable
from fractions import Fraction
from typing import Any, ClassVar, ParamSpec, TypeVar

import attrs

from everyway.language import NodeId, Parameter, Protocol, World
from everyway.support.deprecation import warn

P = ParamSpec("P")
R = TypeVar("R")
C = TypeVar("C", bound=type[Protocol])


# Parameters.


def retry_limit(name: str, default: int) -> Parameter:
    """Return a former parameter that limited how often a node sends a message again."""
    help = "deprecated, and has no effect: nodes retry without limit"
    return Parameter(name, int, default, help, bounds=(default, default))


class _IgnoresRetryLimit(ABCMeta):
    """Accepts one more argument than a class has fields. Derives from ``ABCMeta`` so that subclasses may, too."""

    def __call__(cls: Any, *args: Any, **kwargs: Any) -> Any:
        limit = cls._ignored_limit()
        if limit is not None:
            count = sum(one.init and not one.kw_only for one in attrs.fields(cls))
            is_positional = len(args) == count + 1
            if is_positional or limit.name in kwargs:
                warn(
                    f"the parameter '{limit.name}' of {cls.title()} is deprecated: it has no effect, as nodes "
                    f"retry without limit. Leave it out, and limit the losses instead."
                )
                kwargs.pop(limit.name, None)
                args = args[:count] if is_positional else args
        return ABCMeta.__call__(cls, *args, **kwargs)

    @property
    def __signature__(cls: Any) -> inspect.Signature:
        signature = inspect.signature(cls.__init__)
        _, *parameters = signature.parameters.values()
        if (limit := cls._ignored_limit()) is not None:
            kind = inspect.Parameter.POSITIONAL_OR_KEYWORD
            parameters.append(inspect.Parameter(limit.name, kind, default=limit.default))
        return signature.replace(parameters=sorted(parameters, key=lambda one: one.kind))


class WithRetryLimit(Protocol, metaclass=_IgnoresRetryLimit):
    """A protocol that accepts its former limit on retries as its last parameter, and ignores it.

    The limit is not a field, so it shifts no field of a subclass and appears in no report.
    """

    __slots__ = ()
    _retry_limit: ClassVar[Parameter]

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        if limit := vars(cls).get("_retry_limit"):
            setattr(cls, limit.name, limit.default)

    @classmethod
    def _ignored_limit(cls) -> Parameter | None:
        """Return the former parameter; None if a subclass has a field of that name."""
        return None if cls._retry_limit.name in attrs.fields_dict(cls) else cls._retry_limit

    @classmethod
    def parameters(cls) -> tuple[Parameter, ...]:
        limit = cls._ignored_limit()
        return super().parameters() + (() if limit is None else (limit,))


def with_retry_limit(name: str, default: int) -> Callable[[C], C]:
    """Return a class decorator that makes a protocol a ``WithRetryLimit``, so that its definition need not.

    Apply it below ``@frozen``. attrs then creates the class anew, which gives it the metaclass of its new base.
    """

    def decorate(protocol: C) -> C:
        kind: Any = protocol
        kind.__bases__ = (WithRetryLimit,)
        kind._retry_limit = retry_limit(name, default)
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
