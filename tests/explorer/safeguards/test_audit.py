"""The audit catches faults of the engines. Each test switches one on; the first three were once released."""

import numpy as np
import pytest
from attrs import frozen
from shortcut_models import Stream, Tank, is_above_floor
from testkit.waiting_client import Waiting

from everyway import (
    Limits,
    Outcome,
    Shared,
    Timing,
    action,
    always,
    check,
    climb,
    eventually,
    every_step,
    never,
    possible,
    recoverable,
)
from everyway.answer.case import case_of
from everyway.explorer import Check, explore
from everyway.explorer.automatic.frontier.checks import tasks
from everyway.explorer.engines.dead_messages.guesses import DeadMessages
from everyway.explorer.engines.decision_diagrams.space import StateSpace
from everyway.explorer.engines.reference.sample import MAX_FIRST_STATES, Sample
from everyway.explorer.engines.tables.elements import recording
from everyway.explorer.engines.tables.expansion import Expander
from everyway.explorer.engines.tables.properties import FOUND, PropertyTables
from everyway.explorer.engines.tables.protocol import ProtocolTables
from everyway.explorer.engines.timed.search import TimedSearch
from everyway.explorer.safeguards import audit
from everyway.language.recording import _WatchedState
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.testing import CounterexampleFound, assert_holds

REQUEST = (
    "This is a bug in everyway: please report it, with the model and the command. --engine reference "
    "(engine='reference') searches without shortcuts"
)


@pytest.fixture
def one_state_for_all(monkeypatch):
    """Promises of shared variables get the same mutable object for every state."""
    fresh, reused = recording.PropertyEvaluator._recording, object.__new__(_WatchedState)

    def mutated(*arguments):
        state = fresh(*arguments)
        for name in ("_layout", "_read"):
            object.__setattr__(reused, name, getattr(state, name))
        object.__setattr__(reused, "_whole", None)
        return reused

    monkeypatch.setattr(recording.PropertyEvaluator, "_recording", mutated)
    is_above_floor.cache_clear()
    yield
    is_above_floor.cache_clear()


@pytest.fixture
def first_observer_only(monkeypatch):
    """The removal of dead messages asks only the initial observers."""
    update = DeadMessages.update_observers
    monkeypatch.setattr(DeadMessages, "update_observers", lambda dead: dead._observers or update(dead))


@pytest.fixture
def observers_make_progress(monkeypatch):
    monkeypatch.setattr(Expander, "changes_protocol", lambda self, rows, steps: steps.changed)


@pytest.fixture
def no_crashes(monkeypatch):
    """The tables lack the crashes between steps."""
    monkeypatch.setattr(
        ProtocolTables, "_crash", lambda self, i: self.model.add_lookup(self.left, lambda _: 0)
    )
    tasks.clear_cache()
    yield
    tasks.clear_cache()


def fix_results(monkeypatch, method, result):
    monkeypatch.setattr(PropertyTables, method, lambda self, prop, *cases: np.full(len(cases[-1]), result))


def faults_in(report):
    return [finding.text for finding in report.findings if finding.code == "engine-fault"]


@pytest.mark.parametrize(
    ("fault", "model", "options", "name", "length"),
    [
        ("one_state_for_all", Tank(), {}, "above the floor", 2),
        ("one_state_for_all", Tank(), {"engine": "diagrams"}, "above the floor", 2),
        ("first_observer_only", Stream(), {"reduce": True}, "no data after the end", 4),
        ("observers_make_progress", Waiting(), {}, "no deadlock", 1),
    ],
)
def test_a_missed_violation_is_replayed_and_reported(request, fault, model, options, name, length):
    request.getfixturevalue(fault)
    assert [one.outcome for one in explore(Check.of(model, **options)).verdicts()] == [Outcome.HOLDS]
    report = check(model, **options)
    verdict = report[name]
    assert (verdict.outcome, len(report.trace(verdict).steps)) == (Outcome.VIOLATED, length)
    assert faults_in(report) == [
        f"the audit found a counterexample to '{name}' that the search missed. {REQUEST}"
    ]
    assert (report.is_complete, report.stopped_by) == (False, "audit")
    is_above_floor.cache_clear()
    with pytest.raises(CounterexampleFound, match="please report it"):
        assert_holds(model, max_states=1_000, **options)


@pytest.mark.parametrize("options", [{}, {"symmetry": False}, {"search": "dfs"}])
def test_a_missed_state_makes_the_verdict_unknown(no_crashes, options):
    report = check(TwoPhaseCommit(), ["agreement", "commit is possible"], crashes=1, **options)
    why = "the audit reached a state in 1 step that the search missed"
    assert [(one.outcome, one.why) for one in report.verdicts] == [
        (Outcome.UNKNOWN, why),
        (Outcome.HOLDS, ""),
    ]
    assert faults_in(report) == [f"{why}. {REQUEST}"]


