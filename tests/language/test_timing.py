"""The semantics of time, rule by rule: small protocols at exact times."""

from fractions import Fraction
from typing import Any

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    LATER,
    Faults,
    Message,
    Node,
    NodeId,
    Outcome,
    Protocol,
    Steps,
    System,
    UsageError,
    always,
    at_most,
    choice,
    never,
    on,
    possible,
    timeout,
    volatile,
)
from everyway.language.time.timing import Bounds, Timing
from everyway.models.lease_lock import LeaseLock
from everyway.models.two_phase_commit import TwoPhaseCommit


class Ping(Message): ...


class Open(Message): ...


@frozen
class Sender(Node):
    to: NodeId
    sent: int = volatile(0)
    is_tired: bool = volatile(False)

    @choice
    def ping(self) -> Steps:
        if not self.sent:
            return self.become(sent=1).send(self.to, Ping())

    @timeout
    def tire(self) -> Steps:
        if self.sent and not self.is_tired:
            return self.become(is_tired=True)


@frozen
class Receiver(Node):
    heard: int = volatile(0)
    is_open: bool = volatile(True)
    wakes: int = volatile(0)

    @on(Ping)
    def hear(self) -> Steps:
        return self.become(heard=self.heard + 1) if self.is_open else LATER

    @timeout
    def wake(self) -> Steps:
        if not self.is_open:
            return self.become(is_open=True, wakes=self.wakes + 1)


@frozen
class Pings(Protocol):
    """One ping."""

    is_open: bool = True

    def nodes(self):
        return {"S": Sender("R"), "R": Receiver(is_open=self.is_open)}


def outcome(protocol: Protocol, prop: Any, timing: Timing, **options: Any) -> Outcome:
    return one_search(protocol, prop, timing=timing, **options).verdicts[0].outcome


@never
def tired_before_it_was_heard(world: Any) -> bool:
    return world["S"].is_tired and not world["R"].heard


@pytest.mark.parametrize(
    ("delay", "time_limit", "expected"),
    [
        ("1..10ms", "11ms", Outcome.HOLDS),
        ("1..10ms", "10ms", Outcome.VIOLATED),  # at the same moment either may be first
        ("1..10ms", "10.1ms", Outcome.HOLDS),
        ("1ms..", "1y", None),
        ("1ms..", "1h", Outcome.VIOLATED),
        ("1ms..", "100s", Outcome.VIOLATED),
        ("any", "100s", Outcome.VIOLATED),
    ],
)
def test_a_message_arrives_within_its_delay(delay: str, time_limit: str, expected: Outcome | None) -> None:
    if expected is None:
        with pytest.raises(UsageError, match="unknown unit 'y'"):
            Timing(delay, timeouts={"sender": time_limit})
        return
    timing = Timing(delay, timeouts={"sender.tire": time_limit})
    assert outcome(Pings(), tired_before_it_was_heard, timing) is expected


def test_a_deferred_message_does_not_stop_time_and_is_handled_as_soon_as_possible() -> None:
    # The receiver opens at 30 ms only; the ping is 30 ms old by then, and still handled before time goes on.
    closed = Pings(is_open=False)

    def shut(time_limit: str) -> Timing:
        return Timing("1..10ms", timeouts={"R": "30ms", "S": time_limit})

    report = one_search(
        closed, possible(lambda world: world["R"].heard == 1, name="heard"), timing=shut("90ms")
    )
    assert report["heard"].times[-1] == Fraction(30, 1000)

    @never
    def is_heard_late(world: Any) -> bool:
        return world["S"].is_tired and world["R"].is_open and not world["R"].heard

    # It is sent by 30 ms and received by 40 ms, so a timeout 31 ms after sending comes later.
    assert outcome(closed, is_heard_late, shut("31ms")) is Outcome.HOLDS
    assert outcome(closed, is_heard_late, shut("30ms")) is Outcome.VIOLATED
    assert outcome(closed, is_heard_late, shut("10ms")) is Outcome.VIOLATED


def test_a_lost_message_is_never_due() -> None:
    timing = Timing("1..10ms", timeouts={"sender": "11ms"})
    assert outcome(Pings(), tired_before_it_was_heard, timing, faults=Faults(losses=1)) is Outcome.VIOLATED


def test_messages_to_a_crashed_node_do_not_stop_time() -> None:
    timing = Timing("1..10ms", timeouts={"sender": "60s"})
    goal = possible(lambda world: world["S"].is_tired and not world.is_up("R"), name="goes on")
    assert outcome(Pings(), goal, timing, faults=Faults(crashes=at_most(1, "R"))) is Outcome.HOLDS


