"""The zones of code timers allow what exact clocks do, and nothing else unless a timer outlives many short ones."""

import random

import pytest

from everyway.language.code_timers import Clock, TimerUpdate, Wait, advance

STEPS = 250


def start(clock, node, seconds):
    return advance(clock, node, TimerUpdate((float(seconds),)))


def fire(clock, node, next_seconds):
    return advance(clock, node, TimerUpdate((float(next_seconds),), trigger=0, wait=Wait.UNTIL_DUE))


def due_timers(seed, durations):
    """Yield the nodes whose timer may fire next, by exact clocks and by the zone, along a run of three loops."""
    rng, clock, deadlines = random.Random(seed), Clock(), {}
    for node, choices in durations.items():
        deadlines[node] = rng.choice(choices)
        clock = start(clock, node, deadlines[node])
    for _ in range(STEPS):
        now = min(deadlines.values())
        due = [node for node in deadlines if deadlines[node] == now]
        yield set(due), {node for node in deadlines if fire(clock, node, 1) is not None}
        node = rng.choice(due)
        seconds = rng.choice(durations[node])
        clock, deadlines[node] = fire(clock, node, seconds), now + seconds


@pytest.mark.parametrize("seed", range(3))
def test_timers_that_differ_by_a_small_factor_are_exact(seed):
    steps = list(due_timers(seed, {"a": (1, 2), "b": (3, 5, 9), "c": (7, 40)}))
    assert [zone for _, zone in steps] == [exact for exact, _ in steps]


@pytest.mark.parametrize("seed", range(3))
def test_a_long_timer_may_fire_early_but_no_real_order_is_missing(seed):
    steps = list(due_timers(seed, {"a": (1, 2), "b": (5, 30, 200), "c": (170, 250)}))
    assert all(exact <= zone for exact, zone in steps)
    assert any(exact < zone for exact, zone in steps)


@pytest.mark.parametrize(("seconds", "are_equal"), [(7, True), (8, False)])
def test_a_clock_remembers_only_much_shorter_timers(seconds, are_equal):
    clock = start(Clock(), "long", seconds)
    after_one = fire(start(clock, "short", 2), "short", 1)
    after_two = fire(fire(start(clock, "short", 1), "short", 1), "short", 1)
    assert (after_one == after_two) is are_equal
