"""The steps that the kernel computes for long links are those of the reference semantics. No audit takes part."""

import random
from collections import Counter

import pytest
from attrs import evolve
from dead_message_systems import compare, worlds_of
from hypothesis import assume
from hypothesis import strategies as st
from testkit.agreement import assert_same_verdicts
from testkit.generated_systems import cases
from testkit.questions import FEW, properties_for, questions
from testkit.random_cases import CAMPAIGN, tried
from testkit.traffic import has_long_link, random_traffic, set_link_limits

from everyway import Faults, Limits, Network, System, at_most
from everyway.explorer import Exploration
from everyway.explorer.control.time_limit import TimeLimit
from everyway.explorer.engines.tables import search as table_search
from everyway.explorer.engines.tables import transitions
from everyway.explorer.engines.tables.expansion import Expander
from everyway.explorer.engines.tables.layout import RowOverflowError
from everyway.explorer.engines.tables.protocol import ProtocolTables
from everyway.explorer.engines.tables.scout import Scout
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.renaming import rename_nodes
from everyway.language.faults import FAULTS
from everyway.language.semantics.bound import Bound
from everyway.language.semantics.definition import UndeliverableCap
from everyway.language.transition_system import with_bound

UNTIMED_FAULTS = [kind for kind in FAULTS if kind != "pauses"]
"""The tables do not know pauses, and every route refuses them without durations."""
REPAIRED = {"restarts": {"crashes": 1}, "heals": {"partitions": 1}}
every_network = pytest.mark.parametrize("network", Network, ids=lambda network: network.value)


def seeds(few, many):
    return pytest.mark.parametrize(
        "seed", [*range(few), *(pytest.param(seed, marks=CAMPAIGN) for seed in range(few, many))]
    )


def vary_tables(monkeypatch, rng):
    """Draw the length at which links change paths, and whether their tables are dense."""
    set_link_limits(monkeypatch, rng.choice([0, 1, 2, 3]))
    monkeypatch.setattr(transitions, "MAX_DENSE_ENTRIES", rng.choice([20, 500, 1 << 18]))


def random_system(rng, protocol, network, *kinds):
    """Return a system with some kinds of faults, and perhaps with one that strikes messages."""
    budgets = {}
    for kind in (*kinds, *rng.choice([[], ["losses"], ["duplicates"]])):
        budgets |= {kind: 1} | REPAIRED.get(kind, {})
    for kind in ("losses", "duplicates"):
        if kind in budgets and rng.random() < 0.2:
            budgets[kind] = at_most(1, "Ack")
    is_late = network is not Network.SET and ("premature" in kinds or rng.random() < 0.5)
    timeouts = "late" if is_late else "early"
    copies = None if network is Network.SET else rng.choice([None, 2])
    return System(protocol, Faults(**budgets), network=network, timeouts=timeouts, copies=copies)


def assert_same_search(reference, search):
    assert worlds_of(search) == list(reference.states)
    assert search.is_complete == reference.is_complete
    if reference.is_complete:
        assert evolve(search.statistics, seconds=0) == evolve(reference.statistics, seconds=0)
        assert_same_verdicts(reference, search)


def kernel_steps(expander, world):
    tables, model = expander.tables, expander.model
    numbers = tables.numbers_of(world)
    while True:
        try:
            model.sync()
            steps = expander.steps(model.layout.packed([numbers]))
            break
        except RowOverflowError:
            model.change_layout(model.wider())
    actions = [model.actions[move] for move in steps.moves]
    return list(zip(actions, map(tables.world, steps.rows), strict=True))


@seeds(1, 6)
@pytest.mark.parametrize("kind", UNTIMED_FAULTS)
@every_network
def test_each_state_of_a_run_has_the_same_steps_in_the_same_order(monkeypatch, network, kind, seed):
    if kind == "premature" and network is Network.SET:
        return  # its timeouts are early
    rng = random.Random(f"{network} {kind} {seed}")
    vary_tables(monkeypatch, rng)
    protocol = random_traffic(rng, messages=rng.choice([6, 12]), highest=rng.choice([2, 4]))
    if kind == "premature":
        protocol = evolve(protocol, retried=(1,))
    system = random_system(rng, protocol, network, kind, "losses", "duplicates")
    expander = Expander(ProtocolTables(system, TimeLimit()), looks_ahead=True)
    [world] = system.initial()
    for _ in range(12):
        steps = list(system.steps(world))
        assert kernel_steps(expander, world) == steps
        # Faults would soon use up their budgets, and deliveries empty the links.
        rare = [after for action, after in steps if action.envelope is None]
        if steps:
            world = rng.choice(rare if rare and rng.random() < 0.6 else [after for _, after in steps])
    assert has_long_link(expander.tables) == (network is not Network.SET)


