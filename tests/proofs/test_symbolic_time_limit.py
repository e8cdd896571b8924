"""Symbolic checking ends at its time limit, also outside the solver."""

import pytest

from everyway import Outcome, System
from everyway.models.gray_lamport import TwoPhase
from everyway.proofs.symbolic.deciding import decide


@pytest.mark.slow
@pytest.mark.parametrize("stage", ["automata.Automata.grow", "automata.Automata.close", "induction._walks"])
def test_a_stage_that_does_not_end_is_aborted(stage, monkeypatch):
    def spin(*_):
        while True:
            pass

    monkeypatch.setattr(f"everyway.proofs.symbolic.{stage}", spin)
    model = TwoPhase(managers=2)
    verdict = decide(System(model), model.promises()[0], max_seconds=1)
    assert (verdict.outcome, verdict.why) == (Outcome.UNKNOWN, "the time limit was reached")
