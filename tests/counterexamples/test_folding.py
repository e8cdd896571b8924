"""Long runs are folded, but the steps that led to the violation stay visible."""

import pytest
from attrs import evolve
from sample_traces import crowd, three_phase_commit

from everyway.counterexamples.drawing.layout import lay_out
from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.runs.folding import MAX_ROWS, folds
from everyway.counterexamples.terminal import to_text
from everyway.counterexamples.trace import Cause


def test_short_runs_do_not_fold():
    assert folds(three_phase_commit()) == ()
    assert folds(crowd(5, MAX_ROWS, 1)) == ()


def test_steps_to_blame_never_fold():
    trace = crowd(nodes=6, steps=200, seed=3)
    blame = tuple(Cause(number, trace.steps[number - 1].node or "") for number in range(7, 200, 9))
    folded = {number for fold in folds(evolve(trace, blame=blame)) for number in fold}
    assert folded
    assert not folded & {cause.step for cause in blame}


@pytest.mark.parametrize("seed", range(6))
def test_messages_that_start_or_end_in_a_fold_can_be_drawn(seed):
    trace = crowd(nodes=2 + seed, steps=150, seed=seed)
    assert " steps<" in to_svg(trace)
    assert " steps ──" in to_text(trace, 200)


def test_a_folded_run_has_a_row_for_each_fold():
    layout = lay_out(crowd(nodes=6, steps=200, seed=3))
    shown = list(layout.shown())
    assert len(shown) <= MAX_ROWS
    assert [layout.rows[one[0] if isinstance(one, range) else one.number] for one in shown] == list(
        range(1, len(shown) + 1)
    )
    assert sum(len(one) if isinstance(one, range) else 1 for one in shown) == 200
