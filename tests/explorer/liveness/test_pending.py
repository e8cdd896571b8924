"""Which states of a pruned search must be followed beyond the boundary. The graph is given, so nothing is searched."""

from types import SimpleNamespace

import numpy as np
import pytest

from everyway import recoverable
from everyway.explorer.liveness.pending import Obligation, PendingStates

GOAL, OUTSIDE = 4, 5
EDGES = (
    # source, target, is_fault, is_repair
    (0, 1, False, False),
    (1, GOAL, False, False),
    (2, GOAL, True, False),
    (2, OUTSIDE, False, False),
    (3, GOAL, False, True),
)


@pytest.mark.parametrize(("repairs", "stuck"), [(True, [2]), (False, [2, 3])])
def test_the_way_to_a_goal_within_the_boundary_has_no_fault_and_only_allowed_repairs(repairs, stuck):
    graph = SimpleNamespace(
        marked=lambda _: np.arange(OUTSIDE + 1) == GOAL,
        expanded_numbers=lambda: range(OUTSIDE),
        edges=lambda _: [list(zip(*EDGES, strict=True))],
    )
    [obligation] = Obligation.all_of(recoverable(lambda state: state == GOAL))
    assert PendingStates(graph, 1, obligation, is_temporal=False).stuck(repairs=repairs).numbers == stuck


def test_a_way_to_the_goal_serves_the_states_that_lead_there_without_a_fault():
    edges = ((0, 2, True, False), (1, 2, False, False), (2, 3, False, False), (3, OUTSIDE, False, False))
    graph = SimpleNamespace(
        marked=lambda _: np.arange(OUTSIDE + 1) == GOAL,
        expanded_numbers=lambda: range(OUTSIDE),
        edges=lambda _: [list(zip(*edges, strict=True))],
    )
    [obligation] = Obligation.all_of(recoverable(lambda state: state == GOAL))
    stuck = PendingStates(graph, 1, obligation, is_temporal=False).stuck(repairs=True)
    stuck.resolve(2)
    assert list(filter(stuck.is_open, stuck.numbers)) == [0, 3]
