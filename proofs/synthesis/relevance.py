"""Generalises a counterexample: finds the table entries that a violation depends on.

Any strategy that agrees on these entries has the same violation, so fewer entries rule out more strategies. Only
entries that affect the run count. Messages that never arrive do not, nor does a replica's state after its last step.

Changing an irrelevant entry cannot fix the strategy. At most it sends one more message, which never arrives in this
run. If another message is then sent on the same link, the overflow excludes the strategy anyway.
"""

from collections.abc import Iterator

from attrs import frozen

from .demands import Promise, Violation
from .runs import PARTITION, ReplicaStep, RunState, is_cut
from .strategy import NOTHING, READ, RECEIVE, TICK, WRITE, Cell, Choice, Strategy, Trigger


@frozen
class _Event:
    """A replica's step in a run."""

    number: int
    cell: Cell
    before: RunState
    after: RunState

    @property
    def replica(self) -> int:
        return self.cell.replica


def relevant(strategy: Strategy, violation: Violation) -> frozenset[Choice]:
    """Return the choices that a violation depends on."""
    return _Relevance(strategy, violation).parts()


class _Relevance:
    def __init__(self, strategy: Strategy, violation: Violation) -> None:
        self.strategy = strategy
        self.family = strategy.family
        self.violation = violation
        self.events: list[_Event] = []
        path = violation.path
        for number in range(1, len(path)):
            reaction, before, after = path[number][0], path[number - 1][1], path[number][1]
            assert isinstance(reaction, ReplicaStep)
            if reaction.trigger.kind != PARTITION:
                cell = Cell(reaction.replica, before.states[reaction.replica], reaction.trigger)
                self.events.append(_Event(number, cell, before, after))
        self._parts: set[Choice] = set()
        self._followed: set[int] = set()

    def parts(self) -> frozenset[Choice]:
        """Return the relevant choices."""
        if self.violation.loop is None:
            self._mark_safety_violation()
        else:
            self._mark_liveness_violation(self.violation.loop)
        return frozenset(self._parts)

    # Safety violations.

    def _mark_safety_violation(self) -> None:
        last = self.events[-1]
        if self.violation.overflow:
            link = self.violation.path[-1][1].overflow
            sender, to = _ends(link, self.family.replicas)
            first = self._sender_of(sender, to, last.number)
            for event in (last, first):
                self._use(event, Choice(event.cell, "send", to))
        elif self.violation.demand.promise is Promise.VALID:
            self._use_answer(last)
        else:
            # A linearizability violation may depend on any reply, so all of them are relevant.
            for event in self.events:
                if self._answers(event):
                    self._use_answer(event)

    def _answers(self, event: _Event) -> bool:
        return self._is_awaited(event) and not event.after.waiting[event.replica]

    def _use_answer(self, answer: _Event) -> None:
        """Mark a reply as relevant, and also the absence of an earlier reply to the same request."""
        for event in self._since_request(answer):
            self._use(event, Choice(event.cell, "reply"))

    def _since_request(self, last: _Event) -> Iterator[_Event]:
        """Yield a replica's steps in reverse, from ``last`` back to the pending request."""
        for event in reversed(self.events):
            if event.number <= last.number and event.replica == last.replica:
                yield event
                if event.cell.trigger.kind in (WRITE, READ):
                    return

    # Liveness violations.

    def _mark_liveness_violation(self, loop: int) -> None:
        path, replica = self.violation.path, self.violation.replica
        end = path[-1][1]
        side = [other for other in range(self.family.replicas) if not is_cut(end.cut, replica, other)]
        own = set(side)
        for event in self.events:
            if event.replica not in own:
                continue  # relevant only if one of its messages reaches this side of the partition
            self._use(event, Choice(event.cell, "next"))
            for other in side:
                # Not sending is relevant too: in a fair run, an extra message would have to be delivered.
                if other != event.replica:
                    self._use(event, Choice(event.cell, "send", other))
        everybody = self.violation.demand.promise is Promise.CONVERGENT
        for event in self.events:
            # A client that sends another request needs its reply, and one that waits forever needs the lack of one.
            counts = event.replica == replica or self._asks_later(event)
            if self._is_awaited(event) and event.replica in own and (everybody or counts):
                self._use(event, Choice(event.cell, "reply"))
        self._mark_idle_ticks(loop, side)

    def _is_awaited(self, event: _Event) -> bool:
        """Return whether a client is waiting for a reply during this step."""
        return bool(event.before.waiting[event.replica]) or event.cell.trigger.kind in (WRITE, READ)

    def _asks_later(self, event: _Event) -> bool:
        return any(
            later.replica == event.replica
            and later.number > event.number
            and later.cell.trigger.kind in (WRITE, READ)
            for later in self.events
        )

    def _mark_idle_ticks(self, loop: int, side: list[int]) -> None:
        """For each replica with no tick in the loop, mark an idle tick as relevant, because it makes the loop fair."""
        path = self.violation.path
        round_trip = [state for _, state in path[loop:]]
        for replica in side:
            ticks = any(
                event.number > loop and event.replica == replica and event.cell.trigger.kind == TICK
                for event in self.events
            )
            if ticks:
                continue
            cells = [(Cell(replica, state.states[replica], Trigger(TICK)), state) for state in round_trip]
            idle = [(cell, state) for cell, state in cells if self._is_idle(cell, state)]
            cell, state = min(idle, key=lambda pair: Choice(pair[0], "next") not in self._parts)
            self._parts.add(Choice(cell, "next"))
            self._parts |= {Choice(cell, "send", other) for other in side if other != replica}
            if state.waiting[replica]:
                self._parts.add(Choice(cell, "reply"))

    def _is_idle(self, cell: Cell, state: RunState) -> bool:
        move = self.strategy.moves[cell]
        answers = move.reply != NOTHING and bool(state.waiting[cell.replica])
        return move.next == cell.state and not any(move.sends) and not answers

    # Dependencies between choices.

    def _use(self, event: _Event, part: Choice) -> None:
        self._parts.add(part)
        if event.number in self._followed:
            return
        self._followed.add(event.number)
        earlier = self._before(event)
        if earlier is not None:
            self._use(earlier, Choice(earlier.cell, "next"))
        kind, sender, _ = event.cell.trigger
        if kind == RECEIVE:
            source = self._sender_of(sender, event.replica, event.number)
            self._use(source, Choice(source.cell, "send", event.replica))
        elif kind in (WRITE, READ) and (past := self._past_request(event)) is not None:
            # A client sends its next request only after a reply.
            for answered in self._between(past, event):
                self._use(answered, Choice(answered.cell, "reply"))

    def _before(self, event: _Event) -> _Event | None:
        return next(
            (
                one
                for one in reversed(self.events)
                if one.number < event.number and one.replica == event.replica
            ),
            None,
        )

    def _sender_of(self, sender: int, to: int, number: int) -> _Event:
        """Return the step that sent the message that is on a link before step ``number``."""
        for event in reversed(self.events):
            is_earlier = event.number < number and event.replica == sender
            if is_earlier and self.strategy.moves[event.cell].sends[to - (to > sender)]:
                return event
        raise AssertionError("a message in flight has no sending step")

    def _past_request(self, event: _Event) -> _Event | None:
        return next(
            (
                one
                for one in reversed(self.events)
                if one.number < event.number
                and one.replica == event.replica
                and one.cell.trigger.kind in (WRITE, READ)
            ),
            None,
        )

    def _between(self, first: _Event, last: _Event) -> Iterator[_Event]:
        """Yield a replica's steps between two requests during which its client is waiting."""
        for event in self.events:
            is_between = event.replica == first.replica and first.number <= event.number < last.number
            if is_between and self._is_awaited(event):
                yield event


def _ends(link: int, replicas: int) -> tuple[int, int]:
    sender, place = divmod(link, replicas - 1)
    return sender, place + (place >= sender)
