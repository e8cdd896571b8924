"""Each condition of the removal of dead messages, on a protocol that would get a wrong result without it."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Envelope,
    EverywayError,
    Faults,
    Limits,
    Message,
    Node,
    Outcome,
    Protocol,
    System,
    at_most,
    check,
    choice,
    durable,
    eventually,
    every_step,
    never,
    on,
    recoverable,
    timeout,
)
from everyway.explorer import Exploration
from everyway.explorer.check import Check
from everyway.explorer.engine import Allowance
from everyway.explorer.engines.dead_messages import renamings, search, shortest, validation
from everyway.explorer.engines.dead_messages.runs import RealRun
from everyway.explorer.engines.dead_messages.validation import Validator
from everyway.explorer.engines.dead_messages.worker import ReducingExpander
from everyway.explorer.engines.tables.expansion import Expander
from everyway.explorer.portfolio.adapters.tables import TABLES
from everyway.invariants import no_deadlock
from everyway.invariants.consistency import EverSeen
from everyway.language import Kind
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit


class Word(Message):
    text: str


def machines(*rules, in_flight=(), awaits=None, alike=(), observers=None):
    """Return a protocol of the state machines A to D, which start in the state "0" and ignore other messages.

    The rule "A 0 go > 1 B!hi" says: in the state 0, on the message or handler ``go``, A goes to the state 1 and sends
    ``hi`` to B. Several names stand for each of these nodes. "A B!hi" is a message in flight from A.
    """
    table = {}
    for rule in rules:
        names, state, trigger, _, *effect = rule.split()
        table |= {(name, state, trigger): effect for name in names}

    @frozen
    class Machine(Node):
        state: str = durable("0")

        def follow(self, trigger):
            if (self.id, self.state, trigger) not in table:
                return None
            state, *sends = table[self.id, self.state, trigger]
            step = self.become(state=state)
            for send in sends:
                receivers, text = send.split("!")
                step = step.send(frozenset(receivers), Word(text))
            return step

        @on(Word)
        def receive(self, word):
            return self.follow(word.text)

        @choice
        def go(self):
            return self.follow("go")

        @choice
        def other(self):
            return self.follow("other")

        @timeout(awaiting=lambda self: tuple((awaits or {}).get(self.id, "")))
        def expire(self):
            return self.follow("expire")

    class Machines(Protocol):
        merges_copies = True

        def nodes(self):
            return {name: Machine() for name in "ABCD"}

        def in_flight(self):
            messages = (message.replace("!", " ").split() for message in in_flight)
            return [Envelope(sender, to, Word(text)) for sender, to, text in messages]

        def interchangeable(self):
            return [list(alike)] if alike else []

        def observers(self):
            return observers or {}

    return Machines()


def is_done(world):
    return any(node.state == "done" for node in world)


def reduced(system, *promises):
    return TABLES.search(Check(system, promises, reduce=True), Allowance())


def results(explored):
    return [(verdict.outcome, verdict.length) for verdict in explored.verdicts()]


@pytest.fixture
def assert_needs(monkeypatch):
    """Assert that the reduced search has the reference's result, but not once an attribute is replaced."""

    def compare(system, promise, *replacement):
        expected = results(Exploration(system, [promise]).run())
        assert results(reduced(system, promise)) == expected
        monkeypatch.setattr(*replacement)
        try:
            found = results(reduced(system, promise))
        except EverywayError as error:
            found = str(error)
        assert found != expected

    return compare


CRASH_OF_B = Faults(crashes=at_most(1, "B"))


# Step promises.


@pytest.mark.parametrize("kind", [Kind.DELIVERY, Kind.LOSS, Kind.DUPLICATION, Kind.DROP])
def test_a_step_promise_sees_what_happens_to_a_dead_message_after_its_removal(assert_needs, kind):
    protocol = machines("B 0 go > done", in_flight=["A B!junk"])
    system = System(protocol, Faults(losses=1, duplicates=1, crashes=1, restarts=1))
    promise = every_step(lambda _, action, after: action.kind is not kind or not is_done(after), name="quiet")
    assert_needs(system, promise, validation, "messages_noticed", lambda *_: set())


def test_a_step_promise_keeps_only_the_messages_that_matter_to_it():
    system = System(machines("A 0 go > 1 B!junk C!junk"))
    promise = every_step(lambda _, action, after: action.node != "B", name="B rests")
    assert set(reduced(system, promise)._dead.removed_at) == {Envelope("A", "C", Word("junk"))}


def test_a_premise_that_only_a_dead_message_meets_is_counted():
    promise = every_step(lambda *_: True, when=lambda _, action, after: action.node == "B", name="at B")
    assert reduced(System(machines("A 0 go > 1 B!junk")), promise).statistics.premises["at B"] == 1


def test_the_audit_notices_an_omitted_step_that_violates_a_promise(monkeypatch):
    monkeypatch.setattr(validation, "messages_noticed", lambda *_: set())
    promise = every_step(lambda _, action, after: bool(action.handler), name="all is handled")
    report = check(machines("A 0 go > 1 B!junk"), promise, reduce=True)
    assert report.outcome is Outcome.VIOLATED
    assert "engine-fault" in {finding.code for finding in report.findings}


