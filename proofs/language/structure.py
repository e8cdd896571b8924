"""Finite structures: concrete states of a first-order system, and the direct evaluation of formulas on them."""

import itertools
from collections.abc import Iterator, Mapping
from typing import Any

from attrs import field, frozen

from everyway.support.errors import ModelError

from .specification import Action, Specification
from .step import Edit
from .syntax import (
    And,
    Atom,
    Defined,
    Equal,
    Exists,
    ForAll,
    Formula,
    Iff,
    Implies,
    Less,
    Not,
    Or,
    Sort,
    Truth,
)

Values = Mapping[Sort, Any]
"""An assignment of elements to variables."""


@frozen
class Structure:
    """The elements of each sort, the tuples of each relation, and the values of each function.

    Elements may be any hashable values. Those of an ordered sort are listed in ascending order.
    """

    elements: Mapping[type[Sort], tuple[Any, ...]]
    relations: Mapping[str, frozenset[tuple[Any, ...]]]
    """The tuples of each relation, by name. A flag is true if its set contains the empty tuple."""
    functions: Mapping[str, Mapping[tuple[Any, ...], Any]] = field(factory=dict)

    def holds(self, formula: Formula, values: Values | None = None) -> bool:
        """Return whether a formula holds in this structure, with ``values`` assigned to its free variables.

        Raises ``ModelError`` if a variable has no value, or the structure lacks a relation.
        """
        return self._holds(formula, dict(values or {}))

    def value(self, term: Sort, values: Values) -> Any:
        """Return the value of a term, with ``values`` assigned to its variables."""
        if term.function is None:
            if term not in values:
                raise ModelError(f"variable {term} is not bound by a quantifier and has no value.")
            return values[term]
        arguments = tuple(self.value(argument, values) for argument in term.arguments)
        return self.functions[term.name][arguments]

    def choices(self, variables: tuple[Sort, ...]) -> Iterator[dict[Sort, Any]]:
        """Yield every assignment of elements to the variables, in the order of the elements."""
        domains = [self.elements[type(variable)] for variable in variables]
        for chosen in itertools.product(*domains):
            yield dict(zip(variables, chosen, strict=True))

    def broken(self, formula: Formula) -> dict[Sort, Any] | None:
        """Return the first assignment to a closed formula's outermost variables that falsifies it, or None."""
        variables, body = (formula.variables, formula.body) if isinstance(formula, ForAll) else ((), formula)
        return next((chosen for chosen in self.choices(variables) if not self._holds(body, chosen)), None)

    def tuples(self, relation: str) -> frozenset[tuple[Any, ...]]:
        """Return the tuples of a relation."""
        try:
            return self.relations[relation]
        except KeyError:
            raise ModelError(f"the structure has no relation '{relation}'.") from None

    def _holds(self, formula: Formula, values: dict[Sort, Any]) -> bool:
        match formula:
            case Truth():
                return formula.value
            case Atom():
                return tuple(self.value(term, values) for term in formula.arguments) in self.tuples(
                    formula.relation.name
                )
            case Not():
                return not self._holds(formula.body, values)
            case And():
                return all(self._holds(part, values) for part in formula.parts)
            case Or():
                return any(self._holds(part, values) for part in formula.parts)
            case Implies():
                return not self._holds(formula.premise, values) or self._holds(formula.conclusion, values)
            case Equal():
                return bool(self.value(formula.left, values) == self.value(formula.right, values))
            case Less():
                order = self.elements[type(formula.left)]
                left, right = self.value(formula.left, values), self.value(formula.right, values)
                return order.index(left) < order.index(right)
            case ForAll():
                return all(
                    self._holds(formula.body, values | chosen) for chosen in self.choices(formula.variables)
                )
            case Exists():
                return any(
                    self._holds(formula.body, values | chosen) for chosen in self.choices(formula.variables)
                )
            case Iff():
                return self._holds(formula.left, values) == self._holds(formula.right, values)
            case Defined():
                return self._holds(formula.body, values)
        raise TypeError(f"not a formula: {formula!r}")


def after(structure: Structure, action: Action, values: Values) -> Structure:
    """Return the state after an action, with ``values`` assigned to its parameters.

    The guard is not checked. Everything that the action does not update stays unchanged.
    """
    relations = dict(structure.relations)
    for edit in action.step.edits:
        touched = _touched(structure, edit, values)
        now = relations[edit.relation.name]
        relations[edit.relation.name] = now | touched if edit.adds else now - touched
    functions = dict(structure.functions)
    for setting in action.step.settings:
        arguments = tuple(structure.value(term, values) for term in setting.arguments)
        functions[setting.function.name] = {
            **functions[setting.function.name],
            arguments: structure.value(setting.value, values),
        }
    return Structure(structure.elements, relations, functions)


def _touched(structure: Structure, edit: Edit, values: Values) -> frozenset[tuple[Any, ...]]:
    return frozenset(
        tuple(chosen.values())
        for chosen in structure.choices(edit.variables)
        if structure.holds(edit.formula, {**values, **chosen})
    )


def steps(
    specification: Specification, structure: Structure
) -> Iterator[tuple[Action, dict[Sort, Any], Structure]]:
    """Yield every enabled step of a state as the action, the values of its parameters, and the next state."""
    for action in specification.actions:
        for chosen in structure.choices(action.parameters):
            if structure.holds(action.step.guard, chosen):
                yield action, chosen, after(structure, action, chosen)
