"""Late timeouts: in which states they are due.

Whether a late timeout may fire depends on the whole state, so it is no event of saturation. The rules are those of
``System._timeouts`` for states in which nothing else can happen, evaluated on sets of states.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Set
from functools import partial

from .adapter import Origin
from .events import DiagramEvent, Events
from .mdd import Change, Relation, StateSet

Timer = tuple[int, int]
"""The node that times out, and ``Branch.awaits``."""


class LateTimeouts:
    """The states in which late and premature timeouts are allowed, among those that were added."""

    def __init__(self, events: Events) -> None:
        self._events, self._model, self._manager = events, events.model, events.manager
        self.quiet = self.busy = self._manager.empty
        """The states in which no ordinary step changes anything or writes a variable, and the others."""
        self.due: dict[int, StateSet] = {}
        """For each ``Branch.awaits`` the quiet states in which such a timeout need not wait for another."""

    def add(self, states: StateSet) -> None:
        """Classify a saturated set that includes all earlier ones."""
        steps = self._delaying_steps()
        quiet = states.disabling(self._events.relation(steps), self.changes())
        quiet = quiet.disabling(self._events.relation(step for step in steps if step.action.writes))
        busy, due = states - quiet, dict(self.due)
        for awaits, allowed in self._due_in(quiet - self.quiet).items():
            due[awaits] = due.get(awaits, self._manager.empty) | allowed
        self.quiet, self.busy, self.due = quiet, busy, due

    def _delaying_steps(self) -> list[DiagramEvent]:
        """Return the ordinary events that delay late timeouts if they change something."""
        return list(filter(self.may_delay, self._events.by_origin[Origin.ORDINARY]))

    def may_delay(self, event: DiagramEvent) -> bool:
        """Return whether an event is neither optional nor interrupted by a crash."""
        return not (event.branch.is_cut or self._model.system.fairness.is_optional(event.action))

    def is_due_in_livelock(self) -> bool:
        """Return whether a timeout is armed in a state from which ordinary steps never lead to a quiet one."""
        armed = self.busy.enabling(self._events.relation(self._events.by_origin[Origin.LATE]))
        if not armed:
            return False
        draining = (self.quiet | self.busy).reaching(
            self.quiet, self._events.relation(self._delaying_steps())
        )
        return bool(armed - draining)

    def held(self) -> Iterator[tuple[StateSet, Relation]]:
        """Yield for each timer the states in which it waits for another, and the deliveries that would reset it."""
        timers: dict[Timer, list[DiagramEvent]] = defaultdict(list)
        for event in self._events.by_origin[Origin.LATE]:
            timers[event.source.actor, event.branch.awaits].append(event)
        handled = [
            event
            for event in self._delaying_steps()
            if event.action.is_sign_of_life or event.action.is_mere_reply
        ]
        for (node, awaits), events in timers.items():
            waiting = self.quiet - self.due.get(awaits, self._manager.empty)
            if states := waiting.enabling(self._events.relation(events)):
                links = {(sender, node) for sender in self._model.awaited(awaits)}
                resets = (event for event in handled if self._model.link_of(event.action.envelope) in links)
                yield states, self._events.relation(resets)

    def changes(self, doomed: Set[int] = frozenset(), *, in_doomed: bool = False) -> list[Change]:
        """Return which changes count: those outside of some channels, or those that are confined to them."""
        inside, outside = (Change.COUNTS, Change.FORBIDDEN) if in_doomed else (Change.IGNORED, Change.COUNTS)
        return [
            *(
                inside if part in doomed else outside if self._model.delays_timeouts(part) else Change.IGNORED
                for part in self._events.order
            ),
            Change.IGNORED,
        ]

    def _due_in(self, quiet: StateSet) -> dict[int, StateSet]:
        """Return for each ``Branch.awaits`` the states among some quiet ones in which it is due."""
        timers: dict[Timer, list[DiagramEvent]] = defaultdict(list)
        for event in self._events.by_origin[Origin.LATE]:
            if not event.branch.is_cut:
                timers[event.source.actor, event.branch.awaits].append(event)
        relations = {
            timer: self._events.relation(filter(self.may_delay, events)) for timer, events in timers.items()
        }
        # A futile timeout only sends messages that will be dropped; see ``System._who_expires``.
        lasting, futile = (
            dict.fromkeys(timers, self._manager.empty),
            dict.fromkeys(timers, self._manager.empty),
        )
        for states, doomed in self._by_doomed_channels(quiet):
            for timer, relation in relations.items():
                lasting[timer] |= states.enabling(relation, self.changes(doomed))
                if doomed:
                    futile[timer] |= states.enabling(relation, self.changes(doomed, in_doomed=True))
        while True:
            waits = self._waiting(timers, {timer: lasting[timer] | futile[timer] for timer in timers})
            blocked = {timer: futile[timer] & waits[timer] for timer in timers}
            if blocked == futile:
                break
            futile = blocked
        somebody_is_first = self._manager.union(lasting[timer] - waits[timer] for timer in timers)
        held_back = self._waiting(timers, lasting)
        return {timer[1]: quiet - (somebody_is_first & held_back[timer]) for timer in timers}

    def _waiting(self, timers: Iterable[Timer], acting: Mapping[Timer, StateSet]) -> dict[Timer, StateSet]:
        """Return for each timer the states in which a node that it awaits is about to time out."""
        by_node: dict[int, StateSet] = defaultdict(lambda: self._manager.empty)
        for (node, _), states in acting.items():
            by_node[node] |= states
        return {
            timer: self._manager.union(by_node[node] for node in self._model.awaited(timer[1]))
            for timer in timers
        }

    def _by_doomed_channels(self, states: StateSet) -> Iterator[tuple[StateSet, frozenset[int]]]:
        """Partition states by the channels whose receiver is down and may still restart."""
        model, channels = self._model, self._model.droppable_channels()
        may_restart = self._manager.empty
        if channels and model.budgets is not None:
            has_restart = self._events.where(
                {model.budgets: lambda left: model.faults_left(left)["restarts"] > 0}
            )
            may_restart = states.image(has_restart)
        classes = [(may_restart, frozenset[int]())]
        for node, doomed in channels.items():
            down = may_restart.image(self._events.where({node: partial(model.is_down, node)}))
            classes = [
                one
                for some, others in classes
                for one in ((some - down, others), (some & down, others.union(doomed)))
                if one[0]
            ]
        yield from classes
        yield states - may_restart, frozenset()
