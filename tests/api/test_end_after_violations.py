"""A check of an infinite model ends once it has nothing left to refute."""

import importlib

import pytest
from attrs import frozen

import everyway as ew
from everyway.answer.answer import answer_of
from everyway.reports.wording import describe_limits


@frozen
class Clock(ew.Node):
    most: int
    time: int = ew.durable(0)
    is_jammed: bool = ew.durable(False)

    @ew.choice
    def tick(self):
        if not self.is_jammed and self.time != self.most:
            return self.become(time=self.time + 1)

    @ew.choice
    def jam(self):
        if self.time == 1:
            return self.become(is_jammed=True)


@frozen
class Tower(ew.Protocol):
    most: int = -1

    def nodes(self):
        return {"clock": Clock(self.most)}


def runs(world):
    return not world["clock"].is_jammed


UNREACHED = ew.possible(lambda world: world["clock"].time < 0, name="goes back")


@pytest.fixture
def little_work(monkeypatch):
    monkeypatch.setattr(importlib.import_module("everyway.api.check"), "MAX_WORK_WITH_ALL_VIOLATED", 0.02)


@pytest.mark.parametrize("kind", [ew.always, ew.recoverable, ew.always_eventually])
@pytest.mark.parametrize("options", [{}, {"engine": "reference"}], ids=str)
def test_an_open_goal_does_not_keep_the_search_going(little_work, kind, options):
    report = ew.check(Tower, [kind(runs), UNREACHED], max_seconds=40, **options)
    assert [verdict.outcome.value for verdict in report.verdicts] == ["violated", "unknown"]
    assert report.stopped_by == "decided"
    assert [*describe_limits(report), *answer_of(report).advice()] == [
        f"not the whole space: stopped at {report.statistics.states} states, because a violation had been found",
        "to search on, give --max-states, such as 100M",
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    "options", [{"reduce": True}, {"engine": "diagrams"}, {"timing": ew.Timing(delay="1..2ms")}], ids=str
)
def test_the_other_engines_end_too(little_work, options):
    report = ew.check(Tower, ew.always(runs), max_seconds=40, **options)
    assert (report.outcome.value, report.stopped_by) == ("violated", "decided")


@pytest.mark.parametrize("kind", [ew.always, ew.recoverable, ew.always_eventually])
@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_promise_that_is_violated_later_is_still_searched_for(little_work, kind, engine):
    early = kind(lambda world: world["clock"].time < 300, name="early")
    assert ew.check(Tower(300), [ew.always(runs), early], engine=engine)["early"].length == 300


@pytest.mark.parametrize("kind", [ew.recoverable, ew.always_eventually])
def test_an_endless_search_ends_with_a_violation_of_progress_beside_an_open_promise(
    little_work, monkeypatch, kind
):
    monkeypatch.setattr("everyway.explorer.growth.probe.PROBE_AFTER_WORK", (0,))
    monkeypatch.setattr("everyway.explorer.control.time_limit.TICK_SECONDS", 1e-4)
    positive = ew.always(lambda world: world["clock"].time >= 0, name="positive")
    report = ew.check(Tower, [kind(runs), positive], max_seconds=40)
    assert [verdict.outcome.value for verdict in report.verdicts] == ["violated", "unknown"]
    assert report.stopped_by == "decided"


def test_goals_alone_are_searched_for_to_the_end(little_work):
    assert ew.check(Tower(300), UNREACHED).is_complete


@pytest.mark.parametrize(("max_states", "stopped_by"), [(1_000, "decided"), ("20M", "decided"), ("21M", "")])
def test_only_a_raised_limit_on_states_asks_for_the_whole_space(little_work, max_states, stopped_by):
    assert ew.check(Tower(300), ew.always(runs), max_states=max_states).stopped_by == stopped_by


def test_a_small_check_with_a_violation_keeps_its_count():
    assert ew.check(Tower(100), ew.always(runs)).statistics.states == 102


def test_an_implicit_promise_is_named_as_undecided(little_work, monkeypatch):
    implicit = ew.always(lambda world: world["clock"].time >= 0, name="no error")
    monkeypatch.setattr(Clock, "_implicit_promises", lambda self: [implicit])
    report = ew.check(Tower, ew.always(runs), max_seconds=40)
    assert report.stopped_by == "decided"
    assert "also undecided: no error" in describe_limits(report)


@pytest.mark.slow
@pytest.mark.campaign
def test_a_check_of_ordinary_size_keeps_its_count():
    assert ew.check(Tower(20_000), ew.always(runs)).statistics.states == 20_002
