"""Under time bounds, the steps that avoid a violation are those of the reference semantics with digital clocks."""

from typing import Any

import pytest

from everyway import Faults, Kind, System, Timing
from everyway.explorer.engines.timed.search import TimedSearch
from everyway.explorer.engines.timed.ways_out import ways_out
from everyway.invariants.atomic_commit import agreement
from everyway.language.time.timed_system import TICK, TimedSystem
from everyway.models.three_phase_commit import ThreePhaseCommit


def doomed(timed: TimedSystem) -> tuple[dict[Any, list[tuple[Any, Any]]], set[Any]]:
    """Return all steps, and the states from which agreement can still be violated."""
    steps: dict[Any, list[tuple[Any, Any]]] = {}
    waiting = list(timed.initial())
    while waiting:
        state = waiting.pop()
        if state not in steps:
            steps[state] = list(timed.steps(state))
            waiting += [after for _, after in steps[state]]
    before: dict[Any, list[Any]] = {}
    for state, following in steps.items():
        for _, after in following:
            before.setdefault(after, []).append(state)
    found: set[Any] = set()
    waiting = [state for state in steps if agreement.judge(state.world) is not None]
    while waiting:
        state = waiting.pop()
        if state not in found:
            found.add(state)
            waiting += before.get(state, [])
    return steps, found


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "faults", "timeouts"),
    [
        ("as-noted", Faults(), {"participant": "5s", "coordinator": "6s"}),
        ("as-noted", Faults(losses=1), {"participant": "6s", "coordinator": "3..4s"}),
        ("policy", Faults(crashes=1), {"participant": "4..5s", "coordinator": "3s"}),
    ],
)
def test_ways_out_are_those_of_digital_clocks(variant: str, faults: Faults, timeouts: dict[str, str]) -> None:
    system = System(ThreePhaseCommit.variants()[variant](), faults, timeouts="early")
    timing = Timing("1..2s", timeouts=timeouts)
    search = TimedSearch(system, timing, (agreement,)).run()
    (verdict,) = search.verdicts()
    assert verdict.path is not None
    found = ways_out(search, agreement, 1_000_000)
    assert found is not None
    steps, can_break = doomed(TimedSystem(system, timing))
    here = set(TimedSystem(system, timing).initial())
    assert any(found)
    for visit, ways in zip(verdict.path[1:], found, strict=True):
        waiting = list(here)
        while waiting:  # time passes
            later = [after for action, after in steps[waiting.pop()] if action == TICK and after not in here]
            here.update(later)
            waiting += later
        world = next(iter(here)).world
        others: dict[Any, set[Any]] = {}
        for state in here:
            for action, after in steps[state]:
                if (
                    not action.is_fault
                    and action.kind is not Kind.DROP
                    and after.world not in (world, visit.state)
                ):
                    others.setdefault((action, after.world), set()).add(after)
        assert set(ways) == {action for (action, _), after in others.items() if not after & can_break}
        taken = (visit.action, visit.state)
        here = {after for state in here for action, after in steps[state] if (action, after.world) == taken}
