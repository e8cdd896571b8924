"""Compares the removal of dead messages, together with symmetry, with a search that has no reductions.

The protocols are those of ``reducible_systems.py``, mostly on bags with late timeouts, and with random fairness.
"""

import random
from collections import Counter
from unittest.mock import patch

from attrs import evolve
from hypothesis import strategies as st
from reducible_systems import Urgent, random_system
from testkit.generated_systems import Ping, cases

from everyway import (
    Fairness,
    Limits,
    Network,
    Outcome,
    System,
    Timeouts,
    always,
    always_eventually,
    eventually,
    eventually_always,
    every_step,
    leads_to,
    never,
    possible,
    recoverable,
)
from everyway.counterexamples.replaying.replay import replayed
from everyway.explorer import Exploration
from everyway.explorer.check import Check
from everyway.explorer.engine import Allowance
from everyway.explorer.engines.dead_messages import search as dead_messages
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.portfolio.adapters.tables import TABLES
from everyway.invariants import no_deadlock
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import Kind

MAX_REFERENCE_STATES, MAX_TABLE_STATES = 100, 1_500
"""A system between these sizes is compared with the plain table engine, which is faster."""
HANG_SECONDS = 120
"""A search that repeats itself forever is reported as a difference."""
UNORDERED_CASES = cases(
    network=st.sampled_from([Network.BAG, Network.BAG, Network.AT_LEAST_ONCE, Network.SET])
)


def system_of(seed):
    """Return the system of a seed."""
    draw, system = random.Random(f"dead {seed}"), random_system(seed)
    network = draw.choice([Network.BAG] * 6 + [Network.SET, system.network])
    is_late = system.faults.premature or (network is not Network.SET and draw.random() < 0.6)
    strengths = ["weak"] * 4 + ["strong", "none"]
    kinds = ["deliveries", "choices", "timeouts", "suspicions", "restarts", "heals"]
    fairness = Fairness(
        **{kind: draw.choice(strengths) for kind in kinds},
        exempt=draw.choice([[]] * 6 + [["choose"], ["expire"]]),
    )
    timeouts = Timeouts.LATE if is_late else system.timeouts
    protocol = evolve(system.protocol, last_term=max(1, system.protocol.last_term - 1))
    return System(protocol, system.faults, timeouts=timeouts, network=network, fairness=fairness)


def terms(world):
    return sum(node.term for node in world)


def stored(world):
    return sum(actor.memory + actor.disk for actor in world)


def promises_about(total, goal, draw, message):
    """Return promises of every kind about a measure of progress. Some read what the reduction would remove."""

    def is_reached(world):
        return total(world) >= goal

    def avoids(name, is_meant):
        return every_step(lambda _, action, after: not is_meant(action) or total(after) != goal, name=name)

    rare = [
        avoids("ignores", lambda action: action.kind is Kind.DELIVERY and not action.handler),
        avoids("vanishes", lambda action: action.kind in (Kind.LOSS, Kind.DROP, Kind.DUPLICATION)),
        avoids("withholds", lambda action: action.is_repeated),
        avoids("is silent", lambda action: bool(action.handler) and not action.sent),
        avoids("is cut short", lambda action: action.crashed),
        avoids("times out", lambda action: action.kind is Kind.TIMEOUT),
        never(lambda world: len(world.in_flight(message)) > 1, name="piles up"),
        eventually_always(lambda world: not world.in_flight(message), name="drains"),
        eventually(lambda world: is_reached(world) or not world.is_up("B"), name="depends on B"),
        possible(lambda world: total(world) == goal and not world.faults_left("losses"), name="loses"),
    ]
    return [
        always(lambda world: total(world) != goal, name="avoids"),
        possible(lambda world: total(world) > goal, name="exceeds"),
        recoverable(is_reached, name="can reach", repairs=draw.random() < 0.5),
        every_step(lambda before, _, after: total(after) <= total(before) + goal, name="grows slowly"),
        eventually(lambda world: is_reached(world) or not all(world.up), name="reaches"),
        leads_to(lambda world: total(world) == goal - 1, is_reached, name="goes on"),
        leads_to(lambda world: total(world) == goal, lambda world: total(world) != goal, name="leaves"),
        always_eventually(lambda world: all(world.up) and not world.is_partitioned, name="recovers"),
        *([no_deadlock(is_reached)] if draw.random() < 0.5 else []),
        *draw.sample(rare, draw.choice([0, 0, 1, 1, 2])),
    ]


