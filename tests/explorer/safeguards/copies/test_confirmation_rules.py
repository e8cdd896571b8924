"""Which violations, witnesses and errors are confirmed with every copy sent."""

from types import SimpleNamespace

import pytest
from testkit.automata import RAISE, Automata, Y, automata, in_phase, names_in, run_of

from everyway import (
    LATER,
    ModelError,
    Outcome,
    always_eventually,
    eventually,
    every_step,
    never,
    possible,
    recoverable,
)
from everyway.explorer.engines.bounded_search import add_schedule_to_error
from everyway.explorer.safeguards.copies import (
    UnconfirmedError,
    confirm,
    confirm_error,
    has_reached_bound,
    needs_copies,
)
from everyway.explorer.verdict import Unconfirmed, Verdict
from everyway.invariants import Property, PropertyKind
from everyway.language.finding import copies_bounded

POLLER = [(0, "choice", 0, "B!x")]
BATCHER = [(0, "choice", 0, "B!x", "B!y"), (0, "optional", 1)]
ONE_Y_IS_WITHHELD = "A choice, B x, A choice, A optional, B x, B y"
"""Afterwards A has stopped. The search has nothing in flight, and the real system has a second y."""
COUNTS_Y = [(0, "y", 1), (1, "y", 2)]
IGNORES_SECOND_Y = [(0, "y", 1)]
NO_TIME_LEFT = SimpleNamespace(try_call=lambda function: None)


class Merging(Automata):
    merges_copies = True


def found(system, promise, run, loop=None):
    """Return the verdict of a search. ``loop`` has the steps that repeat after the run; "" if the run ends."""
    if run is None:
        return Verdict(promise, Outcome.VIOLATED)
    outcome = Outcome.HOLDS if promise.kind is PropertyKind.POSSIBLE else Outcome.VIOLATED
    if loop is None:
        return Verdict(promise, outcome, run_of(system, run))
    return Verdict(promise, outcome, run_of(system, f"{run}, {loop}"), loop=len(run_of(system, run)) - 1)


def is_confirmed(system, promise, run, loop=None, time_limit=None):
    verdict = found(system, promise, run, loop)
    result = confirm(system, verdict, time_limit)
    if needs_copies(result):
        assert (result.outcome, result.unconfirmed) == (Outcome.UNKNOWN, Unconfirmed(verdict, 1))
        return False
    assert result is verdict
    return True


def rests_after_one_y(world):
    return world["B"].phase == 1 and not world.in_flight()


def has_two_y(world):
    return world["B"].phase == 2


@pytest.mark.parametrize(("receiver", "expected"), [(COUNTS_Y, False), (IGNORES_SECOND_Y, True)])
@pytest.mark.parametrize(
    ("promise", "loop"),
    [
        (never(rests_after_one_y), None),
        (possible(rests_after_one_y), None),
        (recoverable(has_two_y), None),
        (Property("no deadlock", PropertyKind.NO_DEADLOCK, has_two_y), None),
        (eventually(has_two_y), ""),
    ],
    ids=["safety", "witness", "trap", "deadlock", "liveness"],
)
def test_a_run_is_confirmed_only_if_the_withheld_copy_makes_no_difference(promise, loop, receiver, expected):
    assert is_confirmed(automata(BATCHER, receiver), promise, ONE_Y_IS_WITHHELD, loop) is expected


@pytest.mark.parametrize("kind", [never, possible])
def test_a_state_of_the_nodes_is_confirmed_while_the_copy_is_in_flight(kind):
    assert is_confirmed(automata(BATCHER, COUNTS_Y), kind(in_phase("B", 1)), ONE_Y_IS_WITHHELD)


def test_a_step_is_judged_before_the_surplus_is_delivered():
    stays = every_step(lambda before, action, after: before["B"] == after["B"])
    assert is_confirmed(automata(BATCHER, IGNORES_SECOND_Y), stays, ONE_Y_IS_WITHHELD)


def test_a_run_that_cannot_be_repeated_is_not_confirmed():
    system = automata(BATCHER, [*COUNTS_Y, (1, "timeout", 3)])
    assert not is_confirmed(system, never(in_phase("B", 3)), f"{ONE_Y_IS_WITHHELD}, B timeout")


@pytest.mark.parametrize(
    ("promise", "run", "expected"),
    [
        (never(in_phase("B", 1)), "A choice, B y", True),
        (possible(in_phase("B", 1)), "A choice, B y", True),
        (never(in_phase("B", 1)), ONE_Y_IS_WITHHELD, False),
        (recoverable(has_two_y), "A optional", False),
    ],
)
def test_without_time_only_a_finite_run_that_withholds_nothing_is_confirmed(promise, run, expected):
    assert is_confirmed(automata(BATCHER, COUNTS_Y), promise, run, time_limit=NO_TIME_LEFT) is expected


