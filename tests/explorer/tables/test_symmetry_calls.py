"""Symmetry reduction calls the model once for each distinct renamed call, so no more often than a search without it."""

from collections import Counter

import pytest

from everyway import System
from everyway.explorer.recording import Recorder
from everyway.explorer.tables.search import TableSearch
from everyway.invariants.property import PropertyKind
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
        search = TableSearch(system := System(model), promises, symmetry=symmetry).run()
    assert search.is_complete
    assert not (symmetry and search.symmetry.sample)
    return counts + Counter(handlers=system.handler_calls, states=search.statistics.states)


@pytest.mark.parametrize("model", MODELS)
def test_the_model_is_called_no_more_often_than_without_symmetry(monkeypatch, model):
    reduced, whole = (count_calls(monkeypatch, model, symmetry=symmetry) for symmetry in (True, False))
    assert reduced["states"] < whole["states"]
    assert (reduced["handlers"], reduced["observed"]) == (whole["handlers"], whole["observed"])
    assert 0 < reduced["ask"] <= whole["ask"]
