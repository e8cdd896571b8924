"""An overtaken message is named as a cause if the order matters. A value that changes after a read is not."""

from attrs import frozen
from testkit.causes import causes, counterexample
from testkit.terminal_text import to_text

from everyway import (
    Map,
    Message,
    Network,
    Node,
    Protocol,
    Shared,
    action,
    always,
    choice,
    durable,
    each,
    on,
    timeout,
)
from everyway.counterexamples.drawing.layout import LINE_HEIGHT, lay_out

DOCTORS = ("cardiologist_on_nights", "anaesthetist_on_nights")


def somebody_is_on_call(state):
    return sum(status == "on call" for status in state.duty_roster.values()) >= 1


@frozen
class Hospital(Shared):
    def variables(self):
        return {"duty_roster": each(DOCTORS, "on call"), "colleagues_seen_on_call": each(DOCTORS, 0)}

    @action(doctor=DOCTORS)
    def count_colleagues(self, now, doctor):
        others = (one for one in DOCTORS if one != doctor)
        now.colleagues_seen_on_call[doctor] = sum(now.duty_roster[one] == "on call" for one in others)

    @action(doctor=DOCTORS)
    def go_home(self, now, doctor):
        if now.colleagues_seen_on_call[doctor]:
            now.duty_roster[doctor] = "home"

    def promises(self):
        return [always(somebody_is_on_call)]


def test_a_read_before_a_write_is_not_named_as_a_cause():
    trace = counterexample(Hospital())
    assert (trace.root_causes, trace.marked) == ((), (4,))


def test_a_headline_names_the_fields_that_the_condition_hides():
    trace = counterexample(Hospital())
    assert trace.sentence == (
        "duty_roster[anaesthetist_on_nights] = home and duty_roster[cardiologist_on_nights] = home."
    )
    assert trace.notes[0].startswith("Condition: sum(status == 'on call' for …) >= 1 failed")


def test_long_names_are_neither_split_nor_overprinted():
    trace = counterexample(Hospital())
    lines = [line.strip() for line in to_text(trace, 80).splitlines()]
    assert "colleagues_seen_on_call[cardiologist_on_nights] = 0," in lines
    assert "colleagues_seen_on_call[cardiologist_on_nights] 0 → 1" in lines
    layout = lay_out(trace)
    assert layout.y(0.499) - layout.top > LINE_HEIGHT * len(layout.changes[0])


class Fetch(Message): ...


class Address(Message):
    host: str


class Purge(Message): ...


@frozen
class Resolver(Node):
    records: Map = durable(Map())
    has_asked: bool = durable(False)

    @choice
    def ask(self):
        if not self.has_asked:
            return self.become(has_asked=True).send("zone", Fetch())

    @on(Address)
    def remember(self, message):
        return self.become(records=Map({"www": message.host}))

    @on(Purge)
    def forget(self):
        return self.become(records=Map())


@frozen
class Zone(Node):
    host: str = durable("old")

    @on(Fetch)
    def look_up(self, _, sender):
        return self.send(sender, Address(self.host))

    @choice
    def move(self):
        if self.host == "old":
            return self.become(host="new").send("resolver", Purge())


class Names(Protocol):
    def nodes(self):
        return {"resolver": Resolver(), "zone": Zone()}

    def promises(self):
        return [
            always(
                lambda world: all(host == world["zone"].host for host in world["resolver"].records.values()),
                when=lambda world: not list(world.in_flight()),
                name="coherent",
            ),
            always(
                lambda world: not world["resolver"].records or world["zone"].host == "old", name="too strict"
            ),
        ]


def test_an_overtaken_reply_is_the_cause():
    trace = counterexample(Names(), "coherent")
    assert causes(trace) == ["step 5: resolver receives address host=old after purge has overtaken it"]
    assert trace.sentence == "resolver.records[www] = old and zone.host = new."
    assert "Premise: no message is in flight." in trace.notes


def test_a_violation_that_any_order_has_is_no_race():
    assert counterexample(Names(), "too strict").root_causes == ()


class Data(Message): ...


class Commit(Message): ...


@frozen
class Writer(Node):
    is_patient: bool = False
    sent: int = durable(0)

    @choice
    def send_data(self):
        if self.sent == 0:
            return self.become(sent=1).send("replica", Data())

    @choice
    def send_commit(self):
        if self.sent == 1 and not self.is_patient:
            return self.become(sent=2).send("replica", Commit())

    @timeout
    def assume_success(self):
        if self.sent == 1:
            return self.become(sent=2).send("replica", Commit())


@frozen
class Replica(Node):
    has_data: bool = durable(False)
    is_committed: bool = durable(False)

    @on(Data)
    def store_data(self):
        return self.become(has_data=True)

    @on(Commit)
    def mark_committed(self):
        return self.become(is_committed=True)


@frozen
class Replication(Protocol):
    is_patient: bool = False

    def nodes(self):
        return {"writer": Writer(self.is_patient), "replica": Replica()}

    def promises(self):
        return [
            always(
                lambda world: world["replica"].has_data or not world["replica"].is_committed, name="durable"
            )
        ]


def test_a_message_that_overtakes_one_of_another_class_is_the_cause():
    assert causes(counterexample(Replication())) == ["step 3: commit overtakes data on the way to replica"]


@frozen
class WaitingReplica(Replica):
    @on(Commit)
    def mark_committed(self):
        if not self.has_data:
            return self.become(is_committed=True)


class Preempted(Replication):
    def nodes(self):
        return {"writer": Writer(), "replica": WaitingReplica()}


def test_a_message_in_flight_that_would_only_disable_the_step_is_no_cause():
    assert counterexample(Preempted()).root_causes == ()


def test_a_timeout_that_waits_for_everything_else_is_no_cause():
    assert causes(counterexample(Replication(is_patient=True), losses=1, network=Network.FIFO)) == [
        "step 2: the loss of data from writer to replica",
    ]
