"""Strategies: which steps a novelty search skips.

Skipping a step can hide a violation, but never causes one. Attempts use different strategies, so that what one hides
another can find (Groce et al., "Swarm testing", 2012).
"""

import math
from typing import Any

import numpy as np
from attrs import frozen

from everyway.explorer.engines.dead_messages.guesses import DeadMessages
from everyway.explorer.engines.tables.arrays import GrowingArray
from everyway.explorer.engines.tables.kernel import Mask, Numbers, Rows
from everyway.explorer.engines.tables.protocol import ProtocolTables
from everyway.explorer.engines.tables.steps import Steps
from everyway.explorer.renaming import serialize
from everyway.language.action import Action, Kind
from everyway.language.handler import Occasion
from everyway.language.system import System

from .facts import symmetric_groups

WARM_UP_STATES = 300
"""A node counts as a listener if it has not acted or sent anything when this many states have been expanded."""

_MOVE = np.dtype(
    [
        ("node", np.int32),  # -1 for steps of the network
        ("is_unprompted", np.bool_),  # a choice or a timeout
        ("is_active", np.bool_),  # unprompted, or it sends or writes something
        ("only_removes", np.bool_),
        ("is_restart", np.bool_),
    ]
)


@frozen
class Strategy:
    """Which steps to skip. By default none is."""

    skips_removals: bool = False
    """Skip steps that only remove messages: ignored deliveries, losses, drops, and crashes that leave messages unsent.
    On an unordered network a message need not be delivered anyway. It has no effect with late timeouts, which wait
    for an empty network."""
    restarts_at_once: bool = False
    """Skip all other steps while a crashed node can restart. It has no effect if other nodes can notice a crash."""
    max_initiators: int | None = None
    """How many nodes of each symmetric group may make choices or time out; None for all. Nodes that no other node
    knows at the start, such as clients, are exempt: they would never take part."""
    skips_listeners: bool = False
    """Skip the steps of nodes that only receive messages, such as the learners of Paxos."""
    drops_ignored: bool = False
    """Remove a message from an unordered network as soon as its receiver would ignore it. This merges states and saves
    calls of handlers, but the receiver might have reacted later. It has no effect with late timeouts."""

    def covers(self, other: Strategy) -> bool:
        """Return whether it takes every step that another strategy takes."""
        return (
            self.skips_removals <= other.skips_removals
            and self.restarts_at_once <= other.restarts_at_once
            and self.drops_ignored <= other.drops_ignored
            and self.skips_listeners <= other.skips_listeners
            and (self.max_initiators or math.inf) >= (other.max_initiators or math.inf)
        )


def _is_known_to_others(system: System, name: str) -> bool:
    """Return whether the initial state of another node holds the name of a node."""
    others = (node for other, node in system.start.items() if other != name)
    return any(serialize(node, {name: ""}) != serialize(node, {}) for node in others)


class StepFilter:
    """Applies a strategy to the steps of one search.

    Args:
        tables: the tables of a protocol, or of a model with shared variables, of which no step is skipped.
        strategy: what to skip.
    """

    def __init__(self, tables: ProtocolTables, strategy: Strategy) -> None:
        self._tables, self._strategy, self._moves = tables, strategy, GrowingArray(_MOVE)
        self._has_skipped: set[str] = set()
        """The fields of the strategy that have had an effect."""
        # These have an additional last entry for the steps of the network.
        self._is_passive, self._is_active = np.zeros((2, len(tables.nodes) + 1), np.bool_)
        self._is_active[-1] = True
        self._dead: DeadMessages | None = None
        system = tables.system
        if not isinstance(system, System):
            return
        is_asynchronous = not system.has_late_timeouts
        self._skips_removals = strategy.skips_removals and is_asynchronous
        self._restarts_at_once = (
            strategy.restarts_at_once and is_asynchronous and not system.has_handlers(Occasion.SUSPICION)
        )
        if strategy.drops_ignored and is_asynchronous:
            unordered = [network for network in system.networks if not network.is_ordered]
            self._dead = DeadMessages(tables, unordered, system.faults)
        for group in symmetric_groups(system) if strategy.max_initiators is not None else ():
            if _is_known_to_others(system, group[0]):
                positions = sorted(system.roster.position[name] for name in group)
                self._is_passive[positions[strategy.max_initiators :]] = True

    @property
    def effective_strategy(self) -> Strategy:
        """The strategy without the restrictions that have not skipped any step."""
        return Strategy(**{name: getattr(self._strategy, name) for name in self._has_skipped})

    def reduce(self, rows: Rows) -> Rows:
        """Return some states without the messages to drop. Raises ``RowOverflowError`` if the layout is too narrow."""
        if self._dead is None:
            return rows
        reduced = self._dead.reduce(rows)
        if self._dead.removed_at:
            self._has_skipped.add("drops_ignored")
        return reduced

    def allowed(self, steps: Steps, expanded: int) -> Mask:
        """Return which of some steps to take, given how many states the search has expanded before."""
        is_allowed: Mask = steps.changed.copy()
        if not isinstance(self._tables.system, System) or not len(steps):
            return is_allowed
        moves = self._describe(steps.moves)
        skipped = {"max_initiators": self._is_passive[moves["node"]] & moves["is_unprompted"]}
        if self._skips_removals:
            skipped["skips_removals"] = moves["only_removes"]
        if self._restarts_at_once and (is_restart := moves["is_restart"]).any():
            skipped["restarts_at_once"] = ~is_restart & np.isin(steps.at, steps.at[is_restart])
        if self._strategy.skips_listeners:
            self._is_active[moves["node"][moves["is_active"]]] = True
            if expanded >= WARM_UP_STATES:
                skipped["skips_listeners"] = ~self._is_active[moves["node"]]
        for name, is_skipped in skipped.items():
            if (is_skipped & steps.changed).any():
                self._has_skipped.add(name)
                is_allowed &= ~is_skipped
        return is_allowed

    def _describe(self, moves: Numbers) -> Any:
        actions = self._tables.model.actions[self._moves.count :]
        self._moves.add(np.array([self._describe_action(action) for action in actions], _MOVE))
        return self._moves.read(moves)

    def _describe_action(self, action: Action | None) -> tuple[int, bool, bool, bool, bool]:
        if action is None:
            return -1, False, False, False, False
        system, kind = self._tables.system, action.kind
        is_ignored = kind is Kind.DELIVERY and not action.handler
        removed = action.unsent
        if action.envelope is not None and (is_ignored or kind.effects.discards) and not action.copies:
            removed = (action.envelope,)
        # Removing a message from a queue lets the next one through, and removing a call ends it.
        only_removes = bool(removed) and all(
            one.call is None and not system.network_between(*one.ends).is_ordered for one in removed
        )
        is_unprompted = kind in (Kind.CHOICE, Kind.TIMEOUT)
        return (
            -1 if action.node is None else system.roster.position[action.node],
            is_unprompted,
            is_unprompted or bool(action.sent or action.writes),
            only_removes,
            kind is Kind.RESTART,
        )
