"""Finds the present or missing tuples of a state that make a formula false."""

from collections.abc import Iterator, Mapping
from typing import Any

from attrs import frozen

from everyway.proofs.language.structure import Structure
from everyway.proofs.language.syntax import (
    And,
    Atom,
    Defined,
    Exists,
    ForAll,
    Formula,
    Iff,
    Implies,
    Not,
    Or,
    Sort,
)


@frozen
class BlamedTuple:
    """A tuple on which a formula's truth value depends."""

    relation: str
    arguments: tuple[Any, ...]
    is_there: bool
    """True if the tuple is in the relation, False if it is missing."""


def blame(formula: Formula, state: Structure, values: Mapping[Sort, Any]) -> frozenset[BlamedTuple]:
    """Return the tuples that determine a formula's truth value in a state.

    A true existential blames its first witness, and a false universal its first counterexample. A false existential and
    a true universal blame nothing.
    """
    return frozenset(_blame(formula, state, dict(values)))


def _blame(formula: Formula, state: Structure, values: dict[Sort, Any]) -> Iterator[BlamedTuple]:
    holds = state.holds(formula, values)
    inner: list[Formula] = []
    match formula:
        case Atom():
            arguments = tuple(state.value(term, values) for term in formula.arguments)
            yield BlamedTuple(formula.relation.name, arguments, holds)
        case Not() | Defined():
            inner = [formula.body]
        case And():
            inner = [part for part in formula.parts if holds or not state.holds(part, values)]
        case Or():
            inner = [part for part in formula.parts if not holds or state.holds(part, values)]
        case Implies():
            # If the conclusion holds, the premise is irrelevant.
            is_needed = not holds or not state.holds(formula.conclusion, values)
            inner = [formula.premise] if is_needed else []
            inner += [] if holds and is_needed else [formula.conclusion]
        case Iff():
            inner = [formula.left, formula.right]
        case Exists() | ForAll():
            if isinstance(formula, Exists) is holds:
                chosen = next(
                    one
                    for one in state.choices(formula.variables)
                    if state.holds(formula.body, values | one) is holds
                )
                yield from _blame(formula.body, state, values | chosen)
    for part in inner:
        yield from _blame(part, state, values)
