"""Long runs are folded, but the steps that led to the violation stay visible."""

import pytest
from attrs import evolve
from sample_traces import crowd, three_phase_commit
from testkit.terminal_text import to_text

from everyway.counterexamples.drawing.layout import lay_out
from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.runs.folding import MAX_ROWS, folds
from everyway.counterexamples.terminal import Caption, TerminalDiagram
from everyway.counterexamples.trace import Cause, Fate


def test_short_runs_do_not_fold():
    assert folds(three_phase_commit()) == ()
    assert folds(crowd(5, MAX_ROWS, 1)) == ()


def test_steps_to_blame_never_fold():
    trace = crowd(nodes=6, steps=200, seed=3)
    blame = tuple(Cause(number, trace.steps[number - 1].node or "") for number in range(7, 200, 9))
    folded = {number for fold in folds(evolve(trace, blame=blame)) for number in fold}
    assert folded
    assert not folded & {cause.step for cause in blame}


def test_a_lost_message_never_folds():
    trace = crowd(nodes=6, steps=200, seed=3)
    lost = {message.lost_by for message in trace.messages if message.fate is Fate.LOST}
    folded = {number for fold in folds(trace) for number in fold}
    assert (bool(lost), bool(folded), lost & folded) == (True, True, set())


def test_two_steps_with_an_effect_do_not_fold():
    trace = three_phase_commit()
    assert folds(evolve(trace, unrelated=frozenset({2, 3}))) == ()
    assert folds(evolve(trace, unrelated=frozenset({2, 3, 4}))) == (range(2, 5),)


@pytest.mark.parametrize("is_verbose", [False, True])
def test_a_verbose_report_folds_nothing(is_verbose):
    diagram = TerminalDiagram(
        crowd(nodes=3, steps=150, seed=1), 200, caption=Caption("", is_verbose=is_verbose)
    )
    assert (" steps ──" in diagram.as_text()) is not is_verbose


@pytest.mark.parametrize("seed", range(6))
def test_messages_that_start_or_end_in_a_fold_can_be_drawn(seed):
    trace = crowd(nodes=2 + seed, steps=150, seed=seed)
    assert " steps<" in to_svg(trace)
    assert " steps ──" in to_text(trace, 200)


def test_a_folded_run_has_a_row_for_each_fold():
    layout = lay_out(crowd(nodes=6, steps=200, seed=3))
    shown = list(layout.shown())
    losses = [message for message in layout.trace.messages if message.fate in (Fate.LOST, Fate.CUT_OFF)]
    assert len(shown) <= MAX_ROWS + 2 * len(losses)
    assert [layout.rows[one[0] if isinstance(one, range) else one.number] for one in shown] == list(
        range(1, len(shown) + 1)
    )
    assert sum(len(one) if isinstance(one, range) else 1 for one in shown) == 200
