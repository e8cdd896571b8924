"""Bit-parallel evaluation of first-order formulas on many finite structures at once.

A formula is compiled to closures that operate on columns. A column is an integer whose bit k is a truth value in
structure k. Conjunction is then ``&``, and a quantifier is ``&`` or ``|`` over the elements of its sort. Evaluating a
formula on 100,000 structures takes a few thousand operations on long integers (Knuth, "The art of computer
programming", volume 4A, section 7.1.3).
"""

from collections.abc import Callable, Hashable, Mapping, Sequence
from itertools import product
from typing import Any

from attrs import field, frozen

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
    Sort,
    Truth,
)
from everyway.support.errors import UsageError

Element = Hashable
"""An element of a finite sort: any hashable value, such as a node's id or a number."""
Elements = Mapping[type[Sort], Sequence[Element]]
"""The elements of each sort, in ascending order if the sort is ordered."""
Column = int
"""A bit set of structures: bit k is the truth value in structure k."""
TermValues = Mapping[Element, Column]
"""The value of a term: maps each element to the structures in which the term has that value."""


@frozen
class Structures:
    """Finite structures with the same signature and elements, stored as columns."""

    size: int
    """The number of structures."""
    relations: Mapping[str, Mapping[tuple[Element, ...], Column]]
    """Maps a relation's name and arguments to the structures in which it holds. Missing arguments mean none."""
    functions: Mapping[str, Mapping[tuple[Element, ...], TermValues]] = field(factory=dict)
    """Maps a function's name and arguments to its value in each structure."""
    everywhere: Column = field(init=False)
    """The column in which every structure's bit is set."""

    @everywhere.default
    def _everywhere(self) -> Column:
        return (1 << self.size) - 1


Bindings = list[Any]
"""The current values of the variables in scope, by slot."""
Evaluator = Callable[[Structures, Bindings], Column]


@frozen(eq=False)
class Term:
    """A compiled term: either a variable, which has the same value in every structure, or a function application."""

    place: int = -1
    """For a variable, its slot in the bindings."""
    value: Callable[[Structures, Bindings], TermValues] | None = None

    def spread(self, structures: Structures, bindings: Bindings) -> TermValues:
        """Return the term's value in each structure."""
        if self.value is None:
            return {bindings[self.place]: structures.everywhere}
        return self.value(structures, bindings)


@frozen(eq=False)
class CompiledFormula:
    """A compiled formula. Calling it returns a column."""

    evaluate: Evaluator
    parameters: int
    """The number of free variables."""
    bound: int
    """The number of bound variables."""

    def __call__(self, structures: Structures, *elements: Element) -> Column:
        """Return the structures in which the formula holds, given one element for each parameter."""
        if len(elements) != self.parameters:
            raise UsageError(
                f"wrong number of elements for the formula: expected {self.parameters}, got {len(elements)}."
            )
        return self.evaluate(structures, [*elements, *[None] * self.bound])


def compile_formula(formula: Formula, elements: Elements, parameters: Sequence[Sort] = ()) -> CompiledFormula:
    """Compile a formula for evaluation on columns.

    Args:
        formula: a formula whose only free variables are the parameters.
        elements: the elements of each sort that it quantifies over or compares.
        parameters: the variables whose values are passed to each call.

    Raises:
        UsageError: if a sort has no elements, or a variable is neither bound nor a parameter.

    >>> from everyway.proofs.language.builders import exists
    >>> from everyway.proofs.language.syntax import Relation
    >>> class Server(Sort): ...
    >>> votes, s = Relation(Server, Server), Server("s")
    >>> votes.name = "votes"
    >>> somebody = compile_formula(exists(Server, lambda other: votes(s, other)), {Server: ["a", "b"]}, [s])
    >>> two = Structures(2, {"votes": {("a", "b"): 0b10}})
    >>> somebody(two, "a"), somebody(two, "b")
    (2, 0)
    """
    compiler = _Compiler(elements, parameters)
    evaluate = compiler.formula(formula)
    return CompiledFormula(evaluate, len(parameters), compiler.bindings - len(parameters))


