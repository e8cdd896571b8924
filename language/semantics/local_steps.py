"""A bounded, thread-modular exploration: each state of a node meets every message that is sent to that node.

It ignores the order of events and the fault budgets, so it needs few handler calls, and some of its steps are
unreachable. The result is the same in every process.
"""

import heapq
import itertools
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial

from attrs import fields

from everyway.language.handler import Occasion, handler_groups, handlers_for, message_handlers
from everyway.language.message import Envelope, NodeId
from everyway.language.node import Node, Server, after_crash
from everyway.language.variables import Entry, VariableLayout
from everyway.support.errors import EverywayError, ModelError

from .behaviour import NOTHING, Answer, Behaviour, NeedsCell, Seen
from .handler_outcome import HandlerOutcome

MAX_QUERIES = 3_000
MAX_RANK = 32
"""The most values of one field, of one variable, or of one class of messages on one link."""
MAX_VALUE_CHARACTERS = 2_000
"""Values with a longer ``repr`` are skipped: in unreachable states, a value may double in size with each step."""

LocalStep = tuple[Node, HandlerOutcome]
"""A node's state, and a step from it."""
_Query = Callable[[Seen], Answer]


class LocalExploration:
    """One exploration: call ``run`` once.

    The *rank* of a value is the number of earlier values in its place. Queries on values of low rank go first, so a
    node's next phase is explored before the tenth value of its counter.

    Args:
        behaviour: calls the handlers. It must not be the one of a search, which would test the unreachable calls too.
        starts: the nodes of each initial state.
        layout: the protocol's variables.
    """

    def __init__(
        self, behaviour: Behaviour, starts: Sequence[Mapping[NodeId, Node]], layout: VariableLayout
    ) -> None:
        self._behaviour, self._starts, self._layout = behaviour, starts, layout
        self._queue: list[tuple[int, int, Node, _Query, Seen]] = []
        self._tie_breakers = itertools.count()
        self._values: dict[object, set[Hashable]] = defaultdict(set)
        self._states: dict[NodeId, dict[Node, int]] = defaultdict(dict)
        self._inboxes: dict[NodeId, dict[Envelope, int]] = defaultdict(dict)
        self._entries: dict[int, dict[Entry, int]] = defaultdict(dict)
        self._readers: dict[int, list[tuple[int, Node, _Query, Seen]]] = defaultdict(list)
        """For each cell, the queries to repeat with each new value."""

    def run(self, messages: Iterable[Envelope], entries: Iterable[Entry]) -> list[LocalStep]:
        """Return the steps in the order of their discovery, given the initial messages and values of variables."""
        for start in self._starts:
            self._add_states(start.values())
        self._add_messages(messages)
        self._add_entries(entries)
        with self._behaviour.postponed_confirmation():
            return self._run_queries()

    def _run_queries(self) -> list[LocalStep]:
        steps: list[LocalStep] = []
        for _ in range(MAX_QUERIES):
            if not self._queue:
                break
            rank, _, state, query, seen = heapq.heappop(self._queue)
            answer = self._ask(query, seen)
            if isinstance(answer, NeedsCell):
                self._readers[answer.place].append((rank, state, query, seen))
                for entry, entry_rank in self._entries[answer.place].items():
                    self._push(rank + entry_rank, state, query, seen | {entry})
                continue
            for outcome in answer:
                steps.append((state, outcome))
                self._add_states([outcome.state])
                self._add_messages(outcome.action.sent)
                self._add_entries(outcome.action.writes)
        return steps

    def _ask(self, query: _Query, seen: Seen) -> Answer:
        """Call handlers. An error is left to the search, which meets it if it is reachable."""
        try:
            return query(seen)
        except EverywayError as error:
            if error.code == "assignment":  # the handler may have changed a value that the search also uses
                raise
            return ()

    def _push(self, rank: int, state: Node, query: _Query, seen: Seen = NOTHING) -> None:
        heapq.heappush(self._queue, (rank, next(self._tie_breakers), state, query, seen))

    def _admit(self, place: object, value: Hashable) -> int | None:
        """Record a value and return its rank; None if it is known or exceeds a limit."""
        values = self._values[place]
        if value in values or len(values) >= MAX_RANK or len(repr(value)) > MAX_VALUE_CHARACTERS:
            return None
        values.add(value)
        return len(values) - 1

    def _rank_of_state(self, state: Node) -> int | None:
        """Return the lowest rank of the new values in a state's fields; None if the state is to be skipped."""
        compared = [field.name for field in fields(type(state)) if field.eq and field.hash is not False]
        values = {(state.id, name): getattr(state, name) for name in compared}
        values = {place: value for place, value in values.items() if isinstance(value, Hashable)}
        ranks = [rank for rank in itertools.starmap(self._admit, values.items()) if rank is not None]
        if ranks:
            return min(ranks)
        is_new_combination = all(value in self._values[place] for place, value in values.items())
        return len(self._states[state.id]) if is_new_combination else None

    def _add_states(self, states: Iterable[Node]) -> None:
        for state in states:
            if isinstance(state, Server) or state._runs():
                continue  # production code runs only in reachable states
            if state in self._states[state.id] or (rank := self._rank_of_state(state)) is None:
                continue
            self._states[state.id][state] = rank
            self._push_own_steps(rank, state)
            for envelope, message_rank in self._inboxes[state.id].items():
                self._push_delivery(rank + message_rank, state, envelope)
            with suppress(ModelError):  # a field does not declare whether it survives
                self._add_states([after_crash(state, self._starts[0][state.id])])

    def _push_own_steps(self, rank: int, state: Node) -> None:
        behaviour = self._behaviour
        for occasion in (Occasion.CHOICE, Occasion.TIMEOUT):
            for handlers in handler_groups(type(state), occasion):
                self._push(rank, state, partial(behaviour.on_occasion, occasion, state, handlers=handlers))
        if handlers_for(type(state), Occasion.RESTART):
            self._push(rank, state, partial(behaviour.on_occasion, Occasion.RESTART, state))
        if handlers_for(type(state), Occasion.SUSPICION):
            for other in self._starts[0]:
                if other != state.id:
                    self._push(rank, state, partial(behaviour.on_suspicion, state, other, is_false=False))

    def _push_delivery(self, rank: int, state: Node, envelope: Envelope) -> None:
        if envelope.call or message_handlers(type(state), type(envelope.message)):
            self._push(rank, state, partial(self._behaviour.on_delivery, state, envelope))

    def _add_messages(self, envelopes: Iterable[Envelope]) -> None:
        for envelope in envelopes:
            rank = self._admit((envelope.sender, envelope.to, type(envelope.message)), envelope)
            if rank is not None:
                self._inboxes[envelope.to][envelope] = rank
                for state, state_rank in self._states[envelope.to].items():
                    self._push_delivery(rank + state_rank, state, envelope)

    def _add_entries(self, entries: Iterable[Entry]) -> None:
        for entry in entries:
            place = self._layout.place_of(entry)
            rank = self._admit(place, entry)
            if rank is not None:
                self._entries[place][entry] = rank
                for query_rank, state, query, seen in self._readers[place]:
                    self._push(rank + query_rank, state, query, seen | {entry})
