"""Asserts that the table engine, in every configuration, agrees with the reference explorer."""

from everyway.explorer import Exploration
from everyway.explorer.engines.tables.search import TableSearch

WAYS = [
    {},
    {"block": 1},
    {"block": 5},
]
"""The configurations of the table engine."""


def assert_agree(make, properties=(), limits=None) -> Exploration:
    """Assert that every configuration of the table engine agrees with the reference; return the reference's search.

    Each search gets its own system, so that they share no cached results.
    """
    system = make()
    reference = Exploration(system, properties, limits=limits).run()
    asked = system.handler_calls
    reference.statistics.seconds = 0
    for way in WAYS:
        system = make()
        tables = TableSearch(system, properties, limits=limits, **way).run()
        assert (way, system.handler_calls) == (way, asked)
        tables.statistics.seconds = 0
        assert (way, tables.statistics) == (way, reference.statistics)
        assert tables.is_complete == reference.is_complete
        for number in {0, len(reference.states) // 2, len(reference.states) - 1}:
            assert tables.path_to(number) == reference.path_to(number)
        assert_same_verdicts(reference, tables)
    return reference


def assert_same_verdicts(reference, tables) -> None:
    for expected, verdict in zip(reference.verdicts(), tables.verdicts(), strict=True):
        assert verdict.property is expected.property
        assert (verdict.outcome, verdict.why) == (expected.outcome, expected.why)
        assert (verdict.path, verdict.broken) == (expected.path, expected.broken)
        assert verdict.is_shortest == expected.is_shortest
        assert set(verdict.trapped) == set(expected.trapped)
