"""The order in which ``timing`` tries the values of one unknown."""

from fractions import Fraction

import pytest

from everyway.proofs.timing.line import ENDLESS, START, End, cell_of, nearest_open


def between(low, high):
    return cell_of(
        (START if low is None else End(Fraction(low), False), End(Fraction(high), True) if high else ENDLESS)
    )


@pytest.mark.parametrize(
    ("broken", "kept", "value"),
    [
        ([], [], 100),
        ([between(None, 100)], [], 100.5),
        ([between(100, None)], [], 99.5),
        ([], [between(100, None)], 49.5),
        ([], [between(None, 100)], 199.5),
        ([between(None, 60)], [between(100, None)], 60.5),
        ([between(None, 100)], [between(100, None)], None),
    ],
)
def test_the_next_value_is_beside_a_violation_or_far_from_the_passes(broken, kept, value):
    assert nearest_open(broken, kept, Fraction(100)) == value
