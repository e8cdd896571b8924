"""The novelty search finds deep violations, reproducibly, and only within the protocol's assumptions."""

import pytest
from attrs import evolve

from everyway import Faults, System
from everyway.explorer.frontier.axes import axes_of
from everyway.explorer.frontier.configurations import ConfigurationSpace
from everyway.explorer.novelty.bounds import choose_bounds
from everyway.explorer.novelty.schedule import STRATEGIES
from everyway.explorer.novelty.search import NoveltySearch
from everyway.explorer.novelty.strategy import Strategy
from everyway.explorer.tables.search import TableSearch
from everyway.models.paxos import AdoptLowest, Paxos
from everyway.models.raft import CountingServer, Raft
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit


class Figure8(Raft):
    server_class = CountingServer


def search(system, strategy=STRATEGIES[0], **options):
    return NoveltySearch(system, list(system.protocol.promises()), strategy, **options)


@pytest.mark.slow
def test_figure_8_is_found_without_narrowing_parameters():
    system = System(Figure8(terms=4))
    sample = search(system).advance(3.2).sample
    prop = next(one for one in system.protocol.promises() if one.name == sample.property_name)
    assert prop.name == "leader completeness"
    assert prop.judge(sample.replay(system.again(), prop)[-1].state) is not None


def test_the_result_depends_neither_on_slices_nor_on_shared_tables():
    system = System(AdoptLowest(proposers=3, learners=0))
    whole = search(system, seed=1).advance(5)
    other = search(system.again(), seed=2).advance(5)
    sliced = search(other.worker.tables.system, seed=1, known=other.worker)
    while sliced.sample is None and not sliced.is_exhausted:
        sliced.advance(0.01)
    assert whole.sample is not None
    assert (sliced.sample, sliced.expanded, sliced.work) == (whole.sample, whole.expanded, whole.work)


@pytest.mark.parametrize("network", ["bag", "fifo"])
def test_without_skipping_it_visits_every_state(network):
    system = System(TwoPhaseCommit(participants=1), Faults(crashes=1, partitions=1), network=network)
    found = search(system, Strategy()).advance(100)
    assert (found.sample, found.is_exhausted) == (None, True)
    assert found.expanded == TableSearch(system.again()).run().store.count


@pytest.mark.parametrize("model", [ThreePhaseCommit(), Paxos()])
def test_every_choice_of_bounds_is_within_the_assumptions(model):
    system = System(model)
    axes, names = axes_of(system), [prop.name for prop in model.promises()]
    space, shares = ConfigurationSpace(model, axes, system.faults), choose_bounds(system, axes, names)
    assert len(shares) > 5
    for bounds in shares:
        evolve(model, **space.subject(bounds.levels)[0])
        assert all(space.is_within_assumptions(name, bounds.levels) for name in bounds.properties)