# Polls and relays.


def asked_twice(**options):
    return machines("A 0 ask > 0 B!junk", in_flight=["B A!ask", "B A!ask"], **options)


def test_a_dead_reply_is_removed():
    assert reduced(System(asked_twice()), recoverable(is_done)).statistics.states == 3


def test_a_step_promise_sees_that_a_reply_is_withheld(assert_needs):
    promise = every_step(lambda _, action, after: not action.handler or bool(action.sent), name="replies")
    assert_needs(System(asked_twice()), promise, validation, "WITHHOLDING_FIELDS", ())


def test_an_observer_sees_that_a_reply_is_withheld(assert_needs):
    observer = EverSeen(lambda event: ["withheld"] if event.action.is_repeated else [])
    promise = never(lambda world: world.observer("copies") != observer, name="withholds")
    system = System(asked_twice(observers={"copies": observer}))
    assert_needs(system, promise, validation, "WITHHOLDING_FIELDS", ())


def test_a_crash_before_a_withheld_reply_takes_two_steps():
    system = System(asked_twice(), Faults(crashes="any", restarts=at_most("any", "A")))
    explored = reduced(system, recoverable(is_done))
    run = RealRun(explored, explored.starts[0])
    worlds = {
        (world.up, len(world.in_flight())): world
        for world in map(explored.world, range(explored.store.count))
    }
    for target in [
        ((True, False, True, True), 2),
        ((True, False, True, True), 1),
        ((False, False, True, True), 0),
    ]:
        run.step_to(worlds[target])
    assert [visit.action.kind for visit in run.visits[1:]] == [
        Kind.CRASH,
        Kind.DELIVERY,
        Kind.DELIVERY,
        Kind.CRASH,
    ]


def test_a_crash_before_a_withheld_reply_violates_no_step_promise(assert_needs):
    protocol = machines("A 0 ask > 0 B!junk", in_flight=["A B!junk", "B A!ask"])
    promise = every_step(lambda before, action, _: not action.crashed or before.is_up("B"), name="atomic")
    assert_needs(
        System(protocol, Faults(crashes=2)), promise, Validator, "_needs_crash_within", lambda *_: False
    )


@pytest.mark.parametrize("rule", ["A 0 go > 0 B!junk", "A 0 tick > 0 A!tick B!junk"])
def test_a_poll_of_a_crashed_node_is_a_deadlock(assert_needs, rule):
    system = System(machines(rule, in_flight=["A A!tick"]), CRASH_OF_B, timeouts="never")
    assert_needs(system, no_deadlock(is_done), Validator, "_consumes_message", lambda *_: True)


# Late timeouts.


def test_a_timeout_fires_in_a_livelock_that_sends_over_a_cut_link(assert_needs):
    protocol = machines(
        "A 0 ping > 0 A!pong B!junk", "A 0 pong > 0 A!ping", "C 0 expire > done", in_flight=["A A!ping"]
    )
    promise = every_step(
        lambda before, action, _: action.node != "C" or before.can_reach("A", "B"), name="waits"
    )
    assert_needs(
        System(protocol, Faults(cuts=1)), promise, ReducingExpander, "livelock_moves", lambda _: set()
    )


def test_a_retry_that_is_never_due_delays_no_timeout_while_its_message_is_in_flight(assert_needs):
    protocol = machines(
        "A 0 expire > 0 D!junk",
        "A 0 stop > 1",
        "B 0 expire > 1 A!stop",
        "C 0 expire > done",
        in_flight=["A D!junk"],
        awaits={"A": "B", "C": "A"},
    )
    promise = never(lambda world: is_done(world) and world["B"].state == "0", name="C is first")
    system = System(protocol, Faults(crashes=at_most(1, "D")))
    assert_needs(system, promise, ReducingExpander, "timeouts", Expander.timeouts)


@pytest.mark.parametrize(
    ("rules", "fairness"),
    [
        (["A 0 go > 1", "A 1 go > 0"], "deliveries=none"),
        (["A 0 go > 0 A!ask", "A 0 ask > 0 B!junk"], "exempt=go"),
    ],
)
def test_dead_messages_can_starve_a_late_timeout(assert_needs, rules, fairness):
    system = System(machines(*rules, "C 0 expire > done", in_flight=["A B!junk"]), fairness=fairness)
    assert_needs(system, eventually(is_done), search, "may_starve_timeouts", lambda *_, **__: False)


def test_dead_messages_can_starve_a_timeout_that_is_armed_in_a_part_of_a_livelock(assert_needs):
    protocol = machines(
        "A 0 go > 1",
        "A 1 go > 0",
        "A 1 expire > done",
        "C 0 expire > 1 B!junk",
        "C 1 expire > 0 B!junk",
    )
    assert_needs(System(protocol), eventually(is_done), search, "may_starve_timeouts", lambda *_, **__: False)


# Liveness and symmetry.


