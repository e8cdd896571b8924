"""The caches of the reference semantics change no step, however often they are cleared."""

import pytest

from everyway import Faults, System
from everyway.explorer.search import StateSearch
from everyway.language.semantics import mailbox_cache, node_steps
from everyway.models.two_phase_commit import TwoPhaseCommit


def graph_of(network):
    system = System(TwoPhaseCommit(participants=1), Faults(crashes=1, restarts=1, losses=1), network=network)
    search = StateSearch(lambda world: list(system.steps(world)))
    search.run(system.initial(), "bfs")
    return [(world, list(system.steps(world))) for world in search.states]


@pytest.mark.parametrize("network", ["bag", "set", "fifo"])
def test_the_steps_do_not_depend_on_the_size_of_the_caches(network, monkeypatch):
    cached = graph_of(network)
    monkeypatch.setattr(mailbox_cache, "MAX_CACHED_MAILBOXES", 1)
    monkeypatch.setattr(node_steps, "MAX_CACHED_STATES", 1)
    assert graph_of(network) == cached
