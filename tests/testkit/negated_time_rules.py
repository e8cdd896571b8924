"""Variants of the integer-time oracle in which one rule is wrong.

They measure the generator: a checker with the same mistake is caught only on the seeds on which the variant differs.
From the folder ``tests``, ``python -m testkit.negated_time_rules 500`` prints the share of such seeds for each rule.
"""

import sys
from collections import Counter
from collections.abc import Callable
from typing import Any

from everyway import Faults
from everyway.language.action import Kind
from everyway.language.message import Call
from testkit.integer_time import ArmedTimer, IntegerTime, TooManyStatesError, ended_by
from testkit.random_timed_cases import random_case, random_extended_case, random_liveness_case
from testkit.timed_cases import ANY, Bounds, TimedCase, compile_function
from testkit.timed_comparison import HORIZON_SECONDS

Right = IntegerTime
Variant = type[IntegerTime]


def variant(**methods: Callable[..., Any]) -> Variant:
    return type("Negated", (IntegerTime,), methods)


def never(*arguments: Any) -> bool:
    return False


def always(*arguments: Any) -> bool:
    return True


def also_restarting(condition: Callable[..., bool]) -> Variant:
    """Return a variant that also restarts a timer if ``condition(oracle, timer, action)`` is true."""

    def restarts(self, timer, before, action, after):
        return Right.restarts(self, timer, before, action, after) or condition(self, timer, action)

    return variant(restarts=restarts)


def is_own_step(timer, action) -> bool:
    return action.node == timer.node and bool(action.handler)


def without_fairness(kinds: set[Kind]) -> Variant:
    return variant(
        fairness_class=lambda self, action: (
            None if action.kind in kinds else Right.fairness_class(self, action)
        )
    )


def weak_class(self, action):
    found = Right.fairness_class(self, action)
    return ("weak", found[1]) if found and found[0] == "strong" else found


def timers_that_never_fire(self, loop):
    running = frozenset.intersection(*(self.running(self.states[number].world) for number in loop))
    actions = [edge.action for edge in self.edges_within(loop) if edge.action]
    return {timer for timer in running if not any(self.fires(timer, action) for action in actions)}


def fires_every_timer(self, loop):
    return Right.lets_time_diverge(self, loop) and all(
        map(self.may_never_fire, timers_that_never_fire(self, loop))
    )


def rereads_at_once(self, timer, armed, after):
    bounds = self.duration(timer, after)
    return ArmedTimer(min(armed.age, bounds.low if bounds.high is None else bounds.high), bounds)


def restarts_on_change(self, timer, armed, after):
    bounds = self.duration(timer, after)
    return armed if bounds == armed.bounds else ArmedTimer(0, bounds)


def keeps_duration_on_restart(self, timer, before, after):
    return dict(before.timers).get(timer, Right.arm(self, timer, before, after))._replace(age=0)


def with_length(change: Callable[[Bounds], Bounds], kind: str = "") -> Variant:
    """Return a variant that changes the length of one kind of fault, or of all kinds."""

    def length(self, outage):
        bounds = Right.length(self, outage)
        return change(bounds) if kind in ("", outage.kind) else bounds

    return variant(length=length)


def ending_waits(condition: Callable[..., bool]) -> Variant:
    """Return a variant in which an edge also ends a wait if ``condition(oracle, promise, source, edge)`` is true."""

    def still_owing(self, promise, number, is_tick):
        edges = [edge for edge in self.edges[number] if (edge.action is None) == is_tick]
        return {edge.target for edge in edges if not condition(self, promise, number, edge)}

    return variant(still_owing=still_owing)


def has_premise(self, promise, number) -> bool:
    return bool(compile_function("world", promise.predicates[0])(self.states[number].world))


def renews_premise(self, promise, source, edge) -> bool:
    is_new = has_premise(self, promise, edge.target) and not has_premise(self, promise, source)
    return promise.kind == "leads_to" and is_new


def ends_premise(self, promise, source, edge) -> bool:
    return promise.kind == "leads_to" and not has_premise(self, promise, edge.target)


def passes_time_after_the_last_step(self, promise, source, edge) -> bool:
    return all(action.is_fault for action, _ in self.untimed_steps(self.states[source].world))


def puts_off_a_choice(self, promise, source, edge) -> bool:
    return edge.action is None and any(
        one.action and one.action.kind is Kind.CHOICE for one in self.edges[source]
    )


def overlooks_instants(self, promise, number, is_tick):
    """Let a wait pass through a state with the goal, if the next step leaves the goal at once."""
    targets = Right.still_owing(self, promise, number, is_tick)
    return (
        targets
        if is_tick
        else targets.union(*(Right.still_owing(self, promise, one, False) for one in targets))
    )


def waiting_like(kind: str, other: str) -> Variant:
    """Return a variant in which the waits of one kind of promise start like those of another."""
    return variant(
        wait_starts=lambda self, promise: Right.wait_starts(
            self, promise._replace(kind=other) if promise.kind == kind else promise
        )
    )


