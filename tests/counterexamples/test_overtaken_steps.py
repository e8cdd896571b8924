"""A timed run names the timer that it overtakes in a tie, and the detectors that it needs to be slow."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Message,
    Node,
    Protocol,
    Timing,
    always_eventually,
    durable,
    leads_to,
    never,
    on,
    suspect,
    timeout,
)

UNTIMED = 'A @suspect may take any time, unless it has a duration such as after="4..5s".'


class Beat(Message): ...


class IsDown(Message): ...


def notes_of(nodes, promise, **options):
    class Design(Protocol):
        def nodes(self):
            return nodes

    report = one_search(Design(), promise, deadlock=False, **options)
    return [
        note
        for note in report.trace(report.verdicts[0]).notes
        if " last" not in note and " down " not in note
    ]


@frozen
class Alarm(Node):
    seconds: int
    has_rung: bool = durable(False)

    @timeout(after=lambda node: f"{node.seconds}s", awaiting="id")
    def ring(self):
        if not self.has_rung:
            return self.become(has_rung=True)


class Leader(Node):
    @timeout(after="5s", awaiting="id")
    def beat(self):
        return self.send("follower", Beat())


@frozen
class Follower(Node):
    has_left: bool = durable(False)

    @on(Beat)
    def hear(self):
        return self.stay()

    @timeout(after="5s", awaiting=lambda node: "leader")
    def leave(self):
        return self.become(has_left=True)


@never
def out_of_order(world):
    return world["second"].has_rung and not world["first"].has_rung


def test_a_tie_names_the_timer_that_matters_and_no_other():
    nodes = {"first": Alarm(5), "second": Alarm(5), "bystander": Alarm(5)}
    assert notes_of(nodes, out_of_order) == [
        "This run has a tie: ring of first is also due at 5 s, but another step comes first."
    ]


def test_a_timer_that_is_not_yet_due_is_no_tie():
    assert notes_of({"first": Alarm(6), "second": Alarm(5), "bystander": Alarm(5)}, out_of_order) == []


def test_a_tie_names_the_timer_whose_message_would_have_reset_another():
    left = never(lambda world: world["follower"].has_left, name="left")
    assert notes_of({"leader": Leader(), "follower": Follower()}, left) == [
        "This run has a tie: beat of leader is also due at 5 s, but another step comes first."
    ]


def test_a_deadline_that_is_missed_by_a_tie_names_the_timer():
    rings = always_eventually(lambda world: world["first"].has_rung, within="5s", name="rings")
    assert notes_of({"first": Alarm(5)}, rings) == [
        "This run has a tie: ring of first is also due at 5 s, but another step comes first."
    ]


class Primary(Node): ...


@frozen
class Monitor(Node):
    to: str = "standby"
    has_reported: bool = durable(False)

    @suspect
    def report(self, node):
        if node == "primary" and not self.has_reported:
            return self.become(has_reported=True).send(self.to, IsDown())


@frozen
class Standby(Node):
    reports: frozenset = durable(frozenset())

    @on(IsDown)
    def count(self, _, sender):
        return self.become(reports=self.reports | {sender})


def is_unreachable(world):
    return not (world.is_up("primary") and world.can_reach("primary", "M1"))


def failover(monitors):
    nodes = {"primary": Primary(), "standby": Standby(), "log": Standby(), "logger": Monitor(to="log")}
    return nodes | {f"M{number}": Monitor() for number in range(1, monitors + 1)}


@pytest.mark.parametrize(
    ("monitors", "quorum", "fault", "names"),
    [
        (1, 1, "crashes", "report of M1"),
        (1, 1, "partitions", "report of M1"),
        (2, 2, "partitions", "report of M1 and report of M2"),
        (3, 2, "crashes", "report of M1, report of M2 and report of M3"),
    ],
)
def test_a_missed_deadline_names_the_detectors_that_could_have_met_it(monitors, quorum, names, fault):
    promise = leads_to(
        is_unreachable, lambda world: len(world["standby"].reports) >= quorum, within="10s", name="takes over"
    )
    notes = notes_of(failover(monitors), promise, timing=Timing("0s"), **{fault: "1:primary"})
    assert notes == [f"{names} could run throughout the wait. {UNTIMED}"]


@frozen
class Stopwatch(Node):
    """It measures 20 s from the crash of the primary."""

    phase: str = durable("idle")

    @suspect(after="0s")
    def start(self, node):
        if self.phase == "idle":
            return self.become(phase="running")

    @timeout(after="20s")
    def stop(self):
        if self.phase == "running":
            return self.become(phase="stopped")


def test_a_run_that_needs_a_slow_detector_says_so():
    unaware = never(
        lambda world: world["watch"].phase == "stopped" and not world["standby"].reports, name="unaware"
    )
    assert notes_of(failover(1) | {"watch": Stopwatch()}, unaware, crashes="1:primary") == [
        f"This run needs a slow detector: report of M1 does not suspect primary for 20 s. {UNTIMED}"
    ]


def test_a_slow_detector_that_makes_no_difference_is_not_named():
    stopped = never(lambda world: world["watch"].phase == "stopped", name="stopped")
    assert notes_of(failover(1) | {"watch": Stopwatch()}, stopped, crashes="1:primary") == []


def test_a_loop_names_the_detector_that_never_suspects_a_node_that_is_cut_off():
    nodes = {
        "primary": Primary(),
        "standby": Standby(),
        "M1": Monitor(),
        "leader": Leader(),
        "follower": Follower(),
    }
    promise = leads_to(is_unreachable, lambda world: world["M1"].has_reported, name="reports")
    assert notes_of(nodes, promise, partitions="1:primary", heals=0)[-1:] == [
        f"report of M1 could suspect a node that is cut off throughout the loop. {UNTIMED}"
    ]
