"""Each condition that withholds a pass does so by every route, and a right design without it passes."""

import math
from typing import NamedTuple

import pytest
from testkit import hidden_bugs as bugs
from testkit import slipped_payments as slips
from testkit import withheld_passes as designs
from typer.testing import CliRunner

from everyway import Outcome, check, climb
from everyway.cli.program import app
from everyway.testing import CounterexampleFound, assert_holds, assert_survives

pytestmark = pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")


class Condition(NamedTuple):
    """A broken design in which no violation is found, and any right one that passes with the same options."""

    broken: type
    right: type | None
    reason: str
    """A part of the text that says why the promise is undecided."""
    faults: dict = {"crashes": 0}  # noqa: RUF012
    bound: str | None = None


CONDITIONS = {
    "no promise": Condition(designs.NothingPromised, designs.OneCandidate, "nothing was promised"),
    "enum as string": Condition(designs.EnumAsString, designs.OneCandidate, "compares a Role with a string"),
    "loop in promise": Condition(bugs.FirstNodeOnly, designs.OneCandidate, "returns at its first item"),
    "missing decorator": Condition(slips.MissingDecorator, slips.Payment, "retry builds a step"),
    "handler defined twice": Condition(slips.DefinedTwice, slips.Payment, "retry is defined again"),
    "method not called": Condition(slips.NotCalled, slips.Payment, "is a method, so it is always true"),
    "misspelt setting": Condition(slips.Misspelt, slips.Payment, "Rename it to 'network'"),
    "unread setting": Condition(slips.Unread, slips.Payment, "delivery has no effect"),
    "comma between steps": Condition(slips.Comma, slips.Payment, "returns a tuple"),
    "message ignored": Condition(slips.Ignored, slips.Payment, "add 'Retry' to may_be_unused"),
    "message put off": Condition(slips.PutOff, slips.Payment, "was sent, but never received"),
    "saw nothing": Condition(designs.LockNeverHeld, designs.PassedLock, "holds_lock"),
    "start outside boundary": Condition(
        designs.StartOutsideBoundary, designs.OneCandidate, "excludes every initial state"
    ),
    "satisfied at start": Condition(
        designs.SatisfiedAtStart, designs.FinishesAfterRestart, "true at the start"
    ),
    "satisfied by crash": Condition(
        designs.SatisfiedByCrash, designs.FinishesAfterRestart, "crash", {"crashes": 1, "restarts": 1}
    ),
    "run beyond bound": Condition(designs.Login, None, "beyond the bound", {"losses": 5}, "client.attempt=3"),
    "faults beyond bound": Condition(
        designs.LateLockout, None, "of the 5 losses", {"losses": 5}, "client.attempt=3"
    ),
    "lost heartbeats": Condition(
        designs.UnfencedFailover,
        designs.FailoverAtAnyTime,
        "any number of lost heartbeats",
        {"losses": "any"},
    ),
    "progress beyond boundary": Condition(
        designs.EndlessRetries, designs.AnsweredRetries, "bound", {"losses": 1}
    ),
    "request waited": Condition(bugs.SaleWithField, bugs.SerialSaleWithField, "workers = 1"),
    "request behind own call": Condition(bugs.SaleWithSweep, bugs.SerialSaleWithField, "workers = 1"),
}
NEEDS_A_FAULT = [name for name, condition in CONDITIONS.items() if any(condition.faults.values())]
EXIT_CODES = {0: Outcome.HOLDS, 1: Outcome.VIOLATED, 3: Outcome.UNKNOWN}


def cases(*left_out):
    return pytest.mark.parametrize("name", [name for name in CONDITIONS if name not in left_out])


def options_of(condition):
    return condition.faults | ({"bound": condition.bound} if condition.bound else {})


def automatic(model, max_work=1):
    return climb(model(), within=math.inf, max_work=max_work, workers=1, quick=True)


def run_command(model, *words):
    """Return the outcome and the output of ``everyway check``."""
    result = CliRunner().invoke(app, ["check", f"{model.__module__}:{model.__name__}", *words])
    return EXIT_CODES.get(result.exit_code), " ".join(result.output.split())


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@cases()
def test_a_single_check_is_undecided(name):
    condition = CONDITIONS[name]
    report = check(condition.broken(), **options_of(condition))
    assert (report.outcome, bool(report)) == (Outcome.UNKNOWN, False)
    if condition.right is not None:
        assert check(condition.right(), **options_of(condition)).outcome is Outcome.HOLDS


@cases(*NEEDS_A_FAULT)
def test_the_automatic_search_is_undecided(name):
    found = automatic(CONDITIONS[name].broken, max_work=0.2)
    assert CONDITIONS[name].reason in " ".join(finding.text for finding in found.findings)
    assert (found.outcome, bool(found)) == (Outcome.UNKNOWN, False)


@pytest.mark.parametrize("name", ["satisfied by crash", "lost heartbeats"])
def test_the_automatic_search_does_not_pass_a_design_that_faults_break(name):
    assert not automatic(CONDITIONS[name].broken)


@cases("no promise")  # an assertion refuses that
@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_an_assertion_fails_and_says_why(name, assertion):
    condition = CONDITIONS[name]
    if assertion is assert_survives and "any" in condition.faults.values():
        condition = condition._replace(faults={"losses": 1, "premature": 1}, reason="safe")
    with pytest.raises(CounterexampleFound, match=condition.reason):
        assertion(condition.broken(), **options_of(condition))


@pytest.mark.sampled(5)
@cases()
def test_the_command_exits_with_3_and_says_why(name):
    condition = CONDITIONS[name]
    words = [f"--{option}={value}" for option, value in options_of(condition).items()]
    outcome, output = run_command(condition.broken, *words)
    assert outcome is Outcome.UNKNOWN, output
    assert condition.reason in output


@pytest.mark.sampled(3)
@cases(*NEEDS_A_FAULT)
def test_the_plain_command_exits_with_3_and_says_why(name):
    outcome, output = run_command(CONDITIONS[name].broken, "--quick", "--on=1", "--max-work=0.2")
    assert outcome is Outcome.UNKNOWN, output
    assert CONDITIONS[name].reason in output


@pytest.mark.parametrize(
    ("model", "expected"),
    [
        (designs.UndeclaredField, Outcome.UNKNOWN),
        (designs.UndeclaredFieldWithoutCrashes, Outcome.HOLDS),
        (designs.ForgetfulPayment, Outcome.VIOLATED),
        (designs.Payment, Outcome.HOLDS),
    ],
)
def test_a_field_that_turns_off_the_crashes_withholds_the_pass_unless_none_are_assumed(model, expected):
    assert automatic(model).outcome is expected
    assert run_command(model, "--quick", "--on=1", "--max-work=1")[0] is expected


def test_ineffective_code_withholds_only_the_pass_of_its_own_promise():
    report = check(bugs.FirstNodeOnly())
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.UNKNOWN, Outcome.HOLDS]


def test_ineffective_code_in_a_node_is_no_slip_of_a_promise_that_names_its_class():
    report = check(bugs.PromiseOnClass(bank=bugs.BankWithUnusedSum()))
    assert (report.outcome, [notice.code for notice in report.notices]) == (
        Outcome.UNKNOWN,
        ["ineffective-code"],
    )
