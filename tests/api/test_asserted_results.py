"""A result is true only if all its promises hold."""

import ast

import pytest
from attrs import frozen
from testkit.transfer import Transfer

import everyway
from everyway import check
from everyway.testing import assert_survives, assert_violated


@everyway.always
def all_up(world):
    return all(world.is_up(node) for node in world)


@pytest.mark.parametrize(
    ("options", "is_true"), [({"crashes": 0}, True), ({"crashes": 1}, False), ({"max_depth": 1}, False)]
)
def test_a_report_and_its_verdict_are_true_only_if_they_hold(options, is_true):
    report = check("2pc", all_up, **options)
    assert (bool(report), bool(report["all up"])) == (is_true, is_true)


def test_a_frontier_and_its_standing_are_false_after_a_bug():
    found = everyway.climb(Transfer(), quick=True, stop_at_bug=True, workers=1)
    standing = found["no money from nowhere"]
    assert (found.outcome.value, bool(found), bool(standing)) == ("violated", False, False)


def test_random_walks_are_never_true():
    assert not everyway.simulate("2pc", all_up, walks=1)


@pytest.mark.parametrize(("model", "faults"), [("3pc", {"partitions": 1}), ("2pc", {"crashes": 1})])
def test_assert_violated_names_the_violations(model, faults):
    with pytest.raises(AssertionError, match="every promise must be violated") as raised:
        assert_violated(model, **faults)
    names = ast.literal_eval(str(raised.value).rpartition(": ")[2])
    assert {verdict.outcome.value for verdict in assert_violated(model, names, **faults).verdicts} == {
        "violated"
    }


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
    with pytest.raises(AssertionError, match=r"undecided: no crash was tried: Worker.jobs changed") as raised:
        assert_survives(Pool(), promise, crashes=1, restarts=1)
    assert "within" not in str(raised.value)
