"""Variants of the integer-time oracle in which one rule is wrong.

They measure the generator: a checker with the same mistake is caught only on the seeds on which the variant differs.
From the folder ``tests``, ``python -m testkit.negated_time_rules 500`` prints the share of such seeds for each rule.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable
from typing import Any

from everyway.language.action import Kind
from everyway.language.message import Call
from testkit.integer_time import IntegerTime, TooManyStatesError
from testkit.random_timed_cases import random_case, random_liveness_case
from testkit.timed_cases import Bounds, TimedCase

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
    "call: an abandoned request keeps its age": variant(merged_age=lambda self, ages: 0),
    "call: the oldest merged request remains": variant(merged_age=lambda self, ages: min(ages, default=0)),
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
    "a timer without a maximum fires": variant(
        may_never_fire=lambda self, timer: self.spec(timer).bounds.high is None
    ),
    "an exempt timer without a maximum need not fire": variant(may_never_fire=never),
    "a timer that keeps restarting need not fire": variant(lets_time_diverge=fires_every_timer),
    "choices and suspicions are fair": without_fairness({Kind.CHOICE, Kind.SUSPICION}),
    "repairs are fair if declared": without_fairness({Kind.RESTART, Kind.HEAL}),
    "strong fairness is not weak": variant(fairness_class=weak_class),
}


def observations(oracle: IntegerTime) -> tuple[Any, ...]:
    return oracle.worlds, [oracle.holds(promise) for promise in oracle.case.promises.values()]


def is_detected(negated: Variant, case: TimedCase) -> bool:
    """Return whether a case is small, and its worlds or verdicts change when a rule is negated."""
    try:
        return observations(IntegerTime(case)) != observations(negated(case))
    except TooManyStatesError:
        return False


def detection_shares(
    rules: dict[str, Variant], generate: Callable[[int], TimedCase], seeds: int
) -> dict[str, float]:
    """Return for each rule the share of the small cases whose worlds or verdicts change when it is negated."""
    detected: Counter[str] = Counter()
    compared = 0
    for case in map(generate, range(seeds)):
        try:
            expected = observations(IntegerTime(case))
        except TooManyStatesError:
            continue
        compared += 1
        for name, negated in rules.items():
            try:
                detected[name] += observations(negated(case)) != expected
            except TooManyStatesError:
                continue
    return {name: detected[name] / compared for name in rules}


if __name__ == "__main__":
    for some_rules, generator in ((CLOCK_RULES, random_case), (LIVENESS_RULES, random_liveness_case)):
        for rule, share in detection_shares(some_rules, generator, int(sys.argv[1])).items():
            print(f"{share:6.1%}  {rule}", flush=True)
