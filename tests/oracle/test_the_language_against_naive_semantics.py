"""The language and the reference explorer agree with the naive semantics on small random protocols."""

from itertools import pairwise

from hypothesis import assume, event, reject
from hypothesis import strategies as st
from testkit.generated_systems import SMALL, Case, cases
from testkit.naive import Model, NaiveStep, Space, State
from testkit.naive_comparison import assert_same_steps, explored, seen, text
from testkit.random_cases import tried

from everyway import (
    Faults,
    Limits,
    Outcome,
    Timeouts,
    always,
    every_step,
    never,
    possible,
    recoverable,
)
from everyway.explorer import Exploration
from everyway.invariants import no_deadlock


@tried(8, 40, case=cases())
def test_every_state_has_the_same_steps(case):
    event(f"{case.network.value}, {case.timeouts.value}")
    assert_same_steps(case, max_states=100)


splits_and_crashes = [Faults(), Faults(partitions=1), Faults(crashes=1), Faults(crashes=1, partitions=1)]
splits_and_crashes += [Faults(cuts=1), Faults(cuts=2, heals=1)]


@tried(4, 30, case=cases(timeouts=st.just(Timeouts.LATE), faults=st.sampled_from(splits_and_crashes)))
def test_late_timeouts_fire_in_the_same_states(case):
    assert_same_steps(case, max_states=50)


@tried(10, 20, case=cases(), search=st.sampled_from(["bfs", "dfs"]))
def test_the_same_states_transitions_depths_and_ends_are_found(case, search):
    exploration = explored(case, search)
    if not exploration.is_complete:
        assert exploration.statistics.states == SMALL.max_states
        reject()
    space = Space(Model(case))
    counts = exploration.statistics
    assert {seen(case, world) for world in exploration.states} == set(space.depths)
    assert counts.states == len(space.depths)
    assert counts.transitions == space.transitions
    assert counts.starts == len(space.starts)
    assert counts.ends == sum(space.is_end(state) for state in space.depths)
    assert counts.cut == 0
    if search == "bfs":
        assert counts.depth == space.depth
        for number, world in enumerate(exploration.states):
            assert len(exploration.path_to(number)) - 1 == space.depths[seen(case, world)]


# The properties, each with its definition on the naive states.


def is_goal(total: int):
    """Return whether memories and disks add up to a number, on a world or a naive state."""

    def predicate(state) -> bool:
        actors = state.actors if isinstance(state, State) else state
        return sum(actor.memory + actor.disk for actor in actors) == total

    return predicate


def is_premise(state) -> bool:
    """Return whether somebody is down."""
    return not all(actor.up for actor in state.actors) if isinstance(state, State) else not all(state.up)


def properties_for(goal):
    def disks_only_grow(before, _, after):
        return all(one.disk <= other.disk for one, other in zip(before, after, strict=True))

    return [
        always(lambda world: not goal(world), name="avoids the goal"),
        always(lambda world: not goal(world), name="avoids the goal when down", when=is_premise),
        never(goal, name="never the goal"),
        possible(goal, name="can reach the goal"),
        recoverable(goal, name="recovers"),
        recoverable(goal, name="recovers alone", repairs=False),
        every_step(disks_only_grow, name="disks only grow"),
        no_deadlock(goal),
    ]


