"""Helpers for model tests: all reachable states, terminal states, and runs given step by step."""

from everyway import Faults, Outcome, System, World, check
from everyway.explorer import Exploration


def states(protocol, *, timeouts=None, **budgets) -> list[World]:
    """Return every state that can be reached."""
    exploration = Exploration(system(protocol, timeouts=timeouts, **budgets)).run()
    assert exploration.is_complete
    return exploration.states


def ends(protocol, *, timeouts=None, **budgets) -> list[World]:
    """Return the states in which only faults are possible, and assert that every run reaches one.

    If no run has a cycle, a stable goal is reached by every run exactly when it holds in all these states.
    That decides "leads to" without fairness.
    """
    explored = system(protocol, timeouts=timeouts, **budgets)
    every = states(protocol, timeouts=timeouts, **budgets)
    after = {
        state: {then for action, then in explored.steps(state) if not action.is_fault and then != state}
        for state in every
    }
    left = {state: len(successors) for state, successors in after.items()}
    before = {state: [] for state in every}
    for state, successors in after.items():
        for successor in successors:
            before[successor].append(state)
    found = [state for state in every if not left[state]]
    waiting = list(found)
    while waiting:
        for state in before[waiting.pop()]:
            left[state] -= 1
            if not left[state]:
                waiting.append(state)
    assert not any(left.values()), "some run has a cycle"
    return found


def system(protocol, *, timeouts=None, **budgets) -> System:
    return System(protocol, Faults(**budgets), timeouts=timeouts)


def outcome(protocol, prop, **bounds) -> Outcome:
    return verdict(protocol, prop, **bounds).outcome


def verdict(protocol, prop, *, timeouts=None, **budgets):
    """Return the verdict on one property, from a complete search."""
    return check(system(protocol, timeouts=timeouts, **budgets), prop).verdicts[0]


def shortest(protocol, prop, *, timeouts=None, **budgets) -> list[str]:
    """Return the step descriptions of a property's shortest counterexample or witness."""
    report = check(
        system(protocol, timeouts=timeouts, **budgets), prop, stop_when_decided=True, symmetry=False
    )
    return [str(visit.action) for visit in report.verdicts[0].path[1:]]


def after(a_system: System, *descriptions: str) -> World:
    """Return the world after the steps with these descriptions."""
    (world,) = a_system.initial()
    for description in descriptions:
        offered = {str(action): then for action, then in a_system.steps(world)}
        assert description in offered, f"'{description}' is not offered, but {list(offered)}"
        world = offered[description]
    return world
