"""A goal counts as unreachable only if no number of copies leads to it."""

import pytest
from testkit.automata import RAISE, Automata, X, Y, automata, in_phase, world_after

from everyway import LATER, Kind, Message
from everyway.explorer.safeguards.copies import node_by_node, unreachability
from everyway.explorer.safeguards.copies.node_by_node import is_locally_unreachable
from everyway.explorer.safeguards.copies.unreachability import can_arrive, is_unreachable

POLLER = [(0, "choice", 0, "B!x")]
SENDER = [(0, "choice", 1, "B!x")]
COUNTER = [(0, "x", 1), (1, "x", 2), (2, "x", 3)]


@pytest.fixture
def only_with_spares(monkeypatch):
    monkeypatch.setattr(unreachability, "is_locally_unreachable", lambda *_: False)


def is_refuted(system, goal, run=""):
    return is_unreachable(system, [world_after(system, run)], goal)


def is_refuted_locally(system, goal, run="", excluded=None):
    start = world_after(system, run)
    return is_locally_unreachable(system, start, goal, lambda action: action.kind is not excluded)


# The search with spare messages.


@pytest.mark.parametrize(("phase", "expected"), [(4, False), (5, True)])
def test_a_withheld_copy_may_arrive_any_number_of_times(phase, expected, only_with_spares):
    # B accepts x only after A has stopped sending it.
    sender = [*POLLER, (0, "choice", 1, "B!y")]
    receiver = [(0, "x", LATER), (0, "y", 1), (1, "x", 2), (2, "x", 3), (3, "x", 4)]
    assert is_refuted(automata(sender, receiver), in_phase("B", phase)) is expected


@pytest.mark.parametrize(("phase", "expected"), [(2, False), (3, True)])
def test_the_messages_of_a_step_that_changes_its_node_arrive_once(phase, expected):
    system = automata([*SENDER, (1, "choice", 2, "B!x")], COUNTER)
    assert is_refuted(system, in_phase("B", phase)) is expected


@pytest.mark.parametrize("copies", [1, 2])
def test_the_copies_within_the_bound_arrive_once(copies):
    system = automata([(0, "restart", 0, "B!x")], COUNTER, crashes=copies, restarts=copies, copies=copies)
    assert [is_refuted(system, in_phase("B", phase)) for phase in (copies, copies + 1)] == [False, True]


@pytest.mark.parametrize(
    ("fault", "expected"),
    [("A crash", True), ("B crash", False), ("partition", False), ("cut AB", False), ("cut BA", True)],
)
def test_a_copy_arrives_only_at_a_live_node_over_a_working_link(fault, expected):
    world = world_after(automata(SENDER, [], crashes=1, partitions=1, cuts=1), f"A choice, {fault}")
    assert can_arrive(world, *world.in_flight()) is expected


@pytest.mark.parametrize(
    ("classes", "expected"), [([], False), ([X], False), ([Message], False), ([Y], True)]
)
def test_a_goal_that_counts_the_withheld_message_may_be_reachable(classes, expected):
    assert is_refuted(automata(POLLER, []), lambda world: len(world.in_flight(*classes)) > 5) is expected


@pytest.mark.parametrize(("count", "expected"), [(0, True), (2, False), (9, False)])
def test_a_goal_sees_the_copies_that_pile_up_at_a_dead_node(count, expected):
    system = automata(POLLER, [], crashes=1)
    assert is_refuted(system, lambda world: len(world.in_flight()) == count, "B crash, A choice") is expected


def test_a_goal_may_count_messages_if_none_is_withheld():
    assert is_refuted(automata(SENDER, []), lambda world: len(world.in_flight()) > 1)


@pytest.mark.parametrize(
    ("network", "timeouts", "reaction", "expected"),
    [
        ("fifo", "late", LATER, False),
        ("fifo", "late", 1, True),
        ("fifo", "early", LATER, True),
        ("bag", "late", LATER, True),
    ],
)
def test_nothing_is_refuted_if_a_deferred_copy_may_block_a_queue(
    network, timeouts, reaction, expected, only_with_spares
):
    sender = [*POLLER, (0, "choice", 1, "B!y")]
    system = automata(sender, [(0, "x", 1), (1, "x", reaction)], network=network, timeouts=timeouts)
    assert is_refuted(system, in_phase("B", 2)) is expected


def test_a_deferred_copy_behind_its_original_blocks_nothing_more(only_with_spares):
    system = automata([*POLLER, (0, "choice", 1)], [(0, "x", LATER)], network="fifo")
    assert is_refuted(system, in_phase("B", 1))


@pytest.mark.parametrize(("polls", "expected"), [([], True), (POLLER, False)])
def test_an_early_timeout_may_overtake_a_withheld_copy(polls, expected):
    # B's timer starts once A has stopped and one x has arrived, so only a copy can still be in flight.
    sender = [*polls, (0, "choice", 1, "B!y")]
    receiver = [(0, "x", LATER), (0, "y", 1), (1, "x", 2), (2, "timeout", 3)]
    system = automata(sender, receiver, premature=1)
    assert is_refuted(system, lambda world: not world.faults_left("premature")) is expected