def expected(space: Space, goal) -> dict[str, tuple[Outcome, int | None]]:
    """Return each property's verdict and the length of its shortest path, from the definitions."""

    def judged(violation: int | None) -> tuple[Outcome, int | None]:
        if violation is not None:
            return Outcome.VIOLATED, violation
        return (Outcome.HOLDS if space.is_complete else Outcome.UNKNOWN), None

    def shrinks(state: State, move: NaiveStep) -> bool:
        return any(one.disk > other.disk for one, other in zip(state.actors, move.after.actors, strict=True))

    nearest = space.nearest(goal)
    trapped, alone = space.trapped(goal, True), space.trapped(goal, False)
    return {
        "avoids the goal": judged(nearest),
        "avoids the goal when down": judged(space.nearest(lambda state: is_premise(state) and goal(state))),
        "never the goal": judged(nearest),
        "can reach the goal": (
            (Outcome.HOLDS, nearest)
            if nearest is not None
            else (Outcome.VIOLATED if space.is_complete else Outcome.UNKNOWN, None)
        ),
        "recovers": judged(space.nearest(lambda state: state in trapped)),
        "recovers alone": judged(space.nearest(lambda state: state in alone)),
        "disks only grow": judged(space.nearest_step(shrinks)),
        "no deadlock": judged(space.nearest(lambda state: space.is_end(state) and not goal(state))),
    }


def assert_replays(case: Case, model: Model, path) -> None:
    """Assert that each step of a path is enabled in the naive semantics."""
    assert seen(case, path[0].state) in model.initial()
    for before, now in pairwise(path):
        assert text(case, now.action, now.state) in model.moves(seen(case, before.state))


def assert_agree(case: Case, exploration: Exploration, space: Space, goal) -> None:
    for verdict in exploration.verdicts():
        outcome, length = expected(space, goal)[verdict.property.name]
        assert (verdict.property.name, verdict.outcome) == (verdict.property.name, outcome)
        if verdict.path is not None:
            assert_replays(case, space.model, verdict.path)
        if exploration.search == "bfs":
            assert (verdict.property.name, verdict.length) == (verdict.property.name, length)
            assert verdict.is_shortest
        if verdict.trapped:
            repairs = verdict.property.repairs
            assert {seen(case, world) for world in verdict.trapped} == space.trapped(goal, repairs)


@tried(5, 16, case=cases(), search=st.sampled_from(["bfs", "dfs"]), total=st.integers(0, 6))
def test_verdicts_and_shortest_paths_follow_the_definitions(case, search, total):
    goal = is_goal(total)
    limits = Limits(max_states=500)
    exploration = explored(case, search, properties_for(goal), limits)
    assume(exploration.is_complete)
    assert_agree(case, exploration, Space(Model(case)), goal)


@tried(
    5,
    10,
    case=cases(),
    search=st.sampled_from(["bfs", "dfs"]),
    total=st.integers(0, 6),
    max_depth=st.integers(0, 6),
)
def test_a_depth_limit_cuts_exactly_what_lies_beyond_it(case, search, total, max_depth):
    goal = is_goal(total)
    limits = Limits(max_depth=max_depth, max_states=500)
    exploration = explored(case, search, properties_for(goal), limits)
    assume(not exploration.stopped_by)
    space = Space(Model(case), max_depth)
    counts = exploration.statistics
    event("cut" if space.cut else "complete")
    assert {seen(case, world) for world in exploration.states} == set(space.depths)
    assert (counts.states, counts.transitions, counts.cut) == (
        len(space.depths),
        space.transitions,
        space.cut,
    )
    assert exploration.is_complete == space.is_complete
    assert_agree(case, exploration, space, goal)


@tried(
    5,
    10,
    case=cases(),
    search=st.sampled_from(["bfs", "dfs"]),
    total=st.integers(0, 6),
    max_states=st.integers(0, 60),
)
def test_a_search_stopped_by_the_state_limit_gives_no_wrong_verdict(case, search, total, max_states):
    goal = is_goal(total)
    space = Space(Model(case), max_states=400)
    if not space.is_complete:
        reject()
    exploration = explored(case, search, properties_for(goal), Limits(max_states=max_states))
    assert exploration.is_complete == (max_states >= len(space.depths))
    assert exploration.statistics.states == min(max_states, len(space.depths))
    truth = expected(space, goal)
    for verdict in exploration.verdicts():
        if verdict.outcome is Outcome.UNKNOWN:
            assert str(max_states) in verdict.why
        else:
            assert (verdict.property.name, verdict.outcome) == (
                verdict.property.name,
                truth[verdict.property.name][0],
            )
