"""Rounds: where a system that is left to itself ends up, going round for ever or standing still.

Late timeouts fire there and nowhere else. That a worker polls a table, or a client asks a busy server again and again,
is no reason for others to wait for ever.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable

from attrs import evolve, frozen

from .action import Action, Kind
from .components import components_of
from .message import Call, NodeId
from .world import World

MAX_LOOKAHEAD_WORLDS = 100_000
"""How many worlds ahead are looked at: in a system that counts its polls there is no end of them, and no round."""


@frozen(eq=False)
class Round:
    """States that a system comes back to again and again when it is left to itself, as no step leads out of them.

    In graph terms, a bottom strongly connected component of the steps without timeouts, faults and repairs.
    """

    worlds: tuple[World, ...]
    """Without what observers remember, as they have no influence."""
    heard: frozenset[tuple[NodeId, NodeId]] = frozenset()
    """Pairs of a node and another from which it takes a message in this round."""
    written: frozenset[tuple[NodeId, int]] = frozenset()
    """Pairs of a node and the cell of a variable that it writes in this round."""

    def is_heard(self, node: NodeId, awaited: Collection[NodeId], touched: Collection[int] = ()) -> bool:
        """Return whether a node hears from one of those that it awaits; if it names none, from anybody.

        It hears from those whose messages it takes, and from those who write the variables that its timeout
        ``touched``: so a lease in a table is renewed.
        """
        return any(who == node and (sender in awaited or not awaited) for who, sender in self.heard) or any(
            writer != node and cell in touched and (writer in awaited or not awaited)
            for writer, cell in self.written
        )


def is_sign_of_life(action: Action, *, is_changed: bool) -> bool:
    """Return whether a node takes a message as a sign of life: it changes by it, or says ``self.stay()``.

    A mere answer is none, for a server answers everybody. The answer to a call is one, even if the node calls again.
    """
    if action.kind is not Kind.DELIVERY or action.envelope is None or not action.handler:
        return False
    has_answered = bool(action.sent) or action.is_repeated
    return is_changed or not has_answered or action.envelope.call is Call.ANSWER


class Rounds:
    """Finds the rounds of a system.

    Args:
        steps: returns the steps out of a world that change a node or a message or write a variable, without timeouts,
            faults and repairs.
        is_within: tells whether a world is within the boundary of the search. No round goes beyond it.
    """

    def __init__(
        self,
        steps: Callable[[World], Iterable[tuple[Action, World]]],
        is_within: Callable[[World], bool] = lambda _: True,
    ) -> None:
        self._all_steps, self._is_within = steps, is_within
        self._known: dict[World, Round | None] = {}

    def _steps(self, world: World) -> Iterable[tuple[Action, World]]:
        return self._all_steps(world) if self._is_within(world) else ()

    def of(self, world: World) -> Round | None:
        """Return the round that a world is in; None if it is only on the way to one, or none is found."""
        world = evolve(world, memory=()) if world.memory else world
        if not self._is_within(world):
            return None
        if world not in self._known and not self._leads_to_an_end(world):
            self._search(world)
        return self._known[world]

    def _leads_to_an_end(self, world: World) -> bool:
        """See whether nothing more happens at the end of some way; then no world before it is in a round."""
        way: dict[World, None] = {}
        after: World | None = world
        while after is not None and after not in self._known:
            if after in way or len(way) == MAX_LOOKAHEAD_WORLDS:
                return False
            way[after] = None
            steps = [there for _, there in self._steps(after)]
            onward = [there for there in steps if there != after]
            if steps and not onward:
                return False  # it writes what is there already, for ever
            after = onward[-1] if onward else None
        if after is None:
            end, _ = way.popitem()
            self._known[end] = Round((end,))
        self._known |= way  # whatever is known of the last one, none before it can be in its round
        return True

    def _search(self, start: World) -> None:
        """Find out which worlds ahead are in rounds: those in strongly connected components without a way out."""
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
        left = {group[number[before]] for before, _, after in steps if after not in number}
        left |= {group[before] for before, after in inside if group[before] != group[after]}
        heard: dict[int, set[tuple[NodeId, NodeId]]] = {}
        written: dict[int, set[tuple[NodeId, int]]] = {}
        for before, action, after in steps:
            if action.node is not None and action.writes:
                places = map(before.roster.layout.place_of, action.writes)
                written.setdefault(group[number[before]], set()).update((action.node, one) for one in places)
            if action.node is None or action.envelope is None:
                continue
            if is_sign_of_life(action, is_changed=before[action.node] != after[action.node]):
                heard.setdefault(group[number[before]], set()).add((action.node, action.envelope.sender))
        members: dict[int, list[World]] = {}
        for world in worlds:
            members.setdefault(group[number[world]], []).append(world)
        for one, mine in members.items():
            pairs = frozenset(heard.get(one, ())), frozenset(written.get(one, ()))
            found = None if one in left else Round(tuple(mine), *pairs)
            for world in mine:
                self._known[world] = found
