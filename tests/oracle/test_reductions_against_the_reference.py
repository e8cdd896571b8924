"""The reduced search reaches the same node states as the reference. Each of its conditions is needed for that."""

from collections import Counter
from functools import partial

import pytest
from reducible_systems import OBSERVERS, compare, random_system
from testkit.generated_systems import Ping, Pong, Reply, Rule, Script, Scripted, Sending
from testkit.random_cases import CAMPAIGN, assert_few_skips

from everyway import Faults, Kind, Network, Outcome, System, always, at_most, check
from everyway.explorer.engines.reduction import events
from everyway.explorer.engines.reduction.events import Events
from everyway.explorer.engines.reduction.kernel import Command, Kernel
from everyway.explorer.engines.reduction.search import ReducedSearch
from everyway.explorer.engines.reduction.symmetry import Symmetry
from everyway.explorer.engines.reduction.tables import LOUD, RESENDS, Link, Tables
from everyway.explorer.engines.reduction.unhandled import UnhandledCache
from everyway.invariants.consistency import EverSeen

MAX_STATES = 400


@pytest.mark.parametrize(
    "seeds", [range(12), pytest.param(range(12, 100), marks=CAMPAIGN)], ids=["few", "many"]
)
def test_it_reaches_the_same_node_states_by_the_same_steps(seeds):
    results = [compare(random_system(seed), 3 * MAX_STATES) for seed in seeds]
    assert_few_skips((not result["compared"] for result in results), 5 / 6)
    counts = sum(results, Counter())
    assert counts["reduced states"] < counts["states"] / 2


# Each of these breaks one condition of the reductions.


def wrap(monkeypatch, owner, name, change):
    """Make a method return ``change(its result, its arguments)``."""
    original = getattr(owner, name)
    monkeypatch.setattr(owner, name, lambda *arguments: change(original(*arguments), *arguments))


def clear_flag(monkeypatch, flag, applies):
    def change(moves, *_):
        return [move._replace(flags=move.flags & ~flag) if applies(move.action) else move for move in moves]

    wrap(monkeypatch, Tables, "moves", change)


def guesses_are_not_validated(monkeypatch):
    wrap(
        monkeypatch,
        Kernel,
        "execute",
        lambda result, _, command, *__: [1] if command is Command.VALIDATE else result,
    )


def a_deferred_message_in_a_queue_is_dead(monkeypatch):
    def change(is_ignored, tables, local, message):
        return is_ignored or not tables.deliveries(local, message)

    wrap(monkeypatch, Tables, "_ignores", change)


def an_observed_delivery_is_ignored(monkeypatch):
    def change(is_ignored, tables, local, message):
        outcomes = tables.deliveries(local, message)
        return is_ignored or (len(outcomes) == 1 and not outcomes[0].action.handler)

    wrap(monkeypatch, Tables, "_ignores", change)


def make_removable(monkeypatch, links):
    def change(traits, *_):
        return traits._replace(is_removable=True) if traits.link in links else traits

    wrap(monkeypatch, Tables, "_traits", change)


def a_message_whose_loss_is_observed_is_removed(monkeypatch):
    make_removable(monkeypatch, [Link.BAG, Link.QUEUE])


def the_only_message_that_can_break_a_connection_is_removed(monkeypatch):
    make_removable(monkeypatch, [Link.CONNECTION])


def a_queue_is_covered_like_a_bag(monkeypatch):
    def change(traits, *_):
        return traits._replace(link=Link.BAG) if traits.link is Link.QUEUE else traits

    wrap(monkeypatch, Tables, "_traits", change)


def the_break_of_a_connection_waits(monkeypatch):
    def change(traits, *_):
        return (
            traits._replace(loss=traits.loss._replace(flags=0)) if traits.link is Link.CONNECTION else traits
        )

    wrap(monkeypatch, Tables, "_traits", change)


def a_step_that_an_observer_ignores_for_now_waits(monkeypatch):
    monkeypatch.setattr(Events, "is_loud", lambda self, event: False)


def a_crash_that_can_be_detected_waits(monkeypatch):
    clear_flag(monkeypatch, LOUD, lambda action: action.kind is Kind.CRASH)


def a_suspicion_that_can_be_disabled_waits(monkeypatch):
    clear_flag(monkeypatch, LOUD, lambda action: action.kind is Kind.SUSPICION)


def a_message_in_flight_is_resent(monkeypatch):
    clear_flag(monkeypatch, RESENDS, lambda action: True)


def consuming_a_withheld_message_waits(monkeypatch):
    """With no message removed, the only guess that goes unvalidated is that no message is withheld."""
    guesses_are_not_validated(monkeypatch)
    wrap(monkeypatch, Tables, "_traits", lambda traits, *_: traits._replace(is_removable=False))


def an_observer_may_notice_what_is_resent(monkeypatch):
    monkeypatch.setattr(
        Events, "_observe", lambda self, name, observer, step: self._after_events(name, observer, step.events)
    )
    monkeypatch.setattr(events, "RESEND_FIELDS", ())


def an_observer_may_notice_a_heal(monkeypatch):
    monkeypatch.setattr(Tables, "_refuse_observed_partitions", lambda self: None)


def symmetry_is_not_checked(monkeypatch):
    monkeypatch.setattr(Symmetry, "check_tables", lambda self, poll: None)


def unread_fields_are_guessed(monkeypatch):
    monkeypatch.setattr(UnhandledCache, "__contains__", lambda self, state: bool(self._projections))


# Random protocols rarely depend on some of the conditions, so these get small protocols of their own.


