"""A result that release 0.10 has pickled gets the defaults of the newer fields."""

import pytest

from everyway import Outcome, Verdict, always, check
from everyway.explorer.control.statistics import Statistics
from everyway.language.finding import Finding
from everyway.models.two_phase_commit import TwoPhaseCommit


def verdict():
    return Verdict(always(lambda world: True, name="true"), Outcome.HOLDS, rests_on_boundary=True)


def trace():
    report = check(TwoPhaseCommit(2), always(lambda world: False, name="false"), crashes=0)
    return report.trace(report["false"])


@pytest.mark.parametrize(
    ("make", "new_fields"),
    [
        (verdict, {"waits", "followed_to", "early_heal", "undecided_by"}),
        (Statistics, {"is_capped", "is_lookahead_cut"}),
        (trace, {"is_warning", "round", "starves_timer", "setbacks", "missing_step"}),
        (lambda: Finding("early-heal", "it heals"), {"summary"}),
    ],
)
def test_missing_fields_get_their_defaults(make, new_fields):
    result = make()
    loaded = object.__new__(type(result))
    loaded.__setstate__({name: one for name, one in result.__getstate__().items() if name not in new_fields})
    assert loaded.__getstate__() == result.__getstate__()
