"""Validates lassos: checks whether an infinite run is fair and satisfies a temporal formula.

Every counterexample to a temporal property is checked here before it is shown, independently of the search. A run is a
list of (action, next state); ``loop`` is the position that the last state returns to.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from everyway.language.action import Action
from everyway.language.fairness import FairnessClass, Strength
from everyway.language.semantics.undeliverable import piled_up
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem

from .message_reads import messages_read
from .property import Property, PropertyKind, Role
from .temporal import Atom, Both, Either, Formula, Release, Until, truth

ClassOf = Callable[[Any], FairnessClass | None]
"""Returns the fairness class of an action; see ``fairness_classes``."""
Run = Sequence[tuple[Any, Any]]
Enabled = dict[Any, FairnessClass]
"""The fairness classes that are enabled in a state, by their keys."""
Letter = frozenset[Property]
"""The atoms that are true in a state."""


def properties_to_evaluate(properties: Iterable[Property]) -> list[Property]:
    """Return the properties to evaluate on states and steps; temporal properties are replaced by their atoms.

    The premise of a ``recoverable`` property is added as an atom.
    """
    found: dict[Property, None] = {}
    for prop in properties:
        if prop.kind is PropertyKind.TEMPORAL:
            found |= dict.fromkeys(prop.formula.atoms())
        else:
            found[prop] = None
        if prop.kind is PropertyKind.RECOVERABLE:
            found |= dict.fromkeys(premises_of(prop))
    return list(found)


def premises_of(promise: Property) -> list[Property]:
    """Return the premise of a ``recoverable`` or temporal property as an atom; empty if it has none."""
    if promise.when is None:
        return []
    if promise.kind is PropertyKind.RECOVERABLE:
        return [Property(promise.name, PropertyKind.ATOM, promise.when, role=Role.PREMISE)]
    atoms = dict.fromkeys(promise.formula.atoms())
    return [atom for atom in atoms if atom.predicate is promise.when and atom.role is Role.PREMISE]


def closes_loop(system: TransitionSystem, prop: Property, run: Run, loop: int) -> bool:
    """Return whether a run ends where its loop begins, apart from undeliverable copies that nothing reads."""
    first, last = run[loop][1], run[-1][1]
    if first == last:
        return True
    if not isinstance(system, System) or not (classes := piled_up(system, first, last)):
        return False
    worlds = [world for _, world in run[loop:]]
    return not messages_read(system, properties_to_evaluate([prop]), worlds).include(classes)


def lasso_satisfies(formula: Formula, run: Run, loop: int, known: dict[Any, Letter] | None = None) -> bool:
    """Return whether a lasso satisfies a formula.

    Args:
        formula: the formula.
        run: the run.
        loop: the position where the loop begins; that of the last state if the run ends there.
        known: a cache of the letter of each state, for several calls with this formula.
    """
    return truth(formula, _letters(formula, [state for _, state in run], loop, known), loop)[0]


def violating_ends(formula: Formula, states: Sequence[Any]) -> Iterator[int]:
    """Yield each position at which a run through these states violates a formula, if it ends there."""
    # Formulas have no "next" operator, so repeating a letter changes nothing.
    without_repeats: list[Letter] = []
    is_satisfied = True
    for position, letter in enumerate(_letters(formula, states, len(states) - 1)):
        if not without_repeats or letter != without_repeats[-1]:
            without_repeats.append(letter)
            is_satisfied = truth(formula, without_repeats, len(without_repeats) - 1)[0]
        if not is_satisfied:
            yield position


def _letters(
    formula: Formula, states: Sequence[Any], loop: int, known: dict[Any, Letter] | None = None
) -> list[Letter]:
    """Return the atoms that are true at each position of a lasso."""
    atoms = list(dict.fromkeys(formula.atoms()))
    # The last state repeats the first one of the loop, unless the run ends there.
    states = states[:-1] if loop < len(states) - 1 else states
    known = {} if known is None else known
    for state in states:
        if state not in known:
            known[state] = frozenset(atom for atom in atoms if atom.judge(state) is None)
    return [known[state] for state in states]


def deciding_atoms(formula: Formula, states: Sequence[Any], loop: int) -> list[tuple[Property, int]]:
    """Return atoms, each with a position, whose values make a formula false on a lasso. Premises come first."""
    letters = _letters(formula, states, loop)

    def first_false(part: Formula, start: int) -> int | None:
        values = truth(part, letters, loop)
        return next((at for at in (*range(start, len(letters)), *range(loop, start)) if not values[at]), None)

    def explain(part: Formula, at: int) -> list[tuple[Property, int]]:
        match part:
            case Atom(atom):
                return [(atom, at)]
            case Both(left, right):
                return explain(right if truth(left, letters, loop)[at] else left, at)
            case Either(left, right):
                return explain(left, at) + explain(right, at)
            case Until(left, right):
                end = first_false(left, at)
                return explain(right, max(at, loop)) if end is None else explain(left, end)
            case Release(_, right):
                return explain(right, first_false(right, at) or 0)
        return []

    return explain(formula, 0)


def unfairness(
    system: TransitionSystem, run: Run, loop: int, class_of: ClassOf, known: dict[Any, Enabled] | None = None
) -> str:
    """Return why a lasso is unfair; empty if it is fair.

    Args:
        system: the transition system.
        run: the run.
        loop: the position where the loop begins; that of the last state if the run ends there.
        class_of: returns the fairness class of an action.
        known: a cache of the enabled classes of each state, for several calls with this system.
    """
    around = run[loop:]
    if len(around) == 1:
        for one in _enabled(system, around[0][1], class_of):
            if one.is_urgent:
                return f"it ends although {one.key} can still be done"
        return ""
    if any(
        isinstance(action, Action) and action.is_fault and not class_of(action) for action, _ in around[1:]
    ):
        return "its loop has a fault, but faults eventually stop"
    taken = {kind.key for action, _ in around[1:] if (kind := class_of(action)) is not None}
    known = {} if known is None else known
    for _, state in around[1:]:
        if state not in known:
            known[state] = {kind.key: kind for kind in _enabled(system, state, class_of)}
    enabled = [known[state] for _, state in around[1:]]
    kinds = {key: kind for here in enabled for key, kind in here.items()}
    for key, fair in kinds.items():
        times = sum(key in here for here in enabled)
        if key in taken or fair.strength is Strength.NONE:
            continue
        if fair.strength is Strength.STRONG or times == len(enabled):
            return f"{key} can be done in {times} of the {len(enabled)} states of the loop, but never is"
    return ""


def _enabled(system: TransitionSystem, state: Any, class_of: ClassOf) -> Iterator[FairnessClass]:
    """Yield the fairness class of each step that changes a state. Late timeouts come last, and may take long."""
    for action, after in system.steps(state):
        kind = class_of(action)
        if kind is not None and after != state:
            yield kind
