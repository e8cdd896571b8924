"""A report says when a declared symmetry was not used, and why."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Message, Node, Protocol, always, choice, durable, eventually, on
from everyway.reports import wording

WORKERS = ("A", "B")


class Job(Message): ...


@frozen
class Boss(Node):
    recipients = frozenset(WORKERS)
    has_sent: bool = durable(False)

    @choice
    def hand_out(self):
        if not self.has_sent:
            return self.become(has_sent=True).send(self.recipients, Job())


@frozen
class Worker(Node):
    jobs: int = durable(0)

    @on(Job)
    def work(self):
        return self.become(jobs=self.jobs + 1)


class Team(Protocol):
    boss = Boss

    def nodes(self):
        return {"boss": self.boss()} | dict.fromkeys(WORKERS, Worker())

    def interchangeable(self):
        return [WORKERS]


once = always(lambda world: all(worker.jobs < 2 for worker in world.nodes(Worker)), name="once")
sent = eventually(lambda world: world["boss"].has_sent, name="sent")


def lines_about_symmetry(report):
    return [line for line in wording.describe_limits(report) if "symmetry" in line]


@pytest.mark.parametrize(
    ("promise", "options", "reason"),
    [
        (sent, {}, "a liveness property refers to individual nodes"),
        (once, {"crashes": "1:A"}, "the nodes differ in their classes, faults, links or bounds"),
        (once, {"engine": "diagrams"}, "the diagram engine does not support it"),
    ],
)
def test_the_reason_is_given(promise, options, reason):
    assert lines_about_symmetry(one_search(Team(), promise, **options)) == [
        f"symmetry reduction was not used: {reason}"
    ]


@pytest.mark.parametrize(
    ("targets", "reason"),
    [
        (WORKERS, "boss can crash between two sends, so their order matters; send to a set of nodes"),
        (WORKERS[:1], "boss acts differently when A and B swap names"),
    ],
)
def test_an_order_of_sends_is_named_only_if_it_is_the_cause(targets, reason):
    @frozen
    class Unfair(Boss):
        recipients = targets

    class UnfairTeam(Team):
        boss = Unfair

    assert one_search(UnfairTeam(), once, crashes=1).statistics.asymmetry == reason


@pytest.mark.parametrize("options", [{}, {"symmetry": False}])
def test_nothing_is_said_if_it_was_used_or_switched_off(options):
    assert lines_about_symmetry(one_search(Team(), once, crashes=1, **options)) == []
