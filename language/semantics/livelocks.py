"""Finds the bottom SCCs of a system without timeouts and faults: its livelocks and quiescent states.

Late timeouts fire only in these states. If they fired only in quiescent states, a worker that polls a table, or a
client that keeps retrying a busy server, would postpone the timeouts of all other nodes forever.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterable

from attrs import evolve, frozen

from everyway.language.action import Action
from everyway.language.message import Envelope, NodeId
from everyway.language.world import World
from everyway.support.components import components_of

MAX_LOOKAHEAD_WORLDS = 100_000
"""Maximum number of states in the look-ahead. It is needed for systems that count their polls and never cycle."""
MAX_PATH_STEPS = 500
"""Maximum length of the single path that is tried before a full look-ahead. It affects speed, not results.

If a node can send forever, the messages in flight grow along the path, so its cost is quadratic in its length.
"""


@frozen(eq=False)
class BottomComponent:
    """A bottom strongly connected component of the graph of steps other than timeouts, faults and repairs.

    Once the system is in it, only a timeout, a fault or a repair can take it out.
    """

    worlds: tuple[World, ...]
    """The states, without the observers' memory, which cannot influence the protocol."""
    heard: frozenset[tuple[NodeId, NodeId]] = frozenset()
    """The pairs (receiver, sender) for which a message in this component is a sign of life."""
    written: frozenset[tuple[NodeId, int]] = frozenset()
    """The pairs (node, cell) for which the node writes the cell in this component."""
    answered: tuple[Envelope, ...] = ()
    """The messages that get a mere reply in this component, which is no sign of life."""

    def is_heard(self, node: NodeId, awaited: Collection[NodeId], touched: Collection[int] = ()) -> bool:
        """Return whether a node keeps hearing from an awaited node, or from any node if ``awaited`` is empty.

        It hears from a node that sends it a sign of life, or that writes a cell which its timeout ``touched``. The
        latter models the renewal of a lease in a table.
        """
        return any(who == node and (sender in awaited or not awaited) for who, sender in self.heard) or any(
            writer != node and cell in touched and (writer in awaited or not awaited)
            for writer, cell in self.written
        )


class LookaheadLimitError(Exception):
    """The look-ahead has expanded as many worlds as its caller allows."""


class BottomComponents:
    """Finds and caches the bottom SCCs of a system.

    Args:
        steps: returns the steps from a world that change a node or a message or write a variable, excluding timeouts,
            faults and repairs.
        is_within: returns whether a world is within the search boundary; worlds outside are in no component.
    """

    def __init__(
        self,
        steps: Callable[[World], Iterable[tuple[Action, World]]],
        is_within: Callable[[World], bool] = lambda _: True,
    ) -> None:
        self._all_steps, self._is_within = steps, is_within
        self._known: dict[World, BottomComponent | None] = {}
        self.expansions_left = math.inf
        """How many more worlds the look-ahead may expand before it raises ``LookaheadLimitError``."""

    def _steps(self, world: World) -> Iterable[tuple[Action, World]]:
        if self.expansions_left <= 0:
            raise LookaheadLimitError
        self.expansions_left -= 1
        return self._all_steps(world) if self._is_within(world) else ()

    def of(self, world: World) -> BottomComponent | None:
        """Return the bottom SCC that contains a world; None if the world is transient or the look-ahead finds none."""
        world = evolve(world, memory=()) if world.memory else world
        if not self._is_within(world):
            return None
        if world not in self._known and not self._path_terminates(world):
            self._search(world)
        return self._known[world]

    def _path_terminates(self, world: World) -> bool:
        """Follow one path, and return whether it ends in a quiescent or known world; earlier worlds are transient."""
        path: dict[World, None] = {}
        after: World | None = world
        while after is not None and after not in self._known:
            if after in path or len(path) >= min(MAX_PATH_STEPS, MAX_LOOKAHEAD_WORLDS):
                return False
            path[after] = None
            steps = [target for _, target in self._steps(after)]
            successors = [target for target in steps if target != after]
            if steps and not successors:
                return False  # a self-loop that rewrites the same values
            after = successors[-1] if successors else None
        if after is None:
            end, _ = path.popitem()
            self._known[end] = BottomComponent((end,))
        self._known |= path  # transient: they reach a known world, but are not in its SCC
        return True

    def _search(self, start: World) -> None:
        """Explore from ``start``, compute the SCCs, and record those without outgoing edges."""
        number = {start: 0}
        steps: list[tuple[World, Action, World]] = []
        for world in (worlds := [start]):
            for action, after in self._steps(world):
                steps.append((world, action, after))
                if after not in self._known and after not in number and len(worlds) < MAX_LOOKAHEAD_WORLDS:
                    number[after] = len(worlds)
                    worlds.append(after)
        inside = [(number[before], number[after]) for before, _, after in steps if after in number]
        group = (
            components_of(len(worlds), *zip(*inside, strict=True)).tolist() if inside else range(len(worlds))
        )
        transient = {group[number[before]] for before, _, after in steps if after not in number}
        transient |= {group[before] for before, after in inside if group[before] != group[after]}
        heard: dict[int, set[tuple[NodeId, NodeId]]] = {}
        written: dict[int, set[tuple[NodeId, int]]] = {}
        answered: dict[int, dict[Envelope, None]] = {}
        for before, action, _ in steps:
            if action.node is not None and action.writes:
                places = map(before.roster.layout.place_of, action.writes)
                written.setdefault(group[number[before]], set()).update((action.node, one) for one in places)
            if action.node is None or action.envelope is None:
                continue
            if action.is_sign_of_life:
                heard.setdefault(group[number[before]], set()).add((action.node, action.envelope.sender))
            elif action.is_mere_reply:
                answered.setdefault(group[number[before]], {})[action.envelope] = None
        members: dict[int, list[World]] = {}
        for world in worlds:
            members.setdefault(group[number[world]], []).append(world)
        for one, component_worlds in members.items():
            seen = (
                frozenset(heard.get(one, ())),
                frozenset(written.get(one, ())),
                tuple(answered.get(one, ())),
            )
            found = None if one in transient else BottomComponent(tuple(component_worlds), *seen)
            for world in component_worlds:
                self._known[world] = found