def test_a_state_that_the_diagrams_missed(monkeypatch):
    monkeypatch.setattr(StateSpace, "explore", lambda self: None)
    report = check(TwoPhaseCommit(), "agreement", engine="diagrams")
    assert (report.outcome, report.stopped_by) == (Outcome.UNKNOWN, "audit")


def test_a_violation_that_the_zones_missed_has_its_times(monkeypatch):
    monkeypatch.setattr(TimedSearch, "_judge_world", lambda *_: None)
    report = check(Stream(), timing=Timing(delay="2..3ms"))
    (verdict,) = report.verdicts
    assert (verdict.outcome, verdict.length, verdict.times[-1] * 1000) == (Outcome.VIOLATED, 4, 2)
    assert len(report.trace(verdict).steps) == 4


def test_a_state_that_the_zones_missed(monkeypatch):
    monkeypatch.setattr(TimedSearch, "followed", lambda *_: ())
    report = check(Stream(), always(lambda world: True, name="true"), timing=Timing(delay="1ms"))
    assert (report.outcome, report.stopped_by) == (Outcome.UNKNOWN, "audit")


def is_full(state):
    return state.level == 0


@pytest.mark.parametrize(
    ("method", "result", "promise", "outcome"),
    [
        ("of_steps", 0, every_step(lambda before, _, after: is_full(before), name="p"), Outcome.VIOLATED),
        ("of_states", 0, possible(lambda state: state.level == -2, name="p"), Outcome.HOLDS),
        ("of_states", FOUND, recoverable(is_full), Outcome.VIOLATED),
        ("of_states", FOUND, eventually(lambda state: state.level > 0, name="p"), Outcome.VIOLATED),
        ("of_states", FOUND, recoverable(lambda state: state.level == -2, name="p"), Outcome.UNKNOWN),
    ],
)
def test_wrong_cached_results_of_each_kind_of_property(monkeypatch, method, result, promise, outcome):
    fix_results(monkeypatch, method, result)
    report = check(Tank(), promise)
    assert (report.outcome, len(faults_in(report))) == (outcome, 1)
    if outcome is not Outcome.UNKNOWN:
        assert report.trace(report.verdicts[0]).steps


@frozen
class Counters(Shared):
    def variables(self):
        return {"a": 0, "b": 0, "c": 0}

    @action(name=("a", "b", "c"))
    def count(self, now, name):
        if getattr(now, name) < 20:
            setattr(now, name, getattr(now, name) + 1)


def test_the_walks_reach_far_beyond_the_first_states(monkeypatch):
    fix_results(monkeypatch, "of_states", 0)
    report = check(Counters(), never(lambda state: state.a + state.b + state.c == 60, name="all full"))
    assert (report.outcome, report.verdicts[0].length) == (Outcome.VIOLATED, 60)


def test_the_sample_is_reproducible_and_limited_by_work_and_depth():
    true = always(lambda state: True, name="true")
    whole, again, small = (
        Sample(Counters(), [true]).draw(work) for work in (audit.MAX_WORK, audit.MAX_WORK, 100)
    )
    assert whole.states == again.states
    assert len(whole.with_steps()) == MAX_FIRST_STATES + 400
    assert small.work == 100
    assert len(Sample(Counters(), max_depth=2).draw(audit.MAX_WORK).states) == 10


def test_the_look_ahead_of_late_timeouts_counts_as_work():
    sample = Sample(Check.of(TwoPhaseCommit(participants=5), crashes=1).system).draw(40)
    assert 30 < sample.work < 60


def test_an_incomplete_search_makes_no_claim_to_audit(no_crashes):
    report = check(TwoPhaseCommit(), "agreement", crashes=1, limits=Limits(max_states=20))
    assert (report.stopped_by, faults_in(report)) == ("max_states", [])


def test_the_automatic_search_withdraws_its_claims_after_a_missed_state(no_crashes):
    frontier = climb(TwoPhaseCommit(), "agreement", workers=1, max_work=1)
    assert (frontier.outcome, frontier.ended_by, frontier["agreement"].survived) == (
        Outcome.UNKNOWN,
        "audit",
        (),
    )
    assert len(faults_in(frontier)) == 1


@pytest.mark.parametrize("is_only_final", [False, True])
def test_the_automatic_search_reports_a_missed_violation(monkeypatch, observers_make_progress, is_only_final):
    if is_only_final:
        monkeypatch.setattr(
            "everyway.explorer.decide.audited_search.audit",
            lambda system, search, verdicts, *_, **__: audit.Audit(verdicts),
        )
    frontier = climb(Waiting(), workers=1, max_work=0.2)
    assert (frontier.outcome, frontier.ended_by, len(faults_in(frontier))) == (Outcome.VIOLATED, "audit", 1)
    assert case_of(frontier.mistakes[0]).counterexample().headline == "Deadlock"
