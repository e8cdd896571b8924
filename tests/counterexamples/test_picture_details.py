"""Pictures show what a reader needs: one exchange at a time, stopped messages, both values, and whole sides."""

import re

import pytest
from attrs import frozen
from testkit.causes import counterexample
from testkit.terminal_text import to_text

from everyway import (
    LATER,
    Message,
    Node,
    Protocol,
    System,
    always,
    choice,
    durable,
    eventually,
    never,
    on,
    timeout,
)
from everyway.counterexamples.drawing.layout import lay_out
from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.explaining.explanation import Need, cause_sections
from everyway.counterexamples.replaying.replay import replayed
from everyway.counterexamples.runs.stopped import stopped_messages
from everyway.models.three_phase_commit import ThreePhaseCommit

CALLERS = "ABCDEFG"


class Report(Message):
    promised: int | None
    accepted: int


@frozen
class Caller(Node):
    has_called: bool = durable(False)

    @choice
    def report(self):
        if not self.has_called:
            return self.become(has_called=True).send("desk", Report(None, 5))


@frozen
class Desk(Node):
    calls: int = durable(0)
    last: Report | None = durable(None)

    @on(Report)
    def count(self, report):
        return self.become(calls=self.calls + 1, last=report)


class Office(Protocol):
    def nodes(self):
        return {name: Caller() for name in CALLERS} | {"desk": Desk()}


def all_calls_first(promise):
    """Return the trace of a run in which every caller sends before the desk receives."""
    system = System(Office())
    run = [(None, *system.initial())]
    for words in [f"{name}: report" for name in CALLERS] + [f"from {name}" for name in CALLERS]:
        run.append(next(step for step in system.steps(run[-1][1]) if words in str(step[0])))
    return replayed(system, promise, run)


def test_a_message_is_received_soon_after_it_is_sent():
    trace = all_calls_first(never(lambda world: world["desk"].calls == 7, name="busy"))
    assert [step.node for step in trace.steps] == [node for name in CALLERS for node in (name, "desk")]


def test_steps_keep_their_order_if_another_one_would_violate_the_promise_earlier():
    def is_busy(world):
        return world["desk"].calls == 7 or (world["desk"].calls == 1 and not world["G"].has_called)

    assert [step.node for step in all_calls_first(never(is_busy)).steps] == [*CALLERS, *["desk"] * 7]


def test_a_stored_message_keeps_the_names_of_its_fields():
    trace = counterexample(Office(), never(lambda world: world["desk"].last is not None, name="called"))
    assert trace.steps[-1].edits[0] == "last None → report(promised=None, accepted=5)"


def test_the_message_that_a_partition_stops_is_drawn():
    trace = counterexample(ThreePhaseCommit(), "agreement", partitions=1)
    text = "pre-commit to P1 and P2 is cut off"
    assert [(group.step, group.text) for group in stopped_messages(trace)] == [(6, text)]
    assert text in to_svg(trace)
    for width in (40, 60, 80, 160):
        shown = to_text(trace, width)
        assert text.replace(" ", "") in re.sub(r"[\s┃║│]", "", shown)
        assert max(map(len, shown.splitlines())) <= width


@frozen
class Replica(Node):
    wants: int
    role: str = durable("follower")
    value: int = durable(0)
    is_committed: bool = durable(False)

    @choice
    def accept(self):
        if self.value != self.wants:
            return self.become(value=self.wants)

    @choice
    def commit(self):
        if self.value == self.wants:
            return self.become(is_committed=True)


class Replicas(Protocol):
    def nodes(self):
        return {"A": Replica(7, role="leader"), "B": Replica(0), "C": Replica(7)}


@always
def agreement(world):
    return len({replica.value for replica in world.nodes(Replica) if replica.is_committed}) <= 1


def test_the_headline_of_a_disagreement_has_both_values():
    assert counterexample(Replicas(), agreement).sentence.startswith("A.value = 7, B.value = 0, ")


def test_initial_roles_are_shown_if_they_differ():
    trace = counterexample(Replicas(), agreement)
    assert [mark.text for mark in lay_out(trace).marks if not mark.row] == ["leader", "follower", "follower"]
    assert "at the start: A leader, B follower, C follower" in to_text(trace)


def test_a_side_of_a_partition_has_one_name_and_one_colour_in_all_its_columns():
    apart = never(lambda world: world.can_reach("A", "C") and not world.can_reach("A", "B"), name="apart")
    picture = to_svg(counterexample(Replicas(), apart, partitions=1))
    left, middle, right = re.findall(r'<rect [^>]*rx="9" fill="([^"]+)"', picture)
    assert left == right != middle
    assert picture.count(">A C<") == 2


