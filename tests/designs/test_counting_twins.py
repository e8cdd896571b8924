"""A counter that nobody reads changes no verdict on a finite design."""

import math

import pytest
from designs.design import DESIGNS, RIGHT
from testkit.unread_counters import ALLOWED_ANSWERS, compare_twins, with_counter

from everyway import assume, climb
from everyway.reports.frontier_verdict import describe_outcome

CASES = [
    (name, version)
    for name, design in DESIGNS.items()
    for version in (RIGHT, *design.breaks)
    if getattr(design.variables[version], "within_boundary", None) is None
    if not name.startswith("code_")  # their nodes wrap functions, and take no further field
    if "deadline(" not in design.model_source  # the twin compares whole nodes, which a deadline refuses
]
UNDECIDED = {("expiring_lock", RIGHT): [("client is done", "stall")]}
"""A timer is overdue only in a loop whose states repeat. The cycles that ignore a counter must have no way out."""


@pytest.mark.slow
@pytest.mark.sampled(4)
@pytest.mark.parametrize(("name", "version"), CASES)
def test_a_design_with_a_counter_gets_the_verdicts_of_its_finite_twin(name, version):
    design = DESIGNS[name]
    model = design.variables[version]()
    counting, counter = with_counter(model)
    answers = list(compare_twins(model, counting, design.variables["promises"], design.faults, counter))
    assert answers
    wrong = [(promise, answer) for promise, holds, answer in answers if answer not in ALLOWED_ANSWERS[holds]]
    assert wrong == UNDECIDED.get((name, version), [])


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("version", "ending"),
    [
        (
            RIGHT,
            'Undecided: "client is done" stalls without faults, '
            "in a loop in which timeout expire of table never fires",
        ),
        ("NeverExpires", 'Probable bug: "client is done" stalls without faults'),
    ],
)
def test_a_stall_that_no_clock_allows_is_no_probable_bug(version, ending):
    design = DESIGNS["expiring_lock"]
    counting, _ = with_counter(design.variables[version]())
    type(counting).assumes = (assume(losses=0, duplicates=0, crashes=0, partitions=0),)
    found = climb(counting, design.variables["promises"], quick=True, within=math.inf, max_work=1, workers=1)
    assert describe_outcome(found).startswith(ending)
