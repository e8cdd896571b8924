"""Finds the bottom SCCs of a system without timeouts and faults: its livelocks and quiescent states.

Late timeouts fire only in these states. If they fired only in quiescent states, a worker that polls a table, or a
client that keeps retrying a busy server, would postpone the timeouts of all other nodes forever.
"""

import math
import random
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager

from attrs import astuple, evolve, frozen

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
SMALL_LOOKAHEAD_WORLDS = 32
"""A look-ahead of more worlds is avoided where possible. It affects speed, not results."""
MAX_WALK_STEPS = 60
"""Maximum length of the random walk that precedes such a look-ahead. It affects speed, not results."""
STEPS_PER_EXPANSION = 8
"""A world with many steps, as when messages pile up, counts as one expansion for each this many."""
SHORT_LOOKAHEAD_EXPANSIONS = 300
"""The limit of ``BottomComponents.shortened``."""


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

    @classmethod
    def of(cls, worlds: Sequence[World], actions: Iterable[Action]) -> BottomComponent:
        """Return the component with these worlds, given the actions of its steps."""
        heard: set[tuple[NodeId, NodeId]] = set()
        written: set[tuple[NodeId, int]] = set()
        answered: dict[Envelope, None] = {}
        for action in actions:
            if action.node is None:
                continue
            for entry in action.writes:
                written.add((action.node, worlds[0].roster.layout.place_of(entry)))
            if action.envelope is None:
                continue
            if action.is_sign_of_life:
                heard.add((action.node, action.envelope.sender))
            elif action.is_mere_reply:
                answered[action.envelope] = None
        return cls(tuple(worlds), frozenset(heard), frozenset(written), tuple(answered))

    def is_heard(self, node: NodeId, awaited: Collection[NodeId], touched: Collection[int] = ()) -> bool:
        """Return whether a node keeps hearing from an awaited node, or from any node if ``awaited`` is empty.

        It hears from a node that sends it a sign of life, or that writes a cell which its timeout ``touched``. The
        latter models the renewal of a lease in a table.
        """
        return any(who == node and (sender in awaited or not awaited) for who, sender in self.heard) or any(
            writer != node and cell in touched and (writer in awaited or not awaited)
            for writer, cell in self.written
        )


def protocol_state(world: World) -> World:
    """Return a world without the parts that no ordinary step depends on: the observers and the due timeouts."""
    if world.memory or world.due_timeouts:
        return evolve(world, memory=(), due_timeouts=frozenset())
    return world


