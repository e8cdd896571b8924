"""Checks zones against the reference semantics of time, which uses digital clocks.

All bounds are closed, so both reach the same worlds, and in as many steps (Henzinger, Manna & Pnueli 1992).
"""

import heapq
import itertools
from fractions import Fraction
from typing import Any

import pytest
from attrs import evolve
from hypothesis import assume
from hypothesis import strategies as st
from testkit.generated_systems import Case, cases
from testkit.random_cases import CAMPAIGN, tried

from everyway import Faults, Limits, Network, System, Timeouts, always, at_most
from everyway.explorer import Exploration
from everyway.explorer.engines.timed.covering import CoveringSearch, obstacle_to_covering
from everyway.explorer.engines.timed.search import TimedSearch
from everyway.language.handler import Occasion, handlers_for
from everyway.language.time.timed_system import TICK, TimedSystem
from everyway.language.time.timing import Rule, Timing
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.support.duration import Interval

MAX_STATES = 400


def depths(timed: TimedSystem, most: int = MAX_STATES) -> dict[Any, int] | None:
    """Return the fewest steps to each world, not counting ticks; None if there are too many states."""
    order = itertools.count()
    waiting = [(0, next(order), state) for state in timed.initial()]
    done: set[Any] = set()
    found: dict[Any, int] = {}
    while waiting:
        depth, _, state = heapq.heappop(waiting)
        if state in done:
            continue
        done.add(state)
        if len(done) > most:
            return None
        found.setdefault(state.world, depth)
        for action, after in timed.steps(state):
            if after not in done:
                heapq.heappush(waiting, (depth + (action != TICK), next(order), after))
    return found


def between(low: int, high: int | None) -> Interval:
    return Interval(Fraction(low), None if high is None else Fraction(high))


intervals = st.sampled_from(
    [
        between(0, None),
        between(0, 1),
        between(1, 1),
        between(1, 2),
        between(0, 2),
        between(2, 3),
        between(1, None),
    ]
)


@st.composite
def timings(draw: Any, system: System) -> Timing:
    delays = []
    if draw(st.booleans()):
        channel = ":".join(draw(st.sampled_from(system.roster.names)) for _ in range(2))
        delays.append(Rule("delay", channel, draw(intervals)))
    handlers = [
        f"{name}.{handler.name}"
        for name in system.roster.names
        for handler in handlers_for(type(system.start[name]), Occasion.TIMEOUT)
    ]
    chosen = draw(st.lists(st.sampled_from(handlers), unique=True, max_size=3)) if handlers else []
    timeouts = [Rule("timeout", name, draw(intervals)) for name in chosen]
    return Timing(Rule("delay", "", draw(intervals)), tuple(delays), tuple(timeouts))


@tried(
    4,
    8,
    case=cases(
        network=st.sampled_from([Network.BAG, Network.FIFO]),
        has_calls=st.just(False),
        cables=st.just([]),
        timeouts=st.sampled_from([Timeouts.EARLY, Timeouts.EARLY, Timeouts.NEVER]),
    ),
    data=st.data(),
)
def test_zones_reach_what_digital_clocks_reach_in_as_many_steps(case: Case, data: Any) -> None:
    system = case.system()
    timing = data.draw(timings(system))
    expected = depths(TimedSystem(system, timing))
    assume(expected is not None)
    search = TimedSearch(system.again(), timing, limits=Limits(max_states=3 * MAX_STATES)).run()
    assume(search.is_complete)
    assert search.worlds == expected
    assert TimedSearch(system.again(), timing, simulates=True).run().worlds == expected


def nodes_of(worlds: Any) -> set[Any]:
    return {(world.states, world.up, world.cells) for world in worlds}


@tried(
    2,
    12,
    max_skipped=0.8,
    case=cases(
        network=st.just(Network.BAG),
        has_calls=st.just(False),
        cables=st.just([]),
        timeouts=st.just(Timeouts.EARLY),
    ),
    least_delay=st.sampled_from([0, 1, 1, 2]),
    data=st.data(),
)
def test_covering_reaches_the_node_states_of_digital_clocks(case: Case, least_delay: int, data: Any) -> None:
    system = evolve(case, protocol=evolve(case.protocol, is_observed=False)).system()
    timing = Timing(Rule("delay", "", between(least_delay, None)), (), data.draw(timings(system)).timeouts)
    assert bool(obstacle_to_covering(system, timing)) == system.suspects_in_outages
    assume(not system.suspects_in_outages)
    expected = depths(TimedSystem(system, timing), most=2 * MAX_STATES)
    assume(expected is not None)
    anything = always(lambda world: True, name="anything")
    search = CoveringSearch(system.again(), timing, [anything]).run()
    assume(search.is_preserved(anything))
    assert nodes_of(search.worlds) == nodes_of(expected)
    assert all(search.recall(list(expected), [])[0])


MODELS = [
    (
        "as-noted",
        {},
        Faults(losses=1),
        Network.BAG,
        Timing("1..2s", timeouts={"participant": "5s", "coordinator": "3s"}),
    ),
    (
        "policy",
        {"participants": 1},
        Faults(crashes=at_most(1, "P1"), restarts=1),
        Network.FIFO,
        Timing("1..2s", timeouts={"participant": "4..5s", "coordinator": "3s"}),
    ),
    pytest.param(
        "policy",
        {},
        Faults(crashes=at_most(1, "P2"), restarts=1),
        Network.FIFO,
        Timing("1..2s", timeouts={"participant": "4..5s", "coordinator": "3s"}),
        marks=CAMPAIGN,
    ),
    *(
        (
            "as-noted",
            {"participants": 1},
            faults,
            Network.FIFO,
            Timing("1..2s", timeouts={"participant": "5s", "coordinator": "3..4s"}),
        )
        for faults in (Faults(partitions=1), Faults(cuts=1), Faults(wipes=1))
    ),
]


@pytest.mark.parametrize(("variant", "parameters", "faults", "network", "timing"), MODELS)
def test_zones_and_digital_clocks_agree_on_three_phase_commit(
    variant: str, parameters: dict[str, Any], faults: Faults, network: Network, timing: Timing
) -> None:
    protocol = ThreePhaseCommit.variants()[variant](**parameters)
    system = System(protocol, faults, timeouts="early", network=network)
    expected = depths(TimedSystem(system, timing), most=10_000)
    assert expected is not None
    search = TimedSearch(system.again(), timing).run()
    assert search.worlds == expected
    assert TimedSearch(system.again(), timing, simulates=True).run().worlds == expected
    untimed = Exploration(system.again(), []).run()
    assert len(expected) < untimed.statistics.states  # the time bounds must exclude some states