def test_a_pass_needs_no_confirmation():
    verdict = Verdict(never(has_two_y), Outcome.HOLDS)
    assert confirm(automata(BATCHER, COUNTS_Y), verdict) is verdict


@pytest.mark.parametrize(("copies", "expected"), [(None, True), (1, False)])
def test_a_model_that_merges_copies_keeps_its_verdicts_unless_a_bound_is_given(copies, expected):
    system = automata(BATCHER, COUNTS_Y, protocol=Merging, copies=copies)
    assert is_confirmed(system, never(rests_after_one_y), ONE_Y_IS_WITHHELD) is expected


@pytest.mark.parametrize(("receiver", "expected"), [(COUNTS_Y, False), (IGNORES_SECOND_Y, True)])
def test_an_unreached_goal_is_confirmed_only_if_it_is_unreachable(receiver, expected):
    assert is_confirmed(automata(BATCHER, receiver), possible(has_two_y), None) is expected


@pytest.mark.parametrize(
    ("kind", "run", "result"),
    [
        (never, ONE_Y_IS_WITHHELD, "broken"),
        (possible, ONE_Y_IS_WITHHELD, "reached"),
        (possible, None, "never reached"),
    ],
)
def test_the_reason_says_which_result_is_unconfirmed(kind, run, result):
    system = automata(BATCHER, COUNTS_Y)
    assert confirm(system, found(system, kind(rests_after_one_y), run)).why.startswith(f"{result} with")


def test_only_the_systems_own_bound_counts_as_reached():
    system = automata(POLLER, [], copies=2)
    assert [has_reached_bound(system, {copies_bounded(bound)}) for bound in (1, 2)] == [False, True]


# Traps.


@pytest.mark.parametrize(
    ("run", "repairs", "expected"), [("", True, True), ("A crash", False, True), ("A crash", True, False)]
)
def test_no_fault_leads_out_of_a_trap_and_a_repair_only_if_the_promise_allows_it(run, repairs, expected):
    system = automata([(0, "restart", 1)], crashes=1, restarts=1)
    assert is_confirmed(system, recoverable(in_phase("A", 1), repairs=repairs), run) is expected


class BeforePhase2(Automata):
    def within_boundary(self, world):
        return world["A"].phase < 2


@pytest.mark.parametrize(
    ("protocol", "run"), [(Automata, "A optional, A optional"), (BeforePhase2, "A optional")]
)
def test_a_run_is_extended_within_the_boundary_until_its_trap_is_confirmed(protocol, run):
    system = automata([*POLLER, (0, "optional", 1), (1, "optional", 2)], [], protocol=protocol, crashes=1)
    piles_up = recoverable(lambda world: len(world.in_flight()) > 1)
    verdict = confirm(system, found(system, piles_up, ""))
    assert (verdict.outcome, names_in(verdict.path), verdict.is_shortest) == (Outcome.VIOLATED, run, False)


# Lassos. Where B can reach its goal, only the loop itself can confirm the violation.

MAY_FINISH = [(0, "choice", 1), (0, "choice", 2), (1, "choice", 0)]
HESITATES = "B choice, B choice"
DEFERS_X = [(0, "x", LATER), (1, "x", LATER)]


@pytest.mark.parametrize("network", ["bag", "fifo"])
def test_a_loop_that_delivers_each_poll_is_confirmed(network):
    system = automata(POLLER, [(0, "x", 0), (0, "x", 2)], network=network)
    assert is_confirmed(system, eventually(in_phase("B", 2)), "", "A choice, B x")


@pytest.mark.parametrize("network", ["bag", "fifo"])
def test_a_loop_is_confirmed_if_further_copies_only_wait_behind_their_original(network):
    system = automata(POLLER, [*MAY_FINISH, *DEFERS_X], network=network)
    assert is_confirmed(system, eventually(in_phase("B", 2)), "A choice", HESITATES)


def test_in_a_bag_other_messages_may_keep_overtaking_a_deferred_copy():
    system = automata(BATCHER, [*DEFERS_X, (0, "y", 0), (0, "y", 2)])
    assert is_confirmed(system, eventually(in_phase("B", 2)), "A choice, B y", "A choice, B y")


def test_a_loop_is_confirmed_if_further_copies_cannot_arrive():
    system = automata([(0, "choice", 0, "C!x")], MAY_FINISH, [], crashes=1)
    assert is_confirmed(system, eventually(in_phase("B", 2)), "C crash, A choice", HESITATES)


