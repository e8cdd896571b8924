"""Qualifies a liveness or ``recoverable`` verdict that rests on ``within_boundary``.

A run that leaves the boundary counts as reaching every goal, because the model would continue. In a model with a clock
every fair run leaves it, so any such promise would hold.
"""

from collections.abc import Callable, Iterable

from attrs import evolve

from everyway.explorer.verdict import Outcome, Verdict, Waits
from everyway.invariants.machinery.property import Property, PropertyKind, Role
from everyway.invariants.machinery.state_constraint import judged_at_boundary, stated_formula
from everyway.invariants.machinery.temporal import Atom, Both, Either, Formula, Release, Until

GOAL_UNREACHED = "its goal is true in no state within the boundary"
GOAL_UNMET = "some runs leave the boundary with the goal unmet"
NOT_FOLLOWED = "some runs leave the bound with the goal unmet, and could not be followed beyond it"

Marked = Callable[[Property], Iterable[bool]]
"""Returns for each state of a search whether a goal or an atom is true there."""


def qualify(verdict: Verdict, is_violated: Callable[[Property], bool], marked: Marked) -> Verdict:
    """Return the verdict of a pruned search: unknown if only the boundary satisfies it, or with a caveat if that helps.

    ``is_violated`` decides another property of the same kind on the states of the search.
    """
    prop = verdict.property
    strict = judged_at_boundary(prop) if verdict.outcome is Outcome.HOLDS else None
    if strict is None or not (must_last(prop) or is_violated(strict)):
        return verdict
    goal = stated_formula(prop) if prop.kind is PropertyKind.TEMPORAL else Atom(strict)
    if _is_ever_met(goal, marked):
        return evolve(verdict, why=GOAL_UNMET, rests_on_boundary=True, waits=Waits.UNFOLLOWED)
    return Verdict(prop, Outcome.UNKNOWN, why=GOAL_UNREACHED, rests_on_boundary=True)


def must_last(prop: Property) -> bool:
    """Return whether a promise says that something is eventually always true. No run has shown that at the boundary."""

    def has_lasting_goal(formula: Formula, *, is_goal: bool) -> bool:
        if is_goal and isinstance(formula, Release):
            return True
        is_goal = is_goal or isinstance(formula, Until)
        return any(has_lasting_goal(part, is_goal=is_goal) for part in formula.parts())

    return prop.kind is PropertyKind.TEMPORAL and has_lasting_goal(stated_formula(prop), is_goal=False)


def _is_ever_met(formula: Formula, marked: Marked) -> bool:
    """Return whether each goal that a formula needs is true in some state. A false premise meets no goal."""
    match formula:
        case Atom(atom, is_negated=False):
            return any(marked(atom))
        case Atom(atom):
            return atom.role is not Role.PREMISE and not all(marked(atom))
        case Both(left, right):
            return _is_ever_met(left, marked) and _is_ever_met(right, marked)
        case Either(left, right):
            return _is_ever_met(left, marked) or _is_ever_met(right, marked)
        case Until(_, right) | Release(_, right):
            return _is_ever_met(right, marked)
    raise TypeError(f"a constant is not a goal: {formula!r}")
