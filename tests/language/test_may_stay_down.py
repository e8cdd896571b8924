"""``Protocol.may_stay_down``: no promise may rely on the restart of these nodes, and all others restart."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    ModelError,
    Node,
    Outcome,
    Protocol,
    Timing,
    always_eventually,
    check,
    durable,
    never,
    recoverable,
    restart,
    timeout,
)


@frozen
class Replica(Node):
    has_restarted: bool = durable(False)

    @restart
    def recover(self):
        return self.become(has_restarted=True)


class Proxy(Node):
    """It has no handler for its restart."""


class Disk(Node):
    can_crash = False


class Clock(Node):
    can_crash = False

    @timeout(after="1s")
    def tick(self):
        return self.stay()


def cluster(declared, **more):
    class Cluster(Protocol):
        may_stay_down = declared

        def nodes(self):
            return {"R1": Replica(), "R2": Replica(), "proxy": Proxy(), "disk": Disk(), **more}

        def interchangeable(self):
            return [["R1", "R2"]]

        def is_final(self, world):
            return all(world.up)

    return Cluster()


def failing(model, kind, **options):
    """Return the nodes that are not sure to be up again after a crash."""
    names = ["R1", "R2", "proxy"]
    promises = [kind(lambda world, name=name: world.is_up(name), name=f"{name} is up") for name in names]
    report = one_search(model, promises, **{"crashes": 1, "restarts": 1, "deadlock": False} | options)
    assert {verdict.outcome for verdict in report.verdicts} <= {Outcome.HOLDS, Outcome.VIOLATED}
    return [name for name in names if report[f"{name} is up"].outcome is Outcome.VIOLATED]


@pytest.mark.parametrize("kind", [always_eventually, recoverable])
@pytest.mark.parametrize(
    ("declared", "names"),
    [
        (("R1",), ["R1"]),
        ("R2", ["R2"]),
        (("replica",), ["R1", "R2"]),
        ([Replica, "proxy"], ["R1", "R2", "proxy"]),
    ],
    ids=str,
)
def test_exactly_the_named_nodes_may_stay_down(kind, declared, names):
    assert failing(cluster(declared), kind) == names


@pytest.mark.parametrize("kind", [always_eventually, recoverable])
def test_neither_fairness_nor_a_length_of_crashes_forces_the_restart(kind):
    assert failing(cluster(("R2",)), kind, fairness="strong,restarts=strong") == ["R2"]
    timing = Timing("0s", lasting={"crashes": "2s"})
    assert failing(cluster(("R2",), clock=Clock()), kind, timing=timing) == ["R2"]


@pytest.mark.parametrize("name", ["R1", "R2"])
def test_symmetry_does_not_exchange_a_named_node_with_another(name):
    all_up = recoverable(lambda world: all(world.up), name="all are up")
    verdict = one_search(cluster((name,)), all_up, crashes=1, restarts=1, deadlock=False).verdicts[0]
    assert not verdict.path[-1].state.is_up(name)


def test_waiting_for_a_named_node_is_a_deadlock():
    outcomes = [one_search(cluster(names), [], crashes=1, restarts=1).outcome for names in ((), ("proxy",))]
    assert outcomes == [Outcome.HOLDS, Outcome.VIOLATED]


def test_a_named_node_can_still_restart_and_that_is_shown_as_no_fault():
    restarted = never(lambda world: world["R1"].has_restarted, name="restarted")
    report = one_search(cluster(("R1",)), restarted, crashes=1, restarts=1, deadlock=False)
    assert [step.is_fault for step in report.trace(report.verdicts[0]).steps] == [True, False]


@pytest.mark.parametrize("kind", [always_eventually, recoverable])
def test_the_run_says_which_node_stays_down(kind):
    promise = kind(lambda world: all(world.up), name="all are up")
    report = one_search(cluster(("proxy",)), promise, crashes=1, restarts=1, deadlock=False)
    assert report.trace(report.verdicts[0]).lasting == "proxy never restarts"


@pytest.mark.parametrize(
    ("declared", "message"),
    [
        (
            ("replicas",),
            "names 'replicas', but there is no such node, role or class. Did you mean '[rR]eplica'",
        ),
        (("disk",), "names 'disk', which never crashes"),
        (True, "must list nodes, roles or node classes"),
        ((1,), "must list nodes, roles or node classes"),
    ],
)
def test_an_invalid_declaration_is_refused(declared, message):
    with pytest.raises(ModelError, match=message):
        check(cluster(declared), [])
