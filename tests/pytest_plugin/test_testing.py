"""assert_holds and assert_violated: what they accept, and what they say when they fail."""

import pytest

from everyway import Faults, Limits, System, UsageError, always, at_most
from everyway.explorer.mistakes.vacuity import assumptions
from everyway.models.two_phase_commit import Abort, TwoPhaseCommit
from everyway.support.glyphs import for_runner
from everyway.testing import CounterexampleFound, assert_holds, assert_violated

never_initial = always(lambda world: world["C"].phase.name != "INITIAL", name="never initial")


def test_assert_holds_returns_the_report():
    report = assert_holds(TwoPhaseCommit(), "agreement", crashes=1)
    assert report.statistics.states == 190
    assert [verdict.property.name for verdict in report.verdicts] == ["agreement"]


def test_all_promises_are_checked_by_default():
    assert len(assert_holds(TwoPhaseCommit(), crashes=0).verdicts) == 5


def test_properties_are_given_by_name_or_as_objects():
    with pytest.raises(CounterexampleFound, match=r"^never initial violated"):
        assert_holds(TwoPhaseCommit(), ["agreement", never_initial], crashes=0)


def test_a_violation_is_reported_in_one_line_above_its_scope():
    with pytest.raises(CounterexampleFound) as found:
        assert_holds(TwoPhaseCommit(), crashes=1)
    assert str(found.value) == for_runner(
        "non-blocking violated in 2 steps: P1 waits forever while C is down\n2pc, 2 participants; crashes ≤ 1"
    )
    assert found.value.trace is not None
    assert len(found.value.trace.steps) == 2


def test_assert_holds_fails_on_an_unknown_verdict(without_growth_hint):
    with pytest.raises(CounterexampleFound, match=r"agreement is undecided: .*10 states") as found:
        assert_holds(TwoPhaseCommit(), "agreement", limits=Limits(max_states=10))
    assert found.value.trace is None


def test_a_violation_is_reported_before_an_unknown_verdict(without_growth_hint):
    with pytest.raises(CounterexampleFound, match="never initial violated"):
        assert_holds(TwoPhaseCommit(), ["agreement", never_initial], limits=Limits(max_states=10))


def test_assert_violated_fails_on_an_unknown_verdict(without_growth_hint):
    with pytest.raises(AssertionError, match="agreement was expected to be violated, but it is undecided"):
        assert_violated(TwoPhaseCommit(), "agreement", crashes=0, limits=Limits(max_states=10))
    with pytest.raises(AssertionError, match=r"a violation was expected .*\n  agreement is undecided"):
        assert_violated(TwoPhaseCommit(), "agreement", limits=Limits(max_states=10))


def test_a_violation_is_pinned_by_its_length():
    report = assert_violated(TwoPhaseCommit(), "non-blocking", crashes=1, length=2)
    assert report["non-blocking"].length == 2
    with pytest.raises(CounterexampleFound, match="violated in 2 steps, not in 3") as found:
        assert_violated(TwoPhaseCommit(), "non-blocking", crashes=1, length=3)
    assert found.value.trace is not None


def test_assert_violated_fails_if_the_property_holds():
    with pytest.raises(
        AssertionError, match="agreement was expected to be violated, but it holds in all 190 states"
    ):
        assert_violated(TwoPhaseCommit(), "agreement", crashes=1)


def test_assert_violated_needs_every_property_to_be_violated():
    with pytest.raises(AssertionError, match="agreement was expected to be violated"):
        assert_violated(TwoPhaseCommit(), ["non-blocking", "agreement"], crashes=1)


def test_a_length_is_only_pinned_breadth_first():
    with pytest.raises(UsageError, match="search='bfs'"):
        assert_violated(TwoPhaseCommit(), "non-blocking", crashes=1, length=2, search="dfs")


def test_a_name_is_understood_with_any_hyphens():
    for name in ("commit validity", "commit-validity", "commit_validity", "Commit Validity"):
        assert_holds(TwoPhaseCommit(), name, crashes=0)


