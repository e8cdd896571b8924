"""A doubt that the automatic search prints leaves it undecided, as it does a single check under those faults."""

import pytest
from testkit.automata import Automata, automata, in_phase

from everyway import Outcome, assume, eventually
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.frontier import Combination, Frontier, Standing
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.verdict import Waits

MOVES = eventually(in_phase("A", 1), name="moves")


@pytest.mark.parametrize(
    ("crashes", "assumes", "expected"),
    [
        (2, (), Outcome.UNKNOWN),
        (ANY, (), Outcome.UNKNOWN),
        (2, (assume(crashes=2),), Outcome.UNKNOWN),
        (2, (assume(crashes=1),), Outcome.HOLDS),
    ],
)
def test_a_doubt_withholds_the_pass_unless_its_faults_are_assumed_away(
    monkeypatch, crashes, assumes, expected
):
    monkeypatch.setattr(Automata, "assumes", assumes)
    doubt = Combination({"crashes": crashes}), "the model raises an error beyond the bound"
    standing = Standing(
        MOVES, Outcome.HOLDS, breaks=(), survived=(), any_of=(0, ()), doubts=(doubt,), waits=Waits.UNFOLLOWED
    )
    check = Check.of(automata([(0, "choice", 1)]), MOVES)
    found = Frontier(
        check,
        (standing,),
        checks=1,
        states=2,
        seconds=0,
        is_done=True,
        is_interrupted=False,
        kinds=(),
        grown={},
    )
    assert found.with_open_promises().outcome is expected
