"""What is decided does not depend on how it is asked, and what each engine did is recorded as data."""

import gc
import weakref

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Limits, Message, Node, Outcome, Protocol, Timing, always, check, choice, on
from everyway.explorer import Verdict
from everyway.explorer.engine import SearchEngine
from everyway.explorer.engines.bounded_search import BoundedSearch
from everyway.explorer.portfolio import roles, routes, runner
from everyway.explorer.portfolio.adapters.tables import TABLES, TableEngine
from everyway.invariants.machinery.property import PropertyKind
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.reports import wording
from everyway.testing import assert_holds


def attempts(result):
    return [(attempt.role, attempt.engine, attempt.stopped_by) for attempt in result.statistics.attempts]


def results(report):
    return [(verdict.outcome, verdict.length) for verdict in report.verdicts]


@pytest.fixture
def default_of_100_states(monkeypatch):
    monkeypatch.setattr(roles, "DEFAULT_MAX_STATES", 100)


@pytest.mark.parametrize("max_states", [100, 105])
def test_a_higher_limit_on_states_decides_no_less(default_of_100_states, max_states):
    report = one_search(TwoPhaseCommit(), "agreement", crashes=1, limits=Limits(max_states=max_states))
    assert report.outcome is Outcome.HOLDS
    assert attempts(report) == [
        ("first", "the table engine", "max_states"),
        ("recount", "the diagram engine", ""),
    ]


@pytest.mark.parametrize(
    ("reason", "is_rescued"), [("max_memory", True), ("interrupt", False), ("max_seconds", False)]
)
def test_a_search_that_fills_the_memory_is_freed_for_the_next_engine(
    default_of_100_states, monkeypatch, reason, is_rescued
):
    real_search, searches = TableEngine.search, []

    def stop_for_the_reason(*arguments):
        search = real_search(*arguments)
        search.stopped_by = reason
        searches.append(weakref.ref(search.store))
        return search

    monkeypatch.setattr(TableEngine, "search", stop_for_the_reason)
    report = one_search(TwoPhaseCommit(), crashes=1, limits=Limits(max_states=150, max_seconds=600))
    gc.collect()
    assert (report.is_complete, searches[0]() is None) == (is_rescued, is_rescued)


def test_with_late_timeouts_the_table_engine_does_not_wait_if_it_must_run_anyway(monkeypatch):
    monkeypatch.setattr(routes, "SMALL_STATES", 1)
    reduced, plain = (one_search(ThreePhaseCommit(), reduce=reduce) for reduce in (True, False))
    assert attempts(reduced) == [("first", "the table engine", "")]
    assert (results(reduced), reduced.findings) == (results(plain), plain.findings)


def test_with_late_timeouts_the_engines_otherwise_take_turns(monkeypatch):
    monkeypatch.setattr(routes, "SMALL_WORK", 1e-6)
    monkeypatch.setattr(routes, "SMALL_STATES", 10)
    report = one_search(ThreePhaseCommit(), "commit validity", reduce=True)
    assert [stopped_by for *_, stopped_by in attempts(report)] == ["max_work", "max_states", "max_work", ""]
    assert report.outcome is Outcome.HOLDS


def test_a_search_that_has_reached_its_limit_is_not_repeated(monkeypatch):
    real_search, calls = TableEngine.search, []
    monkeypatch.setattr(TableEngine, "search", lambda *given: calls.append(given) or real_search(*given))
    report = one_search(ThreePhaseCommit(), "commit validity", reduce=True, limits=Limits(max_states=5))
    assert (report.outcome, report.stopped_by, report.statistics.engine) == (
        Outcome.UNKNOWN,
        "max_states",
        "",
    )
    assert len(calls) == 1


class Ping(Message): ...


@frozen
class Sender(Node):
    has_sent: bool = False

    @choice
    def ping(self):
        if not self.has_sent:
            return self.become(has_sent=True).send("receiver", Ping())


@frozen
class Receiver(Node):
    pings: int = 0

    @on(Ping)
    def count(self):
        return self.become(pings=min(2, self.pings + 1))


class Pinging(Protocol):
    timing = Timing("1ms..")

    def nodes(self):
        return {"sender": Sender(), "receiver": Receiver()}


was_sent = always(lambda world: world["sender"].has_sent or not world["receiver"].pings, name="was sent")
once = always(lambda world: world["receiver"].pings < 2, name="once")
few = always(lambda world: len(world.in_flight()) < 4, name="few")


def test_an_assertion_decides_any_number_of_duplicates(monkeypatch):
    monkeypatch.setattr(routes, "SMALL_STATES", 200)
    report = assert_holds(Pinging(), was_sent, duplicates="any", timeouts="early")
    assert attempts(report) == [
        ("first", "the table engine", "max_states"),
        ("retry", "the reduced search", ""),
    ]


