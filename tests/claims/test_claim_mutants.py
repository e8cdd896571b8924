"""Every claim can fail: a mistake in its model changes what comes out."""

from __future__ import annotations

from itertools import product

import attrs
import pytest
from mutants import MUTANTS, mutated

from everyway.claims import CLAIMS, Case, Expected
from everyway.claims.deciding import decide

OPPOSITE = {
    Expected.HOLDS: Expected.VIOLATED,
    Expected.VIOLATED: Expected.HOLDS,
    Expected.REACHABLE: Expected.UNREACHABLE,
    Expected.UNREACHABLE: Expected.REACHABLE,
}


def questions():
    """Yield what each claim asks: a property, or something calculated of a model, with all cases of it."""
    for claim in CLAIMS:
        asked = {}
        for case in claim.cases:
            what = (
                case.property.name
                if isinstance(case, Case)
                else f"calculated of {type(case.subject).__name__}"
            )
            asked.setdefault(what, []).append(case)
        for what, cases in asked.items():
            if not has_its_own_mutant(cases):
                yield pytest.param(claim.id, cases, id=f"{claim.id}: {what}")


def has_its_own_mutant(cases):
    """Return whether two of the cases differ in nothing but the model's class, and in what is expected."""
    checks = [case for case in cases if isinstance(case, Case)]
    return any(
        one.expected is OPPOSITE[other.expected]
        and type(one.subject) is not type(other.subject)
        and bounds(one) == bounds(other)
        for one, other in product(checks, repeat=2)
    )


def bounds(case):
    """Return under what a case is checked."""
    return case.faults, case.timeouts, case.network, case.fairness


@pytest.mark.slow
@pytest.mark.parametrize(("claim", "cases"), [*questions()])
def test_a_mistake_in_the_model_changes_what_comes_out(claim, cases):
    quick = [case for case in cases if not case.is_slow] or cases
    # What is special about a variant is a mistake, or the cure of one: the protocol itself is its mutant.
    originals = [case.subject.textbook() for case in quick if getattr(case.subject, "variant", "")]
    tried = []
    for mutant, case in product([*MUTANTS.get(claim, ()), *dict.fromkeys(originals)], quick):
        subject = mutated(case.subject, mutant)
        if subject is not None:
            decision = decide(attrs.evolve(case, subject=subject))
            tried.append((mutant.__name__, decision.found))
            if decision.found not in (decision.expected, "unknown"):
                return
    pytest.fail(f"{claim} comes out the same on every mutant: {tried}")