CLOCK_RULES = {
    "firing restarts a timer": variant(fires=never),
    "a wipe restarts a timer": variant(reboots=never),
    "since: a change restarts": variant(changes_since=never),
    "since: other steps do not": also_restarting(
        lambda self, timer, action: bool(self.spec(timer).since) and is_own_step(timer, action)
    ),
    "since: it overrides awaiting": also_restarting(
        lambda self, timer, action: (
            bool(self.spec(timer).since and self.spec(timer).awaiting)
            and self.hears_from(timer, {"B"}, action)
        )
    ),
    "call: a new request restarts": variant(calls_again=never),
    "call: other steps do not": variant(calls_again=lambda self, timer, action: is_own_step(timer, action)),
    "call: an abandoned request keeps its age": variant(abandoned_ages=lambda self, ages: [0] * len(ages)),
    "call: the oldest merged requests remain": variant(abandoned_ages=lambda self, ages: sorted(ages)),
    "awaiting: a sign of life restarts": variant(hears_from=never),
    "awaiting: other steps do not": variant(
        hears_from=lambda self, timer, awaited, action: is_own_step(timer, action)
    ),
    "awaiting: a mere reply does not": variant(is_sign_of_life=lambda self, action: bool(action.handler)),
    "awaiting: an ignored message does not": variant(
        is_sign_of_life=lambda self, action: not action.handler or Right.is_sign_of_life(self, action)
    ),
    "awaiting: an answer does": variant(
        is_sign_of_life=lambda self, action: (
            action.envelope.call is not Call.ANSWER and Right.is_sign_of_life(self, action)
        )
    ),
    "awaiting: other senders do not": variant(
        hears_from=lambda self, timer, awaited, action: Right.hears_from(self, timer, set(), action)
    ),
    "awaiting: anyone does if nobody is awaited": variant(
        hears_from=lambda self, timer, awaited, action: (
            bool(awaited) and Right.hears_from(self, timer, awaited, action)
        )
    ),
    "awaiting: a write restarts": variant(sees_write=never),
    "awaiting: other writers do not": variant(
        sees_write=lambda self, timer, awaited, action: Right.sees_write(self, timer, {"B", "C"}, action)
    ),
    "awaiting: other variables do not": variant(
        sees_write=lambda self, timer, awaited, action: (
            action.node in awaited - {timer.node} and bool(action.writes)
        )
    ),
    "awaiting: a newly awaited node restarts": variant(awaits_another=never),
    "awaiting: awaiting fewer nodes does not": variant(awaits_another=lambda self, old, new: old != new),
    "each peer's timer awaits only that peer": variant(
        awaited=lambda self, timer, world: Right.awaited(self, timer._replace(peer=None), world)
    ),
    "plain: a step restarts without after=": variant(restarts_plain_timer=never),
    "plain: an ignored message does not": variant(
        restarts_plain_timer=lambda self, timer, action: (
            not self.case.has_durations and action.node == timer.node
        )
    ),
    "plain: no step restarts with after=": variant(
        restarts_plain_timer=lambda self, timer, action: is_own_step(timer, action)
    ),
    "first phase: any with after=": variant(starts_in_any_phase=never),
    "first phase: not without after=": variant(
        starts_in_any_phase=lambda self, timer: not self.spec(timer).awaiting
    ),
    "first phase: not with awaiting": variant(
        starts_in_any_phase=lambda self, timer: self.case.has_durations
    ),
    "messages have a minimal delay": variant(delay=lambda self, one: Bounds(0, Right.delay(self, one).high)),
    "a blocked message does not stop time": variant(arriving=lambda self, world: set(world.in_flight())),
    "a periodic timer sends every copy": variant(has_minimal_period=never),
}
LIVENESS_RULES = {
    "time diverges": variant(lets_time_diverge=always),
    "endless traffic is a counterexample": variant(is_endless_traffic=never),
    "endless traffic starves no timer": variant(is_endless_traffic=always),
    "a timer without a maximum fires": variant(may_never_fire=lambda self, timer: self.is_unbounded(timer)),
    "an exempt timer without a maximum need not fire": variant(may_never_fire=never),
    "a timer that keeps restarting need not fire": variant(lets_time_diverge=fires_every_timer),
    "choices and suspicions are fair": without_fairness({Kind.CHOICE, Kind.SUSPICION}),
    "repairs are fair if declared": without_fairness({Kind.RESTART, Kind.HEAL}),
    "strong fairness is not weak": variant(fairness_class=weak_class),
}
EXTENDED_RULES = {
    "varying: it is read at each start": variant(
        arm=lambda self, timer, before, after: Right.arm(self, timer, before, self.states[0].world)
    ),
    "varying: it is read at each restart": variant(arm=keeps_duration_on_restart),
    "varying: it is read after the step": variant(
        arm=lambda self, timer, before, after: Right.arm(self, timer, before, before.world)
    ),
    "varying: a change does not affect a running timer": variant(keep=rereads_at_once),
    "varying: a change does not restart a timer": variant(keep=restarts_on_change),
    "ttl: a message to itself does not restart it": variant(is_ttl=never),
    "ttl: a timer that also awaits others is none": variant(
        is_ttl=lambda self, timer, awaited: timer.node in awaited
    ),
    "lasting: crashes have a length": with_length(lambda bounds: ANY, "crashes"),
    "lasting: partitions have a length": with_length(lambda bounds: ANY, "partitions"),
    "lasting: cuts have a length": with_length(lambda bounds: ANY, "cuts"),
    "lasting: a range has a minimum": with_length(lambda bounds: bounds._replace(low=0)),
    "lasting: one time is only a maximum": with_length(
        lambda bounds: bounds._replace(low=bounds.low or bounds.high)
    ),
    "lasting: a fault may last its maximum": with_length(
        lambda bounds: bounds._replace(high=bounds.high and max(bounds.low, bounds.high - 1))
    ),
    "lasting: a crash ends without a budget": variant(
        budgets=lambda self: Faults(
            **{kind: budget for kind, budget in self.case.faults.items() if kind != "heals"}
        )
    ),
    "lasting: a link heals without a budget": variant(
        spends_heal=lambda self, action: action.kind is Kind.HEAL and "heals" in self.case.faults
    ),
    "lasting: a fault without a length needs the budget": variant(spends_heal=never),
    "lasting: a fault ends without fairness": variant(may_recur=always),
    "lasting: another fault does not prolong it": variant(
        continues=lambda self, outage, action: outage != ended_by(action) and not action.is_fault
    ),
    "lasting: a crash within a restart is a new one": variant(continues=always),
    "lasting: recoverable may rely on its end": variant(
        is_optional_repair=lambda self, action: action.is_repair
    ),
    "within: a tie is too late": variant(is_in_time=lambda self, wait, deadline: wait <= deadline),
    "within: eventually waits only once": waiting_like("eventually", "always_eventually"),
    "within: always_eventually waits again": waiting_like("always_eventually", "eventually"),
    "within: leads_to waits only after its premise": waiting_like("leads_to", "always_eventually"),
    "within: a further premise does not restart the wait": ending_waits(renews_premise),
    "within: the wait outlasts the premise": ending_waits(ends_premise),
    "within: the wait outlasts a fault": ending_waits(
        lambda self, promise, source, edge: bool(edge.action and edge.action.is_fault)
    ),
    "within: time goes on after the last step": ending_waits(passes_time_after_the_last_step),
    "within: a choice may take any time": ending_waits(puts_off_a_choice),
    "within: an instant with the goal ends the wait": variant(still_owing=overlooks_instants),
}

