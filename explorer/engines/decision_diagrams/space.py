"""The symbolic state space: reachability forwards and backwards, with the conditions on late timeouts."""

from collections.abc import Callable, Sequence
from typing import Any

from .adapter import ModelAdapter, Origin
from .due_timeouts import TimeoutGroups
from .events import DiagramEvent, EventGroup, Events
from .mdd import Manager, Relation, StateSet, Vector
from .timeouts import LateTimeouts, wait_of


class Transitions:
    """Some of the steps between the reached states, as relations."""

    def __init__(
        self, space: StateSpace, keep: Callable[[DiagramEvent], bool], among: Sequence[EventGroup]
    ) -> None:
        self._manager = space.manager
        groups = [(states, space.events.relation(filter(keep, events))) for states, events in among]
        self._free: Relation = groups[0][1]
        self.guarded = [group for group in groups[1:] if group[1]]
        self.all = [groups[0], *self.guarded]

    def successors(self, states: StateSet) -> StateSet:
        """Return the states after one step."""
        timed = ((states & allowed).image(relation) for allowed, relation in self.guarded)
        return self._manager.union([states.image(self._free), *timed])

    def predecessors(self, within: StateSet, target: StateSet) -> StateSet:
        """Return the states of ``within`` that have a step into ``target``."""
        return within.preimage(target, self._free) | (within & self._timed_predecessors(target))

    def _timed_predecessors(self, target: StateSet) -> StateSet:
        return self._manager.union(allowed.preimage(target, relation) for allowed, relation in self.guarded)

    def reaching(self, target: StateSet, within: StateSet) -> StateSet:
        """Return the states from which a path leads to ``target`` without leaving ``within``."""
        found = self._manager.empty
        while target:
            found = within.reaching(found | target, self._free)
            target = (self._timed_predecessors(found) & within) - found
        return found


class StateSpace:
    """The states of a model that were reached so far.

    Args:
        model: the model.
        order: the part at each level.
        manager: has one more level than that.
        starts: the value of each part in each initial state.
    """

    def __init__(
        self, model: ModelAdapter, order: Sequence[int], manager: Manager, starts: Sequence[dict[int, int]]
    ) -> None:
        self.model, self.order, self.manager = model, order, manager
        self.events = Events(model, order, manager)
        self.timeouts = LateTimeouts(self.events)
        self._timeout_groups = TimeoutGroups(self.events)
        self._late: list[EventGroup] = []
        self.has_timeouts = any(one.origin in (Origin.LATE, Origin.PREMATURE) for one in self.events.sources)
        self.initial = manager.set_of([self._vector(numbers) for numbers in starts])
        self.reached = self._pending = self.initial

    def explore(self) -> None:
        """Extend ``reached`` to all reachable states. After a ``WorkLimitError``, it may be called again."""
        while self._pending:
            self._pending, error = self.manager.saturate(self._pending)
            self.reached |= self._pending
            if error is not None:
                raise error
            if not self.has_timeouts:
                break
            self.timeouts.add(self.reached)
            self._late = self._group_late_timeouts()
            images = (states.image(self.events.relation(events)) for states, events in self.groups()[1:])
            self._pending = self.manager.union(images) - self.reached

    def _group_late_timeouts(self) -> list[EventGroup]:
        if self.model.has_simultaneous_timeouts:
            return list(self._timeout_groups.of(self.reached, self.timeouts.due))
        late = self.timeouts.events_by_wait()
        return [EventGroup(states, late[wait]) for wait, states in self.timeouts.due.items()]

    def groups(self) -> list[EventGroup]:
        """Return the events that are known. The first group has those that are allowed everywhere."""
        events = self.events.by_origin
        timed = [EventGroup(self.timeouts.busy, events[Origin.PREMATURE]), *self._late]
        free = EventGroup(self.reached, [*events[Origin.ORDINARY], *events[Origin.ENVIRONMENT]])
        return [free, *(group for group in timed if group.states and group.events)]

    def transitions(self, keep: Callable[[DiagramEvent], bool] = lambda event: True) -> Transitions:
        """Return the known steps whose events satisfy a condition."""
        return Transitions(self, keep, self.groups())

    def may_starve_timeouts(self) -> bool:
        """Return whether a held timeout cannot reach a state in which it is reset or no longer held."""
        timeouts = self.timeouts
        if not (held := list(timeouts.held())):
            return False
        ordinary = EventGroup(self.reached, self.events.by_origin[Origin.ORDINARY])
        first = [
            EventGroup(states & timeouts.due.get(wait_of(events[0]), self.manager.empty), events)
            for states, events in self._late
            if events
        ]
        steps = Transitions(self, timeouts.may_delay, [ordinary, *first])
        # One search for all timeouts usually leaves nothing.
        unheld = timeouts.quiet - self.manager.union(states for states, _ in held)
        left = self.reached - steps.reaching(unheld, self.reached)
        for states, resets in held:
            exits = ((left & timeouts.quiet) - states) | left.enabling(resets, timeouts.changes())
            if (states & left) - steps.reaching(exits, left):
                return True
        return False

    # Worlds and vectors.

    def _vector(self, numbers: dict[int, int]) -> Vector:
        return (*(numbers.get(part, 0) for part in self.order), 0)

    def singleton(self, world: Any) -> StateSet:
        """Return the set that contains only a world; it is empty if the levels cannot represent that."""
        numbers = self.model.numbers_of(world)
        if numbers is None or any(value and part not in self.events.level for part, value in numbers.items()):
            return self.manager.empty
        return self.manager.set_of([self._vector(numbers)])

    def world(self, vector: Sequence[int]) -> Any:
        """Return the world of a vector."""
        return self.model.world(self.order, vector[:-1])