def test_the_name_of_a_side_is_shortened_to_fit_its_column():
    names = ("old_primary", "standby", "witness_server")

    class LongNames(Replicas):
        def nodes(self):
            return dict(zip(names, super().nodes().values(), strict=False))

    apart = never(
        lambda world: [world.can_reach(names[0], to) for to in names[1:]] == [False, True], name="apart"
    )
    picture = to_svg(counterexample(LongNames(), apart, partitions=1))
    assert re.search(r">old_pri\w*…? \+1<", picture)


class Note(Message):
    number: int


@frozen
class Writer(Node):
    has_sent: bool = durable(False)

    @choice
    def write(self):
        if not self.has_sent:
            return self.become(has_sent=True).send("B", Note(1)).send("B", Note(2)).send("B", Note(3))


@frozen
class Reader(Node):
    notes: int = durable(0)
    suspects: bool = durable(False)

    @on(Note)
    def read(self):
        return self.become(notes=self.notes + 1)

    @timeout
    def suspect(self):
        if not self.suspects and not self.notes:
            return self.become(suspects=True)


class Notes(Protocol):
    def nodes(self):
        return {"A": Writer(), "B": Reader()}


def test_the_wall_of_a_partition_stands_beside_the_messages_in_flight():
    late = never(lambda world: world["B"].suspects and world["B"].notes == 3, name="late")
    assert "┃│││║ ┃  The network splits" in to_text(counterexample(Notes(), late, partitions=1, heals=1))


class Ping(Message): ...


class Pong(Message): ...


@frozen
class Peer(Node):
    """Answers a ping, or passes it on."""

    votes: int = durable(0)
    relays_to: str = ""

    @on(Ping)
    def answer(self):
        return self.send(self.relays_to, Ping()) if self.relays_to else self.send("B", Pong())


@frozen
class Backup(Node):
    asks: str
    votes: int = durable(0)
    phase: str = durable("idle")

    @choice
    def probe(self):
        if self.phase == "idle":
            return self.become(phase="waiting").send(self.asks, Ping())

    @on(Pong)
    def calm(self):
        return self.become(phase="calm")

    @timeout
    def take_over(self):
        if self.phase == "waiting":
            return self.become(votes=1, phase="calm")


@frozen
class Failover(Protocol):
    votes: int = 1
    asks: str = "P"

    def nodes(self):
        return {"P": Peer(self.votes), "R": Peer(relays_to="P"), "B": Backup(self.asks)}


def test_a_stopped_request_is_drawn_if_its_sender_times_out():
    takeover = never(lambda world: world["B"].votes == 1, name="takeover")
    trace = counterexample(Failover(), takeover, partitions=1)
    assert [group.text for group in stopped_messages(trace)] == ["ping to P is cut off"]


def test_a_stopped_message_between_other_nodes_is_drawn_if_the_partition_is_a_cause():
    takeover = never(lambda world: world["B"].votes == 1 and world.can_reach("B", "R"), name="takeover")
    trace = counterexample(Failover(asks="R"), takeover, partitions=1)
    assert [(group.sender, group.text) for group in stopped_messages(trace)] == [
        ("R", "ping to P is cut off")
    ]


@pytest.mark.parametrize("votes", [1, 2])
def test_the_headline_has_the_initial_values_that_add_to_a_sum(votes):
    def no_new_votes(world):
        return sum(node.votes for node in world.live()) <= votes

    trace = counterexample(Failover(votes), always(no_new_votes), partitions=1)
    assert trace.sentence == f"B.votes = 1 and P.votes = {votes}."


@frozen
class Lock(Node):
    holder: str | None = durable(None)

    @on(Ping)
    def grant(self, message, sender):
        if self.holder is not None:
            return LATER
        return self.become(holder=sender).send(sender, Pong())

    @on(Pong)
    def release(self):
        return self.become(holder=None)


@frozen
class User(Node):
    phase: str = durable("idle")

    @choice
    def ask(self):
        if self.phase == "idle":
            return self.become(phase="waiting").send("S", Ping())

    @on(Pong)
    def work(self):
        return self.become(phase="done").send("S", Pong())


class Locking(Protocol):
    def nodes(self):
        return {"S": Lock(), "A": User(), "B": User()}


def test_a_lock_that_is_never_released_is_blamed_on_the_loss_and_not_on_its_grant():
    served = eventually(lambda world: all(user.phase == "done" for user in world.nodes(User)), name="served")
    trace = counterexample(Locking(), served, losses=1)
    sections = dict(cause_sections(trace))
    assert sections["what broke it"] == ["step 4: the loss of pong from S to A"]
    assert trace.marked == (4,)


def test_a_fault_that_only_this_run_needs_is_worded_as_such():
    assert str(Need("a lost message", "without one", "violated", 9, 4)) == (
        "this run has a lost message, but the model has other failing runs: "
        "without one the promise is violated too, in 4 steps"
    )