def test_an_abandoned_reduced_search_leaves_no_assumption():
    limits = Limits(max_states=150)
    reduced = one_search(ThreePhaseCommit(), "commit validity", reduce=True, limits=limits)
    assert attempts(reduced) == [
        ("first", "the reduced search", "max_states"),
        ("retry", "the table engine", ""),
    ]
    assert reduced.system.applied_rules == set()


@pytest.fixture
def few_zones(monkeypatch):
    monkeypatch.setattr(routes, "SMALL_ZONES", 20)


@pytest.mark.parametrize("reduce", [False, True])
def test_an_assertion_decides_any_number_of_duplicates_under_time_bounds(few_zones, reduce):
    report = assert_holds(Pinging(), was_sent, duplicates="any", reduce=reduce)
    assert attempts(report)[-1][1:] == ("the covering search", "")
    assert "reduced by covering: each zone stands for many" in wording.describe_statistics(report)


@pytest.mark.parametrize("promises", [[was_sent, once], [was_sent, once, few]])
def test_zones_give_the_shortest_runs_and_decide_what_covering_does_not(few_zones, promises, tmp_path):
    reduced, plain = (
        one_search(Pinging(), promises, duplicates=3, reduce=reduce) for reduce in (True, False)
    )
    assert results(reduced) == results(plain)
    assert (reduced["once"].is_shortest, reduced["once"].times) == (True, plain["once"].times)
    assert "<html" in reduced.draw(tmp_path / "run.html").read_text(encoding="utf-8")


def test_a_run_of_the_covering_search_is_explained_if_zones_do_not_reach_it(monkeypatch, tmp_path):
    monkeypatch.setattr(routes, "SMALL_ZONES", 1)
    report = one_search(Pinging(), once, duplicates="any")
    assert (report["once"].length, report["once"].is_shortest) == (5, False)
    assert "<html" in report.draw(tmp_path / "run.html").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"timing": Timing("1..2ms")}, "a delay has a maximum"),
        ({"limits": Limits(max_depth=9)}, "covering does not keep track of depth"),
    ],
)
def test_the_report_says_why_covering_does_not_apply(options, reason):
    report = one_search(Pinging(), was_sent, reduce=True, **options)
    assert report.outcome is Outcome.HOLDS
    assert report.statistics.engine_note == f"the covering search was not used: {reason}"
    assert report.statistics.attempts[0].obstacles == {"was sent": reason}


class InvariantSearch(BoundedSearch):
    """Proves invariants on a plain set of states, and leaves counterexamples to another engine."""

    def __init__(self, check, allowance, skips_faults):
        super().__init__(check.properties, check.limits, allowance.on_progress)
        self.system, self.skips_faults = check.system, skips_faults
        self.seen = set(check.system.initial())

    def _search(self):
        waiting = list(self.seen)
        while waiting and not self._must_stop(len(waiting)):
            for action, state in self.system.steps(waiting.pop()):
                if state not in self.seen and not (self.skips_faults and action.is_fault):
                    self.seen.add(state)
                    waiting.append(state)
            self.statistics.states = len(self.seen)

    def obstacle_to(self, prop):
        return "" if all(prop.judge(state) is None for state in self.seen) else "it needs a run"

    def verdicts(self):
        return tuple(
            Verdict(
                prop, Outcome.HOLDS if self.is_complete and not self.obstacle_to(prop) else Outcome.UNKNOWN
            )
            for prop in self.properties
        )

    def recall(self, states, atoms):
        return [state in self.seen for state in states], {}


@frozen
class InvariantEngine(SearchEngine):
    name = "the invariant engine"
    skips_faults: bool

    def obstacle(self, check, prop=None):
        return "" if prop is None or prop.kind is PropertyKind.ALWAYS else "it is not an invariant"

    def search(self, check, allowance):
        return InvariantSearch(check, allowance, self.skips_faults).run(allowance.spent_seconds)


def check_with_a_new_engine(monkeypatch, *, skips_faults):
    route = [
        routes.RouteStage(roles.First(), InvariantEngine(skips_faults)),
        routes.RouteStage(roles.Remainder(), TABLES),
    ]
    monkeypatch.setattr(runner, "route_for", lambda check: route)
    return check(TwoPhaseCommit(), ["agreement", "non-blocking"], crashes=1)


def test_a_new_engine_needs_only_a_row_in_a_route(monkeypatch):
    plain = one_search(TwoPhaseCommit(), ["agreement", "non-blocking"], crashes=1, symmetry=False)
    report = check_with_a_new_engine(monkeypatch, skips_faults=False)
    assert results(report) == results(plain)
    assert report.statistics.engine_note == (
        f"the invariant engine decided 'agreement' in {plain.statistics.states} states; "
        "the table engine checked 'non-blocking': it is not an invariant"
    )


def test_an_engine_is_audited_even_if_the_report_has_the_counts_of_another(monkeypatch):
    report = check_with_a_new_engine(monkeypatch, skips_faults=True)
    assert (report["agreement"].outcome, report.stopped_by) == (Outcome.UNKNOWN, "audit")
