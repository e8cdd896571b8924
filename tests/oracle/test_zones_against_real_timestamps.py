"""Deadlines and pauses reach the states that a naive explorer with real timestamps reaches.

A tie is the one freedom: the model must reach all that ``now >= t`` or ``now > t`` reaches, and nothing beyond what
reading either answer at ``now == t`` reaches.
"""

import pytest
from real_timestamps import ANSWER, BUDGETS, Design, NaiveExplorer, random_case
from testkit.random_cases import assert_few_skips

from everyway import Faults, System, Timing
from everyway.explorer import Limits
from everyway.explorer.engines.timed.compiled.search import CompiledSearch
from everyway.explorer.engines.timed.compiled.table import RowTable
from everyway.explorer.engines.timed.location import LocationGraph
from everyway.explorer.engines.timed.search import TimedSearch

MAX_NAIVE_STATES, MAX_PYTHON_STATES, MAX_ZONES = 20_000, 1_500, 50_000
"""A larger case is skipped. The search in Python gets only the cases with few naive states."""
MAX_SKIPPED_SHARE = 1 / 3
BATCH = len(BUDGETS)


def histories_in_zones(case, *, is_compiled):
    """Return the reachable pairs of histories; None if there are too many zones."""
    system, limits = System(Design(case.roles), Faults(**case.budgets)), Limits(max_states=MAX_ZONES)
    timing = Timing(
        "{}..{}s".format(*case.delay), lasting={kind: f"{n}s" for kind, n in case.lengths.items()}
    )
    if is_compiled:
        search = CompiledSearch(RowTable(LocationGraph.of(system, timing)), [], limits=limits).run()
    else:
        search = TimedSearch(system, timing, [], limits=limits).run()
    if not search.is_complete:
        return None
    graph = search.step_graph
    return {
        tuple(node.seen for node in graph.location(vertex).world) for vertex in range(len(graph.locations))
    }


def compared_histories(seed):
    """Compare both explorers on a case, and return its histories; None if it is too large."""
    case = random_case(seed)
    most = NaiveExplorer(case, [True, False]).histories(MAX_NAIVE_STATES)
    if most is None or (found := histories_in_zones(case, is_compiled=True)) is None:
        return None
    inclusive, exclusive = (NaiveExplorer(case, [tie]).histories(MAX_NAIVE_STATES) for tie in (True, False))
    assert inclusive | exclusive <= found <= most, f"seed {seed}"
    if NaiveExplorer(case, [True, False]).histories(MAX_PYTHON_STATES) is not None:
        assert histories_in_zones(case, is_compiled=False) == found, f"seed {seed}"
    return found


@pytest.mark.campaign
@pytest.mark.slow
@pytest.mark.parametrize("batch", range(4))
def test_zones_agree_with_real_timestamps(batch):
    results = [compared_histories(seed) for seed in range(batch * BATCH, (batch + 1) * BATCH)]
    assert_few_skips((found is None for found in results), MAX_SKIPPED_SHARE)
    events = {event for found in filter(None, results) for pair in found for seen in pair for event in seen}
    assert {(ANSWER, True), (ANSWER, False)} <= events, (
        "no answer has read both a passed and a running deadline"
    )
