"""A query that z3 cannot decide is unknown, whatever the reason."""

from __future__ import annotations

import pytest
from endless import Endless, Moment

from everyway.proofs.induction import Outcome, prove
from everyway.proofs.language import Formula, initially
from everyway.proofs.solver import SolverLimits
from everyway.proofs.theories.paxos import Paxos


@pytest.mark.slow
def test_a_query_without_a_finite_answer_is_unknown():
    found = prove(Endless.specification(), SolverLimits(timeout=0.2))
    outcomes = {one.name: one.outcome for one in found.obligations}
    assert outcomes["consecution of nothing-gets-marked under mark"] is Outcome.UNKNOWN
    assert found.outcome is Outcome.UNKNOWN
    assert found.can_start is None
    assert "z3 could not decide whether there is an initial state." in found.vacuities


def test_too_little_effort_is_unknown():
    found = prove(Paxos.specification(), SolverLimits(effort=1))
    unknown = [one for one in found.obligations if one.outcome is Outcome.UNKNOWN]
    assert found.outcome is Outcome.UNKNOWN
    assert {one.outcome for one in found.obligations} <= {Outcome.UNKNOWN, Outcome.PROVED}
    assert unknown
    assert all(one.why for one in unknown)


def test_a_contradictory_initial_condition_is_detected_despite_unknown_queries():
    class Both(Endless):
        @initially
        def everything_is_marked(self, t: Moment) -> Formula:
            return self.marked(t)

    # There is no initial state. z3 finds the contradiction even though it cannot decide consecution.
    found = prove(Both.specification(), SolverLimits(timeout=0.2))
    assert found.outcome is Outcome.UNKNOWN
    assert found.can_start is False
