"""The changes of a plain transition system never show an index as a bare number."""

from collections import namedtuple

import pytest
from attrs import frozen
from testkit.causes import counterexample

from everyway import Map, always

Jugs = namedtuple("Jugs", "small big")


@frozen
class OneStep:
    before: object
    after: object

    def initial(self):
        return [self.before]

    def steps(self, state):
        yield "pour", self.after


@pytest.mark.parametrize(
    ("before", "after", "edits"),
    [
        ((0, 5), (3, 2), ["(0, 5) → (3, 2)"]),
        ((0, 5), (0,), ["(0, 5) → (0,)"]),
        ((0, 5), "done", ["(0, 5) → done"]),
        ("idle", (0, 5), ["idle → (0, 5)"]),
        ((0,) * 10, (0,) * 9 + (1,), ["state[9] 0 → 1"]),
        (Jugs(0, 5), Jugs(3, 2), ["small 0 → 3", "big 5 → 2"]),
        (Map({1: 0}), Map({1: 5}), ["state[1] 0 → 5"]),
    ],
)
def test_changes(before, after, edits):
    trace = counterexample(OneStep(before, after), always(lambda state: state == before, name="stays"))
    assert list(trace.steps[0].edits) == edits
