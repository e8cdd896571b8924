"""Every engine and reduction agrees with the naive semantics on the effects of outages, and on overlapping requests."""

from collections import Counter

import attrs
import pytest
import reducible_systems
from dead_message_systems import compare_case, worlds_of
from hypothesis import assume
from hypothesis import strategies as st
from testkit.generated_systems import cases, overlapping_cases
from testkit.naive import Model, Space
from testkit.naive_comparison import assert_same_steps
from testkit.questions import FEW, properties_for, questions
from testkit.random_cases import campaign_except, tried
from testkit.symmetric_promises import promises
from testkit.symmetric_systems import orbits, symmetric_cases

from everyway import Faults, Kind, Limits, Network, System, at_most
from everyway.explorer import Check, Exploration, explore
from everyway.explorer.engines.decision_diagrams.adapter import UnsupportedError
from everyway.explorer.engines.tables.search import TableSearch

OUTAGES = st.sampled_from(
    [
        Faults(partitions=1),
        Faults(cuts=1),
        Faults(partitions=1, cuts=1, heals=1),
        Faults(partitions=1, crashes=1, restarts=1),
    ]
)
FAULTS_OF_CALLS = st.sampled_from(
    [
        Faults(),
        Faults(partitions="1:B", heals=0),
        Faults(cuts="1:A"),
        Faults(losses=1),
        Faults(duplicates=1),
        Faults(crashes="1:B", restarts=1),
        Faults(wipes="1:B"),
    ]
)
RULES = pytest.mark.parametrize("rule", ["outages", "workers"])
CASES = {"outages": cases(faults=OUTAGES), "workers": overlapping_cases(faults=FAULTS_OF_CALLS)}
LIMITS = Limits(max_states=600)
SEED_RANGES = [range(8), range(8, 40), *(range(first, first + 20) for first in range(40, 160, 20))]


def is_small_and_uses(rule, system):
    """Return whether a system is small, and has a step that only this rule allows."""
    search = TableSearch(system, (), limits=LIMITS).run()
    if not search.is_complete:
        return False
    if rule == "outages":
        return any(action.by_outage for action in search.statistics.action_counts)
    return any(node.other_workers for world in worlds_of(search) for node in world)


def graph(system, allows, most=600):
    """Return the steps between all reachable worlds, without budgets of losses and suspicions; None if too many."""

    def plain(world):
        return attrs.evolve(world, left=(0, *world.left[1:6], 0, *world.left[7:]))

    worlds = list(dict.fromkeys(system.initial()))
    known, steps = set(worlds), set()
    for world in worlds:
        for action, after in system.steps(world):
            if allows(world, action):
                steps.add((plain(world), attrs.evolve(action, by_outage=False), plain(after)))
                if after not in known:
                    known.add(after)
                    worlds.append(after)
        if len(worlds) > most:
            return None
    return steps


@tried(5, 100, case=cases(faults=OUTAGES))
def test_the_steps_are_the_budgeted_ones_on_blocked_links(case):
    brute = attrs.evolve(case, faults=attrs.evolve(case.faults, losses="any", suspicions="any")).system()

    def is_on_a_blocked_link(world, action):
        if action.by_outage:
            return False
        if action.kind is Kind.LOSS:
            ends = action.envelope.sender, action.envelope.to
            return not world.can_reach(*ends) and brute.network_between(*ends) is not Network.AT_LEAST_ONCE
        if action.kind is Kind.SUSPICION and action.is_false:
            return not world.can_reach(action.about, action.node)
        return True

    found = graph(case.system(), lambda *_: True)
    assume(found is not None)
    assert found == graph(brute, is_on_a_blocked_link)


@RULES
@tried(2, 30, parts=3, max_skipped=0.9, data=st.data(), question=questions)
def test_every_engine_has_the_steps_and_counts_of_the_naive_semantics(rule, data, question):
    case = data.draw(CASES[rule])
    assume(is_small_and_uses(rule, case.system()))
    assert_same_steps(case, LIMITS.max_states)
    space, properties = Space(Model(case)), properties_for(case, question)
    reference = Exploration(case.system(), properties).run()
    searches = [reference, TableSearch(case.system(), properties).run()]
    try:
        searches.append(explore(Check.of(case.system(), properties, deadlock=False, engine="diagrams")))
    except UnsupportedError as error:
        assert "livelock" in str(error)  # noqa: PT017
    for search in searches:
        counts = search.statistics
        assert (counts.states, counts.transitions) == (len(space.depths), space.transitions)
        assert [one.outcome for one in search.verdicts()] == [one.outcome for one in reference.verdicts()]
    compare_case(case, question.goal)  # without dead messages


@tried(4, 90, parts=3, max_skipped=0.9, case=symmetric_cases(), faults=OUTAGES, goal=st.integers(1, 5))
def test_symmetry_leaves_one_state_of_each_orbit(case, faults, goal):
    case = attrs.evolve(case, faults=faults)
    assume(is_small_and_uses("outages", case.system()))
    plain = Exploration(case.system(), promises(case, goal)).run()
    found = TableSearch(case.system(), promises(case, goal), symmetry=True).run()
    assert found.statistics.states == orbits(plain.states, case.protocol.peers)
    assert [one.outcome for one in found.verdicts()] == [one.outcome for one in plain.verdicts()]


@pytest.mark.parametrize("seeds", campaign_except(SEED_RANGES, SEED_RANGES[0]), ids=str)
def test_the_reduced_search_misses_no_node_state(seeds):
    """That search takes no calls, and so has no workers."""
    counts = Counter()
    for seed in seeds:
        system = reducible_systems.random_system(seed)
        faults = Faults(**{("partitions", "cuts")[seed % 2]: at_most(1)})
        protocol = attrs.evolve(system.protocol, has_detectors=seed % 3 == 0)
        system = System(protocol, faults, timeouts=system.timeouts, network=system.network)
        counts += reducible_systems.compare(system, FEW.max_states, 20_000)
    assert counts["compared"]
