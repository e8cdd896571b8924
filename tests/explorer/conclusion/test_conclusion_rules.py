"""Which verdicts and notices follow from a search, for a single check and for a solver."""

import pytest
from attrs import frozen

from everyway import (
    Faults,
    Node,
    Outcome,
    Protocol,
    System,
    always,
    choice,
    durable,
    never,
    possible,
)
from everyway.explorer import Check
from everyway.explorer.conclusion import admission
from everyway.explorer.conclusion.admission import admit
from everyway.explorer.conclusion.dead_parts import DEAD_PART
from everyway.explorer.conclusion.rules import conclude, fails_strict
from everyway.explorer.conclusion.saw_nothing import SAW_NOTHING
from everyway.explorer.conclusion.single_check import search_and_conclude
from everyway.explorer.control.limits import Limits
from everyway.explorer.engine import Allowance
from everyway.explorer.mistakes.awaited_choices import TIMEOUT_WAITED
from everyway.explorer.mistakes.vacuity import IDLE_HANDLER, IDLE_TIMEOUTS, UNMET_PREMISE, UNUSED_BUDGET
from everyway.explorer.portfolio import PORTFOLIO
from everyway.explorer.resolvers.implicit import ImplicitPromise
from everyway.explorer.verdict import Verdict
from everyway.invariants.quantified import every_pair
from everyway.language.finding import Basis, Finding

HOLDS, VIOLATED, UNKNOWN = Outcome.HOLDS, Outcome.VIOLATED, Outcome.UNKNOWN


@frozen
class Counter(Node):
    alarm_at: int
    count: int = durable(0)

    @choice
    def increment(self):
        if self.count < 6:
            return self.become(count=self.count + 1)

    @choice
    def alarm(self):
        if self.count == self.alarm_at:
            return self.become(count=0)


@frozen
class Counting(Protocol):
    """One node counts to 6."""

    alarm_at: int = 6

    def nodes(self):
        return {"A": Counter(self.alarm_at)}


def is_counted(world):
    return world["A"].count >= 0


SAFE = always(is_counted)
VACUOUS = every_pair(Counter, name="equal")(lambda one, other: one.count == other.count)


def codes(findings):
    return [finding.code for finding in findings]


def concluded(verdict, findings=(), is_doubted=False):
    promise = verdict.property
    asked = Check(System(Counting()), [promise], engine="reference")
    doubts = {promise.name: Verdict(promise, UNKNOWN)} if is_doubted else {}
    return conclude(asked, [verdict], findings, doubts=doubts, probe=asked)


@pytest.mark.parametrize(("outcome", "expected"), [(HOLDS, UNKNOWN), (VIOLATED, VIOLATED)])
def test_only_a_violation_takes_precedence_over_a_doubt(outcome, expected):
    assert concluded(Verdict(SAFE, outcome), is_doubted=True).verdicts == (Verdict(SAFE, expected),)


@pytest.mark.parametrize(
    ("outcome", "is_doubted", "expected"),
    [(HOLDS, False, [SAW_NOTHING]), (HOLDS, True, []), (VIOLATED, False, [])],
)
def test_a_promise_that_was_seen_broken_is_not_called_vacuous(outcome, is_doubted, expected):
    assert codes(concluded(Verdict(VACUOUS, outcome), is_doubted=is_doubted).findings) == expected


@pytest.mark.parametrize(
    ("kind", "outcome", "other", "is_kept"),
    [
        (possible, VIOLATED, UNUSED_BUDGET, True),
        (possible, HOLDS, UNUSED_BUDGET, False),
        (always, VIOLATED, UNMET_PREMISE, False),
        (always, HOLDS, IDLE_HANDLER, True),
    ],
)
def test_a_waiting_timeout_is_mentioned_only_beside_missing_behaviour(kind, outcome, other, is_kept):
    findings = Finding(other, ""), Finding(TIMEOUT_WAITED, "", is_assumption=True)
    assert concluded(Verdict(kind(is_counted), outcome), findings).findings == (
        findings if is_kept else findings[:1]
    )