class _Compiler:
    def __init__(self, elements: Elements, parameters: Sequence[Sort]) -> None:
        self._elements = elements
        self._ranks: dict[type[Sort], dict[Element, int]] = {}
        # Keyed by identity, because == on terms builds a formula.
        self._place_of = {id(variable): place for place, variable in enumerate(parameters)}
        self.bindings = len(parameters)

    def formula(self, formula: Formula) -> Evaluator:
        """Return a function that evaluates the formula."""
        match formula:
            case Truth(value=value):
                return lambda structures, _: structures.everywhere if value else 0
            case Atom():
                return self._atom(formula)
            case Defined():
                return self.formula(formula.body)
            case Equal():
                return self._compared(formula.left, formula.right, lambda one, other: one == other)
            case Less():
                rank = self._rank(type(formula.left))
                return self._compared(formula.left, formula.right, lambda one, other: rank[one] < rank[other])
            case Not():
                return _negation(self.formula(formula.body))
            case And():
                return _conjunction([self.formula(part) for part in formula.parts])
            case Or():
                return _disjunction([self.formula(part) for part in formula.parts])
            case Implies():
                return _implication(self.formula(formula.premise), self.formula(formula.conclusion))
            case Iff():
                return _equivalence(self.formula(formula.left), self.formula(formula.right))
            case ForAll() | Exists():
                return self._quantified(formula)
        raise TypeError(f"not a formula: {formula!r}")

    def _quantified(self, formula: ForAll | Exists) -> Evaluator:
        outside = dict(self._place_of)
        first = self.bindings
        for variable in formula.variables:
            self._place_of[id(variable)] = self.bindings
            self.bindings += 1
        after = self.bindings
        tuples = list(product(*(self._range(type(variable)) for variable in formula.variables)))
        body = self.formula(formula.body)
        self._place_of = outside
        if isinstance(formula, ForAll):

            def of_all(structures: Structures, bindings: Bindings) -> Column:
                found = structures.everywhere
                for elements in tuples:
                    bindings[first:after] = elements
                    found &= body(structures, bindings)
                    if not found:
                        break
                return found

            return of_all

        def of_some(structures: Structures, bindings: Bindings) -> Column:
            found = 0
            for elements in tuples:
                bindings[first:after] = elements
                found |= body(structures, bindings)
                if found == structures.everywhere:
                    break
            return found

        return of_some

    def _range(self, sort: type[Sort]) -> Sequence[Element]:
        if sort not in self._elements:
            known = ", ".join(kind.word() for kind in self._elements) or "none"
            raise UsageError(
                f"no elements are given for the sort {sort.word()}; sorts with elements: {known}."
            )
        return self._elements[sort]

    def _rank(self, sort: type[Sort]) -> Mapping[Element, int]:
        if sort not in self._ranks:
            self._ranks[sort] = {element: rank for rank, element in enumerate(self._range(sort))}
        return self._ranks[sort]

    def _atom(self, formula: Atom) -> Evaluator:
        name = formula.relation.name
        terms = [self.term(argument) for argument in formula.arguments]
        of = [term.place for term in terms]
        if not terms:
            return lambda structures, _: structures.relations[name].get((), 0)
        if all(term.value is None for term in terms):
            if len(of) == 1:
                (only,) = of
                return lambda structures, bindings: structures.relations[name].get((bindings[only],), 0)
            if len(of) == 2:
                one, other = of
                return lambda structures, bindings: structures.relations[name].get(
                    (bindings[one], bindings[other]), 0
                )
            return lambda structures, bindings: structures.relations[name].get(
                tuple([bindings[place] for place in of]), 0
            )

        def of_values(structures: Structures, bindings: Bindings) -> Column:
            table, found = structures.relations[name], 0
            for key, where in _joint_values(terms, structures, bindings):
                found |= where & table.get(key, 0)
            return found

        return of_values

    def _compared(self, left: Sort, right: Sort, compare: Callable[[Any, Any], bool]) -> Evaluator:
        one, other = self.term(left), self.term(right)
        if one.value is None and other.value is None:
            return lambda structures, bindings: (
                structures.everywhere if compare(bindings[one.place], bindings[other.place]) else 0
            )

        def of_values(structures: Structures, bindings: Bindings) -> Column:
            found = 0
            for (a, b), where in _joint_values([one, other], structures, bindings):
                if compare(a, b):
                    found |= where
            return found

        return of_values

    def term(self, term: Sort) -> Term:
        """Compile a term."""
        if term.function is None:
            if id(term) not in self._place_of:
                raise UsageError(f"the variable {term} ({type(term).word()}) is neither bound nor given.")
            return Term(self._place_of[id(term)])
        name = term.function.name
        arguments = [self.term(argument) for argument in term.arguments]

        def value(structures: Structures, bindings: Bindings) -> TermValues:
            table = structures.functions[name]
            if not arguments:
                return table[()]
            found: dict[Element, Column] = {}
            for key, where in _joint_values(arguments, structures, bindings):
                for element, column in table[key].items():
                    if where & column:
                        found[element] = found.get(element, 0) | where & column
            return found

        return Term(value=value)


def _joint_values(
    terms: Sequence[Term], structures: Structures, bindings: Bindings
) -> list[tuple[tuple[Element, ...], Column]]:
    """Return each combination of values that the terms take, with the structures in which they take it."""
    found: list[tuple[tuple[Element, ...], Column]] = [((), structures.everywhere)]
    for term in terms:
        spread = term.spread(structures, bindings)
        found = [
            ((*key, element), both)
            for key, where in found
            for element, column in spread.items()
            if (both := where & column)
        ]
    return found


def _conjunction(parts: Sequence[Evaluator]) -> Evaluator:
    def evaluate(structures: Structures, bindings: Bindings) -> Column:
        found = structures.everywhere
        for part in parts:
            found &= part(structures, bindings)
            if not found:
                break
        return found

    return evaluate


def _disjunction(parts: Sequence[Evaluator]) -> Evaluator:
    def evaluate(structures: Structures, bindings: Bindings) -> Column:
        found = 0
        for part in parts:
            found |= part(structures, bindings)
            if found == structures.everywhere:
                break
        return found

    return evaluate


def _negation(part: Evaluator) -> Evaluator:
    return lambda structures, bindings: structures.everywhere ^ part(structures, bindings)


def _implication(premise: Evaluator, conclusion: Evaluator) -> Evaluator:
    def evaluate(structures: Structures, bindings: Bindings) -> Column:
        where = premise(structures, bindings)
        if not where:
            return structures.everywhere
        return structures.everywhere ^ where | where & conclusion(structures, bindings)

    return evaluate


def _equivalence(left: Evaluator, right: Evaluator) -> Evaluator:
    return lambda structures, bindings: (
        structures.everywhere ^ left(structures, bindings) ^ right(structures, bindings)
    )
