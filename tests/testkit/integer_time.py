"""A naive integer-time semantics of time bounds, written from the manual, and promises decided on its state graph.

A state is a world with the age of each message, timer and outage. A tick adds one to all ages. All bounds are closed,
so integer time reaches the same worlds as dense time (Henzinger, Manna & Pnueli 1992), and has the same longest waits.

The untimed steps, including which copies they withhold, come from ``System`` with early timeouts. Every rule about
clocks, signs of life, deadlines and fairness is implemented here, from the data of a ``TimedCase``. This module must
not use ``everyway.language.time``, the checker's stopwatches or the timed engines. Each rule is a method, so that a
test can negate it in a subclass.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import cache, cached_property
from typing import NamedTuple

from everyway import Envelope, Faults, System, World
from everyway.language.action import Action, Kind
from everyway.language.message import Call
from testkit.timed_cases import INSTANT, Bounds, HandlerSpec, PromiseSpec, TimedCase, compile_function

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


class ArmedTimer(NamedTuple):
    age: int
    bounds: Bounds
    """The duration that was read when the timer last started."""


class Outage(NamedTuple):
    """A crash, a partition or a cut that has begun and not yet ended."""

    kind: str
    """``crashes``, ``partitions`` or ``cuts``."""
    place: Hashable
    """The node that is down, or the link that is cut; None for a partition."""


class ClockedState(NamedTuple):
    world: World
    flight: Flight
    timers: frozenset[tuple[TimerId, ArmedTimer]]
    """The running timers."""
    without_minimum: frozenset[TimerId]
    """The timers that may fire at any age, until they first restart or stop."""
    outages: frozenset[tuple[Outage, int]] = frozenset()
    """The outages that have a length, with their ages."""
    heals: int = 0
    """The number of heals that count against a limited budget."""


class Edge(NamedTuple):
    action: Action | None
    """None for a tick."""
    target: int
    restarted: frozenset[TimerId]


class IntegerTime:
    """The reachable integer-time states of a case, numbered in breadth-first order from the initial state 0."""

    def __init__(self, case: TimedCase, max_states: int = MAX_STATES) -> None:
        self.case = case
        self.specs = {(one.node, one.name): one for one in case.handlers}
        self.system = System(
            case.untimed_model, self.budgets(), timeouts="early", copies=case.copies, time_bounds=self
        )
        for name in ("untimed_steps", "running", "restarted", "outages"):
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
            if len(self.states) > max_states or len(state.flight) > MAX_MESSAGES:
                raise TooManyStatesError

    @cached_property
    def worlds(self) -> set[World]:
        return {state.world for state in self.states}

    @cached_property
    def views(self) -> list[tuple[Hashable, ...]]:
        """The distinct values of ``TimedCase.view``, in the order in which they were found."""
        view = compile_function("world", self.case.view)
        return list(dict.fromkeys(view(state.world) for state in self.states))

    @cached_property
    def withholds_copies(self) -> bool:
        return any(edge.action and edge.action.is_repeated for edges in self.edges for edge in edges)

    # Bounds. ``System`` calls the two predicates to decide which copies to withhold.

    def spec(self, timer: TimerId) -> HandlerSpec:
        return self.specs[timer.node, timer.handler]

    def delay(self, envelope: Envelope) -> Bounds:
        return self.case.delays.get(type(envelope.message).__name__, self.case.delay)

    def has_minimal_period(self, action: Action) -> bool:
        if action.kind is not Kind.TIMEOUT:
            return False
        spec = self.spec(timer_of(action))
        return all(bounds.low > 0 for bounds in spec.durations or [spec.bounds])

    def has_maximal_delay(self, envelope: Envelope) -> bool:
        return self.delay(envelope).high is not None

    # Steps.

    def initial(self) -> ClockedState:
        (world,) = self.system.initial()
        timers = self.running(world)
        without_minimum = frozenset(filter(self.starts_in_any_phase, timers))
        armed = frozenset((timer, ArmedTimer(0, self.duration(timer, world))) for timer in timers)
        return ClockedState(world, (), armed, without_minimum)

    def starts_in_any_phase(self, timer: TimerId) -> bool:
        return self.case.has_durations and not self.spec(timer).awaiting

    def untimed_steps(self, world: World) -> list[tuple[Action, World]]:
        return list(self.system.steps(world))

    def steps(self, state: ClockedState) -> Iterator[tuple[Action | None, ClockedState, frozenset[TimerId]]]:
        armed = dict(state.timers)
        for action, after in self.untimed_steps(state.world):
            if self.is_too_early(state, action) or self.exceeds_heals(state, action):
                continue
            restarted = self.restarted(state.world, action, after)
            kept = (self.running(state.world) & self.running(after)) - restarted
            timers = {timer: self.keep(timer, armed[timer], after) for timer in kept}
            timers |= {timer: self.arm(timer, state, after) for timer in self.running(after) - kept}
            successor = state._replace(
                world=after,
                timers=frozenset(timers.items()),
                without_minimum=state.without_minimum & kept,
                outages=self.outages_after(state, action, after),
                heals=state.heals + self.spends_heal(action),
            )
            for flight in self.flights_after(state.flight, action, after):
                yield action, successor._replace(flight=flight), restarted
        if self.can_tick(state):
            yield None, self.after_tick(state), frozenset()

    def is_too_early(self, state: ClockedState, action: Action) -> bool:
        """Whether a step fires a timer, or ends an outage, before its minimum."""
        if action.kind is Kind.TIMEOUT:
            age, bounds = dict(state.timers)[timer_of(action)]
            return age < bounds.low and timer_of(action) not in state.without_minimum
        return any(
            outage == ended_by(action) and age < self.length(outage).low for outage, age in state.outages
        )

    def can_tick(self, state: ClockedState) -> bool:
        """Whether no timer and no outage has reached its maximum, nor any message that can arrive."""
        arriving = self.arriving(state.world)
        return not (
            any(bounds.high is not None and age >= bounds.high for _, (age, bounds) in state.timers)
            or any(age == self.length(outage).high for outage, age in state.outages)
            or any(
                age == self.delay(envelope).high and envelope in arriving for envelope, age in state.flight
            )
        )

    def after_tick(self, state: ClockedState) -> ClockedState:
        return state._replace(
            flight=tuple((envelope, older(age, self.delay(envelope))) for envelope, age in state.flight),
            timers=frozenset(
                (timer, ArmedTimer(older(age, bounds), bounds)) for timer, (age, bounds) in state.timers
            ),
            outages=frozenset((outage, older(age, self.length(outage))) for outage, age in state.outages),
        )

    # Outages.

    def budgets(self) -> Faults:
        """Return the budgets of the untimed steps. A fault with a length ends whatever the budgets of repairs say."""
        budgets = dict(self.case.faults)
        budgets.pop("heals", None)  # see exceeds_heals
        if "crashes" in self.case.lasting and "crashes" in budgets:
            budgets["restarts"] = "any"
        return Faults(**budgets)

    def spends_heal(self, action: Action) -> bool:
        is_limited = action.kind is Kind.HEAL and "heals" in self.case.faults
        return is_limited and ended_by(action).kind not in self.case.lasting

    def exceeds_heals(self, state: ClockedState, action: Action) -> bool:
        return self.spends_heal(action) and state.heals == self.case.faults["heals"]

    def length(self, outage: Outage) -> Bounds:
        return self.case.lasting[outage.kind]

    def outages(self, world: World) -> frozenset[Outage]:
        """Return the outages of a world that have a length."""
        found = [Outage("crashes", node.id) for node in world if not world.is_up(node)]
        found += [Outage("cuts", link) for link in world.cut_links]
        if world.is_partitioned:
            found.append(Outage("partitions", None))
        return frozenset(outage for outage in found if outage.kind in self.case.lasting)

    def outages_after(
        self, state: ClockedState, action: Action, after: World
    ) -> frozenset[tuple[Outage, int]]:
        ages = {outage: age for outage, age in state.outages if self.continues(outage, action)}
        return frozenset((outage, ages.get(outage, 0)) for outage in self.outages(after))

    def continues(self, outage: Outage, action: Action) -> bool:
        """Whether an outage keeps its age in a step. A crash in the middle of a restart is a new outage."""
        return outage != ended_by(action)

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
                counts = Counter(one for one in after.in_flight() if one.call)
                calls = [
                    (one, age)
                    for one, count in counts.items()
                    for age in self.ages_in_calls(one, count, rest, action)
                ]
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

    def ages_in_calls(self, envelope: Envelope, count: int, rest: Flight, action: Action) -> list[int]:
        """Return the ages of the copies of a request or an answer after a step that has left ``rest`` in flight."""
        if envelope.call is not Call.FORGOTTEN:
            return [0 if envelope in action.sent else dict(rest)[envelope]]
        request = Envelope(envelope.sender, envelope.to, envelope.message, Call.REQUEST)
        ages = self.abandoned_ages([age for other, age in rest if other in (envelope, request)])
        return [*ages, 0][:count]  # the caller may have crashed in the step that sent one

    def abandoned_ages(self, ages: list[int]) -> list[int]:
        """Return the ages of equal abandoned requests. The first ones remain if there are too many."""
        return sorted(ages, reverse=True)

    # Timers.

    def running(self, world: World) -> frozenset[TimerId]:
        steps = self.untimed_steps(world)
        return frozenset(timer_of(action) for action, _ in steps if action.kind is Kind.TIMEOUT)

    def duration(self, timer: TimerId, world: World) -> Bounds:
        return self.spec(timer).duration_at(world[timer.node])

    def arm(self, timer: TimerId, before: ClockedState, after: World) -> ArmedTimer:
        """Return a timer that a step starts or restarts. Its duration is read after the step."""
        return ArmedTimer(0, self.duration(timer, after))

    def keep(self, timer: TimerId, armed: ArmedTimer, after: World) -> ArmedTimer:
        """Return a timer that runs on through a step. A change of its duration does not affect it."""
        return armed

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
        return not awaited or (action.envelope.sender in awaited and not self.is_ttl(timer, awaited))

    def is_ttl(self, timer: TimerId, awaited: set[str]) -> bool:
        """Whether a timer awaits only its own node. Not even a message from that node then restarts it."""
        return awaited == {timer.node}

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
        """Decide a promise. Liveness without a deadline is defined only with ``after=`` and without delays."""
        if promise.within is not None:
            return self.is_in_time(self.longest_wait(promise, promise.within + 1), promise.within)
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
                if action is None or not (
                    self.is_fault(action) or (self.is_optional_repair(action) and not repairs)
                ):
                    sources[target].append(number)
        return closure(goal, sources.__getitem__)

    def is_fault(self, action: Action) -> bool:
        """Whether no promise may rely on a step."""
        return action.is_fault

    def is_optional_repair(self, action: Action) -> bool:
        """Whether ``repairs=False`` rules out a step. A fault with a length always ends, so its end is not one."""
        return action.is_repair and ended_by(action).kind not in self.case.lasting

    # Deadlines. A wait is followed along every edge of the graph, since no fairness helps.

    def longest_wait(self, promise: PromiseSpec, limit: int) -> int:
        """Return the most seconds for which the goal of a promise is owed without a break, or ``limit`` if less."""
        goal = self.satisfying(promise.predicates[-1])
        owing = self.wait_starts(promise) - goal
        for seconds in range(limit):
            owing = closure(owing, lambda number: self.still_owing(promise, number, is_tick=False) - goal)
            owing = set().union(*(self.still_owing(promise, number, is_tick=True) for number in owing))
            if not owing:
                return seconds
        return limit

    def wait_starts(self, promise: PromiseSpec) -> set[int]:
        """Return the states in which a wait may begin. A wait that begins within another is the shorter one."""
        if promise.kind == "leads_to":
            return self.satisfying(promise.predicates[0])
        return {0} if promise.kind == "eventually" else set(range(len(self.states)))

    def still_owing(self, promise: PromiseSpec, number: int, is_tick: bool) -> set[int]:
        """Return the states to which a wait passes by a tick, or else by a step, unless they satisfy the goal."""
        return {edge.target for edge in self.edges[number] if (edge.action is None) == is_tick}

    def is_in_time(self, wait: int, deadline: int) -> bool:
        return wait < deadline

    # Fair loops. A loop is a strongly connected set of states, and a run that takes every edge within it forever.
    # A run has finitely many faults, so no loop contains one.

    def repeatable_edges(self, number: int) -> list[Edge]:
        return [edge for edge in self.edges[number] if not (edge.action and self.is_fault(edge.action))]

    def fair_loops(self, states: set[int]) -> list[set[int]]:
        """Return the maximal loops within some states that are counterexamples to liveness."""
        states = set(filter(self.may_recur, states))
        busy = {number for number in states if self.arriving(self.states[number].world)}
        return [
            *filter(self.lets_time_diverge, self.loops_with_fair_steps(states)),
            *filter(self.is_endless_traffic, self.loops_with_fair_steps(busy)),
        ]

    def may_recur(self, number: int) -> bool:
        """Whether a state can be part of a fair loop. An outage with a length ends, whatever the fairness says."""
        return not self.states[number].outages

    def lets_time_diverge(self, loop: set[int]) -> bool:
        """Whether a loop contains a tick. That forces the timers with a maximum; the others need a rule."""
        has_tick = any(edge.action is None for edge in self.edges_within(loop))
        unbounded = [timer for timer in self.starved(loop) if self.is_unbounded(timer)]
        return has_tick and all(map(self.may_never_fire, unbounded))

    def is_endless_traffic(self, loop: set[int]) -> bool:
        """Whether a loop in which a message can always arrive would also exist if messages took a little time.

        If they may take time, that loop has a tick, and needs no such rule.
        """
        return INSTANT in (self.case.delay, *self.case.delays.values()) and all(
            map(self.may_never_fire, self.starved(loop))
        )

    def may_never_fire(self, timer: TimerId) -> bool:
        return timer.handler in self.case.exempt and self.is_unbounded(timer)

    def is_unbounded(self, timer: TimerId) -> bool:
        """Whether a timer has no maximum. A duration that changes always has one."""
        return not self.spec(timer).durations and self.spec(timer).bounds.high is None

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
        actions = [edge.action for edge in edges if edge.action and not self.is_fault(edge.action)]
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
        if action.kind is Kind.RESUME:
            return "weak", (action.kind, action.node)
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

    @cached_property
    def deliveries_can_cycle(self) -> bool:
        """Whether deliveries alone can cycle, even if they restart every timer. That stops waits and outages."""

        def targets(number: int) -> list[int]:
            edges = self.edges[number]
            return [edge.target for edge in edges if edge.action and edge.action.kind is Kind.DELIVERY]

        return any(components(set(range(len(self.states))), targets))


def timer_of(action: Action) -> TimerId:
    return TimerId(action.node, action.handler, action.about)


def ended_by(action: Action) -> Outage | None:
    """Return the outage that a step ends, if there is one."""
    if action.kind in (Kind.RESTART, Kind.WIPE):
        return Outage("crashes", action.node)
    if action.kind is Kind.RESUME:
        return Outage("pauses", action.node)
    if action.kind is Kind.HEAL:
        return Outage("cuts", action.link) if action.link else Outage("partitions", None)
    return None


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
