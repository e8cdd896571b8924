"""The terminal output for models that are written as a newcomer would: many fields, long names, no labels.

``python tests/counterexamples/test_outside_models.py`` regenerates the snapshots beside the models.
"""

import importlib
import re
from functools import cache
from pathlib import Path

import pytest
from testkit.one_search import one_search
from testkit.outside_cases import CASES
from testkit.terminal_text import to_text

from everyway.counterexamples.drawing.layout import lay_out
from everyway.counterexamples.explaining.explanation import causes_and_writes

FOLDER = Path(__file__).with_name("outside_models")


@cache
def counterexample(name):
    model, faults, *_ = CASES[name]
    report = one_search(
        getattr(importlib.import_module(f"outside_models.{name}"), model)(), deadlock=False, **faults
    )
    return report.trace(report.shown())


@pytest.mark.parametrize("name", CASES)
def test_the_terminal_output_is_the_snapshot(name):
    assert to_text(counterexample(name), 80) == (FOLDER / f"{name}.txt").read_text(encoding="utf-8")


@pytest.mark.parametrize("name", CASES)
def test_the_causes_are_the_steps_that_a_person_would_name(name):
    trace, (_, _, steps, change) = counterexample(name), CASES[name]
    assert [number for number, _ in causes_and_writes(trace)[0]] == steps
    assert any(change in step.edits for step in trace.steps if step.number not in trace.unrelated)
    if steps:
        assert any(change in trace.blamed_edits(number) for number in trace.blamed)


@pytest.mark.parametrize("name", CASES)
@pytest.mark.parametrize("width", [50, 80, 140])
def test_no_change_is_cut_off_in_any_width(name, width):
    trace = counterexample(name)
    text = to_text(trace, width)
    assert max(map(len, text.splitlines())) <= width
    bare = re.sub(r"[\s┃┊│]", "", text)
    assert [one for step in trace.steps for one in step.edits if one.replace(" ", "") not in bare] == []


@pytest.mark.parametrize("name", CASES)
def test_no_change_is_cut_off_in_the_picture(name):
    layout = lay_out(counterexample(name))
    for step, lines in zip(layout.trace.steps, layout.changes[1:] or layout.writes, strict=True):
        assert [one for one in step.edits if one not in " ".join(lines)] == []


if __name__ == "__main__":
    for case in CASES:
        (FOLDER / f"{case}.txt").write_text(to_text(counterexample(case), 80), encoding="utf-8")
