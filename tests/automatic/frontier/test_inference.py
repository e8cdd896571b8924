"""Each rule by which one result follows from another agrees with the full search on random systems."""

from collections import deque

from attrs import evolve
from hypothesis import assume
from hypothesis import strategies as st
from testkit.generated_systems import cases
from testkit.random_cases import tried

from everyway import Faults

MAX_STATES = 200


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


@tried(
    2,
    20,
    max_skipped=0.8,
    case=cases(faults=st.just(Faults())),
    kinds=st.sampled_from([["losses"], ["crashes"], ["crashes", "restarts"], ["partitions"], ["wipes"]]),
)
def test_any_number_of_faults_reaches_the_nodes_states_of_each_number(case, kinds):
    covered = nodes_of(reachable(with_faults(case, **dict.fromkeys(kinds, "any")), is_complete=True))
    for budgets in (dict.fromkeys(kinds, 1), dict.fromkeys(kinds, 3), {kinds[0]: 2}):
        assert nodes_of(reachable(with_faults(case, **budgets))) <= covered, budgets
