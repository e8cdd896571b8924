"""Under a bound, safety is decided before progress, and a cell that is too large gets a smaller bound."""

import math

import pytest
from attrs import evolve, frozen
from testkit.planning import bare_climb, keep_stages, replace_stage, set_limits

from everyway import (
    Faults,
    Node,
    Outcome,
    Protocol,
    always,
    check,
    choice,
    durable,
    eventually,
    recoverable,
    restart,
)
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.checks.result import CheckResult
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.checks.work import Effort, work_of
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.knowledge.implications import open_promises
from everyway.explorer.automatic.frontier.knowledge.recording import add_result
from everyway.explorer.automatic.frontier.planning.requests import MAX_DEPTH, History, Request
from everyway.explorer.automatic.frontier.planning.sample_limits import ENDLESS_SAMPLE_WORK
from everyway.explorer.automatic.frontier.planning.stages import bounds, samples, table
from everyway.explorer.automatic.frontier.planning.state import VERDICT_WORK
from everyway.explorer.automatic.frontier.results.merging import frontier_of, preview_of
from everyway.explorer.check import Check
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.growth.probe import probe_growth
from everyway.explorer.portfolio.methods import Method
from everyway.explorer.verdict import Verdict, Waits
from everyway.language.semantics.bound import NO_BOUND, Bound
from everyway.reports.frontier_json import as_json
from everyway.reports.frontier_table import cell


@frozen
class Server(Node):
    """After a restart in its third term, it has thousands of states."""

    large_term = 3
    term: int = durable(0)
    repairs: tuple = durable(())

    @choice
    def elect(self):
        return self.become(term=self.term + 1)

    @restart
    def recover(self):
        return self.become(repairs=(False,) * 12) if self.term == self.large_term else None

    @choice
    def repair(self):
        for at, is_done in enumerate(self.repairs):
            if not is_done:
                yield self.become(repairs=(*self.repairs[:at], True, *self.repairs[at + 1 :]))


class Terms(Protocol):
    def nodes(self):
        return {"server": Server()}

    def promises(self):
        return [always(lambda world: world["server"].term >= 0, name="natural")]


class LiveTerms(Terms):
    def nodes(self):
        return {"server": Steady()}

    def promises(self):
        return [*super().promises(), recoverable(lambda world: world["server"].term >= 0, name="live")]


class Steady(Server):
    @restart
    def recover(self):
        return None


@pytest.fixture(autouse=True)
def without_the_first_unbounded_search(monkeypatch):
    monkeypatch.setattr(samples, "search_without_bound", lambda *_: iter(()))


@pytest.fixture
def from_level_three(monkeypatch):
    monkeypatch.setattr("everyway.explorer.automatic.frontier.knowledge.bounding.FIRST_RISES", 3)


@pytest.mark.slow
@pytest.mark.usefixtures("without_reduced_search")
def test_no_cell_passes_with_a_counter_that_rises_only_once(monkeypatch):
    monkeypatch.setattr(Server, "large_term", 2)
    keep_stages(monkeypatch, "single faults", "cheap cells", "smaller bounds")
    set_limits(monkeypatch, MIN_SLICE_WORK=0.05, CELL_WORK=0.05)
    found = bare_climb(Terms(), LiveTerms().promises(), max_work=100)
    cells = [cell(standing, "restarts").text for standing in found.standings]
    assert (found.bound.argument, cells) == ("server.term=2", ["?", "?"])


@pytest.mark.parametrize(("model", "expected"), [(Terms, set()), (LiveTerms, {(1, True)})])
def test_one_rise_is_searched_only_for_failures_of_progress(model, expected):
    state = Climb(model(), CheckTemplate(None, ())).plan.state
    evidence = state.evidence
    evidence.bounding.add_growth(state.space.default, NO_BOUND, probe_growth(evidence.check.system).parts)
    requests = [state.history.with_bound(one) for batch in table.try_smaller_bounds(state) for one in batch]
    assert {(request.rises, request.ignores_passes) for request in requests} == expected


def test_the_reduced_search_tries_four_terms_under_delays_alone():
    state = Climb(Terms(), CheckTemplate(None, ())).plan.state
    evidence = state.evidence
    evidence.bounding.add_growth(state.space.default, NO_BOUND, probe_growth(evidence.check.system).parts)
    requests = [request for batch in bounds.raise_late(state) for request in batch]
    reduced = [(request.config, request.rises) for request in requests if request.method is Method.REDUCED]
    delays = state.space.with_any(["losses", "partitions", "premature"])
    assert reduced == [(delays, 3), (delays, 4)]