"""The rules for ``random_extended_case``. Each name begins with the feature that it concerns, or with "ttl"."""


def observations(oracle: IntegerTime) -> tuple[Any, ...]:
    return oracle.worlds, [oracle.holds(promise) for promise in oracle.case.promises.values()]


def is_detected(negated: Variant, case: TimedCase) -> bool:
    """Return whether a case is small, and its worlds or verdicts change when a rule is negated."""
    try:
        return observations(IntegerTime(case)) != observations(negated(case))
    except TooManyStatesError:
        return False


def public_observations(oracle: IntegerTime) -> tuple[Any, ...]:
    """Return what ``extended_differences`` compares: views, verdicts and longest waits."""
    promises = oracle.case.promises.values()
    waits = [oracle.longest_wait(promise, HORIZON_SECONDS) for promise in promises if promise.within]
    return set(oracle.views), [oracle.holds(promise) for promise in promises], waits


def detection_shares(
    rules: dict[str, Variant],
    generate: Callable[[int], TimedCase],
    seeds: int,
    observe: Callable[[IntegerTime], tuple[Any, ...]] = observations,
) -> dict[str, float]:
    """Return for each rule the share of the small cases whose observations change when it is negated."""
    detected: Counter[str] = Counter()
    compared = 0
    for case in map(generate, range(seeds)):
        try:
            expected = observe(IntegerTime(case))
        except TooManyStatesError:
            continue
        compared += 1
        for name, negated in rules.items():
            try:
                detected[name] += observe(negated(case)) != expected
            except TooManyStatesError:
                continue
    return {name: detected[name] / compared for name in rules}


if __name__ == "__main__":
    for some_rules, generator, observer in (
        (CLOCK_RULES, random_case, observations),
        (LIVENESS_RULES, random_liveness_case, observations),
        (EXTENDED_RULES, random_extended_case, public_observations),
    ):
        for rule, share in detection_shares(some_rules, generator, int(sys.argv[1]), observer).items():
            print(f"{share:6.1%}  {rule}", flush=True)
