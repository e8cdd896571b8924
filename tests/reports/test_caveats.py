"""A report states each caveat once, and only if it could change a verdict."""

import warnings

import pytest
from attrs import evolve
from designs.design import DESIGNS

from everyway import check
from everyway.answer.answer import answer_of
from everyway.answer.caveats import select, wording
from everyway.explorer.mistakes.vacuity import assumptions
from everyway.language.finding import REQUESTS_MERGED, assumption
from everyway.language.finding_kinds import Claim
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.testing import assert_holds

FLUSH = DESIGNS["timed_flush"].variables


def codes(report, **options):
    return [caveat.code for caveat in answer_of(report).caveats(**options)]


@pytest.mark.parametrize(
    ("promise", "expected"),
    [("agreement", ["timeouts-late", "copy-withheld"]), ("non-blocking", []), ("commit is possible", [])],
)
def test_a_rule_that_only_leaves_out_runs_qualifies_only_a_pass(promise, expected):
    report = check(TwoPhaseCommit(), crashes=1)
    alone = evolve(report, verdicts=(report[promise],))
    assert codes(alone) == expected
    assert codes(alone, is_verbose=True)[0] == "timeouts-late"


@pytest.mark.parametrize(
    ("claim", "expected"),
    [
        (Claim.RUN, ["timer-order"]),
        (Claim.NO_PROGRESS, ["timer-order", "timeout-held"]),
        (Claim.PASS, ["timer-order", "timeout-held", "copy-withheld"]),
        (Claim.PASS | Claim.LIVENESS, ["timer-order", "timeout-held", "copy-withheld", "fair-repairs"]),
    ],
)
def test_each_claim_has_its_caveats(claim, expected):
    every = ["timer-order", "timeout-held", "copy-withheld", "fair-repairs", "weak-fairness"]
    caveats = [assumption(code, f"the text of {code}") for code in every]
    assert [caveat.code for caveat in select(caveats, [claim])] == expected
    assert select(caveats, None) == caveats


def test_each_assumption_is_stated_once():
    report = check(TwoPhaseCommit(), "agreement", crashes=1)
    repeated = evolve(report, findings=(*report.assumptions, *report.findings))
    assert [one.code for one in repeated.assumptions] == ["timeouts-late", "copy-withheld"]


def test_an_assumption_of_an_unknown_kind_is_always_stated():
    stored = assumption("of-an-earlier-release", "it was so")
    assert select([stored], [Claim.RUN]) == [stored]


def test_similar_caveats_share_a_line_unless_verbose():
    waits = [assumption("timeout-waited", f"waits for {name}", subject=name) for name in ("mark", "poll")]
    assert wording([waits[0], REQUESTS_MERGED, waits[1]]) == [
        "timeouts wait for the choices mark and poll",
        REQUESTS_MERGED.summary,
    ]
    assert wording(waits, is_verbose=True) == ["waits for mark", "waits for poll"]


def test_the_rules_of_a_timed_pass_are_findings_that_do_not_warn():
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        report = assert_holds(FLUSH["Right"](), FLUSH["promises"], losses=1)
    assert [finding.code for finding in assumptions(report.findings)] == ["ideal-time", "no-pauses"]
    assert "assumes: no process pauses" in repr(report)
