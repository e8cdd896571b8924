"""Which steps show a condition without `--verbose`."""

import pytest
from attrs import frozen
from testkit.causes import counterexample
from testkit.terminal_text import to_text

from everyway import Message, Node, Protocol, Step, always, choice, durable, eventually, on, recoverable


class Commit(Message): ...


class Done(Message): ...


@frozen
class Gate(Node):
    has_sent: bool = durable(False)
    acks: int = durable(0)

    @choice
    def commit(self):
        if not self.has_sent:
            return self.become(has_sent=True).send("shard", Commit())

    @on(Done)
    def count(self):
        if self.has_sent and self.acks <= 0 and self.acks < 5:
            return self.become(acks=1)


@frozen
class Shard(Node):
    pool: int = durable(1)
    is_committed: bool = durable(False)

    @choice
    def change_role(self):
        return self.become(pool=1 - self.pool)

    @on(Commit)
    def commit(self, message, sender):
        if self.pool > 0:
            return self.become(is_committed=True).send(sender, Done())
        return self.send(sender, Done())


class Sharding(Protocol):
    def nodes(self):
        return {"gate": Gate(), "shard": Shard()}


def is_committed(world):
    return world["shard"].is_committed


@always
def ack_is_true(world):
    return not world["gate"].acks or is_committed(world)


def shown(trace):
    return [(step.number in trace.marked, str(one)) for step in trace.steps for one in step.deciding]


def test_the_step_into_a_trap_shows_its_branch():
    assert shown(counterexample(Sharding(), recoverable(is_committed))) == [
        (True, "self.pool > 0 is false: 0 > 0")
    ]


def test_each_handler_shows_one_condition_and_prefers_a_tie():
    texts = [text for _, text in shown(counterexample(Sharding(), ack_is_true))]
    assert texts == ["self.pool > 0 is false: 0 > 0", "self.acks <= 0 is true: 0 <= 0"]


def test_a_step_whose_message_is_lost_shows_why_it_is_not_repeated():
    trace = counterexample(
        Sharding(), eventually(lambda world: world["gate"].acks == 1, name="ack"), losses=1
    )
    assert shown(trace) == [(False, "self.has_sent is false")]


def test_a_condition_shares_a_line_only_if_it_fits():
    trace = counterexample(Sharding(), ack_is_true)
    for width, is_shared in ((140, True), (50, False)):
        [line] = [line for line in to_text(trace, width).splitlines() if "self.acks <= 0" in line]
        assert ("acks 0 → 1" in line) == is_shared


@frozen
class WaitingShard(Shard):
    waits: bool = False

    @on(Commit)
    def commit(self, message, sender):
        if self.pool > 0 or self.waits:
            return self.become(pool=1)
        return self.send(sender, Done())


def test_a_comparison_of_state_takes_the_place_of_a_setting():
    class Waiting(Protocol):
        def nodes(self):
            return {"gate": Gate(), "shard": WaitingShard(pool=0)}

    assert shown(counterexample(Waiting(), ack_is_true))[0] == (False, "self.pool > 0 is false: 0 > 0")


@frozen
class SwitchedGate(Gate):
    fixed: bool = False

    @on(Done)
    def count(self):
        limit = 0 if self.fixed else 1
        if self.acks >= limit:
            return self.send("shard", Commit())
        return self.become(acks=1).send("shard", Commit())


def test_a_setting_does_not_hide_the_comparison_that_decides_a_marked_step():
    class Switched(Protocol):
        def nodes(self):
            return {"gate": SwitchedGate(), "shard": Shard(pool=0)}

    assert shown(counterexample(Switched(), ack_is_true)) == [
        (True, "self.fixed is false"),
        (True, "self.acks >= limit is false: 0 >= 1"),
    ]


@frozen
class HelpedGate(Gate):
    """Its helpers test more than its guard does."""

    log: tuple = durable(())
    listeners: tuple = ()

    def last_or_zero(self):
        return self.log[-1] if len(self.log) > 0 else 0

    def last_or_none(self):
        if len(self.log) == 0:
            return None
        return self.log[-1]

    @property
    def size(self):
        return 0 if self.log == () else len(self.log)


def fills_a_field(self):
    if self.acks < 5:
        return self.become(acks=1, log=(self.last_or_zero(),))


def fills_in_none(self):
    if self.acks < 5:
        return self.become(acks=1, log=(self.last_or_none(),))


def computes_an_operand(self):
    if self.size < 5:
        return self.become(acks=1)


def asks_for_a_type(self):
    if self.acks < 5:
        step = self.become(acks=1)
        return step.named("count") if isinstance(step, Step) else step


def asks_for_a_setting(self):
    if self.acks < 5:
        step = self.become(acks=1)
        return step.send(self.listeners, Done()) if self.listeners else step


def rules_out_another_case(self):
    if self.acks > 0:
        return self.become(acks=0)
    return self.become(acks=1) if self.acks < 5 else self.stay()


@pytest.mark.parametrize(
    "handler",
    [
        fills_a_field,
        fills_in_none,
        computes_an_operand,
        asks_for_a_type,
        asks_for_a_setting,
        rules_out_another_case,
    ],
)
def test_a_marked_step_shows_its_guard_and_no_incidental_test(handler):
    class Helped(HelpedGate):
        count = on(Done)(handler)

    class Helping(Protocol):
        def nodes(self):
            return {"gate": Helped(), "shard": Shard(pool=0)}

    [guard] = counterexample(Helping(), ack_is_true).steps[-1].deciding
    assert (guard.values, guard.is_true) == ("0 < 5", True)
