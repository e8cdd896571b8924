"""Validates the guesses about dead messages, and corrects the wrong ones.

The steps of a search define a graph on the states of each node. A guess is right if the message is guessed to be dead
in every state that is reachable in this graph. If all guesses are right, then by induction on the length of a run the
full system has no step of a node that the reduced search lacks, so the graph is complete.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

from everyway.explorer.tables.transitions import TableMove
from everyway.language.message import Envelope
from everyway.language.network import Network
from everyway.language.reads import Read

from .guesses import DeadMessages

KEEP_MESSAGE_AFTER, KEEP_CLASS_AFTER = 2, 4
"""A message that is guessed wrong in this many searches is always kept, and so is a class whose messages are. This
bounds the number of searches."""

_Graph = dict[int, set[int]]


class Validator:
    """Validates the guesses of one search, each time that it is repeated.

    Args:
        dead: the guesses.
        finds_deadlocks: whether the search looks for deadlocks.
    """

    def __init__(self, dead: DeadMessages, *, finds_deadlocks: bool) -> None:
        self._dead, self._finds_deadlocks = dead, finds_deadlocks
        self._failures: dict[object, int] = defaultdict(int)

    def validate(self, moves: Sequence[TableMove], reads: Iterable[Read]) -> bool:
        """Return whether all guesses were right. If not, they are corrected, and the search must be repeated.

        Args:
            moves: the moves that the search has taken.
            reads: what its properties have read.
        """
        dead = self._dead
        self._keep_what_is_read(reads)
        self._keep_what_is_resent(moves)
        dead.update_kept()
        dead.update_observers()
        is_right = not any(map(dead.is_kept, dead.removed_at))
        wrong = self._find_live_messages(moves)
        for subject in [*wrong, *{type(envelope.message) for envelope in wrong}]:
            self._failures[subject] += 1
        for envelope in wrong:
            if self._failures[envelope] >= KEEP_MESSAGE_AFTER:
                dead.kept_messages.add(envelope)
            if self._failures[type(envelope.message)] >= KEEP_CLASS_AFTER:
                dead.kept_classes.add(type(envelope.message).__name__)
        return is_right and not wrong

    def _keep_what_is_read(self, reads: Iterable[Read]) -> None:
        dead = self._dead
        for read in reads:
            if read.part == "messages" and read.field:
                dead.kept_classes.add(read.field)
            elif read.part == "messages":
                dead.networks.clear()
            elif read.part == "left" and read.field in ("", "losses", "duplicates"):
                dead.networks &= {Network.SET}  # in a bag, losing a dead message uses up the budget

    def _keep_what_is_resent(self, moves: Sequence[TableMove]) -> None:
        """Keep the messages that a node sends without changing its state.

        Such a step is disabled, or changes nothing, while the message is in flight. Late timeouts and deadlocks depend
        on that.
        """
        tables = self._dead.tables
        for move in moves:
            for part, before, after in move.changes if move.action.sent else ():
                values = tables.model.parts[part].values
                if part in tables.nodes and values[before].state == values[after].state:
                    self._dead.kept_messages.update(
                        one
                        for one in move.action.sent
                        if self._finds_deadlocks or not tables.system.is_kept(one)
                    )

    def _find_live_messages(self, moves: Sequence[TableMove]) -> list[Envelope]:
        """Return the messages that were removed although their receiver can still react, and record where it can."""
        dead, tables = self._dead, self._dead.tables
        forward: dict[int, _Graph] = {part: defaultdict(set) for part in tables.nodes}
        backward: dict[int, _Graph] = {part: defaultdict(set) for part in tables.nodes}
        for move in moves:
            for part, before, after in move.changes:
                if part in forward and before != after:
                    forward[part][before].add(after)
                    backward[part][after].add(before)
        wrong = []
        for envelope, values in dead.removed_at.items():
            part = tables.nodes[tables.system.roster.position[envelope.to]]
            if not dead.is_kept(envelope):
                reacting = [
                    one for one in _reachable(forward[part], values) if not dead.is_dead(envelope, one)
                ]
                if reacting:
                    dead.live_at[envelope] |= _reachable(backward[part], reacting)
                    wrong.append(envelope)
        return wrong


def _reachable(graph: _Graph, starts: Iterable[int]) -> set[int]:
    found = set(starts)
    stack = list(found)
    while stack:
        new = graph[stack.pop()] - found
        found |= new
        stack += new
    return found