def test_an_excluded_step_leads_to_no_goal():
    system = automata([(0, "restart", 1)], crashes=1, restarts=1)
    goal = in_phase("A", 1)
    assert not is_unreachable(system, system.initial(), goal)
    assert is_unreachable(system, system.initial(), goal, lambda action: not action.is_repair)


def test_a_goal_must_be_unreachable_from_every_start():
    system = automata([(0, "choice", 1), (0, "optional", 2)])
    starts = [world_after(system, "A choice"), world_after(system)]
    assert not is_unreachable(system, starts, in_phase("A", 2))


def test_an_error_of_the_model_refutes_nothing():
    assert not is_refuted(automata(POLLER, [(0, "x", RAISE)]), in_phase("B", 1))


@pytest.mark.parametrize("limit", ["MAX_STATES", "MAX_EXPANSIONS_WITH_SPARES"])
def test_a_goal_is_refuted_only_by_a_search_that_ends_within_its_limits(limit, monkeypatch):
    system, goal = automata(POLLER, COUNTER), in_phase("B", 4)
    monkeypatch.setattr(unreachability, limit, 3)
    assert is_refuted(system, goal)
    monkeypatch.setattr(node_by_node, "MAX_QUERIES", 7)
    assert not is_refuted(system, goal)


# The search node by node.


@pytest.mark.parametrize("run", ["", "A choice"])
def test_each_state_of_a_node_meets_each_message_that_is_sent_or_in_flight(run):
    system = automata(SENDER, COUNTER)
    assert [is_refuted_locally(system, in_phase("B", phase), run) for phase in (3, 4)] == [False, True]


@pytest.mark.parametrize(
    ("trigger", "settings", "run", "may_occur"),
    [
        ("choice", {}, "", True),
        ("choice", {"crashes": 1}, "A crash", False),
        ("choice", {"crashes": 1, "restarts": 1}, "A crash", True),
        ("x", {}, "", False),
        ("timeout", {}, "", True),
        ("timeout", {"timeouts": "never"}, "", False),
        ("suspicion", {}, "", False),
        ("suspicion", {"suspicions": 1}, "", True),
        ("suspicion", {"crashes": 1}, "", True),
        ("suspicion", {"crashes": 1}, "B crash", True),
        ("restart", {"crashes": 1}, "", False),
        ("restart", {"crashes": 1, "restarts": 1}, "", True),
        ("restart", {"crashes": 1, "restarts": 1}, "B crash", False),
        ("restart", {"crashes": "1:B", "restarts": 1}, "", False),
        ("restart", {"crashes": 1, "restarts": "1:B"}, "", False),
    ],
)
def test_a_node_takes_each_step_that_the_remaining_budgets_allow(trigger, settings, run, may_occur):
    system = automata([(0, trigger, 1)], [], **settings)
    assert is_refuted_locally(system, in_phase("A", 1), run) is not may_occur


def test_a_node_suspects_every_node_but_itself():
    watcher = [(0, "suspicion", 1)]
    assert is_refuted_locally(automata(watcher, crashes=1), in_phase("A", 1))
    assert not is_refuted_locally(automata([], watcher, crashes=1), in_phase("B", 1))


@pytest.mark.parametrize("excluded", [Kind.CRASH, Kind.RESTART])
def test_a_node_takes_no_excluded_crash_or_restart(excluded):
    system = automata([(0, "restart", 1)], crashes=1, restarts=1)
    assert is_refuted_locally(system, in_phase("A", 1), excluded=excluded)


def test_a_node_cannot_skip_its_restart_handler():
    system = automata([(0, "restart", 1), (0, "choice", 2)], crashes=1, restarts=1)
    assert is_refuted_locally(system, in_phase("A", 2), "A crash")


@pytest.mark.parametrize(("crashes", "expected"), [("1:A", True), ("1:B", False)])
def test_a_goal_is_tried_on_each_combination_of_the_nodes_that_it_reads(crashes, expected):
    def goal(world):
        return world["A"].phase == 1 and world["B"].phase == 3 and not world.is_up("B")

    assert is_refuted_locally(automata(SENDER, COUNTER, crashes=crashes), goal) is expected


def test_too_many_combinations_refute_nothing(monkeypatch):
    def goal(world):
        return sum(node.phase for node in world) > 3

    system = automata(*[[(0, "choice", 1)]] * 3)
    assert is_refuted_locally(system, goal)
    monkeypatch.setattr(node_by_node, "MAX_QUERIES", 8)
    assert not is_refuted_locally(system, goal)


def test_a_goal_that_reads_more_than_nodes_is_not_refuted_locally():
    assert not is_refuted_locally(automata(SENDER, []), lambda world: bool(world.in_flight()))


class WithVariable(Automata):
    def variables(self):
        return {"flag": False}


@pytest.mark.parametrize(
    ("settings", "expected"),
    [({"losses": 1}, True), ({"wipes": 1}, False), ({"protocol": WithVariable}, False)],
)
def test_nothing_is_refuted_locally_with_wipes_or_variables(settings, expected):
    assert is_refuted_locally(automata([], **settings), in_phase("A", 1)) is expected