@pytest.mark.slow
@pytest.mark.usefixtures("without_reduced_search", "from_level_three")
def test_a_large_cell_gets_a_smaller_bound_and_the_others_keep_theirs(monkeypatch):
    keep_stages(monkeypatch, "single faults", "cheap cells", "smaller bounds")
    set_limits(monkeypatch, MIN_SLICE_WORK=0.05, CELL_WORK=0.05)
    found = bare_climb(Terms(), max_work=100)
    standing = found["natural"]
    assert (found.bound.argument, cell(standing, "restarts").text) == ("server.term=2", "ok to 1")
    wider = as_json(found)["promises"][0]["wider"]
    assert "restarts" not in wider["survives"]
    assert check(Terms(), crashes=1, bound=wider["bound"])["natural"].outcome is Outcome.HOLDS
    assert found.notices == (
        "some checks of 'natural' were too large for server.term ≤ 3. "
        "The smaller bound may leave no room for a bug; allow more with --max-work",
    )
    assert evolve(found, is_strict=True).outcome is Outcome.VIOLATED


@pytest.mark.slow
@pytest.mark.usefixtures("without_reduced_search", "from_level_three")
def test_a_bug_that_the_smaller_bound_hides_is_outside_every_claim(monkeypatch):
    keep_stages(monkeypatch, "single faults", "cheap cells", "smaller bounds")
    replace_stage(monkeypatch, "single faults", lambda state: iter([state.samples([state.space.default])]))
    set_limits(monkeypatch, MIN_SLICE_WORK=0.05, CELL_WORK=0.05)
    unrepaired = always(lambda world: sum(world["server"].repairs) < 5, name="unrepaired")
    found = bare_climb(Terms(), unrepaired, max_work=100)
    wider = found["unrepaired"].wider
    outcomes = [
        check(Terms(), unrepaired, crashes=1, restarts=1, bound=bound, stop_when_decided=True)
        .verdicts[0]
        .outcome
        for bound in (found.bound, wider.bound)
    ]
    assert outcomes == [Outcome.UNKNOWN, Outcome.VIOLATED]  # a single check looks beyond its bound
    assert "restarts" not in wider.survives
    assert "bound-lowered" in [finding.code for finding in found.findings]


@pytest.mark.parametrize(("waits", "levels"), [(Waits.UNFOLLOWED, [1, 3]), (Waits.STARVED, [3])])
def test_only_waits_that_were_too_many_are_tried_within_a_smaller_bound(waits, levels):
    evidence = Climb(LiveTerms(), CheckTemplate(None, ())).evidence
    default = evidence.space.default
    note = Verdict(evidence.properties["live"], Outcome.UNKNOWN, rests_on_boundary=True, waits=waits)
    evidence.boundary_notes["live"] = {default: note}
    evidence.bounding.set_level("live", default, 2)
    assert [level for level in (1, 2, 3) if "live" in open_promises(evidence, default, level)] == levels


@pytest.mark.parametrize(("is_quick", "most"), [(True, table.QUICK_RETRY_WORK), (False, VERDICT_WORK)])
def test_a_quick_search_of_a_model_with_a_counter_has_no_long_check(is_quick, most):
    search = Climb(LiveTerms(), CheckTemplate(None, ()))
    default = search.evidence.space.default
    search.evidence.bounding.add_growth(default, NO_BOUND, probe_growth(search.evidence.check.system).parts)
    search.history.record(Request(default, 4.0), cut_result(states=100, waiting=1, max_work=4.0))
    search.plan.state.is_quick = is_quick
    assert max(request.work for batch in table.retry(search.plan.state) for request in batch) == most


@pytest.mark.parametrize(("followed_to", "searches"), [({}, False), ({"server.term": 8}, True)])
def test_waits_that_were_too_many_are_not_searched_under_more_faults_but_a_backlog_is(followed_to, searches):
    goal = eventually(lambda world: world["server"].term > 5, name="goal")
    search = Climb(Terms(), CheckTemplate((goal,), ()))
    note = Verdict(goal, Outcome.HOLDS, rests_on_boundary=True, followed_to=Bound.parse(followed_to))
    search.evidence.boundary_notes["goal"] = {search.evidence.space.default: note}
    search.plan.state.is_quick = True
    request = Request(search.plan.state.cells[0], 1.0, rises=2)
    assert search.dispatcher.tasks.build(request, {"goal"}, math.inf).searches_waits == searches


@pytest.mark.slow
def test_safety_is_decided_before_progress_under_faults(monkeypatch):
    keep_stages(monkeypatch, "single faults", "safety", "cheap cells")
    survived = []

    def note(search):
        preview = search.preview()
        if preview["natural"].most_survived("crashes"):
            survived.append(preview["live"].most_survived("crashes"))

    found = bare_climb(LiveTerms(), max_work=100, on_progress=note)
    assert (survived[0], found["live"].most_survived("crashes") > 0) == (0, True)


