"""Symmetry reduction calls the model once for each distinct renamed call, so no more often than a search without it."""

from collections import Counter
from itertools import product

import pytest

from everyway import Shared, System, action, each
from everyway.explorer.engines.tables.search import TableSearch
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.recording import Recorder
from everyway.language.shared import ActionRunner
from everyway.models.paxos import Paxos
from everyway.models.raft import Raft
from everyway.models.two_phase_commit import TwoPhaseCommit

MODELS = [
    Raft(servers=3, terms=1, entries=1),
    Paxos(acceptors=3, proposers=1),
    TwoPhaseCommit(participants=3),
    pytest.param(Raft(servers=4, terms=2, entries=0), marks=pytest.mark.slow),
    pytest.param(Raft(servers=5, terms=1, entries=0), marks=pytest.mark.slow),
]


class Lock(Shared):
    def variables(self):
        return {"waits": each("pqr", False), "holder": None}

    def interchangeable(self):
        return ["pqr"]

    @action(who=list("pqr"))
    def step(self, now, who):
        if now.holder == who:
            now.holder = None
        elif not now.waits[who]:
            now.waits[who] = True
        elif now.holder is None:
            now.holder, now.waits[who] = who, False


def count_calls(monkeypatch, model, *, symmetry) -> Counter:
    """Count the states, and the calls of handlers, observers and safety properties."""
    counts = Counter()

    def counting(function):
        def counted(*arguments, **options):
            counts[function.__name__] += 1
            return function(*arguments, **options)

        return counted

    safety = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.EVERY_STEP)
    promises = [promise for promise in model.promises() if promise.kind in safety]
    with monkeypatch.context() as patch:
        patch.setattr(System, "observed", counting(System.observed))
        patch.setattr(Recorder, "ask", counting(Recorder.ask))
        search = TableSearch(system := System(model), promises, symmetry=symmetry)
        # With symmetry, a new channel clears the cached results of the properties that read messages.
        for ends in product(range(len(system.roster.names)), repeat=2):
            search.tables.channel(*ends)
        search.run()
    assert search.is_complete
    assert not (symmetry and search.symmetry.sample)
    return counts + Counter(handlers=system.handler_calls, states=search.statistics.states)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("model", MODELS)
def test_the_model_is_called_no_more_often_than_without_symmetry(monkeypatch, model):
    reduced, whole = (count_calls(monkeypatch, model, symmetry=symmetry) for symmetry in (True, False))
    assert reduced["states"] < whole["states"]
    assert (reduced["handlers"], reduced["observed"]) == (whole["handlers"], whole["observed"])
    assert 0 < reduced["ask"] <= whole["ask"]


def test_an_action_on_shared_variables_is_called_no_more_often_than_without_symmetry(monkeypatch):
    calls, run = [], ActionRunner.outcomes
    monkeypatch.setattr(ActionRunner, "outcomes", lambda *arguments: calls.append(None) or run(*arguments))
    counts = []
    for symmetry in (True, False):
        calls.clear()
        counts.append((TableSearch(Lock(), symmetry=symmetry).run().statistics.states, len(calls)))
    (reduced_states, reduced_calls), (states, all_calls) = counts
    assert (reduced_states, states) == (7, 20)
    assert 0 < reduced_calls <= all_calls
