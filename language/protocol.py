"""A protocol: its nodes, network and observers."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterable, Mapping
from typing import Any, ClassVar, Literal, get_args

from attrs import frozen

from everyway.support.deprecation import warn

from .assumption import Assumption
from .faults import Timeouts
from .has_room import ORIGINAL_HAS_ROOM, bind, is_assigned_later, takes_world
from .message import Envelope, NodeId
from .model import Model
from .network import Network
from .node import Node
from .observer import Observer
from .time.rules import Timing, with_default_delay
from .world import World

Tone = Literal["idle", "wait", "near", "good", "stop"]
"""The colour of a node's state in diagrams: idle, waiting, nearly done, succeeded, stopped."""
TONES = get_args(Tone)


@frozen
class Protocol(Model):
    """Base of all protocols: a frozen attrs class whose fields are the parameters.

    A subclass must define ``nodes``; everything else has a default. ``everyway show`` prints its docstring. A method
    ``within_boundary(self, world)`` prunes the search: worlds for which it returns False are checked, but not expanded.
    """

    network: ClassVar[Network] = Network.BAG
    """The default network for all links; ``links`` and the ``network`` option of a check override it."""
    links: ClassVar[Mapping[tuple[str, str], Network | str]] = {}
    """Networks for particular pairs of nodes, in both directions, e.g. ``{("api", "db"): Network.CONNECTION}``.

    Nodes are given by name, role or class name, and the first matching entry applies. On an ``"at-least-once"`` link,
    the ``duplicates`` budget also applies to calls.
    """
    timeouts: ClassVar[Timeouts] = Timeouts.LATE
    """When timeouts may fire; the ``timeouts`` option of a check overrides it."""
    timing: ClassVar[Timing | None] = None
    """Bounds on message delays and timeouts, e.g. ``Timing("1..10ms", timeouts={"follower": "50ms"})``.

    Every check runs under them, unless its ``timing`` or ``timeouts`` option replaces them. Use a property for bounds
    that depend on parameters.
    """
    merges_copies: ClassVar[bool] = False
    """Whether every step that leaves its node unchanged withholds the messages that are still in flight.

    By default only polls and retries do. This saves states if a second copy of a reply never matters, but a gateway
    then loses the second of two equal requests. The report says if a copy was withheld. It does not apply to calls.
    """
    assumes: ClassVar[tuple[Assumption, ...]] = ()
    """The protocol's fault assumptions, e.g. ``(assume(losses=0),)``. A violation outside them is not a bug."""
    may_be_unused: ClassVar[tuple[type | str, ...]] = ()
    """Message classes, handler names and ``"timeouts"`` that occur only with certain faults or parameters.

    If they never occur in a check, they are listed as unused but cause no notice.
    """
    tones: ClassVar[Mapping[str, str]] = {}
    """The tone (one of ``TONES``) of each node state in diagrams, by ``str(node)``."""

    def nodes(self) -> Mapping[NodeId, Node] | Iterable[Mapping[NodeId, Node]]:
        """Return the initial nodes by name, or several such mappings, one per initial state."""
        raise NotImplementedError(
            f"{type(self).__name__} needs a method nodes(self) that returns the nodes by name"
        )

    def in_flight(self) -> Iterable[Envelope]:
        """Return the messages that are in flight at the start, each as ``Envelope(sender, to, message)``."""
        return ()

    def variables(self) -> Mapping[str, Any]:
        """Return the variables that nodes share, such as a database table, by name, with their initial values.

        An initial value is a plain value, ``one_of(...)`` for alternatives, or ``each(keys, value)`` for a map.
        Handlers read and write the variables through a parameter named ``now``.
        """
        return {}

    def unused_at_this_size(self) -> Iterable[type | str]:
        """Return further entries for ``may_be_unused`` that depend on the parameters, such as reads without readers."""
        return ()

    def observers(self) -> Mapping[str, Observer]:
        """Return the initial observers by name."""
        return {}

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        """Return groups of interchangeable nodes: permuting their names is a symmetry of the protocol."""
        return ()

    def is_final(self, world: World) -> bool:
        """Return whether the protocol may terminate in this world.

        If defined, every check looks for deadlocks: worlds that are not final but have no enabled action.
        """
        raise NotImplementedError

    @classmethod
    def declares_final(cls) -> bool:
        """Return whether the protocol defines ``is_final``."""
        return cls.is_final is not Protocol.is_final

    def declared_timing(self, *, has_durations: bool = False) -> Timing | None:
        """Return the time bounds in ``timing``. A parameter or method of that name is the model's own affair.

        A model whose timers have ``after=`` always has time bounds; ``has_durations`` says so.
        """
        declared = self.timing if isinstance(self.timing, Timing) else None
        return with_default_delay(declared or Timing()) if has_durations else declared

    def state_constraint(self, world: World) -> bool:
        """Return whether a world lies within the model's bounds, such as the number of terms or retries.

        Outside these bounds, ``recoverable`` properties and deadlocks are not checked, so exhausting a bound is not
        reported as a deadlock. The search still continues there; use ``within_boundary`` to prune it.
        """
        return True

    @classmethod
    def declares_state_constraint(cls) -> bool:
        """Return whether the protocol defines ``state_constraint``."""
        return cls.state_constraint is not Protocol.state_constraint or is_assigned_later(cls, Protocol)

    # Deprecated names.

    def __init_subclass__(cls, **options: Any) -> None:
        """Let a method ``has_room(self, world)`` override ``state_constraint``."""
        super().__init_subclass__(**options)
        own = next(vars(kind) for kind in cls.__mro__ if {"has_room", "state_constraint"} & vars(kind).keys())
        method = own.get("has_room")
        if method is vars(Protocol)["has_room"] and "state_constraint" in own:
            return
        if not takes_world(method, cls):
            return
        setattr(cls, ORIGINAL_HAS_ROOM, method)
        if "state_constraint" not in own:
            warn(f"{cls.__name__}.has_room is deprecated: call it state_constraint.")
            override: Any = Protocol.state_constraint if method is Protocol.has_room else method
            cls.state_constraint = override  # type: ignore[method-assign]

    def _effective_constraint(self) -> Callable[[World], bool]:
        """Return ``state_constraint``, or a ``has_room`` that was assigned to the class later and overrides it."""
        if not is_assigned_later(type(self), Protocol):
            return self.state_constraint
        warn(f"{type(self).__name__}.has_room is deprecated: call it state_constraint.")
        return self.has_room

    def has_room(self, world: World) -> bool:
        """Deprecated: use ``state_constraint``."""
        warnings.warn("Protocol.has_room is deprecated: use state_constraint.", DeprecationWarning, 2)
        # An override may call this through super(), and its own state_constraint is that override.
        own = (vars(kind) for kind in type(self).__mro__ if ORIGINAL_HAS_ROOM not in vars(kind))
        method = next((one["state_constraint"] for one in own if "state_constraint" in one), None)
        return method is None or bind(method, self, type(self))(world)

    @classmethod
    def declares_room(cls) -> bool:
        """Deprecated: use ``declares_state_constraint``."""
        warnings.warn(
            "Protocol.declares_room is deprecated: use declares_state_constraint.", DeprecationWarning, 2
        )
        return cls.declares_state_constraint()
