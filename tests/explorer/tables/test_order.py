"""A beam search visits a sample of the states of each level, and all of them where there are no more."""

from __future__ import annotations

import pytest

from everyway import Protocol, System
from everyway.explorer.tables.search import TableSearch
from everyway.models.paxos import AcceptUnchecked, Paxos, agreement


def found_by(width: int, protocol: Protocol) -> TableSearch:
    return TableSearch(System(protocol), [agreement], width=width, stop_when_decided=True).run()


def test_wide_enough_it_is_the_whole_search() -> None:
    system = System(Paxos(proposers=1))
    whole, beam = TableSearch(system, [agreement]).run(), TableSearch(system, [agreement], width=10**6).run()
    assert beam.is_complete
    for name in ("states", "transitions", "ends", "depth"):
        assert getattr(beam.statistics, name) == getattr(whole.statistics, name)


def test_what_is_left_out_is_not_said_to_hold() -> None:
    search = found_by(5, Paxos(proposers=1))
    (verdict,) = search.verdicts()
    assert (search.is_complete, verdict.outcome.value) == (False, "unknown")
    assert verdict.why.endswith("states were left out")


@pytest.mark.slow
def test_a_mistake_shows_in_a_sample_the_same_each_time() -> None:
    found = [found_by(250, AcceptUnchecked()).found for _ in range(2)]
    assert found[0] == found[1] != {}
