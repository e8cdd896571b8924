"""Every statement of a frontier agrees with explicit checks of all fault budgets that it covers."""

from __future__ import annotations

import itertools
import math
import random
from collections import Counter
from functools import cache

import pytest
from attrs import frozen
from testkit.random_cases import CAMPAIGN

from everyway import (
    Faults,
    Message,
    Node,
    Outcome,
    Protocol,
    Timeouts,
    always,
    choice,
    climb,
    durable,
    eventually,
    on,
    recoverable,
    restart,
    timeout,
    volatile,
)
from everyway.api.frontier import survival
from everyway.automatic.frontier.climb import stop_after
from everyway.automatic.frontier.space.budgets import only
from everyway.explorer import Check, explore
from everyway.explorer.mistakes.vacuity import faults_that_never_struck
from everyway.reports.frontier_page import cell_state
from everyway.reports.frontier_table import cell, columns
from everyway.reports.frontier_wording import LineKind

PHASES = 3
MAX_REFERENCE_FAULTS = 4
OCCASIONS = ("choice", "message", "timeout", "restart")


class Ping(Message): ...


@frozen
class Machine(Node):
    """Follows a table of (occasion, phase, next phase, whether it sends); it sends at most once."""

    peer: str
    rules: tuple[tuple[str, int, int, bool], ...]
    phase: int = durable(0)
    has_sent: bool = durable(False)
    has_chosen: bool = volatile(False)

    def follow(self, occasion, **changes):
        for when, phase, after, sends in self.rules:
            if (when, phase) == (occasion, self.phase):
                if sends and not self.has_sent:
                    return self.become(phase=after, has_sent=True, **changes).send(self.peer, Ping())
                return self.become(phase=after, **changes)
        return None

    @choice
    def choose(self):
        return None if self.has_chosen else self.follow("choice", has_chosen=True)

    @on(Ping)
    def receive(self):
        return self.follow("message")

    @timeout
    def expire(self):
        return self.follow("timeout")

    @restart
    def recover(self):
        return self.follow("restart")


@frozen
class Generated(Protocol):
    seed: str

    def nodes(self):
        draw = random.Random(self.seed)
        talkative = draw.choice([0, 0.5, 0.8])

        def rules():
            return tuple(
                (occasion, phase, after, draw.random() < talkative)
                for occasion in OCCASIONS
                for phase in range(PHASES)
                for after in [draw.randrange(PHASES)]
                # Timeouts only go forward, so that there is no livelock.
                if draw.random() < 0.5 and (occasion != "timeout" or after > phase)
            )

        return {"A": Machine("B", rules()), "B": Machine("A", rules())}

    def promises(self):
        draw = random.Random(f"promises {self.seed}")
        first, second, third = ((draw.randrange(PHASES), draw.randrange(1, PHASES)) for _ in range(3))

        def phases(world):
            return world["A"].phase, world["B"].phase

        return [
            always(lambda world: phases(world) != first, name="safe"),
            recoverable(lambda world: phases(world) != second, name="recovers"),
            recoverable(lambda world: world["B"].phase != third[1], name="leaves"),
            eventually(lambda world: world["A"].phase == third[0] or world["B"].phase == 0, name="arrives"),
        ]


class Asynchronous(Generated):
    timeouts = Timeouts.EARLY


@cache
def _search(model, budgets):
    # The reference engine would take minutes for many faults. A single check shares no tables with the frontier.
    engine = {"engine": "reference"} if sum(count for _, count in budgets) <= MAX_REFERENCE_FAULTS else {}
    search = explore(Check.of(model, faults=Faults(**dict(budgets)), **engine))
    return {one.property.name: one.outcome for one in search.verdicts()}, search


def single_check(model, faults):
    return _search(model, frozenset((kind, count) for kind, count in faults.items() if count))


def with_any_restarts(faults):
    return [{**faults, "restarts": count} for count in range(faults.get("crashes", 0) + 1)]


