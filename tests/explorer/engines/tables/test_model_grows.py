"""Rows of several words, and rows that become wider in the middle of a search."""

import pytest
from testkit.agreement import assert_agree
from testkit.counters import Counters

from everyway import (
    Limits,
    System,
    always,
    never,
)
from everyway.explorer.engines.tables.search import TableSearch
from everyway.models.paxos_commit import PaxosCommit


@pytest.mark.slow
def test_rows_of_more_than_one_word():
    properties = [
        never(lambda world: world["N39"].count == 2, name="two"),
        always(lambda world: world["N00"].count < 1 or world["N39"].count < 1, name="not both"),
    ]
    many = 40
    limits = Limits(max_depth=2)
    reference = assert_agree(lambda: System(Counters(many)), properties, limits)
    assert reference.statistics.states == 1 + many + many * (many + 1) // 2
    tables = TableSearch(System(Counters(many)), limits=limits).run()
    assert tables.model.layout.words > 1


def test_a_search_that_reuses_tables_keeps_their_layout():
    first = TableSearch(System(PaxosCommit()), limits=Limits(max_states=300)).run()
    assert first.model.layout.words > 1
    more = Limits(max_states=5_000)
    second = TableSearch(first.system, limits=more, known=first.worker).run()
    alone = TableSearch(System(PaxosCommit()), limits=more).run()
    assert second.statistics.transitions == alone.statistics.transitions
