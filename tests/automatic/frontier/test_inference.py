"""Each rule by which one result follows from another agrees with the full search on random systems."""

from collections import deque

from attrs import evolve
from generated_systems import cases
from hypothesis import assume
from hypothesis import strategies as st
from random_cases import tried

from everyway import Faults, Network, Timeouts
from everyway.automatic.frontier.inference import can_relax, delaying_faults

MAX_STATES = 200
NODE_FAULTS = st.sampled_from(
    [Faults(), Faults(crashes=1, restarts=1), Faults(crashes=1), Faults(suspicions=1)]
)
UNORDERED = {
    "network": st.sampled_from([Network.BAG, Network.BAG, Network.SET]),
    "has_calls": st.just(False),
    "cables": st.just([]),
}


def reachable(case, *, is_complete=False):
    """Return the worlds of the reference semantics, up to a limit; with ``is_complete``, only for a small case."""
    system = case.system()
    seen = dict.fromkeys(system.initial())
    queue = deque(seen)
    while queue and len(seen) < MAX_STATES:
        for _, after in system.steps(queue.popleft()):
            if after not in seen:
                seen[after] = None
                queue.append(after)
    assume(not (is_complete and queue))
    return list(seen)


def nodes_of(worlds):
    return {(world.states, world.up, world.cells) for world in worlds}


def with_faults(case, **budgets):
    return evolve(case, faults=evolve(case.faults, **budgets))


@tried(2, 30, case=cases(faults=NODE_FAULTS), count=st.sampled_from([1, "any"]))
def test_a_fault_that_only_delays_messages_leads_to_no_new_states_of_the_nodes(case, count):
    assume(kinds := delaying_faults(case.system()))
    without = nodes_of(reachable(case, is_complete=True))
    for kind in sorted(kinds):
        assert nodes_of(reachable(with_faults(case, **{kind: count}))) <= without, kind


@tried(2, 30, case=cases(faults=NODE_FAULTS, **UNORDERED))
def test_a_set_network_with_early_timeouts_reaches_the_nodes_states_of_all_message_faults(case):
    assert can_relax(case.system())
    is_late = case.timeouts is Timeouts.LATE
    relaxed = evolve(case, network=Network.SET, timeouts=Timeouts.EARLY if is_late else case.timeouts)
    covered = nodes_of(reachable(relaxed, is_complete=True))
    for budgets in (
        {"duplicates": 2},
        {"losses": 1, "duplicates": 1, "premature": 2 * is_late},
        {"partitions": 1},
    ):
        assert nodes_of(reachable(with_faults(case, **budgets))) <= covered, budgets


@tried(
    2,
    20,
    case=cases(faults=st.just(Faults())),
    kinds=st.sampled_from([["losses"], ["crashes"], ["crashes", "restarts"], ["partitions"], ["wipes"]]),
)
def test_any_number_of_faults_reaches_the_nodes_states_of_each_number(case, kinds):
    covered = nodes_of(reachable(with_faults(case, **dict.fromkeys(kinds, "any")), is_complete=True))
    for budgets in (dict.fromkeys(kinds, 1), dict.fromkeys(kinds, 3), {kinds[0]: 2}):
        assert nodes_of(reachable(with_faults(case, **budgets))) <= covered, budgets
