"""A headline names the faults that its run needs, and a lifeline shows the state in which its node crashed."""

import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.racing_designs import HEARTBEAT, two_lead
from testkit.terminal_text import to_text

from everyway import Message, Node, Protocol, Timing, always, choice, durable, on, timeout, volatile
from everyway.api.views.run_page import page_data
from everyway.counterexamples.drawing.annotations import frame_of
from everyway.counterexamples.drawing.layout import lay_out_picture
from everyway.reports.wording import describe_violation


def run_of(model, promise, **options):
    report = one_search(model, promise, **options)
    return report, report.trace(report.verdicts[0])


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("model", "promise", "options", "title"),
    [
        (
            "leader-workers",
            "the-work-goes-on",
            {"crashes": "1:leader"},
            "Task 2 never takes effect, after the crash of L.",
        ),
        ("split-brain", "smaller-stops", {"variant": "textbook"}, "N1 and N3 both lead, after a partition."),
        (
            "cap",
            "available",
            {"partitions": 1},
            "N1 never answers, after the partition of N1 from N2 and N3.",
        ),
        (
            "base-store",
            "eventual",
            {"variant": "one-writer", "replicas": 2, "repair": False, "losses": 1},
            "R1 and R2 never show the same value again, after 1 loss.",
        ),
        ("2pc", "non-blocking", {"crashes": 1}, "P1 waits forever while C is down."),
        (
            "acid",
            "no-fractured-read",
            {"variant": "textbook", "crashes": 1},
            "R1 has read both new and old values.",
        ),
    ],
)
def test_every_headline_names_the_fault_once(model, promise, options, title):
    report, trace = run_of(model, promise, **options)
    assert (trace.title, frame_of(trace).headline) == (title, title)
    assert describe_violation(report.verdicts[0].property, trace).partition(" steps: ")[2] == title


class Deposit(Message): ...


@frozen
class Teller(Node):
    phase: str = volatile("idle")
    has_paid: bool = durable(False)

    @choice
    def pay(self):
        if not self.has_paid:
            return self.become(phase="paying", has_paid=True).send("bank", Deposit()).send("log", Deposit())


@frozen
class Ledger(Node):
    euros: int = durable(0)

    @on(Deposit)
    def credit(self):
        return self.become(euros=self.euros + 1)


class Bank(Protocol):
    def nodes(self):
        return {"teller": Teller(), "bank": Ledger(), "log": Ledger()}


@pytest.mark.parametrize(
    ("count", "faults"), [(1, "the duplicate of deposit from teller to bank"), (3, "3 duplicates")]
)
def test_a_users_picture_names_few_faults_and_counts_many(count, faults):
    promise = always(lambda world: world["bank"].euros <= count, name="paid once")
    _, trace = run_of(Bank(), promise, duplicates=count)
    assert frame_of(trace).headline == f"“Paid once” is violated, after {faults}."


def test_a_headline_that_is_given_its_faults_does_not_repeat_them():
    report, trace = run_of("leader-workers", "the-work-goes-on", crashes="1:leader")
    assert describe_violation(report.verdicts[0].property, trace, "by 1 crash") == (
        "the work goes on: violated by 1 crash in 5 steps: Task 2 never takes effect."
    )


def crash_labels(trace):
    return [mark.text for mark in lay_out_picture(trace).marks if mark.is_crash]


def test_a_crash_within_a_step_shows_the_state_that_was_reached():
    report, trace = run_of("2pc", "a-commit-reaches-somebody", crashes=1)
    assert crash_labels(trace) == ["Committed, crashed"]
    assert page_data(report)[0]["tabs"][0]["crashLabels"] == {5: "Committed, crashed"}
    assert "before sending commit to P1 and P2   [Committed]\n" in to_text(trace)


def test_the_state_is_that_before_the_crash_has_erased_it():
    def is_sent(world):
        return (
            not world["teller"].has_paid
            or len(world.in_flight()) + world["bank"].euros > 0
            or world["log"].euros > 0
        )

    assert crash_labels(run_of(Bank(), always(is_sent), crashes="1:teller")[1]) == ["paying, crashed"]


def test_a_crash_between_steps_shows_no_state():
    assert crash_labels(run_of("leader-workers", "the-work-goes-on", crashes="1:leader")[1]) == ["crashed"]


def test_a_run_that_is_stuck_from_the_start_has_no_heading_above_its_first_step():
    _, trace = run_of("paxos", "can-finish", variant="textbook", proposers=1, learners=0)
    assert (trace.steps, lay_out_picture(trace).continued_after) == ((), None)


@pytest.mark.parametrize(
    ("variant", "promise", "notes"),
    [
        ("textbook", "election-safety", ()),
        pytest.param(
            "no-up-to-date-check",
            "leader-completeness",
            ("Key: [1|2] is a log with a committed entry of term 1 and an uncommitted entry of term 2.",),
            marks=pytest.mark.slow,
        ),
    ],
)
def test_a_run_of_raft_has_a_key_if_it_shows_a_log(variant, promise, notes):
    assert run_of("raft", promise, variant=variant)[1].notes == notes


@frozen
class Depositor(Node):
    tries: int = durable(0)

    @timeout
    def deposit(self):
        if self.tries < 2:
            return self.become(tries=self.tries + 1).send("till", Deposit())
        if self.tries == 2:
            return self.become(tries=3)


@frozen
class Till(Node):
    is_paid: bool = durable(False)

    @on(Deposit)
    def take(self):
        return self.become(is_paid=True)


def test_equal_faults_are_counted_instead_of_repeated():
    class Deposits(Protocol):
        def nodes(self):
            return {"client": Depositor(), "till": Till()}

    paid = always(lambda world: world["client"].tries < 3 or world["till"].is_paid, name="paid")
    _, trace = run_of(Deposits(), paid, losses=2)
    assert trace.needed_faults == "2 losses"


def test_what_a_partition_drops_is_not_counted_as_a_loss():
    timing = Timing(lasting={"partitions": "3s"})
    _, trace = run_of(HEARTBEAT, two_lead, partitions=1, timing=timing, deadlock=False)
    assert any(step.by_outage for step in trace.steps)
    assert trace.needed_faults == "1 partition"