def test_an_atom_keeps_the_messages_that_it_reads(assert_needs):
    system = System(machines(in_flight=["A B!junk"]), CRASH_OF_B)
    promise = eventually(lambda world: not world.in_flight(Word), name="drains")
    assert_needs(system, promise, Validator, "_evaluate_goals", lambda _: None)


def test_a_node_that_alone_reacts_to_a_message_is_not_symmetric():
    for name in "AB":
        protocol = machines("AB 0 go > 1", f"{name} 1 hi > done", in_flight=["C A!hi", "C B!hi"], alike="AB")
        explored = reduced(System(protocol), never(is_done))
        assert (results(explored), explored.symmetry) == ([(Outcome.VIOLATED, 2)], None)


def test_nodes_that_take_turns_are_fair_although_their_representatives_do_not(assert_needs):
    protocol = machines("AB 0 go > 1", "AB 1 go > 0", "AB 0 other > done", alike="AB")
    promise = eventually(
        lambda world: is_done(world) or world["A"].state == world["B"].state == "1", name="meet"
    )
    system = System(protocol, timeouts="never")
    assert_needs(system, promise, search, "reduced_fairness", lambda fairness, *_, **__: fairness.of)


def test_a_promise_that_needs_the_fairness_of_each_node_gives_up_only_symmetry():
    protocol = machines("AB 0 go > done C!junk", "C 0 go > 1", "C 1 go > 0", alike="AB")
    explored = reduced(System(protocol), eventually(is_done))
    assert (results(explored), explored.statistics.states) == ([(Outcome.HOLDS, None)], 8)
    assert explored.statistics.asymmetry == "'is done' could not be proved that way"


@pytest.mark.parametrize(("restarts", "outcome"), [("weak", Outcome.HOLDS), ("none", Outcome.VIOLATED)])
def test_fair_restarts_of_interchangeable_nodes_keep_a_run_going(restarts, outcome):
    protocol = machines("AB 0 go > done C!junk", alike="AB")
    system = System(protocol, Faults(crashes=2, restarts=2), fairness=f"restarts={restarts}")
    explored = reduced(system, eventually(is_done))
    assert explored.verdicts()[0].outcome is outcome
    assert (explored.symmetry is not None) is (outcome is Outcome.HOLDS)


def test_after_a_real_lasso_the_other_promises_get_the_reductions(monkeypatch):
    monkeypatch.setattr(search, "FIRST_VALIDATION_STATES", 2)
    system = System(machines("AB 0 go > 1 C!junk", "AB 1 go > done C!junk", alike="AB"), fairness="exempt=go")
    explored = reduced(system, eventually(is_done), recoverable(is_done))
    assert results(explored) == [(Outcome.VIOLATED, 0), (Outcome.HOLDS, None)]
    assert explored.statistics.states == 6


def test_a_lasso_beyond_the_limit_on_states_leaves_only_its_own_promise_unknown():
    protocol = machines("AB 0 go > 1 C!junk", "AB 1 go > done C!junk", alike="AB")
    promises = [eventually(lambda world: world["C"].state == "1", name="C moves"), recoverable(is_done)]
    report = one_search(protocol, promises, reduce=True, limits=Limits(max_states=7))
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.UNKNOWN, Outcome.HOLDS]
    assert (report.outcome, report["C moves"].why) == (Outcome.UNKNOWN, "stopped at the limit of 7 states")


def test_large_orbits_keep_symmetry_and_give_up_the_removal(monkeypatch):
    monkeypatch.setattr(renamings, "MAX_NEW_VALUES", 0)
    statistics = reduced(System(TwoPhaseCommit(participants=6))).statistics
    assert statistics.reduction_obstacle == "the interchangeable nodes have too many states"
    assert statistics.alike == "P1, P2, P3, P4, P5 and P6"


# Lengths and sizes.

DETOUR = ("A 0 go > 1 B!a B!b B!c", "A 1 expire > done", "A 0 other > 2", "A 2 go > 3", "A 3 go > done")


@pytest.mark.parametrize(
    "promise",
    [
        never(is_done),
        recoverable(lambda world: not is_done(world), name="undone"),
        every_step(lambda before, _, after: is_done(before) or not is_done(after), name="never finishes"),
        no_deadlock(lambda world: False),
    ],
)
def test_a_counterexample_is_shortest_although_its_reduced_path_is_not(monkeypatch, promise):
    [verdict] = reduced(System(machines(*DETOUR)), promise).verdicts()
    assert (verdict.length, verdict.is_shortest) == (3, True)
    monkeypatch.setattr(shortest, "MIN_STATES", 1)
    [verdict] = reduced(System(machines(*DETOUR)), promise).verdicts()
    assert (verdict.length, verdict.is_shortest) == (5, False)


@pytest.mark.campaign
@pytest.mark.slow
def test_blocking_of_3pc_is_decided_in_a_twentieth_of_its_1_243_262_states():
    report = one_search(
        ThreePhaseCommit(participants=4), "non-blocking", crashes=2, timeouts="staggered", reduce=True
    )
    assert (report.outcome, report.statistics.states) == (Outcome.HOLDS, 59_164)