def test_a_misspelt_promise_is_a_usage_error():
    with pytest.raises(UsageError, match=r"unknown promise 'agrement'. Did you mean 'agreement'"):
        assert_holds(TwoPhaseCommit(), "agrement")


def test_a_misspelt_fault_is_a_usage_error():
    with pytest.raises(UsageError, match=r"unknown option 'crash'. Did you mean 'crashes'"):
        assert_holds(TwoPhaseCommit(), crash=1)


def test_budgets_cannot_be_given_in_both_forms():
    with pytest.raises(UsageError, match="not both"):
        assert_holds(TwoPhaseCommit(), faults=Faults(crashes=1), losses=1)
    with pytest.raises(UsageError, match="not both"):
        assert_holds(TwoPhaseCommit(), faults=Faults(), losses=1)


def test_both_forms_of_budgets_are_equivalent():
    together = assert_holds(TwoPhaseCommit(), "agreement", faults=Faults(losses=at_most(1, Abort)))
    one_by_one = assert_holds(TwoPhaseCommit(), "agreement", losses=at_most(1, Abort))
    assert together.statistics.states == one_by_one.statistics.states
    assert "losses ≤ 1" in one_by_one.check.bounds


def test_a_negative_budget_is_a_usage_error():
    with pytest.raises(UsageError, match="-1"):
        assert_holds(TwoPhaseCommit(), crashes=-1)


def test_a_system_has_its_own_faults():
    system = System(TwoPhaseCommit(), Faults(crashes=1))
    assert_violated(system, "non-blocking", length=2)
    with pytest.raises(UsageError, match="a System has its own"):
        assert_holds(system, crashes=1)


def test_a_class_is_instantiated_with_its_defaults():
    assert_holds(TwoPhaseCommit, "agreement", crashes=0)


def test_misspelt_timeouts_and_networks_are_usage_errors():
    with pytest.raises(UsageError, match="late"):
        assert_holds(TwoPhaseCommit(), timeouts="erly")
    with pytest.raises(UsageError, match="bag"):
        assert_holds(TwoPhaseCommit(), network="bagg")
    with pytest.raises(UsageError, match="bfs"):
        assert_holds(TwoPhaseCommit(), search="bsf")


class Line:
    """Counts to three."""

    def initial(self):
        return [0]

    def steps(self, state):
        return [("count", state + 1)] if state < 3 else []


def test_a_plain_system_can_be_checked():
    assert_holds(Line(), always(lambda state: state < 4, name="below four"))
    assert_violated(Line(), always(lambda state: state < 3, name="below three"), length=3)
    with pytest.raises(UsageError, match="nothing to assert"):
        assert_holds(Line())
    with pytest.raises(UsageError, match="nothing to assert"):
        assert_holds(Line(), [])
    with pytest.raises(UsageError, match="promises: nothing"):
        assert_holds(Line(), "below four")


def test_a_subject_that_is_not_a_model_is_refused():
    with pytest.raises(UsageError, match="int cannot be explored"):
        assert_holds(7)


def test_an_undecorated_predicate_is_refused():
    with pytest.raises(UsageError, match="not a property"):
        assert_holds(TwoPhaseCommit(), [lambda world: True])
    with pytest.raises(UsageError, match="property"):
        assert_holds(TwoPhaseCommit(), lambda world: True)


def test_a_failure_carries_its_run():
    with pytest.raises(CounterexampleFound) as caught:
        assert_holds(TwoPhaseCommit(), crashes=1)
    (note,) = caught.value.__notes__
    assert "P1 receives prepare from C and votes yes" in note
    assert repr(caught.value.trace) == "<Trace of length 2: 'P1 waits forever while C is down.'>"


@pytest.mark.filterwarnings("error")
def test_a_protocol_of_the_library_gets_no_warning_about_withheld_copies():
    report = assert_holds(TwoPhaseCommit(), "agreement", crashes=1)
    assert [finding.code for finding in assumptions(report.findings)] == ["copy-withheld"]
