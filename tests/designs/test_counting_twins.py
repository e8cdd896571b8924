"""A counter that nobody reads changes no verdict on a finite design."""

import pytest
from designs.design import DESIGNS, RIGHT
from testkit.unread_counters import ALLOWED_ANSWERS, compare_twins, with_counter

CASES = [
    (name, version)
    for name, design in DESIGNS.items()
    for version in (RIGHT, *design.breaks)
    if getattr(design.variables[version], "within_boundary", None) is None
]


@pytest.mark.slow
@pytest.mark.sampled(4)
@pytest.mark.parametrize(("name", "version"), CASES)
def test_a_design_with_a_counter_gets_the_verdicts_of_its_finite_twin(name, version):
    design = DESIGNS[name]
    model = design.variables[version]()
    counting, counter = with_counter(model)
    answers = list(compare_twins(model, counting, design.variables["promises"], design.faults, counter))
    assert answers
    assert [
        (promise, answer) for promise, holds, answer in answers if answer not in ALLOWED_ANSWERS[holds]
    ] == []
