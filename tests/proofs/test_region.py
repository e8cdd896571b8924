"""Timing regions: their formulas, and agreement with the timed search at points inside and outside."""

from fractions import Fraction
from typing import Any

import pytest

from everyway import Faults, Outcome, System, at_most
from everyway.explorer.engines.timed.search import TimedSearch
from everyway.invariants.atomic_commit import agreement
from everyway.language.time.timing import Timing
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.proofs.timing.boundary import borders
from everyway.proofs.timing.inequality import Cell, Inequality, format_inequality
from everyway.proofs.timing.parameters import Parameters, parameters_of
from everyway.proofs.timing.region import Region, region

VARIANTS = ThreePhaseCommit.variants()
FREE = Timing(timeouts={"coordinator": "any"})


def found(
    variant: str, given: Timing, faults: Faults | None = None, *, limit: int = 100, **parameters: Any
) -> tuple[System, Region]:
    system = System(VARIANTS[variant](**parameters), faults or Faults(), timeouts="early")
    is_unknown = given.delay.takes.is_any
    unknown = parameters_of(system, given, is_delay_unknown=is_unknown)
    return system, region(system, agreement, unknown, max_decisions=limit)


def words(parameters: Parameters, cell: Cell) -> set[str]:
    return {
        format_inequality(one, parameters.terms, tuple(reversed(parameters.waits)), parameters.unit)
        for one in cell
    }


def broken(one: Region) -> list[set[str]]:
    assert one.is_complete
    return [words(one.parameters, cell) for cell in one.broken]


@pytest.mark.slow
def test_three_phase_commit_is_safe_if_participants_wait_for_a_late_no_vote() -> None:
    system, one = found("as-noted", FREE)
    assert broken(one) == [{"participant ≤ 3·dmax - dmin"}]
    assert [words(one.parameters, cell) for cell in one.kept] == [{"participant > 3·dmax - dmin"}]
    (side,) = borders(system, agreement, one)
    assert side.is_confirmed
    assert (str(side.broken_at), str(side.kept_at)) == (
        "delay 1..2 ms, timeout of participant 5 ms, timeout of coordinator any time",
        "delay 1..2 ms, timeout of participant 6 ms, timeout of coordinator any time",
    )


@pytest.mark.slow
def test_clock_drift_scales_the_timeout() -> None:
    _, one = found("as-noted", Timing(timeouts={"coordinator": "any"}, drift="10%"))
    assert broken(one) == [{"0.9·participant ≤ 3·dmax - dmin"}]


@pytest.mark.slow
def test_with_one_lost_message_no_timeout_is_long_enough() -> None:
    _, one = found("as-noted", FREE, Faults(losses=1))
    assert broken(one) == [set()]
    assert one.kept == ()


@pytest.mark.slow
def test_with_one_crash_no_timeout_is_long_enough_either() -> None:
    # Shorter timeouts abort the transaction before any participant is ready.
    _, one = found("binding", FREE, Faults(crashes=at_most(1, "C")))
    assert broken(one) == [{"participant ≥ 2·dmin"}]


@pytest.mark.slow
def test_a_region_agrees_with_the_timed_search_on_both_sides_of_each_border() -> None:
    system, one = found("as-noted", Timing("1..3ms"))
    assert broken(one) == [{"participant ≤ 8 ms", "participant ≤ coordinator + 2 ms", "coordinator ≥ 2 ms"}]
    for participant, coordinator in [(8, 9), (9, 9), (6, 4), (7, 4), (1, 2), (1, 1)]:
        at = {"participant": participant, "coordinator": coordinator, "1 ms": 1}
        point = [Fraction(at[name]) for name in one.parameters.names]
        is_broken = any(all(each.holds(point) for each in cell) for cell in one.broken)
        is_kept = any(all(each.holds(point) for each in cell) for cell in one.kept)
        assert is_broken is not is_kept
        search = TimedSearch(system, one.parameters.timing(point), [agreement], stop_when_decided=True).run()
        assert (search.verdicts()[0].outcome is Outcome.VIOLATED) is is_broken, at


@pytest.mark.slow
def test_a_limit_leaves_something_unknown() -> None:
    _, one = found("as-noted", FREE, limit=2)
    assert not one.is_complete
    assert one.stopped == "stopped after 2 decisions"
    assert one.unknown is not None
    for cell in (*one.broken, *one.kept):
        assert not all(each.holds(one.unknown) for each in cell)


@pytest.mark.parametrize(
    ("row", "is_strict", "expected"),
    [
        ((-3, -2, 1), False, "T ≤ 3·dmax - dmin"),
        ((3, 2, -1), True, "T > 3·dmax - dmin"),
        ((0, 2, -1), False, "T ≥ 2·dmin"),
        ((-300, -200, 99), False, "0.99·T ≤ 3·dmax - dmin"),
        ((1, 0, 0), True, "dmax < dmin"),
        ((0, 0, 1), False, "T ≤ 0"),
    ],
)
def test_inequalities_are_written_in_terms_of_dmax_and_dmin(
    row: tuple[int, ...], is_strict: bool, expected: str
) -> None:
    terms = {"T": (0, 0, 1), "dmax": (1, 1, 0), "dmin": (0, 1, 0)}
    assert format_inequality(Inequality(row, is_strict), terms, ("T",)) == expected
