"""A beam search visits a sample of each level, or the whole level if it fits into the beam."""

import pytest

from everyway import Protocol, System
from everyway.explorer.engines.tables.search import TableSearch
from everyway.models.paxos import AcceptUnchecked, Paxos, agreement


def found_by(width: int, protocol: Protocol) -> TableSearch:
    return TableSearch(System(protocol), [agreement], width=width, stop_when_decided=True).run()


def test_a_wide_enough_beam_is_a_complete_search() -> None:
    system = System(Paxos(proposers=1))
    whole, beam = TableSearch(system, [agreement]).run(), TableSearch(system, [agreement], width=10**6).run()
    assert beam.is_complete
    for name in ("states", "transitions", "ends", "depth"):
        assert getattr(beam.statistics, name) == getattr(whole.statistics, name)


def test_nothing_is_reported_to_hold_if_states_were_dropped() -> None:
    search = found_by(5, Paxos(proposers=1))
    (verdict,) = search.verdicts()
    assert (search.is_complete, verdict.outcome.value) == (False, "unknown")
    assert verdict.why.endswith("states were left out")


@pytest.mark.slow
def test_a_beam_finds_a_bug_reproducibly() -> None:
    found = [found_by(250, AcceptUnchecked()).found for _ in range(2)]
    assert found[0] == found[1] != {}
