"""Which steps show a condition without `--verbose`."""

from attrs import frozen
from testkit.causes import counterexample

from everyway import Message, Node, Protocol, always, choice, durable, eventually, on, recoverable
from everyway.counterexamples.terminal import to_text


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
        (False, "self.pool > 0 is false: 0 > 0"),
        (True, "self.fixed is false"),
        (True, "self.acks >= limit is false: 0 >= 1"),
    ]