def longest_collection(world: World) -> int:
    """Return the number of messages in flight, or the length of the longest field of a node if that is larger."""
    values = [value for node in world.states for value in astuple(node, recurse=False)]
    lengths = [len(value) for value in values if isinstance(value, tuple | frozenset | Mapping)]
    return max([len(world.in_flight()), *lengths])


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
        self._has_large_cycles = False
        self.large_livelocks: dict[World, BottomComponent] = {}
        """The large components by world. The search, the audit and the replay of a check share this dictionary."""
        self.is_for_sample = False
        """Whether the look-ahead serves a sample, which may leave out any state."""
        self.expansions = 0
        """How many worlds the look-ahead has expanded."""
        self.expansions_left = math.inf
        """How many more worlds the look-ahead may expand before it raises ``LookaheadLimitError``."""
        self._short_expansions_left: float | None = None
        """The same within ``shortened``; None outside."""

    @contextmanager
    def shortened(self) -> Iterator[None]:
        """Within the context, ``attempt`` gives up once the look-ahead has used ``SHORT_LOOKAHEAD_EXPANSIONS``."""
        outer, self._short_expansions_left = self._short_expansions_left, SHORT_LOOKAHEAD_EXPANSIONS
        try:
            yield
        finally:
            self._short_expansions_left = outer

    def attempt[T](self, look_ahead: Callable[[], T], default: T) -> T:
        """Return the result of a look-ahead, or the default if it is ``shortened`` and has reached that limit.

        A caller that has also set a limit with ``limited_to`` gets the ``LookaheadLimitError`` instead.
        """
        if self._short_expansions_left is None:
            return look_ahead()
        outer, before = self.expansions_left, self.expansions
        self.expansions_left = min(outer, self._short_expansions_left)
        try:
            return look_ahead()
        except LookaheadLimitError:
            if outer < math.inf:
                raise
            return default
        finally:
            spent = self.expansions - before
            self.expansions_left = outer - spent
            self._short_expansions_left -= spent

    @contextmanager
    def limited_to(self, expansions: float) -> Iterator[None]:
        """Within the context, the look-ahead raises ``LookaheadLimitError`` beyond this many expansions."""
        outer, self.expansions_left = self.expansions_left, min(expansions, self.expansions_left)
        try:
            yield
        finally:
            self.expansions_left = outer

    def spend(self, expansions: int) -> None:
        """Count some expansions. Raises ``LookaheadLimitError`` if fewer are left."""
        if self.expansions_left < expansions:
            self.expansions_left = min(0, self.expansions_left)
            raise LookaheadLimitError
        self.charge(expansions)

    def charge(self, expansions: int) -> None:
        """Count some expansions that have been made already."""
        self.expansions_left -= expansions
        self.expansions += expansions

    def spend_on(self, world: World) -> None:
        """Count the expansion of a world. If the look-ahead may give up, one with long queues or logs counts more."""
        may_give_up = self.is_for_sample or self._short_expansions_left is not None
        self.spend(1 + (longest_collection(world) // STEPS_PER_EXPANSION if may_give_up else 0))

    def _steps(self, world: World) -> Iterable[tuple[Action, World]]:
        self.spend_on(world)
        steps = list(self._all_steps(world)) if self._is_within(world) else []
        self.spend(max(0, len(steps) // STEPS_PER_EXPANSION - 1))
        return steps

    def of(self, world: World, is_irrelevant: Callable[[], bool] = lambda: False) -> BottomComponent | None:
        """Return the bottom SCC that contains a world; None if the world is transient or the look-ahead finds none.

        ``is_irrelevant`` is called before an expensive search. If it returns True, the result is None.
        """
        world = protocol_state(world)
        if not self._is_within(world):
            return None
        if world not in self._known and not self._has_large_cycles:
            self._follow_path(world)
        if world not in self._known:
            self._has_large_cycles = True
            if is_irrelevant():
                return None
            self._walk_and_search(world)
        return self._known[world]

    def _follow_path(self, world: World) -> None:
        """Classify a world by one path, which usually ends in a quiescent or known world.

        The world stays unknown if the path has a cycle, and more than ``SMALL_LOOKAHEAD_WORLDS`` are reachable.
        """
        path: dict[World, None] = {}
        after: World | None = world
        while after is not None and after not in self._known:
            if after in path:
                self._search(world, give_up_at=SMALL_LOOKAHEAD_WORLDS)
                return
            if len(path) >= min(MAX_PATH_STEPS, MAX_LOOKAHEAD_WORLDS):
                self._search(world)
                return
            path[after] = None
            steps = [target for _, target in self._steps(after)]
            # A self-loop that rewrites the same values is taken only if there is no other step.
            others = (target for target in reversed(steps) if target != after)
            after = next(others, steps[-1]) if steps else None
        if after is None:
            end, _ = path.popitem()
            self._known[end] = BottomComponent((end,))
        self._known |= path  # transient: they reach a known world, but are not in its SCC

    def _walk_and_search(self, start: World) -> None:
        """Classify a world by a search from the end of a random walk, which has passed most transient worlds.

        If a world of the walk is in a bottom SCC, so is the end, and the search finds both. The others are transient.
        """
        rng = random.Random(0)
        walk: dict[World, None] = {start: None}
        end = start
        while len(walk) < MAX_WALK_STEPS:
            successors = [after for _, after in self._steps(end) if after not in walk]
            if any(after in self._known for after in successors):
                self._known |= walk
                return
            if not successors:
                break
            end = rng.choice(successors)
            walk[end] = None
        known_before = len(self._known)
        self._search_or_reuse(end)
        if len(self._known) - known_before >= MAX_LOOKAHEAD_WORLDS and start not in self._known:
            self._search(
                start
            )  # in an infinite space, the walk from each neighbour could need another search
        for world in walk:
            self._known.setdefault(world, None)

    def _search_or_reuse(self, start: World) -> None:
        """Like ``_search``, with ``large_livelocks``. Reuse counts the same expansions, for reproducible limits."""
        if (found := self.large_livelocks.get(start)) is not None:
            self.spend(len(found.worlds))
            self._known |= dict.fromkeys(found.worlds, found)
            return
        self._search(start)
        found = self._known[start]
        if found is not None and len(found.worlds) > SMALL_LOOKAHEAD_WORLDS:
            self.large_livelocks |= dict.fromkeys(found.worlds, found)

    def _search(self, start: World, give_up_at: float = math.inf) -> None:
        """Explore from ``start``, compute the SCCs, and record those without outgoing edges.

        Nothing is recorded if there are more than ``give_up_at`` worlds.
        """
        number = {start: 0}
        steps: list[tuple[World, Action, World]] = []
        for world in (worlds := [start]):
            for action, after in self._steps(world):
                steps.append((world, action, after))
                if after not in self._known and after not in number and len(worlds) < MAX_LOOKAHEAD_WORLDS:
                    number[after] = len(worlds)
                    worlds.append(after)
            if len(worlds) > give_up_at:
                return
        inside = [(number[before], number[after]) for before, _, after in steps if after in number]
        group = (
            components_of(len(worlds), *zip(*inside, strict=True)).tolist() if inside else range(len(worlds))
        )
        transient = {group[number[before]] for before, _, after in steps if after not in number}
        transient |= {group[before] for before, after in inside if group[before] != group[after]}
        members: defaultdict[int, list[World]] = defaultdict(list)
        for world in worlds:
            members[group[number[world]]].append(world)
        actions: defaultdict[int, list[Action]] = defaultdict(list)
        for before, action, _ in steps:
            actions[group[number[before]]].append(action)
        for component, its_worlds in members.items():
            found = None if component in transient else BottomComponent.of(its_worlds, actions[component])
            self._known |= dict.fromkeys(its_worlds, found)
