"""Explains a refinement violation by the action that comes nearest to the illegal step."""

from collections.abc import Iterator
from typing import Any

from attrs import frozen

from everyway.proofs.language.specification import Specification
from everyway.proofs.language.structure import Structure, after
from everyway.proofs.language.substitution import substitute
from everyway.proofs.language.syntax import And, format_formula

from .action_instance import ActionInstance, format_element

MAX_LISTED = 4
"""Maximum number of changes or conditions that a message lists."""


@frozen(eq=False)
class NearMiss:
    """An action instance, and how it differs from the step to be explained."""

    move: ActionInstance
    unmet: tuple[str, ...]
    """The conjuncts of its guard that are false, with the parameters substituted."""
    differences: tuple[str, ...]
    """The differences between its result and the step's result."""


def changes(was: Structure, now: Structure) -> tuple[str, ...]:
    """Return the differences between two structures, such as "+voted(A1, 1, v1)"."""
    found = []
    for name, tuples in now.relations.items():
        found += [f"+{_fact(name, one)}" for one in _sorted(tuples - was.relations[name])]
        found += [f"−{_fact(name, one)}" for one in _sorted(was.relations[name] - tuples)]
    for name, values in now.functions.items():
        found += [
            f"{_fact(name, key)} := {format_element(value)}"
            for key, value in values.items()
            if was.functions[name][key] != value
        ]
    return tuple(found)


def abbreviate(words: tuple[str, ...], joint: str = ", ") -> str:
    """Join the first few items, and count the rest."""
    more = f" and {len(words) - MAX_LISTED} more" if len(words) > MAX_LISTED else ""
    return joint.join(words[:MAX_LISTED]) + more


def nearest(specification: Specification, was: Structure, now: Structure) -> NearMiss | None:
    """Return the action instance whose result is closest to ``now``; ties go to the fewest false guard conjuncts.

    Returns None if no action changes anything.
    """
    return min(
        _candidates(specification, was, now),
        key=lambda near: (len(near.differences), len(near.unmet)),
        default=None,
    )


def explain_mismatch(specification: Specification, was: Structure, now: Structure) -> str:
    """Describe an illegal step: what it changes, the nearest action, and why that action does not match."""
    near = nearest(specification, was, now)
    what = f"{abbreviate(changes(was, now))}: no action of the theory does that"
    if near is None:
        return what
    reasons = []
    if near.unmet:
        reasons.append(f"needs {abbreviate(near.unmet, ' and ')}")
    if near.differences:
        reasons.append(f"would give another state ({abbreviate(near.differences)})")
    return f"{what}; the nearest, {near.move}, {', and '.join(reasons)}"


def _candidates(specification: Specification, was: Structure, now: Structure) -> Iterator[NearMiss]:
    for action in specification.actions:
        guard = action.step.guard
        parts = guard.parts if isinstance(guard, And) else (guard,)
        for values in was.choices(action.parameters):
            then = after(was, action, values)
            if then != was:
                terms = {
                    variable: type(variable)(format_element(element)) for variable, element in values.items()
                }
                unmet = tuple(
                    format_formula(substitute(part, terms)) for part in parts if not was.holds(part, values)
                )
                yield NearMiss(ActionInstance(action.name, tuple(values.values())), unmet, changes(now, then))


def _fact(name: str, elements: tuple[Any, ...]) -> str:
    return f"{name}({', '.join(map(format_element, elements))})" if elements else name


def _sorted(tuples: frozenset[tuple[Any, ...]]) -> list[tuple[Any, ...]]:
    return sorted(tuples, key=lambda one: [format_element(element) for element in one])