@seeds(3, 60)
@every_network
def test_a_search_has_the_same_states_counts_and_verdicts(monkeypatch, network, seed):
    rng = random.Random(f"search {network} {seed}")
    vary_tables(monkeypatch, rng)
    kinds = [kind for kind in UNTIMED_FAULTS if kind != "premature"]
    protocol = random_traffic(rng, messages=4, highest=3)
    system = random_system(rng, protocol, network, *rng.sample(kinds, rng.choice([0, 1])))
    if rng.random() < 0.4:
        system = with_bound(system, Bound((("messages", rng.randint(3, 5)),)))
    if rng.random() < 0.3:
        system = system.replace(undeliverable_cap=UndeliverableCap())
    promises = protocol.promises()
    reference = Exploration(system, promises, limits=FEW).run()
    search = TableSearch(system, promises, limits=FEW, block=rng.choice([None, 1, 7])).run()
    assert_same_search(reference, search)


@tried(4, 150, case=cases(), question=questions, max_short_length=st.integers(0, 1))
def test_protocols_with_calls_variables_and_observers_are_searched_alike(case, question, max_short_length):
    promises = properties_for(case, question)
    with pytest.MonkeyPatch.context() as monkeypatch:
        set_link_limits(monkeypatch, max_short_length)
        reference = Exploration(case.system(), promises, limits=FEW).run()
        assume(reference.is_complete)
        assert_same_search(reference, TableSearch(case.system(), promises, limits=FEW).run())


@seeds(1, 20)
@every_network
def test_symmetry_leaves_one_state_of_each_orbit(monkeypatch, network, seed):
    rng = random.Random(f"symmetry {network} {seed}")
    vary_tables(monkeypatch, rng)
    set_link_limits(monkeypatch, rng.choice([0, 1]))
    protocol = evolve(random_traffic(rng, messages=2, highest=3, producers=("A", "B")), retried=())
    system = random_system(rng, protocol, network)
    reference = Exploration(system, limits=Limits(max_states=5_000)).run()
    search = TableSearch(system, symmetry=True).run()

    def orbit(world):
        parts = frozenset(zip(world.states, world.mailboxes, strict=True)), world.left
        return frozenset([parts, rename_nodes(parts, {"A": "B", "B": "A"})])

    assert reference.is_complete
    assert Counter(map(orbit, worlds_of(search))) == Counter(set(map(orbit, reference.states)))


@seeds(2, 40)
@pytest.mark.parametrize("network", [Network.BAG, Network.AT_LEAST_ONCE], ids=lambda network: network.value)
def test_removing_dead_messages_changes_no_verdict(monkeypatch, network, seed):
    rng = random.Random(f"dead {network} {seed}")
    vary_tables(monkeypatch, rng)
    producers, messages = rng.choice([(("A",), 5), (("A", "B"), 2)])
    protocol = evolve(random_traffic(rng, messages=messages, highest=3, producers=producers), retried=())
    assert compare(random_system(rng, protocol, network), protocol.promises(), rng)["compared"]


@seeds(1, 20)
@every_network
def test_the_scout_predicts_the_states_of_the_search(monkeypatch, network, seed):
    rng = random.Random(f"scout {network} {seed}")
    vary_tables(monkeypatch, rng)
    protocol = evolve(random_traffic(rng, messages=7, highest=3), retried=(1,), waiting=(2, 1, 1, 2))
    faults = Faults(losses=1, duplicates=1, crashes=1, restarts=1)
    system = System(protocol, faults, network=network, timeouts="early")
    search = TableSearch(system)
    search.tables.channel(1, 0)  # a new part would end the prediction
    search.begin()
    search._retry_with_wider_rows(search._sync_sources)
    predicted = Scout(search.tables, search.store, None).predict(0, 60, 100, table_search.MAX_BLOCK)
    worlds = [parts.world() for parts in search.tables.worlds_from(predicted)]
    assert worlds == list(Exploration(system, limits=Limits(max_states=60)).run().states)
    # The kernel continues on the entries and values that the scout has added.
    again = TableSearch(system, limits=Limits(max_states=150), known=search.worker).run()
    assert_same_search(Exploration(system, limits=Limits(max_states=150)).run(), again)
