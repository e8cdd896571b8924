"""A run of a search is repeated with every copy sent, and the surplus copies must not change a node."""

import pytest
from testkit.automata import MESSAGES, REPLY, automata, names_in, run_of, world_after

from everyway import Envelope
from everyway.explorer.safeguards.copies.real_run import RealRun, find_surplus
from everyway.language.time.timing import Timing, with_timing

BATCHER = [(0, "choice", 0, "B!x", "B!y")]
WITHHOLDS_Y = "A choice, B x, A choice"


def repeated(system, steps):
    """Return the real run for a run of the search, or None."""
    path = run_of(system, steps)
    real = RealRun(system, path[0].state)
    return names_in(real.path) if real.follow(path[1:]) else None


def with_messages(system, names):
    return system.with_messages(world_after(system), [Envelope("A", "B", MESSAGES[name]) for name in names])


@pytest.mark.parametrize(
    ("network", "real", "searched", "expected"),
    [
        ("bag", "xy", "yx", ""),
        ("bag", "xxy", "xy", "x"),
        ("bag", "xyz", "y", "xz"),
        ("bag", "xy", "xx", None),
        ("bag", "x", "xx", None),
        ("fifo", "xyx", "yx", "x"),
        ("fifo", "xyx", "xx", "y"),
        ("fifo", "xy", "yx", None),
        ("fifo", "xxy", "yx", None),
    ],
)
def test_a_real_state_has_all_searched_messages_in_their_order(network, real, searched, expected):
    system = automata([], [], network=network)
    surplus = find_surplus(system, with_messages(system, real), with_messages(system, searched))
    assert surplus == (None if expected is None else set(with_messages(system, expected).in_flight()))


@pytest.mark.parametrize("step", ["A choice", "A crash", "partition"])
def test_a_real_state_differs_in_nothing_but_messages(step):
    system = automata([(0, "choice", 1)], [], crashes=1, partitions=1)
    assert find_surplus(system, world_after(system, step), world_after(system)) is None


def test_a_surplus_copy_that_changes_no_node_is_delivered():
    assert repeated(automata(BATCHER, []), f"{WITHHOLDS_Y}, B x") == f"{WITHHOLDS_Y}, B y, B x"


def test_the_replies_to_a_surplus_copy_are_delivered_too():
    system = automata(BATCHER, [(0, "y", REPLY, "A!z")])
    assert repeated(system, f"{WITHHOLDS_Y}, B x") == f"{WITHHOLDS_Y}, B y, A z, B x"


def test_a_surplus_copy_that_is_forwarded_for_ever_stays_in_flight():
    system = automata([*BATCHER, (0, "z", REPLY, "B!y")], [(0, "y", REPLY, "A!z")])
    assert repeated(system, f"{WITHHOLDS_Y}, B x") == f"{WITHHOLDS_Y}, B y, B x"


@pytest.mark.parametrize(("network", "is_real"), [("bag", True), ("fifo", False)])
def test_a_surplus_copy_that_would_change_a_node_blocks_a_queue(network, is_real):
    system = automata(BATCHER, [(0, "y", 1), (1, "y", 2)], network=network)
    run = f"{WITHHOLDS_Y}, B y, B x, A choice, B x"
    assert repeated(system, run) == (run if is_real else None)


@pytest.mark.parametrize(("phase", "is_real"), [(1, True), (2, False)])
def test_a_late_timeout_waits_for_the_surplus_copies(phase, is_real):
    system = automata([*BATCHER, (0, "optional", 1)], [(0, "y", 1), (1, "y", phase), (1, "timeout", 3)])
    assert bool(repeated(system, f"{WITHHOLDS_Y}, A optional, B x, B y, B timeout")) is is_real


def test_no_delivery_comes_between_two_timeouts_that_fire_together():
    sender = [(0, "timeout", 0, "B!x")]
    run = "A timeout, B timeout, B x"
    assert repeated(automata(sender, [(0, "timeout", 1)]), run) == run


def with_delay(delay, receiver=()):
    return with_timing(automata(BATCHER, list(receiver), timeouts="early"), Timing(delay))


@pytest.mark.parametrize(
    ("delay", "step", "real_steps"),
    [
        ("0..2s", "B x", "B x"),
        ("0..2s", "B y", "B y, B y"),
        ("1..2s", "B y", None),  # the copy may be too young to arrive with its original
        ("any", "B y", "B y"),
    ],
)
def test_a_copy_with_a_maximal_delay_does_not_outlast_its_original(delay, step, real_steps):
    expected = real_steps and f"{WITHHOLDS_Y}, {real_steps}"
    assert repeated(with_delay(delay), f"{WITHHOLDS_Y}, {step}") == expected


def test_a_run_is_not_real_if_an_overdue_copy_would_change_a_node():
    system = with_delay("0..2s", receiver=[(0, "y", 1), (1, "y", 2)])
    assert repeated(system, f"{WITHHOLDS_Y}, B y") is None
