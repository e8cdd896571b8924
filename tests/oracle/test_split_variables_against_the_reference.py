"""Sets and maps that are tracked by element give the same states, steps and verdicts as the reference explorer."""

from itertools import pairwise, permutations
from unittest import mock

import pytest
from attrs import evolve
from testkit.random_cases import CAMPAIGN
from testkit.split_variables import (
    GROWING,
    MORE_RULES,
    PEERS,
    PROPERTIES,
    RULES,
    RULES_ON_MAPS_OF_SETS,
    Mixed,
    Note,
    climb,
    drawn,
    nest,
    note,
    ping,
    pong,
    post,
    tuples,
)

from everyway import Limits
from everyway.explorer import Check, Exploration, explore
from everyway.explorer.engines.tables.elements import splitter
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.renaming import rename_nodes
from everyway.support.errors import ModelError


@pytest.fixture(autouse=True)
def _split_early():
    with mock.patch.multiple(splitter, MIN_VALUES=2, MIN_VALUES_PER_ELEMENT=0.1):
        yield


def summary(search):
    statistics = evolve(search.statistics, seconds=0)
    return statistics, [(v.outcome, v.why, v.path, len(v.trapped)) for v in search.verdicts()]


def assert_same_as_the_reference(model, properties=PROPERTIES, max_states=250):
    limits = Limits(max_states=max_states)
    reference = Exploration(model, properties, limits=limits).run()
    tables = TableSearch(model, properties, limits=limits).run()
    assert tables.tables.encodings
    assert [tables.world(number) for number in range(tables.store.count)] == list(reference.states)
    if reference.is_complete:
        assert summary(tables) == summary(reference)
    return tables


@pytest.mark.parametrize("rule", RULES + MORE_RULES, ids=lambda rule: rule.__name__)
def test_each_operation(rule):
    assert_same_as_the_reference(Mixed((rule, *GROWING)), PROPERTIES[:3])


@pytest.mark.parametrize("rule", RULES_ON_MAPS_OF_SETS[1:], ids=lambda rule: rule.__name__)
def test_each_operation_on_a_map_of_sets(rule):
    tables = assert_same_as_the_reference(Mixed((rule, post, climb)), PROPERTIES[2:4])
    assert any(element == (PEERS[0], 1, None) for _, element in tables.tables.variables.origins.values())


SEEDS = [*range(3), *(pytest.param(seed, marks=CAMPAIGN) for seed in range(3, 15))]


@pytest.mark.parametrize("seed", SEEDS)
def test_random_combinations(seed):
    assert_same_as_the_reference(drawn(seed), max_states=1000)


@pytest.mark.parametrize("seed", SEEDS)
def test_with_symmetry_the_states_are_the_orbits(seed):
    model, limits = drawn(seed), Limits(max_depth=5 if seed % 4 == 2 else 6)
    reference = Exploration(model, PROPERTIES, limits=limits).run()
    tables = TableSearch(model, PROPERTIES, limits=limits, symmetry=True).run()

    def orbit(state):
        cells = [(cell, state._cells[at]) for at, cell in enumerate(state._layout.cells)]
        orders = (dict(zip(PEERS, order, strict=True)) for order in permutations(PEERS))
        return frozenset(rename_nodes(frozenset(cells), names) for names in orders)

    assert tables.tables.encodings
    assert tables.statistics.states == len(set(map(orbit, reference.states)))
    for ours, theirs in zip(tables.verdicts(), reference.verdicts(), strict=True):
        assert (ours.outcome, ours.length) == (theirs.outcome, theirs.length)
        assert all((b.action, b.state) in model.steps(a.state) for a, b in pairwise(ours.path or ()))


def test_an_action_that_favours_one_name_disables_symmetry():
    def favour(now, who):
        if len(now.msgs) == 4 and Note("A", 1) in now.msgs:
            now.box[who] |= {1}

    model = Mixed((ping, note, climb, favour))
    found = explore(Check(model, PROPERTIES[:1]))
    assert "does something else when" in found.statistics.asymmetry
    assert found.statistics.states == Exploration(model, ()).run().statistics.states


def test_equal_elements_that_differ_stay_apart():
    def add(now, who):
        now.msgs |= {("level", True), "bool"} if who == "A" else set()

    def replace(now, who):
        if "bool" not in now.msgs and len(tuples(now, "ping")) == 2:
            now.spare = frozenset(type(m[1]).__name__ for m in tuples(now, "level"))

    def add_number(now, who):
        if len(tuples(now, "ping")) == 2:
            now.msgs = now.msgs - {("level", 1), "bool"} | {("level", 1)}

    def remove_first(now, who):
        now.msgs -= {("level", 1)}
        add(now, who)

    tables = assert_same_as_the_reference(Mixed((ping, remove_first, add_number, replace)), PROPERTIES[:1])
    assert frozenset({"int"}) in {tables.world(number).spare for number in range(tables.store.count)}


def test_an_error_is_reported_as_by_the_reference():
    def fail(now, who):
        if len(now.msgs) > 3:
            [m for m in now.msgs if m.level]

    errors = []
    for engine in (Exploration, TableSearch):
        with pytest.raises(ModelError, match="AttributeError") as error:
            engine(Mixed((ping, note, fail))).run()
        errors.append(str(error.value))
    assert errors[0] == errors[1]


def test_variables_are_merged_again_if_splitting_does_not_pay():
    with mock.patch.multiple(splitter, MIN_QUERIES=50, MAX_QUERY_GROWTH=0):
        tables = assert_same_as_the_reference(Mixed((ping, note, climb, nest)), max_states=1000)
    assert not tables.tables.variables.elements


@pytest.mark.parametrize("symmetry", [False, True])
def test_a_split_search_resumes_from_its_checkpoint(tmp_path, symmetry):
    check = Check(Mixed((ping, note, climb, pong)), PROPERTIES, symmetry=symmetry)
    stopped = explore(evolve(check, limits=Limits(max_states=60)), checkpoints=tmp_path)
    resumed = explore(check, checkpoints=tmp_path, resumes=True)
    assert stopped.tables.encodings
    assert not resumed.statistics.checkpoint_error
    assert summary(resumed) == summary(explore(check))