def compare_seed(seed):
    """Compare the searches on the system of a seed."""
    draw = random.Random(f"promises {seed}")
    return compare(system_of(seed), promises_about(terms, draw.randint(1, 4), draw, Urgent), draw)


def compare_case(case, seed):
    """Compare the searches on a case of ``generated_systems.py``, which may have calls and shared variables."""
    draw = random.Random(seed)
    return compare(case.system(), promises_about(stored, draw.randint(1, 5), draw, Ping), draw)


def compare(system, promises, draw):
    """Assert that the reductions change no verdict and no shortest length. Return counts of what was compared."""
    plain = TableSearch(system, promises, limits=Limits(max_states=MAX_TABLE_STATES)).run()
    if not plain.is_complete:
        return Counter(["too large"])
    count = plain.store.count
    oracle = Exploration(system, promises).run() if count <= MAX_REFERENCE_STATES else plain
    expected = {verdict.property: verdict for verdict in oracle.verdicts()}
    worlds = worlds_of(plain)

    # One lasso switches the reductions off, and would hide a wrong proof of another promise.
    with_lasso = [prop for prop in promises if expected[prop].loop is not None]
    others = [prop for prop in promises if prop not in with_lasso]
    search = assert_same(system, others, expected, draw)
    assert without_network(worlds_of(search)) <= without_network(worlds), "a state is not reachable"
    assert all(search.recall(worlds, [])[0]), "a state is not covered"
    for prop in with_lasso:
        assert_same(system, [prop, draw.choice(others)], expected, draw)

    has_removed, has_symmetry = bool(search._dead.removed_at), search.symmetry is not None
    has_liveness = any(prop.kind is PropertyKind.TEMPORAL for prop in others)
    features = {
        "compared": True,
        "with the reference explorer": oracle is not plain,
        "with dead messages": has_removed,
        "with symmetry": has_symmetry,
        "with dead messages and symmetry": has_removed and has_symmetry,
        "with dead messages and observers": has_removed and bool(system.roster.observers),
        "with liveness proved without dead messages": has_removed and has_liveness,
        "with liveness proved with symmetry": has_symmetry and has_liveness,
        "with a lasso": bool(with_lasso),
        **{f"with dead messages and {kind}": has_removed for kind, budget in system.faults if budget},
    }
    return Counter(name for name, is_present in features.items() if is_present)


def assert_same(system, promises, expected, draw):
    """Run the reduced search, assert that it has the expected verdicts, and return it."""
    check = Check(
        system,
        promises,
        reduce=True,
        limits=Limits(max_states=10 * MAX_TABLE_STATES, max_seconds=HANG_SECONDS),
    )
    states = draw.choice([10, 500])
    with patch.multiple(dead_messages, FIRST_VALIDATION_STATES=states, MAX_SHORTER_LASSO_STATES=states):
        search = TABLES.search(check, Allowance())
    assert search.is_complete
    for verdict in search.verdicts():
        prop, wanted = verdict.property, expected[verdict.property]
        assert verdict.outcome is wanted.outcome, f"'{prop.name}' is {verdict.outcome}"
        if verdict.path is not None:
            run = [(visit.action, visit.state) for visit in verdict.path]
            replayed(system, prop, run, is_violation=verdict.outcome is Outcome.VIOLATED, loop=verdict.loop)
            assert verdict.length == wanted.length or not verdict.is_shortest, (
                f"'{prop.name}' has another length"
            )
            assert verdict.is_shortest or verdict.loop is not None, f"'{prop.name}' has no shortest run"
        if search.symmetry is None:
            assert without_network(verdict.trapped) == without_network(wanted.trapped)
    return search


def worlds_of(search):
    rows = search.store.read("rows", slice(0, search.store.count))
    return [parts.world() for parts in search.tables.worlds_of(rows)]


def without_network(worlds):
    return {evolve(world, mailboxes=(), left=()) for world in worlds}
