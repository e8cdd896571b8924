"""Translates a specification's formulas to z3, for the state before or after a step.

The state after a step has no symbols of its own. A formula about it is rewritten to its weakest precondition (Dijkstra
1975). For example, ``voted(x, c, w)`` holds after a vote if it held before, or if x, c and w are the vote's arguments.
No frame axioms are needed.
"""

import itertools
from collections.abc import Mapping
from typing import Any

from everyway.proofs.language.specification import Specification
from everyway.proofs.language.step import Step
from everyway.proofs.language.syntax import (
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
    Relation,
    Sort,
    Truth,
)
from everyway.proofs.solver import load_z3, new_context

Terms = Mapping[Sort, Any]
"""Maps variables to z3 terms."""


class Translation:
    """A specification translated to z3. Each has its own context, so that proofs cannot affect each other."""

    def __init__(self, specification: Specification) -> None:
        z3 = load_z3()
        self.z3: Any = z3
        self.specification = specification
        self.context = new_context()
        self._count = itertools.count()
        self.sorts = {kind: self.z3.DeclareSort(kind.__name__, self.context) for kind in specification.sorts}
        boolean = self.z3.BoolSort(self.context)
        self.symbols: dict[str, Any] = {
            relation.name: self._declare(relation.name, relation.sorts, boolean)
            for relation in specification.relations
        }
        for function in specification.functions:
            self.symbols[function.name] = self._declare(
                function.name, function.sorts, self.sorts[function.to]
            )
        self.less = {
            kind: self.z3.Function(f"less_{kind.__name__}", sort, sort, boolean)
            for kind, sort in self.sorts.items()
            if kind.is_ordered
        }
        self.background: list[Any] = [axiom for kind in self.less for axiom in self._total_order(kind)]
        self.background += [self.formula(axiom.formula) for axiom in specification.axioms]

    def _declare(self, name: str, sorts: tuple[type[Sort], ...], result: Any) -> Any:
        return self.z3.Function(name, *(self.sorts[kind] for kind in sorts), result)

    def _total_order(self, kind: type[Sort]) -> list[Any]:
        z3, less = self.z3, self.less[kind]
        x, y, z = (self.new(kind, name) for name in "xyz")
        return [
            z3.ForAll([x], z3.Not(less(x, x))),
            z3.ForAll([x, y, z], z3.Implies(z3.And(less(x, y), less(y, z)), less(x, z))),
            z3.ForAll([x, y], z3.Or(less(x, y), x == y, less(y, x))),
        ]

    def new(self, kind: type[Sort], name: str) -> Any:
        """Return a fresh constant. Names are unique, so that no quantifier captures another variable."""
        return self.z3.Const(f"{name}!{next(self._count)}", self.sorts[kind])

    def parameters(self, variables: tuple[Sort, ...]) -> dict[Sort, Any]:
        """Return a new constant for each of these variables."""
        return {variable: self.new(type(variable), variable.name) for variable in variables}

    def formula(self, formula: Formula, terms: Terms | None = None, after: Step | None = None) -> Any:
        """Translate a formula to z3.

        Args:
            formula: the formula to translate.
            terms: z3 terms for its free variables and for the step's parameters.
            after: the step after which the formula is evaluated, or None for the state before.
        """
        return self._formula(formula, dict(terms or {}), after)

    def term(self, term: Sort, terms: Terms, after: Step | None = None) -> Any:
        """Translate a term to z3. The arguments are as for ``formula``."""
        if term.function is None:
            return terms[term]
        arguments = [self.term(argument, terms, after) for argument in term.arguments]
        value = self.symbols[term.name](*arguments)
        for setting in after.settings if after else ():
            if setting.function is term.function:
                same = [
                    given == self.term(argument, terms)
                    for given, argument in zip(arguments, setting.arguments, strict=True)
                ]
                value = self.z3.If(self._all(same), self.term(setting.value, terms), value)
        return value

    def _formula(self, formula: Formula, terms: dict[Sort, Any], after: Step | None) -> Any:
        z3 = self.z3
        match formula:
            case Truth():
                return z3.BoolVal(formula.value, self.context)
            case Atom():
                arguments = [self.term(argument, terms, after) for argument in formula.arguments]
                return self._atom(formula.relation, arguments, terms, after)
            case Defined():
                return self._formula(formula.body, terms, after)
            case Equal():
                return self.term(formula.left, terms, after) == self.term(formula.right, terms, after)
            case Less():
                less = self.less[type(formula.left)]
                return less(self.term(formula.left, terms, after), self.term(formula.right, terms, after))
            case Not():
                return z3.Not(self._formula(formula.body, terms, after))
            case And():
                return self._all([self._formula(part, terms, after) for part in formula.parts])
            case Or():
                return z3.Or([self._formula(part, terms, after) for part in formula.parts])
            case Implies():
                return z3.Implies(
                    self._formula(formula.premise, terms, after),
                    self._formula(formula.conclusion, terms, after),
                )
            case Iff():
                return self._formula(formula.left, terms, after) == self._formula(formula.right, terms, after)
            case ForAll() | Exists():
                bound = self.parameters(formula.variables)
                body = self._formula(formula.body, terms | bound, after)
                quantified = z3.ForAll if isinstance(formula, ForAll) else z3.Exists
                return quantified(list(bound.values()), body)
        raise TypeError(f"not a formula: {formula!r}")

    def _atom(
        self, relation: Relation, arguments: list[Any], terms: dict[Sort, Any], after: Step | None
    ) -> Any:
        z3 = self.z3
        holds = self.symbols[relation.name](*arguments)
        for edit in after.edits if after else ():
            if edit.relation is relation:
                # An edit's condition always refers to the state before the step.
                here = terms | dict(zip(edit.variables, arguments, strict=True))
                touched = self._formula(edit.formula, here, None)
                holds = z3.Or(holds, touched) if edit.adds else z3.And(holds, z3.Not(touched))
        return holds

    def _all(self, parts: list[Any]) -> Any:
        return self.z3.And(parts) if parts else self.z3.BoolVal(True, self.context)
