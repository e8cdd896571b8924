"""An ``assert`` of a checking call fails unless all promises hold. Elsewhere a result is true."""

import pytest
from attrs import frozen

import everyway
from everyway import check
from everyway import check as verify
from everyway.support.truth_value import TruthValueWarning
from everyway.testing import assert_survives, assert_violated


@everyway.always
def all_up(world):
    return all(world.is_up(node) for node in world)


def test_a_rewritten_assert_of_the_call_fails():
    with pytest.raises(AssertionError, match="all up"):
        assert check("2pc", all_up, crashes=1)
    with pytest.raises(AssertionError, match="own message"):
        assert everyway.check("2pc", all_up, max_depth=1), "own message"
    with pytest.raises(AssertionError):
        assert verify("2pc", all_up, crashes=1)


@pytest.mark.parametrize(
    "call",
    [
        "check('2pc', all_up, crashes=1)",
        "everyway.check(\n'2pc',\nall_up,\n**{'max_depth': 1}), 'own message'",
        "everyway.simulate('2pc', all_up, crashes=1, walks=50, seed=0)",
    ],
)
def test_a_plain_assert_of_the_call_fails(call):
    with pytest.raises(AssertionError):
        exec(f"for _ in range(1): assert {call}")


@pytest.mark.parametrize(
    "statement",
    [
        "report = check('2pc', all_up, crashes=1); assert report",
        "reports = {1: check('2pc', all_up, crashes=1)}\nassert reports.get(1)",
        "if not check('2pc', all_up, crashes=1): raise AssertionError",
        "assert everyway.simulate('2pc', all_up, walks=1)",
    ],
)
def test_other_tests_of_truth_pass_with_a_warning(statement):
    with pytest.warns(TruthValueWarning):
        exec(statement)


def test_other_rewritten_asserts_pass_with_a_warning():
    report = check("2pc", all_up, crashes=1)
    with pytest.warns(TruthValueWarning):
        assert report
    with pytest.warns(TruthValueWarning):
        assert (check("2pc", all_up, crashes=1) or None) is not None
    with pytest.warns(TruthValueWarning):
        assert next(iter(report.verdicts), None)


@pytest.mark.parametrize(("model", "faults"), [("3pc", {"partitions": 1}), ("2pc", {"crashes": 1})])
def test_assert_violated_gives_the_call_that_names_the_violations(model, faults):
    with pytest.raises(AssertionError, match="every promise must be violated") as raised:
        assert_violated(model, **faults)
    call = str(raised.value).splitlines()[-1]
    assert {verdict.outcome.value for verdict in eval(call).verdicts} == {"violated"}


@frozen
class Worker(everyway.Node):
    jobs: int = 0  # neither durable nor volatile, so crashes cannot be checked

    @everyway.choice
    def work(self):
        return self.become(jobs=1)


class Pool(everyway.Protocol):
    def nodes(self):
        return {"worker": Worker()}


def test_assert_survives_gives_the_real_reason_for_an_undecided_promise():
    promise = everyway.always(lambda world: world["worker"].jobs <= 1, name="one job")
    with pytest.raises(AssertionError, match=r"undecided under these faults .*Worker.jobs changed") as raised:
        assert_survives(Pool(), promise, crashes=1, restarts=1)
    assert "within" not in str(raised.value)
