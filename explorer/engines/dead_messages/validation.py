"""Validates the guesses about dead messages, and corrects the wrong ones.

The steps of a search define a graph on the states of each node. A guess is right if the message is guessed to be dead
in every state that is reachable in this graph. If all guesses are right, then by induction on the length of a run the
full system has no step of a node that the reduced search lacks, so the graph is complete.

With symmetry, the graphs, the removals and all corrections are closed under renaming, so removal commutes with it. Each
renamed receiver is asked whether it ignores the renamed message, because the test of symmetry never sees that delivery.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence

import numpy as np

from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.engines.tables.transitions import TableMove
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.action import Action, Kind
from everyway.language.message import Envelope
from everyway.language.network import Network
from everyway.language.reads import Read
from everyway.language.semantics.resending import copy_limit
from everyway.support.components import reachable_from

from .guesses import DeadMessages
from .omitted_steps import messages_noticed
from .renamings import LargeOrbitsError, Renamings
from .worker import ReducingExpander

KEEP_MESSAGE_AFTER, KEEP_CLASS_AFTER = 2, 4
"""A message that is guessed wrong in this many searches is always kept, and so is a class whose messages are. This
bounds the number of searches."""
WITHHOLDING_FIELDS = ("sent", "unsent", "is_repeated", "")
"""The fields of an action that show whether it has withheld a copy. The empty name stands for all fields."""

_Graph = dict[int, set[int]]


class Validator:
    """Validates the guesses of one search, each time that it is repeated."""

    def __init__(self, search: TableSearch, dead: DeadMessages) -> None:
        self._search, self._dead = search, dead
        self._renamings = Renamings(search.tables, search.symmetry)
        self._failures = Counter[object]()
        self.obstacle = ""
        """Why a whole network is no longer reduced."""

    def validate(self, expander: ReducingExpander, *, evaluates_promises: bool = True) -> bool:
        """Return whether all guesses were right. If not, they are corrected, and the search must be repeated.

        Without ``evaluates_promises``, only what the promises have read so far counts, and True is not final.
        """
        search, dead = self._search, self._dead
        moves = search.model.move_list
        taken = [moves[move] for move in np.flatnonzero(search.tally.moves).tolist()]
        # A cycle that sends an undeliverable message does not return to the same state of the full system.
        for move in search._retry_with_wider_rows(expander.livelock_moves):
            dead.kept_messages.update(moves[move].action.sent)
        dead.update_observers()
        try:
            dead_at, wrong = self._follow_receivers(taken)
        except LargeOrbitsError:
            dead.networks.clear()
            self.obstacle = "the interchangeable nodes have too many states"
            return False
        finally:
            search._retry_with_wider_rows(search.model.sync)
        if evaluates_promises and not wrong:
            wrong = self._renamings.of(messages_noticed(search, dead, dead_at))
            dead.kept_messages |= wrong
            self._evaluate_goals()
        self._count_failures(wrong)
        reads = self._reads()
        self._keep_what_is_read(reads)
        timeouts = [moves[move] for move in expander.timeout_moves]
        dead.kept_messages.update(self._resent_messages([*taken, *timeouts], reads))
        dead.kept_messages = self._renamings.of(dead.kept_messages)
        dead.update_kept()
        return not wrong and not any(map(dead.is_kept, dead.removed_at))

    def _count_failures(self, wrong: set[Envelope]) -> None:
        self._failures.update(wrong)
        self._failures.update({type(envelope.message) for envelope in wrong})
        for envelope in wrong:
            if self._failures[envelope] >= KEEP_MESSAGE_AFTER:
                self._dead.kept_messages.add(envelope)
            if self._failures[type(envelope.message)] >= KEEP_CLASS_AFTER:
                self._dead.kept_classes.add(type(envelope.message).__name__)

    # Receivers.

    def _follow_receivers(self, moves: Sequence[TableMove]) -> tuple[dict[Envelope, set[int]], set[Envelope]]:
        """Return the states that each message's receiver can reach after a removal, and the messages that are not dead
        in all of these. Record where they are live."""
        dead, nodes = self._dead, self._dead.tables.nodes
        if not dead.removed_at:
            return {}, set()
        forward: dict[int, _Graph] = {part: defaultdict(set) for part in nodes}
        backward: dict[int, _Graph] = {part: defaultdict(set) for part in nodes}
        edges = (change for move in moves for change in move.changes if change[0] in forward)
        for part, before, after in self._renamings.of_edges(edges):
            forward[part][before].add(after)
            backward[part][after].add(before)

        removals = ((envelope, value) for envelope, values in dead.removed_at.items() for value in values)
        removed_at: dict[Envelope, set[int]] = defaultdict(set)
        for envelope, value in self._renamings.of_receipts(removals):
            removed_at[envelope].add(value)

        dead_at, live = {}, []
        for envelope, values in removed_at.items():
            part = dead.receiver_part(envelope)
            dead_at[envelope] = reachable_from(values, forward[part].__getitem__)
            reacting = [value for value in dead_at[envelope] if not dead.is_dead(envelope, value)]
            live += [(envelope, value) for value in reachable_from(reacting, backward[part].__getitem__)]
        wrong = set()
        for envelope, value in self._renamings.of_receipts(live):
            dead.live_at[envelope].add(value)
            wrong.add(envelope)
        return dead_at, wrong

    # What promises and observers read.

    def _evaluate_goals(self) -> None:
        """Evaluate the goals and atoms, which would otherwise first read something after the search."""
        for prop in properties_to_evaluate(self._search.properties):
            if prop.kind in (PropertyKind.RECOVERABLE, PropertyKind.ATOM):
                self._search.marked(prop)

    def _reads(self) -> list[Read]:
        tables = self._search.worker.property_tables
        properties = [*properties_to_evaluate(self._search.properties), tables.boundary]
        reads = [read for prop in properties if prop is not None for read in tables.reads_of(prop)]
        return reads + [read for observer in self._search.tables.observer_tables for read in observer.reads]

    def _keep_what_is_read(self, reads: Iterable[Read]) -> None:
        dead = self._dead
        for read in reads:
            if read.part == "messages" and read.field:
                dead.kept_classes.add(read.field)
            elif read.part == "messages":
                dead.networks.clear()
                self.obstacle = "a property reads the messages in flight"
            elif read.part == "left" and read.field in ("", "losses", "duplicates"):
                dead.networks &= {Network.SET}  # in a bag, losing a dead message uses up the budget
                self.obstacle = "a property reads the remaining faults"

    # Polls, retries and relays.

    def _resent_messages(self, moves: Sequence[TableMove], reads: Sequence[Read]) -> Iterator[Envelope]:
        """Yield the messages that a node sends without changing its state, if a copy in flight makes a difference.

        A poll or retry is disabled, or changes nothing, while its message is in flight. Late timeouts, deadlocks and
        fairness depend on that. On a set only deadlocks do, as timeouts are not late and a message is added only once.
        A relay is enabled either way, so its message is kept only if withholding it can be seen.
        """
        search, system = self._search, self._search.system
        finds_deadlocks = any(prop.kind is PropertyKind.NO_DEADLOCK for prop in search.properties)
        sees_withholding = any(read.part == "action" and read.field in WITHHOLDING_FIELDS for read in reads)
        sending_first = {move.action.envelope for move in moves if not move.action.wrote}
        for action in self._resending_actions(moves):
            on_bags = [envelope for envelope in action.sent if not system.is_kept(envelope)]
            if not self._consumes_message(action):
                yield from action.sent if finds_deadlocks else on_bags
                continue
            is_visible = sees_withholding or self._needs_crash_within(action.envelope in sending_first)
            if on_bags and is_visible and copy_limit(system, action) is not None:
                yield from on_bags

    def _resending_actions(self, moves: Sequence[TableMove]) -> Iterator[Action]:
        """Yield the actions that send messages and leave their node's state unchanged."""
        for move in moves:
            if move.action.sent and not move.is_cut:
                [(part, before, after)] = move.changes
                values = self._search.model.parts[part].values
                if values[before].state == values[after].state:
                    yield move.action

    def _consumes_message(self, action: Action) -> bool:
        """Return whether a step takes a message out of flight, so that it is progress whatever it withholds."""
        envelope = action.envelope
        if action.kind is not Kind.DELIVERY or envelope is None or envelope.call is not None:
            return False
        return not self._search.system.is_kept(envelope) and envelope not in action.sent

    def _needs_crash_within(self, is_sent_first: bool) -> bool:
        """Return whether a crash within a relay's step may differ from a crash just after it.

        The reduced search can crash before a dead reply is sent. The full system has no such step if it withholds that
        reply, and reaches the same state in two steps. Nothing may tell these apart. A step promise that holds need not
        be considered, since an extra step can only violate it.
        """
        search = self._search
        if not self._dead.faults.crashes:
            return False
        has_violating_step = any(is_step for _, is_step in search.tally.found.values())
        has_boundary = search.tables.is_within is not None
        return is_sent_first or has_violating_step or has_boundary or bool(search.tables.observers)
