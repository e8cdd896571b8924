"""Which pass outweighs an unconfirmed violation. Single checks and the automatic search share these rules."""

import pytest

from everyway.explorer.conclusion.doubts import Doubts
from everyway.explorer.verdict import Outcome, Unconfirmed, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind

SAFETY = [PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.EVERY_STEP, PropertyKind.NO_DEADLOCK]
PROGRESS = [PropertyKind.RECOVERABLE, PropertyKind.TEMPORAL]
GOAL = [PropertyKind.POSSIBLE]
RULES = [
    # kinds, is pruned, rests on the boundary, is audited, removes the doubt
    (SAFETY, False, False, True, True),
    (SAFETY, True, False, True, False),
    (SAFETY, True, True, True, False),
    (SAFETY, False, False, False, False),
    (SAFETY, True, False, False, False),
    (PROGRESS, False, False, True, True),
    (PROGRESS, True, False, True, True),
    (PROGRESS, True, True, True, False),
    (PROGRESS, False, False, False, False),
    (PROGRESS, True, False, False, False),
    (GOAL, False, False, True, True),
    (GOAL, True, False, True, True),
    (GOAL, True, False, False, True),
]
CLEAN = {"is_pruned": False, "is_audited": True}


def verdict(outcome, kind=PropertyKind.ALWAYS, name="p", **fields):
    return Verdict(Property(name, kind, bool), outcome, **fields)


def unconfirmed(copies, kind=PropertyKind.ALWAYS):
    found = Unconfirmed(verdict(Outcome.VIOLATED, kind), copies)
    return verdict(Outcome.UNKNOWN, kind, why=f"with {copies}", unconfirmed=found)


def in_doubt(kind=PropertyKind.ALWAYS):
    """A setting is a number of losses. The doubt has one loss and two copies."""
    doubts = Doubts(covers=lambda name, passed, doubted: passed >= doubted)
    doubts.add(unconfirmed(2, kind), 1, 2)
    return doubts


def test_the_table_has_every_kind_of_promise():
    assert {*SAFETY, *PROGRESS, *GOAL} == set(PropertyKind) - {PropertyKind.ATOM}


@pytest.mark.parametrize(
    ("kind", "is_pruned", "on_boundary", "is_audited", "is_removed"),
    [(kind, *row) for kinds, *row in RULES for kind in kinds],
)
def test_only_a_reliable_pass_removes_a_doubt(kind, is_pruned, on_boundary, is_audited, is_removed):
    doubts, passed = in_doubt(kind), verdict(Outcome.HOLDS, kind, rests_on_boundary=on_boundary)
    doubts.add_pass(passed, 1, 4, is_pruned=is_pruned, is_audited=is_audited)
    assert list(doubts.open("p")) == ([] if is_removed else [(1, 2)])


@pytest.mark.parametrize(
    ("losses", "copies", "is_removed"), [(2, 4, True), (0, 4, False), (2, 2, False), (1, 1, False)]
)
def test_the_pass_needs_more_copies_and_at_least_the_same_faults(losses, copies, is_removed):
    doubts = in_doubt()
    doubts.add_pass(verdict(Outcome.HOLDS), losses, copies, **CLEAN)
    assert list(doubts.open("p")) == ([] if is_removed else [(1, 2)])


def test_no_other_verdict_removes_a_doubt():
    doubts = in_doubt()
    for other in verdict(Outcome.UNKNOWN), verdict(Outcome.VIOLATED), verdict(Outcome.HOLDS, name="q"):
        doubts.add_pass(other, 1, 4, **CLEAN)
    assert list(doubts.open("p")) == [(1, 2)]


def test_a_failed_audit_opens_the_doubts_again():
    doubts = in_doubt()
    doubts.add_pass(verdict(Outcome.HOLDS), 1, 4, **CLEAN)
    doubts.withdraw_passes()
    assert list(doubts.open("p")) == [(1, 2)]


def test_the_first_run_is_kept_with_the_last_reason():
    doubts = in_doubt()
    doubts.add(unconfirmed(4), 1, 4)
    doubts.add(verdict(Outcome.UNKNOWN, why="no time"), 1, 8)
    found = [(doubt.unconfirmed.copies, doubt.why) for doubt in doubts.open("p").values()]
    assert found == [(2, "with 4"), (4, "with 4")]
