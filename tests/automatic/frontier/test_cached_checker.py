"""Checks on shared transition tables agree with independent single checks."""

from itertools import pairwise

import pytest
from attrs import frozen

from everyway import Faults, Limits, Node, Outcome, Protocol, always, choice, durable
from everyway.explorer import Check, explore
from everyway.explorer.automatic.frontier.checks.cached_checker import UNLIMITED_WIDTH, CachedChecker
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate, Task, clear_cache, run
from everyway.language import System
from everyway.models.bully import Bully
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit

BUDGETS = [
    Faults(crashes=1, restarts=1),
    Faults(),
    Faults(partitions=1),
    Faults(losses=1, premature=1),
    Faults(duplicates=2),
    Faults(crashes=1, losses=1),
]


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "protocol",
    [
        TwoPhaseCommit(),
        pytest.param(ThreePhaseCommit(), marks=pytest.mark.slow),
        pytest.param(Bully(processes=2), marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_states_and_verdicts_do_not_depend_on_earlier_checks(protocol: Protocol) -> None:
    checker = CachedChecker(Check.of(protocol))
    for faults in BUDGETS:
        found = checker.run(faults)
        single = explore(Check.of(protocol, faults=faults, symmetry=False, stop_when_decided=True))
        verdicts = single.verdicts()
        assert found.states == single.statistics.states, faults
        assert {name: violation.length for name, violation in found.broken.items()} == {
            verdict.property.name: verdict.length
            for verdict in verdicts
            if verdict.outcome is Outcome.VIOLATED
        }
        assert found.held == {
            verdict.property.name for verdict in verdicts if verdict.outcome is Outcome.HOLDS
        }


def test_a_check_with_symmetry_has_the_same_verdicts_and_real_runs():
    checker, faults = CachedChecker(Check.of(TwoPhaseCommit())), Faults(crashes=1, restarts=1, partitions=1)
    plain, found = checker.run(faults), checker.run(faults, symmetry=True)
    assert found.states < plain.states
    assert (found.held, found.broken.keys()) == (plain.held, {"non-blocking"})
    assert found.broken["non-blocking"].length == plain.broken["non-blocking"].length
    system = System(TwoPhaseCommit(), faults)
    for before, after in pairwise(found.broken["non-blocking"].path):
        assert (after.action, after.state) in system.steps(before.state)


@frozen
class Dial(Node):
    position: int = durable(0)

    @choice
    def turn(self):
        return self.become(position=min(self.position + 1, 2))


@frozen
class Dials(Protocol):
    count: int = 3

    def nodes(self):
        return {f"D{number}": Dial() for number in range(self.count)}

    def interchangeable(self):
        return [list(self.nodes())]


def run_with_symmetry(model, predicate):
    template = CheckTemplate(
        (always(predicate, name="promise"), always(lambda world: True, name="other")), ()
    )
    result = run(Task(template, model, Faults(), frozenset(), UNLIMITED_WIDTH, Limits(), symmetry=True))
    clear_cache()
    lengths = [one.length for one in result.broken.values()]
    return result.states, lengths, result.effort.is_symmetric, result.lacks_symmetry


def test_symmetry_is_used_only_where_it_is_verified_completely():
    def has_low_sum(world):
        return sum(dial.position for dial in world) < 5

    assert run_with_symmetry(Dials(), has_low_sum) == (10, [5], True, False)
    assert run_with_symmetry(Dials(), lambda world: world["D1"].position < 2) == (27, [2], False, True)
    assert run_with_symmetry(Dials(5), has_low_sum) == (243, [5], False, False)


def test_calls_of_predicates_are_counted_whatever_was_cached():
    checker = CachedChecker(Check.of(Dials(), always(lambda world: sum(one.position for one in world) < 7)))
    first, second = (checker.run(Faults(), counts_evaluations=True).effort.evaluations for _ in range(2))
    assert first == second >= 27