def verify(model, frontier):
    """Assert that single checks confirm all that a frontier says."""
    kinds = [kind for kind in frontier.kinds if kind != "restarts"]
    small = [
        faults
        for number in range(3)
        for chosen in itertools.combinations_with_replacement(kinds, number)
        for faults in with_any_restarts(Counter(chosen))
    ]
    for standing in frontier.standings:
        name, (number, alone) = standing.property.name, standing.any_of
        claimed = [one.faults for one in standing.survived]
        claimed += [faults for faults in small if standing.budgets.holds(faults)]
        for size in range(1, number + 1):
            for chosen in itertools.combinations_with_replacement(alone, size):
                claimed += with_any_restarts(Counter(chosen))
        for together in standing.budgets.unlimited():
            claimed += [dict.fromkeys(together, count) for count in (1, 2)]
            claimed += [only(kind, 4) for kind in together if kind != "crashes" or "restarts" not in together]
        broken = [one.combination.faults for one in standing.breaks]
        for kind, count in itertools.product(frontier.kinds, (1, 2, 3)):
            {"holds": claimed, "unused": claimed, "broken": broken, "unknown": []}[
                cell_state(standing, kind, count)
            ].append(only(kind, count))
        for kind in columns(frontier):
            number, result, _ = cell(standing, kind)
            if result is not LineKind.UNDECIDED:
                (claimed if result is LineKind.PLAIN else broken).append(only(kind, min(number, 4)))
        for faults in claimed:
            assert single_check(model, faults)[0][name] is Outcome.HOLDS, (name, faults)
        for faults in broken:
            assert single_check(model, faults)[0][name] is Outcome.VIOLATED, (name, faults)
        for faults in (*(one.faults for one in standing.survived), *({kind: 1} for kind in alone)):
            search = single_check(model, faults)[1]
            assert all(search.statistics.spent[kind] for kind in faults), (name, faults)
    for faults in small if frontier.is_done and not frontier.mistakes else ():
        search = single_check(model, faults)[1]
        never = faults_that_never_struck(search.system, search.statistics)
        assert all(kind in never for kind in frontier.impossible if faults.get(kind)), faults
    _search.cache_clear()


SEEDS = [2, *(pytest.param(seed, marks=CAMPAIGN) for seed in (1, 3, 4, 5))]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", [Generated, Asynchronous])
def test_single_checks_confirm_the_frontier_of_a_generated_system(seed, kind):
    model = kind(str(seed))
    verify(model, climb(model, within=math.inf, workers=1, on_progress=stop_after(60, 30_000)))


@pytest.mark.parametrize("seed", SEEDS)
def test_survival_agrees_with_single_checks_of_the_largest_budgets(seed):
    model, most = Generated(str(seed)), {"losses": 3, "crashes": 2, "restarts": 2}
    for name in ("safe", "leaves"):
        found = survival(model, name, Faults(**most), math.inf)
        corners = [single_check(model, faults)[0][name] for faults in with_any_restarts(most)]
        holds = set(corners) == {Outcome.HOLDS}
        assert (found.is_done, bool(found[name].breaks)) == (holds, not holds)


@frozen
class Worker(Node):
    """Takes a lock when it restarts; if it then crashes for good, the lock is stuck."""

    is_done: bool = durable(False)
    holds_lock: bool = durable(False)

    @restart
    def recover(self):
        return self.become(holds_lock=True)

    @choice
    def work(self):
        return None if self.is_done else self.become(is_done=True)


class Locking(Protocol):
    def nodes(self):
        return {"W": Worker(), "V": Worker()}

    def promises(self):
        return [recoverable(lambda world: world["W"].is_done or not world["W"].holds_lock, name="not stuck")]


def test_any_two_crashes_include_those_of_which_only_one_restarts():
    found = climb(Locking(), within=math.inf, workers=1)
    assert [one.combination.describe() for one in found.mistakes] == ["1 crash + 1 crash with restart"]
    assert found["not stuck"].any_of == (1, ("crashes",))
    verify(Locking(), found)
