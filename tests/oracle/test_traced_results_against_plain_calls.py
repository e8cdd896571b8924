"""Results from the tree of traced calls equal plain calls of the predicate, in every state. No audit runs here."""

from unittest import mock

import numpy as np
import pytest
from hypothesis import strategies as st
from testkit import questions as plain
from testkit import split_variables as split
from testkit import symmetric_promises as symmetric
from testkit.generated_systems import cases
from testkit.random_cases import tried
from testkit.symmetric_systems import symmetric_cases

from everyway import Limits, Node
from everyway.explorer.engines.tables import property_cache
from everyway.explorer.engines.tables.elements import splitter
from everyway.explorer.engines.tables.search import TableSearch
from everyway.invariants import PropertyKind
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.quantified import every


@pytest.fixture(autouse=True)
def trace_every_call(monkeypatch):
    monkeypatch.setattr(property_cache, "MANY_EVALUATIONS", 0)
    monkeypatch.setattr(property_cache, "EVALUATIONS_PER_TRACE", 1)
    monkeypatch.setattr("everyway.explorer.engines.tables.properties.MISSES_PER_PASS", 8)


@every(Node)
def remembers_its_disk(node):
    return node.disk == 0 or node.memory >= node.disk or "it has forgotten"


def assert_results_are_plain(system, properties, **options):
    search = TableSearch(system, properties, limits=Limits(max_states=120), block=7, **options).run()
    rows, steps, _ = search._steps(np.arange(search.store.count))
    worlds = [search.tables.world(row) for row in rows]
    transitions = [
        (worlds[at], search.tables.world(row), search.model.actions[move])
        for at, row, move in zip(steps.at, steps.rows, steps.moves, strict=True)
    ]
    cached = search.worker.property_tables
    for prop in properties_to_evaluate(properties):
        call = property_cache._result_function(prop)
        if prop.kind is PropertyKind.EVERY_STEP:
            assert cached.of_steps(prop, rows, steps).tolist() == [call(*step) for step in transitions], prop
        else:
            assert cached.of_states(prop, rows).tolist() == [call(world) for world in worlds], prop
    return search


@tried(8, 100, case=cases(), question=plain.questions)
def test_protocols(case, question):
    assert_results_are_plain(case.system(), [*plain.properties_for(case, question), remembers_its_disk])


@tried(4, 30, case=symmetric_cases(), goal=st.integers(1, 5))
def test_symmetric_protocols(case, goal):
    assert_results_are_plain(case.system(), symmetric.promises(case, goal), symmetry=True)


@tried(3, 20, seed=st.integers(0, 1_000), symmetry=st.booleans())
def test_split_variables(seed, symmetry):
    with mock.patch.multiple(splitter, MIN_VALUES=2, MIN_VALUES_PER_ELEMENT=0.01):
        search = assert_results_are_plain(split.drawn(seed), split.PROPERTIES, symmetry=symmetry)
    assert search.tables.encodings
