"""A check is decided although messages pile up at a node that can never restart."""

import pytest
from attrs import frozen
from testkit.automata import REPLY, Automata, Automaton, X, Y, in_phase
from testkit.one_search import one_search

from everyway import (
    Faults,
    Message,
    Node,
    Outcome,
    Protocol,
    System,
    always,
    durable,
    eventually,
    every_step,
    never,
    on,
    recoverable,
    timeout,
)
from everyway.explorer import Check, Limits
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.growth import pile_up

ENGINES = [{}, {"engine": "reference"}, {"engine": "diagrams"}, {"reduce": True}, {"search": "dfs"}]


@frozen
class Sender(Automaton):
    can_crash = False


ASKS = Sender(((0, "timeout", 1, "B!x"), (1, "timeout", 0), (1, "y", 2)))
ANSWERS = Automaton(((0, "x", 1, "A!y"),))
MODEL = Automata((ASKS, ANSWERS))
SAFE = never(in_phase("A", 99), name="safe")


@pytest.fixture(autouse=True)
def _inspect_early(monkeypatch):
    monkeypatch.setattr(pile_up, "FIRST_INSPECTION_STATES", 16)


@pytest.mark.parametrize(
    "options", [*ENGINES, {"network": "fifo"}, {"losses": 2}, {"losses": "any"}, {"restarts": 1}], ids=str
)
def test_every_engine_finishes(options):
    report = one_search(MODEL, SAFE, crashes=2, max_states=5_000, **options)
    assert (report.outcome, report.is_complete) == (Outcome.HOLDS, True)


def test_a_finite_model_keeps_its_states():
    sender = Sender(tuple((phase, "timeout", phase + 1, "B!x") for phase in range(12)))
    statistics = one_search(Automata((sender, Automaton())), SAFE, crashes=1).statistics
    assert (statistics.states, statistics.is_capped) == (25 + 13 * 14 // 2, False)


def test_a_loop_shows_every_message():
    report = one_search(MODEL, eventually(in_phase("A", 2), name="answered"), crashes=1, max_states=5_000)
    [verdict] = report.verdicts
    assert (verdict.outcome, report.is_complete) == (Outcome.VIOLATED, True)
    trace = report.trace(report.verdicts[0])
    assert [len(trace.states[at].in_flight()) for at in (trace.loop, -1)] == [1, 2]


def test_an_infinite_trap_is_confirmed():
    report = one_search(MODEL, recoverable(in_phase("A", 2), name="answered"), crashes=1, max_states=5_000)
    assert (report.outcome, report.is_complete) == (Outcome.VIOLATED, True)
    assert len(report.trace(report.verdicts[0]).steps) == 1


@pytest.mark.parametrize("options", ENGINES[:2], ids=str)
@pytest.mark.parametrize(
    "promise",
    [
        always(lambda world: len(world.in_flight()) < 25, name="all messages"),
        always(lambda world: len(world.in_flight(X)) < 25, name="their class"),
        every_step(lambda before, action, after: len(after.in_flight(X)) < 25, name="in a step"),
        never(lambda world: world["A"].phase == 3 and world.mailboxes[1].count >= 25, name="after the loop"),
    ],
    ids=lambda promise: promise.name,
)
def test_a_promise_that_counts_the_messages_sees_them_all(promise, options):
    sender = Sender((*ASKS.transitions, (1, "optional", 3)))
    report = one_search(
        Automata((sender, ANSWERS)), promise, crashes=1, max_states=400, stop_when_decided=True, **options
    )
    assert (report.outcome, report.statistics.is_capped) == (Outcome.VIOLATED, False)


def test_a_promise_may_read_other_messages():
    promise = always(lambda world: len(world.in_flight(Y)) < 2, name="one answer")
    assert one_search(MODEL, promise, crashes=1, max_states=5_000).outcome is Outcome.HOLDS


def test_a_bound_on_messages_sees_them_all():
    statistics = one_search(MODEL, SAFE, crashes=1, bound={"messages": 30}).statistics
    assert statistics.pruned
    assert not statistics.is_capped


def test_later_checks_on_shared_tables_do_not_inherit_the_cap():
    counts = always(lambda world: len(world.in_flight()) < 25, name="counts")
    checker, limits = CachedChecker(Check(System(MODEL), [SAFE, counts])), Limits(max_states=1_000)
    assert checker.run(Faults(crashes=1), frozenset({"counts"}), limits=limits).is_complete
    assert checker.run(Faults(crashes=1), frozenset({"safe"}), limits=limits).broken


def test_a_trap_is_confirmed_beside_a_retry_that_withholds_copies(monkeypatch):
    monkeypatch.setattr("everyway.explorer.safeguards.copies.unreachability.MAX_STATES", 50)
    monkeypatch.setattr(
        "everyway.explorer.safeguards.copies.unreachability.is_locally_unreachable", lambda *_: False
    )
    sender = Sender((*ASKS.transitions, (1, "optional", REPLY, "B!z")))
    promise = recoverable(in_phase("A", 2), name="answered")
    assert one_search(Automata((sender, ANSWERS)), promise, crashes=1, copies=1).outcome is Outcome.VIOLATED


class Ask(Message): ...


@frozen
class Poller(Node):
    can_crash = False
    is_waiting: bool = durable(False)

    @timeout
    def poll(self):
        step = self.become(is_waiting=not self.is_waiting)
        return step if self.is_waiting else step.send({"B", "C"}, Ask())


@frozen
class Polled(Node):
    is_asked: bool = durable(False)

    @on(Ask)
    def hear(self):
        return self.become(is_asked=True)


class Polling(Protocol):
    def nodes(self):
        return {"A": Poller(), "B": Polled(), "C": Polled()}

    def interchangeable(self):
        return [["B", "C"]]


def test_symmetry_keeps_the_verdicts_of_a_capped_search():
    promises = [
        always(lambda world: len(world.live(Polled)) > 0, name="one lives"),
        recoverable(lambda world: all(node.is_asked for node in world.nodes(Polled)), name="all asked"),
    ]
    plain, symmetric = (
        one_search(Polling(), promises, crashes=1, symmetry=one, max_states=5_000) for one in (False, True)
    )
    for report in (plain, symmetric):
        assert report.statistics.is_capped
        assert [verdict.outcome for verdict in report.verdicts] == [Outcome.HOLDS, Outcome.VIOLATED]
    assert symmetric.statistics.states < plain.statistics.states