@pytest.mark.parametrize(("name", "outcome"), [("natural", Outcome.HOLDS), ("live", Outcome.UNKNOWN)])
def test_a_pass_under_more_faults_decides_the_safety_that_a_waiting_timer_has_left_open(name, outcome):
    search = Climb(LiveTerms(), CheckTemplate(None, ()))
    evidence, prop = search.evidence, search.evidence.properties[name]
    waiting = Verdict(prop, Outcome.UNKNOWN, rests_on_boundary=True)
    add_result(evidence, evidence.space.default, cut_result(verdicts=[waiting]))
    passed = evolve(CheckResult.aborted(""), is_complete=True, verdicts=[Verdict(prop, Outcome.HOLDS)])
    for config in search.plan.state.cells:
        add_result(evidence, config, passed)
    assert preview_of(search)[name].outcome is outcome


@pytest.mark.parametrize(("level", "has_notice"), [(1, True), (2, False)])
def test_a_lowered_bound_gets_its_notice_without_any_fault(level, has_notice):
    search = Climb(Terms(), CheckTemplate(None, ()))
    evidence, default = search.evidence, search.evidence.space.default
    evidence.bounding.add_growth(default, NO_BOUND, probe_growth(evidence.check.system).parts)
    evidence.held["natural"].add(default)
    evidence.bounding.set_level("natural", default, level)
    assert ("bound-lowered" in [finding.code for finding in frontier_of(search).findings]) == has_notice


def cut_result(**fields):
    return evolve(CheckResult.aborted(StopReason.MAX_STATES), is_cut=True, **fields)


def test_a_check_that_is_too_large_for_progress_may_still_decide_safety():
    search = Climb(LiveTerms(), CheckTemplate(None, ()))
    whole = Request(search.evidence.space.default, 1.0)
    search.history.record(whole, cut_result())
    names = search.history.promises_for(evolve(whole, omits_progress=True))
    assert (search.history.promises_for(whole), names & {"natural", "live"}) == (set(), {"natural"})


def test_the_continued_sample_of_an_endless_model_has_a_limit():
    search = Climb(Terms(), CheckTemplate(None, ()))
    default, effort = search.evidence.space.default, Effort(states=4_000, moves=6_000)
    search.evidence.bounding.endless = [default]
    search.history.record(Request.sample(default), cut_result(states=4_000, effort=effort, max_work=1.0))
    [[request]] = search.plan.state.sample_limits.continue_samples([default])
    work = request.width * MAX_DEPTH * work_of(effort) / effort.states
    assert work == pytest.approx(ENDLESS_SAMPLE_WORK, rel=0.05)


def test_the_continued_sample_of_a_narrow_model_reaches_a_counter_that_wraps_at_4096():
    search = Climb(Terms(), CheckTemplate(None, ()))
    default, effort = search.evidence.space.default, Effort(states=900, levels=900, moves=1_200)
    search.evidence.bounding.endless = [default]
    search.history.record(Request.sample(default), cut_result(states=900, effort=effort, max_work=2.0))
    [[request]] = search.plan.state.sample_limits.continue_samples([default])
    states_per_number = 3
    assert request.width * MAX_DEPTH > states_per_number * 4_096


@pytest.mark.slow
def test_the_level_does_not_rise_for_safety_alone(monkeypatch):
    """Progress would be undecided at that level, and its checks would take the work that finds bugs."""
    keep_stages(monkeypatch, "single faults")
    monkeypatch.setattr(History, "bound_hides_steps", lambda history: history._evidence.bounding.rises < 4)
    found = bare_climb(LiveTerms(), max_work=100)
    assert (found.bound.argument, found["live"].holds_without_faults) == ("server.term=4", True)


@pytest.mark.parametrize(
    ("is_quick", "rises", "searches"), [(True, 3, False), (True, 2, True), (False, 3, True)]
)
def test_a_quick_search_does_not_follow_the_same_waits_again_at_a_higher_level(is_quick, rises, searches):
    goal = eventually(lambda world: world["server"].term > 5, name="goal")
    search = Climb(Terms(), CheckTemplate((goal,), ()))
    evidence, default = search.evidence, search.evidence.space.default
    evidence.boundary_notes["goal"] = {default: Verdict(goal, Outcome.HOLDS, rests_on_boundary=True)}
    evidence.bounding.set_level("goal", default, 2)
    search.plan.state.is_quick = is_quick
    assert (
        search.dispatcher.tasks.build(Request(default, 1.0, rises=rises), {"goal"}, math.inf).searches_waits
        == searches
    )


@pytest.mark.parametrize("searches", [True, False])
def test_waits_that_are_not_searched_get_no_tick(searches):
    goal = eventually(lambda world: world["server"].term > 5, name="goal")
    checker = CachedChecker(Check.of(Terms(), [goal], bound={"server.term": 2}))
    [verdict] = checker.run(Faults(), searches_waits=searches).verdicts
    assert (verdict.outcome, verdict.is_partial) == (Outcome.HOLDS, not searches)
