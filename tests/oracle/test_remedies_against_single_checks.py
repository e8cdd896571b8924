"""Each remedy holds in a separate check of the changed design, and in the independent integer-time semantics."""

from math import ceil, floor
from unittest import mock

import pytest
from attrs import evolve
from testkit.integer_time import IntegerTime, TooManyStatesError
from testkit.one_search import one_search
from testkit.random_cases import CAMPAIGN, assert_few_skips
from testkit.random_timed_cases import random_case, random_extended_case
from testkit.timed_cases import Bounds

from everyway import Limits, Outcome
from everyway.answer import remedies
from everyway.language.time.rules import Rule


def remedies_of(case):
    """Yield each remedy of a case, with its report and the name of its promise."""
    report = one_search(case.model, limits=Limits(max_states=400), **case.options)
    for name in case.promises:
        if (verdict := report[name]).outcome is Outcome.VIOLATED and verdict.path is not None:
            with mock.patch.multiple(remedies, REMEDY_WORK=0.6, CHECK_WORK=0.4):
                found = report.trace_with_remedies(verdict).remedies
            yield from ((report, name, remedy) for remedy in found)


def rules_of(report, remedy):
    """Return the rules that a user would write for the remedy of a timeout or of a length."""
    bounds, change = report.check.time_bounds, remedy.change
    if remedy.kind == "length":
        [(_, fault)] = change.keys
        before = bounds.timing.length_of(fault)
        return [Rule("length", fault, change.applied(before.takes if before else remedies.Interval()))]
    return [
        Rule("timeout", ".".join(key), change.applied(bounds.timer_rule(*key).takes)) for key in change.keys
    ]


def in_whole_seconds(case, remedy, rule):
    """Return a case with the whole seconds of a rule; None if it has none."""
    low, high = ceil(rule.takes.low), None if rule.takes.high is None else floor(rule.takes.high)
    if high is not None and high < max(low, 1):
        return None
    if remedy.kind == "length":
        return evolve(case, lasting={**case.lasting, rule.name: Bounds(low, high)})
    handlers = [
        evolve(one, bounds=Bounds(low, high), duration_field="")
        if (one.node, one.name) in remedy.change.keys
        else one
        for one in case.handlers
    ]
    return evolve(case, handlers=tuple(handlers))


def with_dead_parts_allowed(case):
    """List all parts of a random design in ``may_be_unused``, because no remedy is offered beside a dead part."""
    handlers = [handler.name for handler in case.handlers]
    messages = [handler.trigger for handler in case.handlers if not handler.trigger.islower()]
    return evolve(case, may_be_unused=tuple(dict.fromkeys([*handlers, *messages, *case.promises])))


def confirm_remedies(seed):
    """Check each remedy of a random case, and yield whether the oracle with integer time has skipped it."""
    case = evolve((random_case, random_extended_case)[seed % 2](seed), copies=1)
    case = with_dead_parts_allowed(case)
    for report, name, remedy in remedies_of(case):
        repaired, options = None, case.options
        if remedy.kind == "deadline":
            longer = case.promises[name]._replace(within=ceil(remedy.change.seconds))
            repaired = evolve(case, promises={**case.promises, name: longer})
            model, options = repaired.model, repaired.options
        elif remedy.kind == "backoff":
            yield True  # a cap needs another model; see test_remedies.py
            continue
        else:
            rules, timing = rules_of(report, remedy), report.check.timing
            kind = "lasting" if remedy.kind == "length" else "timeouts"
            model = case.model
            options = {**options, "timing": evolve(timing, **{kind: [*getattr(timing, kind), *rules]})}
            repaired = in_whole_seconds(case, remedy, rules[0])
        assert one_search(model, name, **options)[name].outcome is Outcome.HOLDS, (seed, remedy.text)
        try:
            holds = None if repaired is None else IntegerTime(repaired).holds(repaired.promises[name])
        except TooManyStatesError:
            holds = None
        assert holds is None or holds, (seed, remedy.text)
        yield holds is None


@pytest.mark.parametrize(
    "seeds",
    [
        pytest.param(range(3), marks=pytest.mark.slow),
        *(pytest.param(range(start, start + 25), marks=CAMPAIGN) for start in range(3, 78, 25)),
    ],
    ids=str,
)
def test_a_remedy_holds(seeds):
    skips = [is_skipped for seed in seeds for is_skipped in confirm_remedies(seed)]
    assert skips
    assert_few_skips(skips)