@pytest.mark.parametrize(
    ("code", "subject", "is_kept"),
    [
        (IDLE_TIMEOUTS, "", True),
        (IDLE_HANDLER, "expire", True),
        (IDLE_HANDLER, "ask", False),
        (IDLE_HANDLER, "retry", False),
    ],
)
def test_a_named_timeout_that_waited_is_mentioned_only_if_it_never_fired(code, subject, is_kept):
    wait = Finding(TIMEOUT_WAITED, "", is_assumption=True, role="Client", subject="expire")
    assert (
        wait
        in concluded(Verdict(SAFE, HOLDS), [Finding(code, "", role="Client", subject=subject), wait]).findings
    ) is is_kept


@pytest.mark.parametrize(
    ("details", "search", "expected"),
    [
        ({}, {}, True),
        ({}, {"is_complete": False}, False),
        ({"rests_on": Basis.SAMPLE}, {"is_complete": False}, True),
        ({"rests_on": Basis.SOURCE}, {"is_interrupted": True}, False),
        ({"is_assumption": True}, {}, False),
    ],
)
def test_only_an_established_notice_fails_a_strict_check(details, search, expected):
    assert fails_strict([Finding("code", "text", **details)], **search) is expected


# A single check.


def single_check(promises, **options):
    asked = Check(System(Counting()), promises, engine="reference", **options)
    _, _, conclusion = search_and_conclude(asked, PORTFOLIO, Allowance())
    return conclusion


@pytest.mark.parametrize(
    ("limits", "is_probed"),
    [(Limits(), True), (Limits(max_seconds=600), True), (Limits(max_states=2), False)],
)
def test_only_a_complete_search_is_followed_by_the_probes(limits, is_probed):
    assert (SAW_NOTHING in codes(single_check([VACUOUS], limits=limits).findings)) is is_probed


@pytest.mark.parametrize(
    ("kind", "stops", "expected"),
    [(possible, True, ["implicit-promise-undecided"]), (possible, False, []), (never, True, [])],
)
def test_a_pass_that_ends_early_names_the_implicit_promises_and_no_unused_handler(kind, stops, expected):
    promises = [kind(lambda world: world["A"].count == 1), ImplicitPromise("implicit", SAFE.kind, is_counted)]
    findings = single_check(promises, stop_when_decided=stops).findings
    assert (codes(findings), fails_strict(findings)) == (expected, False)


# Admission.


@pytest.fixture
def small_first_search(monkeypatch):
    monkeypatch.setattr(admission, "MAX_STATES", 2)


@pytest.mark.parametrize(
    ("alarm_at", "first", "further", "expected"),
    [(7, 100, 2, [IDLE_HANDLER]), (7, 2, 100, [IDLE_HANDLER]), (6, 2, 100, []), (7, 2, 2, [])],
)
def test_a_solver_is_told_of_an_unused_handler_only_after_a_complete_search(
    monkeypatch, alarm_at, first, further, expected
):
    monkeypatch.setattr(admission, "MAX_STATES", first)
    monkeypatch.setattr(admission, "MAX_FURTHER_STATES", further)
    assert codes(admit(System(Counting(alarm_at)), SAFE, max_seconds=600)) == expected


def test_a_complete_search_without_faults_is_enough_for_that(small_first_search, monkeypatch):
    monkeypatch.setattr(admission, "MAX_FURTHER_STATES", 10)
    assert codes(admit(System(Counting(7), Faults(crashes=9, restarts=9)), SAFE)) == [IDLE_HANDLER]


@pytest.mark.parametrize(
    ("larger", "expected"),
    [(None, {IDLE_HANDLER, UNUSED_BUDGET}), (Counting(7), {IDLE_HANDLER}), (Counting(6), set())],
)
def test_what_happens_in_a_larger_system_that_the_solver_covers_gets_no_notice(larger, expected):
    faults = Faults(losses=1)
    covered = None if larger is None else System(larger, faults)
    assert set(codes(admit(System(Counting(7), faults), SAFE, with_more_faults=covered))) == expected


@pytest.mark.parametrize(
    ("kind", "count", "expected"), [(always, 6, []), (never, 6, []), (always, 7, [DEAD_PART])]
)
def test_a_premise_gets_a_search_of_its_own(small_first_search, kind, count, expected):
    promise = kind(is_counted, when=lambda world: world["A"].count == count)
    assert codes(admit(System(Counting()), promise)) == expected
