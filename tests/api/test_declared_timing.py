"""Time bounds that a protocol declares apply to every check, and other settings that nothing reads get a notice."""

import math

import pytest
from attrs import frozen

from everyway import (
    Faults,
    Limits,
    Message,
    Node,
    Outcome,
    Protocol,
    Timing,
    UsageError,
    always,
    assume,
    check,
    climb,
    compare,
    durable,
    on,
    parameter,
    probability,
    simulate,
    timeout,
)
from everyway.answer.case import case_of
from everyway.cli.options import TimeOptions
from everyway.cli.time_bounds import timing_of
from everyway.testing import CounterexampleFound, assert_holds, assert_kept, assert_survives


class Beat(Message): ...


@frozen
class Leader(Node):
    has_sent: bool = durable(False)

    @timeout
    def beat(self):
        if not self.has_sent:
            return self.become(has_sent=True).send("follower", Beat())


@frozen
class Follower(Node):
    state: str = durable("waiting")

    @on(Beat)
    def hear(self):
        if self.state == "waiting":
            return self.become(state="loyal")

    @timeout
    def rebel(self):
        if self.state == "waiting":
            return self.become(state="rebel")


@always
def loyal(world):
    return world["follower"].state != "rebel"


class Untimed(Protocol):
    may_be_unused = ("rebel",)

    def nodes(self):
        return {"leader": Leader(), "follower": Follower()}

    def promises(self):
        return [loyal]


def bounds(patience):
    return Timing("1..5ms", timeouts={"leader": "10ms", "follower": f"{patience}ms"})


class Patient(Untimed):
    timing = bounds(16)


class Hasty(Untimed):
    timing = bounds(15)


@frozen
class Adjustable(Untimed):
    patience: int = parameter(16, at_least=15, no_more_than=16)

    @property
    def timing(self):
        return bounds(self.patience)


@frozen
class WithUnusedSize(Hasty):
    size: int = parameter(2, at_least=1, no_more_than=2)


def search(model, **options):
    return climb(model, within=math.inf, max_work=0.5, workers=1, **options)


@pytest.mark.parametrize(
    ("model", "options", "outcome"),
    [
        (Patient(), {}, Outcome.HOLDS),
        (Hasty(), {}, Outcome.VIOLATED),
        (Adjustable(), {}, Outcome.HOLDS),
        (Adjustable(15), {}, Outcome.VIOLATED),
        (Hasty(), {"timing": bounds(16)}, Outcome.HOLDS),
        (Patient(), {"timeouts": "early"}, Outcome.VIOLATED),
    ],
)
def test_a_check_runs_under_the_declared_bounds_unless_an_option_replaces_them(model, options, outcome):
    assert check(model, **options).outcome is outcome


def test_an_option_of_the_command_line_replaces_only_its_own_bound():
    options = TimeOptions(delay=[], timeout_of=["follower=16ms"], drift="")
    assert timing_of(options, Hasty.timing) == Patient.timing


@pytest.mark.slow
def test_the_automatic_search_keeps_to_the_bounds():
    found = search(Patient())
    assert found["loyal"].most_survived("duplicates") > 0
    assert {str(bug.combination) for bug in found.mistakes} == {"1 loss", "1 crash", "1 partition"}


@pytest.mark.parametrize("model", [Hasty(), WithUnusedSize()])
def test_its_counterexample_has_times_and_the_default_parameters(model):
    (bug,) = search(model, stop_at_bug=True).mistakes
    assert bug.combination.describe() == "no faults"
    assert float(case_of(bug).counterexample().steps[-1].time) == 0.015
    assert case_of(bug).explanation.ways_out is None


def test_the_assertions_keep_to_the_bounds():
    assert_holds(Patient(), crashes=0)
    assert_survives(Patient(), duplicates=1)
    assert_kept(Patient(), "loyal", ["follower times out: rebel"])
    with pytest.raises(CounterexampleFound, match="timeout of follower 15 ms"):
        assert_holds(Hasty(), crashes=0)


@pytest.mark.slow
def test_each_side_of_a_comparison_has_its_own_bounds():
    differences = compare(Patient(), Hasty(), within=math.inf, max_work=0.3, workers=1).differences
    assert [(found.breaker, found.broken.combination.describe()) for found in differences] == [
        (1, "no faults")
    ]


@pytest.mark.parametrize(
    "call",
    [
        lambda: simulate(Patient()),
        lambda: probability(Patient(), lambda world: True),
        lambda: check(Patient(), search="dfs"),
        lambda: check(Patient(), network="set"),
        lambda: check(Patient(), premature=1),
    ],
)
def test_what_cannot_keep_to_the_bounds_names_the_declaration(call):
    with pytest.raises(UsageError, match=r"Patient\.timing declares"):
        call()


def notices_of(model):
    return [
        finding.text.partition(" ")[0]
        for finding in check(model).findings
        if finding.code == "unread-setting"
    ]


def test_a_setting_that_nothing_reads_gets_a_notice():
    class Hopeful(Untimed):
        faults = Faults(losses=1)
        limits = Limits(max_depth=3)
        assumptions = (assume(losses=0),)
        time_bounds = bounds(16)

    assert notices_of(Hopeful()) == [
        f"Hopeful.{name}" for name in ("faults", "limits", "assumptions", "time_bounds")
    ]


def test_a_setting_of_a_protocol_is_also_recognized_by_its_name():
    class Hopeful(Untimed):
        can_crash = False
        crashes = 1

        @property
        def faults(self):
            raise AssertionError("a property is not evaluated")

    assert notices_of(Hopeful()) == [f"Hopeful.{name}" for name in ("can_crash", "crashes", "faults")]


def test_a_misspelt_setting_gets_one_notice():
    class Hasty(Untimed):
        timings = bounds(16)

    assert [notice.text for notice in check(Hasty()).notices if "no effect" in notice.text] == [
        "the name timings in Hasty has no effect. Rename it to 'timing'"
    ]


def test_a_setting_that_the_model_reads_gets_none():
    class Tidy(Patient):
        reliable_links = assume(losses=0)
        assumes = (reliable_links,)

    assert notices_of(Tidy()) == []
