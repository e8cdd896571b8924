"""The edges between the visited states are those of the reference semantics."""

import pytest

from everyway.explorer import Limits
from everyway.explorer.engines.tables.search import TableSearch
from everyway.language import Faults, System
from everyway.models.gray_lamport import TwoPhase
from everyway.models.raft import Raft
from everyway.models.two_phase_commit import TwoPhaseCommit


def steps(search):
    """Return the edges that a search found, as state numbers and actions."""
    found = []
    for before, after, moves in search.steps(search.expanded_numbers()):
        actions = [search.model.actions[move] for move in moves]
        found += zip(before.tolist(), actions, after.tolist(), strict=True)
    return found


@pytest.mark.parametrize(
    "system",
    [
        System(TwoPhase(managers=2)),
        System(TwoPhaseCommit(participants=2), Faults(losses=1)),
        System(Raft(servers=2, terms=1, entries=1), Faults(crashes=1)),
    ],
    ids=str,
)
def test_every_step_that_changes_the_state_is_listed_once(system):
    search = TableSearch(system).run()
    worlds = [search.world(number) for number in range(search.statistics.states)]
    assert len(set(worlds)) == len(worlds)
    assert [(worlds[before], action, worlds[after]) for before, action, after in steps(search)] == [
        (world, action, after) for world in worlds for action, after in system.steps(world) if after != world
    ]


def test_a_stopped_search_lists_only_the_edges_of_expanded_states():
    search = TableSearch(System(TwoPhase(managers=2)), limits=Limits(None, 10, None)).run()
    assert search.statistics.states == 10
    assert {after for _, _, after in steps(search)} <= set(range(10))
    assert {before for before, _, _ in steps(search)} < set(range(10))