@frozen
class Step1(Node):
    """Waits in two phases, and takes an unrelated step in between."""

    phase: int = volatile(0)
    nudged: int = volatile(0)

    @choice
    def nudge(self) -> Steps:
        if self.nudged < 2:
            return self.become(nudged=self.nudged + 1)

    @timeout
    def go_on(self) -> Steps:
        if self.phase < 2:
            return self.become(phase=self.phase + 1)


@frozen
class Since(Step1):
    """Its timer is not reset by the unrelated step."""

    @timeout(since="phase")
    def go_on(self) -> Steps:
        return Step1.go_on(self)


@frozen
class Waiting(Protocol):
    """One node that waits."""

    kind: type = Step1

    def nodes(self):
        return {"N": self.kind()}


@pytest.mark.parametrize(("kind", "latest"), [(Step1, 40), (Since, 20)])
def test_every_step_of_a_node_resets_its_timers_unless_since_is_given(kind: type, latest: int) -> None:
    # Can a second node's timeout fire before the first node has advanced twice?
    @frozen
    class Watched(Waiting):
        def nodes(self):
            return {"N": self.kind(), "S": Sender("N", sent=1)}

    @never
    def is_slow(world: Any) -> bool:
        return world["S"].is_tired and world["N"].phase < 2

    for time_limit, expected in ((latest, Outcome.VIOLATED), (latest + 1, Outcome.HOLDS)):
        timing = Timing(timeouts={"N": "10ms", "S": f"{time_limit}ms"})
        assert outcome(Watched(kind), is_slow, timing) is expected


def test_a_queue_holds_messages_up_but_not_beyond_their_delay() -> None:
    @frozen
    class Twice(Sender):
        @choice
        def ping(self) -> Steps:
            if self.sent < 2:
                return self.become(sent=self.sent + 1).send(self.to, Ping())

        @timeout(since="sent")
        def tire(self) -> Steps:
            if self.sent == 2 and not self.is_tired:
                return self.become(is_tired=True)

    @frozen
    class TwoPings(Protocol):
        def nodes(self):
            return {"S": Twice("R"), "R": Receiver()}

    @always
    def both_are_heard(world: Any) -> bool:
        return not world["S"].is_tired or world["R"].heard == 2

    for time_limit, expected in (("10ms", Outcome.VIOLATED), ("11ms", Outcome.HOLDS)):
        timing = Timing("1..10ms", timeouts={"S": time_limit})
        assert outcome(TwoPings(), both_are_heard, timing, network="fifo") is expected


def test_a_role_of_several_words_may_be_written_with_hyphens() -> None:
    timing = Timing(timeouts={"lock-service": "5ms"})
    bounds = Bounds(System(LeaseLock()), timing)
    assert str(bounds.timer_rule("L", "let_lease_run_out")) == "timeout of lock-service 5 ms"


def test_a_timer_without_a_bound_is_named_by_its_node_if_others_of_its_role_have_one() -> None:
    timing = Timing(timeouts={"C": "5ms", "P1": "9ms"})
    bounds = Bounds(System(TwoPhaseCommit(), timeouts="early"), timing)
    assert bounds.describe().endswith("; P2.stop_waiting may time out at any moment")


def test_rules_for_special_messages_and_channels_come_before_the_general_one() -> None:
    timing = Timing("1..2ms", delays={"ping": "5ms", "sender:R": "7ms"}, timeouts={"S": "3ms"})
    bounds = Bounds(System(Pings(), timeouts="early"), timing)
    from everyway.language import Envelope

    assert str(bounds.delay_rule(Envelope("S", "R", Open())).takes) == "7 ms"
    assert str(bounds.delay_rule(Envelope("R", "S", Ping())).takes) == "5 ms"
    assert str(bounds.delay_rule(Envelope("R", "S", Open())).takes) == "1..2 ms"
    assert bounds.tick == Fraction(1, 1000)
    assert bounds.describe() == (
        "delay 1..2 ms, delay of ping 5 ms, delay of sender:R 7 ms, timeout of S 3 ms; "
        "receiver.wake may time out at any moment"
    )


@pytest.mark.parametrize("argument", ["timeouts", "delays"])
@pytest.mark.parametrize("value", ["5ms", "", 5, ["5ms"], [5], [("leader",)], {int: "5ms"}], ids=repr)
def test_times_without_names_are_refused(argument, value):
    with pytest.raises(UsageError, match=rf"Timing\({argument}=...\) needs the times by name"):
        Timing(**{argument: value})
