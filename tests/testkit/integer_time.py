"""A naive integer-time semantics of time bounds, written from the manual, and promises decided on its state graph.

A state is a world with the age of each message and timer. A tick adds one to all ages. All bounds are closed, so
integer time reaches the same worlds as dense time (Henzinger, Manna & Pnueli 1992).

The untimed steps, including which copies they withhold, come from ``System`` with early timeouts. Every rule about
clocks, signs of life and fairness is implemented here, from the data of a ``TimedCase``. This module must not use
``everyway.language.time`` or the timed engines. Each rule is a method, so that a test can negate it in a subclass.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import cache, cached_property
from typing import NamedTuple

from everyway import Envelope, Faults, System, World
from everyway.language.action import Action, Kind
from everyway.language.message import Call
from testkit.timed_cases import Bounds, HandlerSpec, PromiseSpec, TimedCase, compile_function

MAX_STATES = 2_000
MAX_MESSAGES = 8
ARRIVALS = (Kind.DELIVERY, Kind.DROP)

Flight = tuple[tuple[Envelope, int], ...]
"""Messages with their ages."""


class TooManyStatesError(Exception):
    """The case is too large for a quick comparison."""


class TimerId(NamedTuple):
    node: str
    handler: str
    peer: str | None
    """The callee or awaited peer, if each has a timer of its own."""


class ClockedState(NamedTuple):
    world: World
    flight: Flight
    timers: frozenset[tuple[TimerId, int]]
    """The running timers with their ages."""
    without_minimum: frozenset[TimerId]
    """The timers that may fire at any age, until they first restart or stop."""


class Edge(NamedTuple):
    action: Action | None
    """None for a tick."""
    target: int
    restarted: frozenset[TimerId]


class IntegerTime:
    """The reachable integer-time states of a case, numbered in breadth-first order from the initial state 0."""

    def __init__(self, case: TimedCase) -> None:
        self.case = case
        self.specs = {(one.node, one.name): one for one in case.handlers}
        self.system = System(
            case.untimed_model, Faults(**case.faults), timeouts="early", copies=case.copies, time_bounds=self
        )
        for name in ("untimed_steps", "running", "restarted"):
            setattr(self, name, cache(getattr(self, name)))
        self.states = [self.initial()]
        self.edges: list[list[Edge]] = []
        numbers = {self.states[0]: 0}
        for state in self.states:
            self.edges.append([])
            for action, after, restarted in self.steps(state):
                number = numbers.setdefault(after, len(self.states))
                if number == len(self.states):
                    self.states.append(after)
                self.edges[-1].append(Edge(action, number, restarted))
            if len(self.states) > MAX_STATES or len(state.flight) > MAX_MESSAGES:
                raise TooManyStatesError

    @cached_property
    def worlds(self) -> set[World]:
        return {state.world for state in self.states}

    @cached_property
    def withholds_copies(self) -> bool:
        return any(edge.action and edge.action.is_repeated for edges in self.edges for edge in edges)

    # Bounds. ``System`` calls the two predicates to decide which copies to withhold.

    def spec(self, timer: TimerId) -> HandlerSpec:
        return self.specs[timer.node, timer.handler]

    def delay(self, envelope: Envelope) -> Bounds:
        return self.case.delays.get(type(envelope.message).__name__, self.case.delay)

    def has_minimal_period(self, action: Action) -> bool:
        return action.kind is Kind.TIMEOUT and self.spec(timer_of(action)).bounds.low > 0

    def has_maximal_delay(self, envelope: Envelope) -> bool:
        return self.delay(envelope).high is not None

    # Steps.

    def initial(self) -> ClockedState:
        (world,) = self.system.initial()
        timers = self.running(world)
        without_minimum = frozenset(filter(self.starts_in_any_phase, timers))
        return ClockedState(world, (), frozenset((timer, 0) for timer in timers), without_minimum)

    def starts_in_any_phase(self, timer: TimerId) -> bool:
        return self.case.has_durations and not self.spec(timer).awaiting

    def untimed_steps(self, world: World) -> list[tuple[Action, World]]:
        return list(self.system.steps(world))

    def steps(self, state: ClockedState) -> Iterator[tuple[Action | None, ClockedState, frozenset[TimerId]]]:
        ages = dict(state.timers)
        for action, after in self.untimed_steps(state.world):
            if action.kind is Kind.TIMEOUT:
                timer = timer_of(action)
                if ages[timer] < self.spec(timer).bounds.low and timer not in state.without_minimum:
                    continue
            restarted = self.restarted(state.world, action, after)
            kept = (self.running(state.world) & self.running(after)) - restarted
            timers = frozenset((timer, ages[timer] if timer in kept else 0) for timer in self.running(after))
            for flight in self.flights_after(state.flight, action, after):
                yield action, ClockedState(after, flight, timers, state.without_minimum & kept), restarted
        if self.can_tick(state):
            flight = tuple((envelope, older(age, self.delay(envelope))) for envelope, age in state.flight)
            timers = frozenset((timer, older(age, self.spec(timer).bounds)) for timer, age in state.timers)
            yield None, state._replace(flight=flight, timers=timers), frozenset()

    def can_tick(self, state: ClockedState) -> bool:
        """Whether no timer has reached its maximum, nor any message that can arrive."""
        arriving = self.arriving(state.world)
        return not any(age == self.spec(timer).bounds.high for timer, age in state.timers) and not any(
            age == self.delay(envelope).high and envelope in arriving for envelope, age in state.flight
        )

    # Messages.

    def arriving(self, world: World) -> set[Envelope]:
        """Return the messages that nothing but their minimal delay keeps from being delivered or dropped."""
        return {action.envelope for action, _ in self.untimed_steps(world) if action.kind in ARRIVALS}

    def flights_after(self, flight: Flight, action: Action, after: World) -> Iterator[Flight]:
        """Yield the possible ages after a step. There are several if it can take copies of different ages."""
        sent = tuple((envelope, 0) for envelope in action.sent)
        expected = self.in_order((envelope, 0) for envelope in after.in_flight() if not envelope.call)
        for rest in self.remainders(flight, action):
            messages = self.in_order(entry for entry in rest + sent if not entry[0].call)
            # A loss in a queue leads to this world only for some of the equal copies.
            if [envelope for envelope, _ in messages] == [envelope for envelope, _ in expected]:
                calls = [(one, self.age_in_call(one, rest, action)) for one in after.in_flight() if one.call]
                yield (*messages, *calls)

    def remainders(self, flight: Flight, action: Action) -> Iterator[Flight]:
        """Yield the messages after the step has removed or duplicated one copy of its envelope, if it has one."""
        if action.envelope is None:
            yield flight
            return
        for place, (envelope, age) in enumerate(flight):
            if envelope != action.envelope:
                continue
            if action.kind is Kind.DUPLICATION:
                yield (*flight[:place], (envelope, age), *flight[place:])
            elif action.kind is Kind.LOSS or age >= self.delay(envelope).low:
                yield flight[:place] + flight[place + 1 :]
            if action.kind in ARRIVALS and self.case.network == "fifo":
                return

    def in_order(self, messages: Iterable[tuple[Envelope, int]]) -> Flight:
        """Sort messages by link. A queue keeps its order, and a bag is sorted by class and age."""
        if self.case.network == "bag":
            messages = sorted(messages, key=lambda entry: (type(entry[0].message).__name__, entry[1]))
        return tuple(sorted(messages, key=lambda entry: (entry[0].sender, entry[0].to)))

    def age_in_call(self, envelope: Envelope, rest: Flight, action: Action) -> int:
        """Return the age of a request or an answer after a step that has left ``rest`` in flight."""
        if envelope.call is not Call.FORGOTTEN:
            return 0 if envelope in action.sent else dict(rest)[envelope]
        request = Envelope(envelope.sender, envelope.to, envelope.message, Call.REQUEST)
        return self.merged_age([age for other, age in rest if other in (envelope, request)])

    def merged_age(self, ages: list[int]) -> int:
        """Return the age of equal abandoned requests. There is none if the caller crashed in the step that sent it."""
        return max(ages, default=0)

    # Timers.

    def running(self, world: World) -> frozenset[TimerId]:
        steps = self.untimed_steps(world)
        return frozenset(timer_of(action) for action, _ in steps if action.kind is Kind.TIMEOUT)

    def restarted(self, before: World, action: Action, after: World) -> frozenset[TimerId]:
        timers = self.running(before) & self.running(after)
        return frozenset(timer for timer in timers if self.restarts(timer, before, action, after))

    def restarts(self, timer: TimerId, before: World, action: Action, after: World) -> bool:
        """Whether a step restarts a timer that runs before and after it."""
        spec = self.spec(timer)
        if self.fires(timer, action) or self.reboots(timer, action):
            return True
        if spec.since:
            return self.changes_since(timer, before, action, after)
        if spec.awaiting == "calls":
            return self.calls_again(timer, action)
        if spec.awaiting:
            awaited = self.awaited(timer, before)
            return (
                self.hears_from(timer, awaited, action)
                or self.sees_write(timer, awaited, action)
                or self.awaits_another(awaited, self.awaited(timer, after))
            )
        return self.restarts_plain_timer(timer, action)

    def fires(self, timer: TimerId, action: Action) -> bool:
        return action.kind is Kind.TIMEOUT and timer_of(action) == timer

    def reboots(self, timer: TimerId, action: Action) -> bool:
        return action.kind in (Kind.RESTART, Kind.WIPE) and action.node == timer.node

    def changes_since(self, timer: TimerId, before: World, action: Action, after: World) -> bool:
        name = self.spec(timer).since
        return getattr(before[timer.node], name) != getattr(after[timer.node], name)

    def calls_again(self, timer: TimerId, action: Action) -> bool:
        return any(
            (one.sender, one.to, one.call) == (timer.node, timer.peer, Call.REQUEST) for one in action.sent
        )

    def awaited(self, timer: TimerId, world: World) -> set[str]:
        if timer.peer:
            return {timer.peer}
        return set(compile_function("self, now", self.spec(timer).awaiting)(world[timer.node], world))

    def hears_from(self, timer: TimerId, awaited: set[str], action: Action) -> bool:
        if action.kind is not Kind.DELIVERY or action.node != timer.node or not self.is_sign_of_life(action):
            return False
        return not awaited or action.envelope.sender in awaited

    def is_sign_of_life(self, delivery: Action) -> bool:
        if not delivery.handler:
            return False
        result = self.specs[delivery.node, delivery.handler].result
        return delivery.envelope.call is Call.ANSWER or result.startswith(("self.stay(", "self.become("))

    def sees_write(self, timer: TimerId, awaited: set[str], action: Action) -> bool:
        written = {entry.variable for entry in action.writes}
        is_awaited = not awaited or action.node in awaited
        return is_awaited and action.node != timer.node and bool(written & self.spec(timer).variables)

    def awaits_another(self, before: set[str], after: set[str]) -> bool:
        return bool(after - before)

    def restarts_plain_timer(self, timer: TimerId, action: Action) -> bool:
        return not self.case.has_durations and action.node == timer.node and bool(action.handler)

    # Promises.

    def holds(self, promise: PromiseSpec) -> bool:
        """Decide a promise. Temporal promises are defined only for cases with ``after=`` and without delays."""
        everything = set(range(len(self.states)))
        goal = self.satisfying(promise.predicates[-1])
        others = everything - goal
        match promise.kind:
            case "always":
                return not others
            case "possible":
                return bool(goal)
            case "recoverable":
                return self.recovering(goal, promise.repairs) == everything
            case "eventually":
                return not self.fair_loops(self.reachable({0}, within=others))
            case "leads_to":
                return not self.fair_loops(
                    self.reachable(self.satisfying(promise.predicates[0]), within=others)
                )
            case "always_eventually":
                return not self.fair_loops(others)
            case "eventually_always":
                return not any(loop & others for loop in self.fair_loops(everything))
        raise ValueError(promise.kind)

    def satisfying(self, expression: str) -> set[int]:
        worlds = set(filter(compile_function("world", expression), self.worlds))
        return {number for number, state in enumerate(self.states) if state.world in worlds}

    def reachable(self, starts: set[int], within: set[int]) -> set[int]:
        return closure(starts & within, lambda number: {edge.target for edge in self.edges[number]} & within)

    def recovering(self, goal: set[int], repairs: bool) -> set[int]:
        """Return the states from which the goal is reachable without faults."""
        sources: list[list[int]] = [[] for _ in self.states]
        for number, edges in enumerate(self.edges):
            for action, target, _ in edges:
                if action is None or not (action.is_fault or (action.is_repair and not repairs)):
                    sources[target].append(number)
        return closure(goal, sources.__getitem__)

    # Fair loops. A loop is a strongly connected set of states, and a run that takes every edge within it forever.
    # A run has finitely many faults, so no loop contains one.

    def repeatable_edges(self, number: int) -> list[Edge]:
        return [edge for edge in self.edges[number] if not (edge.action and edge.action.is_fault)]

    def fair_loops(self, states: set[int]) -> list[set[int]]:
        """Return the maximal loops within some states that are counterexamples to liveness."""
        busy = {number for number in states if self.arriving(self.states[number].world)}
        return [
            *filter(self.lets_time_diverge, self.loops_with_fair_steps(states)),
            *filter(self.is_endless_traffic, self.loops_with_fair_steps(busy)),
        ]

    def lets_time_diverge(self, loop: set[int]) -> bool:
        """Whether a loop contains a tick. That forces the timers with a maximum; the others need a rule."""
        has_tick = any(edge.action is None for edge in self.edges_within(loop))
        unbounded = [timer for timer in self.starved(loop) if self.spec(timer).bounds.high is None]
        return has_tick and all(map(self.may_never_fire, unbounded))

    def is_endless_traffic(self, loop: set[int]) -> bool:
        """Whether a loop in which a message can always arrive would also exist if messages took a little time."""
        return all(map(self.may_never_fire, self.starved(loop)))

    def may_never_fire(self, timer: TimerId) -> bool:
        return timer.handler in self.case.exempt and self.spec(timer).bounds.high is None

    def starved(self, loop: set[int]) -> set[TimerId]:
        """Return the timers that run throughout a loop, and neither fire nor restart in it."""
        running = frozenset.intersection(*(self.running(self.states[number].world) for number in loop))
        return set(running).difference(*(edge.restarted for edge in self.edges_within(loop)))

    def loops_with_fair_steps(self, states: set[int]) -> Iterator[set[int]]:
        """Yield the maximal loops that are fair to all steps other than timeouts."""
        for loop in components(
            states, lambda number: [edge.target for edge in self.repeatable_edges(number)]
        ):
            enabled = {number: self.fairness_classes(self.edges[number]) for number in loop}
            neglected = set().union(*enabled.values()) - self.fairness_classes(self.edges_within(loop))
            strong = {one for one in neglected if one[0] == "strong"}
            always_enabled = neglected.intersection(*enabled.values())
            is_idle = all(edge.action is None for edge in self.edges_within(loop))
            if strong:
                yield from self.loops_with_fair_steps(
                    {number for number in loop if not enabled[number] & strong}
                )
            elif not any(strength == "weak" or is_idle for strength, _ in always_enabled):
                yield loop

    def fairness_classes(self, edges: Iterable[Edge]) -> set[tuple[str, Hashable]]:
        actions = [edge.action for edge in edges if edge.action and not edge.action.is_fault]
        return set(filter(None, map(self.fairness_class, actions)))

    def fairness_class(self, action: Action) -> tuple[str, Hashable] | None:
        """Return the strength and the identity of a step's fairness condition; None if the step is optional.

        A choice with the strength ``none`` may be neglected, but a run does not end while it is enabled.
        """
        declared = self.case.fairness
        if action.kind in ARRIVALS:
            return "weak", action.envelope
        if action.kind is Kind.CHOICE and action.handler not in self.case.exempt:
            return declared.get("choices", "weak"), (action.kind, action.node, action.handler)
        if action.kind is Kind.SUSPICION:
            return "weak", (action.kind, action.node, action.about)
        if action.kind is Kind.RESTART and "restarts" in declared:
            return declared["restarts"], (action.kind, action.node)
        if action.kind is Kind.HEAL and "heals" in declared:
            return declared["heals"], (action.kind, action.link)
        return None

    def edges_within(self, loop: set[int]) -> list[Edge]:
        return [edge for number in loop for edge in self.repeatable_edges(number) if edge.target in loop]

    @cached_property
    def deliveries_can_stop_time(self) -> bool:
        """Whether deliveries alone can cycle while some timer keeps running without a restart."""

        def can_starve(timer: TimerId) -> bool:
            def targets(number: int) -> list[int]:
                edges = [edge for edge in self.edges[number] if edge.action and timer not in edge.restarted]
                return [edge.target for edge in edges if edge.action.kind is Kind.DELIVERY]

            states = {
                number for number, state in enumerate(self.states) if timer in self.running(state.world)
            }
            return any(components(states, targets))

        return any(map(can_starve, set().union(*map(self.running, self.worlds))))


def timer_of(action: Action) -> TimerId:
    return TimerId(action.node, action.handler, action.about)


def older(age: int, bounds: Bounds) -> int:
    """Return an age after a tick. Ages stop at the largest bound, because no rule distinguishes those beyond it."""
    return min(age + 1, bounds.low if bounds.high is None else bounds.high)


def closure(starts: set[int], successors: Callable[[int], Iterable[int]]) -> set[int]:
    found, waiting = set(starts), list(starts)
    while waiting:
        new = set(successors(waiting.pop())) - found
        found |= new
        waiting += new
    return found


def components(vertices: set[int], successors: Callable[[int], Iterable[int]]) -> Iterator[set[int]]:
    """Yield the strongly connected components of a subgraph that contain a cycle (Kosaraju's algorithm)."""
    targets = {vertex: vertices.intersection(successors(vertex)) for vertex in vertices}
    sources: dict[int, set[int]] = {vertex: set() for vertex in vertices}
    for vertex in vertices:
        for target in targets[vertex]:
            sources[target].add(vertex)
    finished, seen = [], set()
    stack = [(vertex, False) for vertex in vertices]
    while stack:
        vertex, is_finished = stack.pop()
        if is_finished:
            finished.append(vertex)
        elif vertex not in seen:
            seen.add(vertex)
            stack += [(vertex, True), *((target, False) for target in targets[vertex])]
    left = set(vertices)
    for root in reversed(finished):
        if root in left:
            component = closure({root}, lambda vertex: sources[vertex] & left)
            left.difference_update(component)
            if len(component) > 1 or root in targets[root]:
                yield component