def pair(first, second, *, observers=None, network=Network.FIFO, **budgets):
    """Return the system of two nodes, A and B, that follow some rules."""

    class Observed(Scripted):
        merges_copies = True

        def observers(self):
            return observers or {}

    protocol = Observed((("A", Script(tuple(first))), ("B", Script(tuple(second)))), (((0, 0), (0, 0)),))
    return System(protocol, Faults(**budgets), timeouts="early", network=network)


def step(handler, memory=None, *, disk=None, about=None, to=None, sends=(), **changes):
    """Return a rule with one reply, which sets ``new_memory`` and ``new_disk``, and sends some messages."""
    sendings = tuple(Sending(to, message) for message in sends)
    reply = Reply(changes.get("new_memory"), changes.get("new_disk"), sendings)
    return Rule(handler, memory, disk, about, (reply,))


def overtaking(losses):
    """B gets the second ping first only if the connection breaks between the two steps of A."""
    sender = [
        step("act", 0, new_memory=1, to="B", sends=[Pong(), Ping(0)]),
        step("act", 1, new_memory=2, to="B", sends=[Ping(1)]),
    ]
    receiver = [step("hear_ping", 0, about=0, new_memory=1), step("hear_ping", 0, about=1, new_memory=2)]
    return pair(sender, receiver, network=Network.CONNECTION, losses=losses)


def counting_replies(observers=None):
    """A counts the replies to two pings. There is only one if the first is in flight when B would send the second."""
    client = [
        step("act", 0, new_memory=1, to="B", sends=[Ping(), Ping(), Pong()]),
        step("hear_pong", disk=0, new_disk=1),
        step("hear_pong", disk=1, new_disk=2),
        step("hear_ping", new_memory=2),
    ]
    server = [
        step("hear_ping", to="A", sends=[Pong()]),
        step("hear_pong", new_memory=1, to="A", sends=[Ping()]),
    ]
    return pair(client, server, observers=observers)


def suspected_before_its_restart():
    return pair([step("doubt", 0, new_memory=1)], [], crashes=at_most(1, "B"), restarts=1)


NOTICED_IN = {
    guesses_are_not_validated: partial(random_system, 8),
    a_queue_is_covered_like_a_bag: partial(random_system, 10),
    a_deferred_message_in_a_queue_is_dead: partial(random_system, 69),
    consuming_a_withheld_message_waits: partial(random_system, 116),
    a_step_that_an_observer_ignores_for_now_waits: partial(random_system, 194),
    a_crash_that_can_be_detected_waits: partial(random_system, 420),
    an_observed_delivery_is_ignored: partial(random_system, 227),
    a_message_whose_loss_is_observed_is_removed: partial(random_system, 318),
    symmetry_is_not_checked: partial(random_system, 464),
    unread_fields_are_guessed: partial(random_system, 8),
    the_only_message_that_can_break_a_connection_is_removed: partial(overtaking, at_most(1, Pong)),
    the_break_of_a_connection_waits: partial(overtaking, 1),
    a_suspicion_that_can_be_disabled_waits: suspected_before_its_restart,
    a_message_in_flight_is_resent: counting_replies,
    an_observer_may_notice_what_is_resent: partial(
        counting_replies, {"withheld": EverSeen(lambda event: [event.action.is_repeated])}
    ),
    an_observer_may_notice_a_heal: partial(
        pair, [], [], observers={"struck": OBSERVERS["struck"]}, partitions=1
    ),
}


@pytest.mark.parametrize(
    ("break_condition", "system"), NOTICED_IN.items(), ids=[name.__name__ for name in NOTICED_IN]
)
def test_the_comparison_notices_a_broken_condition(break_condition, system, monkeypatch):
    assert compare(system(), MAX_STATES).keys() & {"compared", "refused"}
    break_condition(monkeypatch)
    with pytest.raises(AssertionError, match=r"missing|not reachable|no run"):
        compare(system(), MAX_STATES)


def test_a_connection_to_a_crashed_node_loses_all_that_it_holds():
    protocol = overtaking(0).protocol
    system = System(
        protocol, Faults(crashes=at_most(1, "B"), restarts=1), timeouts="early", network="connection"
    )
    assert compare(system, MAX_STATES)["compared"]
    assert compare(random_system(10038), MAX_STATES)["compared"]


def test_an_observed_drop_is_not_combined_with_the_last_restart_of_another_node():
    assert compare(random_system(26139), MAX_STATES)["compared"]


def test_the_audit_notices_a_state_that_is_not_covered(monkeypatch):
    a_suspicion_that_can_be_disabled_waits(monkeypatch)
    report = check(suspected_before_its_restart(), always(lambda world: True, name="anything"), reduce=True)
    assert (report.outcome, report.stopped_by) == (Outcome.UNKNOWN, "audit")
    assert report.verdicts[0].why == "the audit reached a state in 3 steps that the search missed"


def test_two_copies_in_a_resending_step_are_refused():
    system = pair([step("act", to="B", sends=[Ping(), Ping()])], [], network=Network.BAG)
    assert ReducedSearch(system).run().obstacle == "A resends two copies of a message in one step"


@pytest.mark.parametrize(
    ("predicate", "part"),
    [
        (lambda world: len(world.in_flight(Ping)) < 9, "the messages in flight"),
        (lambda world: world["B"].memory < 2 or world.faults_left("losses") == 0, "the fault budgets"),
        (lambda world: world.can_reach("A", "B"), "the partition"),
    ],
)
def test_a_promise_that_reads_what_is_not_preserved_stays_undecided(predicate, part):
    [verdict] = ReducedSearch(overtaking(1), [always(predicate, name="promise")]).run().verdicts()
    assert (verdict.outcome, verdict.why) == (Outcome.UNKNOWN, f"it reads {part}")