@pytest.mark.parametrize("network", ["bag", "fifo"])
def test_a_loop_that_starves_a_surplus_copy_is_not_confirmed(network):
    receiver = [(0, "y", 1), (1, "choice", 3), (3, "choice", 1), (1, "y", 2), (3, "y", 2)]
    system = automata(BATCHER, receiver, network=network)
    run = "A choice, B x, A choice, A optional, B y, B x"
    assert not is_confirmed(system, eventually(has_two_y), run, HESITATES)


def test_a_loop_may_consume_the_surplus_in_its_first_round():
    receiver = [(0, "y", 1), (1, "choice", 3), (3, "choice", 4), (4, "choice", 1), (1, "y", 2), (3, "y", 2)]
    loop = "B choice, B choice, B choice"
    assert is_confirmed(automata(BATCHER, receiver), eventually(has_two_y), ONE_Y_IS_WITHHELD, loop)


def test_a_loop_of_timeouts_that_a_surplus_copy_delays_is_not_confirmed():
    system = automata(BATCHER, [*COUNTS_Y, (1, "timeout", 3), (3, "timeout", 1)])
    assert not is_confirmed(system, eventually(has_two_y), ONE_Y_IS_WITHHELD, "B timeout, B timeout")


def test_a_run_that_ends_with_a_deferred_poll_stays_in_its_last_state():
    comes_to_rest = always_eventually(lambda world: not world.in_flight())
    assert is_confirmed(automata(POLLER, DEFERS_X), comes_to_rest, "A choice", "")


def test_a_goal_that_was_met_only_before_the_last_state_does_not_recur():
    system = automata(BATCHER, COUNTS_Y)
    assert is_confirmed(system, always_eventually(in_phase("B", 0)), ONE_Y_IS_WITHHELD, "")


@pytest.mark.parametrize(("handled", "expected"), [("x", True), ("y", False)])
def test_a_loop_is_not_confirmed_if_a_queue_would_deliver_the_surplus(handled, expected):
    # The search withholds the second y, which the real queue delivers before the next z.
    sender = [*BATCHER, (1, "choice", 1, "B!z")]
    receiver = [(0, "y", 1), (1, "x", 3), (3, handled, 2)]
    run = "A choice, B x, A choice, A optional, B y, B x"
    system = automata(sender, receiver, network="fifo")
    assert is_confirmed(system, eventually(in_phase("B", 2)), run, "A choice, B z") is expected


def test_an_unfair_loop_is_not_confirmed():
    system = automata([(0, "choice", 1)], MAY_FINISH)
    assert not is_confirmed(system, eventually(in_phase("A", 1)), "", HESITATES)


def test_a_lasso_is_not_confirmed_if_the_real_run_satisfies_the_promise():
    piles_up = eventually(lambda world: len(world.in_flight(Y)) > 1)
    assert not is_confirmed(automata(BATCHER, IGNORES_SECOND_Y), piles_up, ONE_Y_IS_WITHHELD, "")


@pytest.mark.parametrize(
    ("trigger", "fairness", "expected"),
    [("optional", None, True), ("suspicion", None, True), ("choice", None, False), ("choice", "none", False)],
)
def test_a_violation_of_liveness_stands_if_no_step_that_must_happen_can_end_it(trigger, fairness, expected):
    system = automata(BATCHER, [*COUNTS_Y, (2, trigger, 3)], fairness=fairness, suspicions=1)
    assert is_confirmed(system, eventually(in_phase("B", 3)), ONE_Y_IS_WITHHELD, "") is expected


# Errors.


@pytest.mark.parametrize(
    ("receiver", "protocol", "expected"),
    [(IGNORES_SECOND_Y, Automata, True), (COUNTS_Y, Automata, False), (COUNTS_Y, Merging, True)],
)
def test_an_error_is_confirmed_only_if_the_real_run_raises_one(receiver, protocol, expected):
    system = automata(BATCHER, [*receiver, (1, "timeout", 3), (3, "choice", RAISE)], protocol=protocol)
    error = ModelError("B raised")
    assert add_schedule_to_error(error, system, run_of(system, f"{ONE_Y_IS_WITHHELD}, B timeout"))
    if expected:
        assert confirm_error(system, error) is None
    else:
        with pytest.raises(UnconfirmedError, match="a further one is withheld"):
            confirm_error(system, error)


def test_an_error_without_a_run_stands():
    assert confirm_error(automata(POLLER, []), ModelError("impure")) is None
