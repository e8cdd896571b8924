"""Every claim's checks can fail: some mutant of its model changes the result."""

from itertools import product

import attrs
import pytest
from mutants import MUTANTS, mutated

from everyway.claims import CLAIMS, Case, Expected
from everyway.claims.deciding import decide
from everyway.explorer.safeguards import audit
from everyway.models.raft_server import Server

OPPOSITE = {
    Expected.HOLDS: Expected.VIOLATED,
    Expected.VIOLATED: Expected.HOLDS,
    Expected.REACHABLE: Expected.UNREACHABLE,
    Expected.UNREACHABLE: Expected.REACHABLE,
}


def case_groups():
    """Yield each claim's cases, grouped by property or calculation, unless the group includes its own mutant."""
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
    """Return whether two cases have the same bounds, but different model classes and opposite expectations."""
    checks = [case for case in cases if isinstance(case, Case)]
    return any(
        one.expected is OPPOSITE[other.expected]
        and type(one.subject) is not type(other.subject)
        and bounds(one) == bounds(other)
        for one, other in product(checks, repeat=2)
    )


def bounds(case):
    """Return the bounds of a case."""
    return case.faults, case.timeouts, case.network, case.fairness


@pytest.mark.sampled(10)
@pytest.mark.slow
@pytest.mark.parametrize(("claim", "cases"), [*case_groups()])
def test_a_mutant_of_the_model_changes_the_result(claim, cases, monkeypatch):
    monkeypatch.setattr(
        audit, "MAX_WORK", audit.MIN_WORK
    )  # as for the library models that they are made from
    quick = [case for case in cases if not case.is_slow] or cases
    # A variant adds or fixes a bug, so the original protocol serves as its mutant.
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


class IgnoresPreviousTerm(Server):
    def agrees_before(self, append):
        return append.previous_index <= len(self.log)


@pytest.mark.campaign
@pytest.mark.slow
def test_the_claim_of_log_matching_needs_the_check_of_the_previous_term():
    (claim,) = [one for one in CLAIMS if one.id == "raft.log-matching"]
    case = max(claim.cases, key=lambda case: case.subject.terms)
    mutant = attrs.evolve(case, subject=mutated(case.subject, IgnoresPreviousTerm))
    assert decide(mutant).found == "violated"
