"""A transition system with a few nodes and small numbers, evaluated with NumPy on many states at once."""

import functools
import itertools
import math
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from everyway.proofs.protocols.structure import Structure, Table
from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import Symbol, TransitionSystem
from everyway.proofs.protocols.trusted.terms import BOOL, INT, Term

States = NDArray[np.int16]
"""A column for each state, and a row for each place."""
Tables = dict[Any, Any]
"""For each symbol, an array with an axis for each argument and a last one for the state. Also the value of each chosen
variable in each state, and under None the numbers of the states."""
MAX_CONSTANT = 4000
"""Larger numbers are left out of instances, so that small sums of them fit into 16 bits."""
_SMALL_PARAMETERS = range(8)
_ELEMENTS_PER_UNIT_OF_WORK = 4000
_OPERATORS: dict[str, Any] = {"and": np.logical_and, "or": np.logical_or, "eq": np.equal, "lt": np.less}


def _number(constant: int) -> Any:
    """Return a constant in a type that widens the arrays of 16 bits that it is combined with."""
    return np.int32(constant) if abs(constant) < 1 << 31 else float(constant)


class Instance:
    """One finite instance. A *place* is a symbol with values for its arguments. Nodes are numbered from 0."""

    def __init__(self, system: TransitionSystem, sizes: Mapping[str, int], numbers: Sequence[int]) -> None:
        self.system = system
        self.work = 0
        """The array operations so far, of which large ones count as several."""
        self.domains = {INT: list(numbers), BOOL: [0, 1]} | {
            sort: list(range(size)) for sort, size in sizes.items()
        }
        bounds = [int(term.name) for term in terms.subterms(*system.facts) if term.op == "const"]
        self._parameters = sorted(
            {*_SMALL_PARAMETERS, *numbers, *(k for k in bounds if abs(k) < MAX_CONSTANT)}
        )
        self.values = {name: self._values_of(symbol) for name, symbol in system.symbols.items()}
        """The values that each symbol may take."""
        self.place_count = sum(math.prod(self.shape(symbol.sorts)) for symbol in system.symbols.values())

    def _values_of(self, symbol: Symbol) -> Sequence[int]:
        if symbol.cell:
            return range(len(symbol.cell.shapes)) if symbol.role == "tag" else self.domains[symbol.result]
        if symbol.name.startswith("size:"):
            return [len(self.domains[symbol.name.removeprefix("size:")])]
        return (
            self.domains[symbol.sorts[0]] if symbol.sorts else self._parameters
        )  # a numbering, or a parameter

    @functools.cached_property
    def places(self) -> list[tuple[str, tuple[int, ...]]]:
        """The places, in the order of the rows."""
        symbols = self.system.symbols
        return [(name, arguments) for name in symbols for arguments in self.tuples(symbols[name].sorts)]

    def shape(self, sorts: Sequence[str]) -> tuple[int, ...]:
        """Return the size of each sort."""
        return tuple(len(self.domains[sort]) for sort in sorts)

    def tuples(self, sorts: Sequence[str]) -> list[tuple[int, ...]]:
        """Return all combinations of values of these sorts."""
        return list(itertools.product(*(self.domains[sort] for sort in sorts)))

    def structure(self, state: States) -> Structure:
        """Return a column as a structure."""
        tables: dict[str, Table] = {name: {} for name in self.values}
        for (name, arguments), value in zip(self.places, state.tolist(), strict=True):
            if value:
                tables[name][arguments] = value
        return Structure(tables, self.domains)

    def tables(self, states: States) -> Tables:
        """Return views of states by symbol."""
        tables: Tables = {None: np.arange(states.shape[1])}
        first_row = 0
        for name, symbol in self.system.symbols.items():
            shape = self.shape(symbol.sorts)
            tables[name] = states[first_row : first_row + math.prod(shape)].reshape(*shape, -1)
            first_row += math.prod(shape)
        return tables

    def holds(self, formula: Term, states: States) -> NDArray[np.bool_]:
        """Return in which states a closed formula holds."""
        return np.broadcast_to(self.table(formula, (), self.tables(states)), states.shape[1:]).astype(bool)

    def table(self, term: Term, variables: Sequence[Term], tables: Tables) -> Any:
        """Return a term's values, with an axis for each variable and one for the states. Axes may be 1 long."""
        return _Scope(self, tables, variables, {}, outer_rank=1).table(term)


class _Scope:
    """Evaluates terms with an axis for each of some variables, before the axes of the enclosing scopes."""

    def __init__(
        self,
        instance: Instance,
        tables: Tables,
        variables: Sequence[Term],
        outer: dict[Term, Any],
        outer_rank: int,
    ) -> None:
        self._instance, self._tables = instance, tables
        self._rank = outer_rank + len(variables)
        self._bound = dict(outer)
        for axis, variable in enumerate(variables):
            later_axes = [1] * (self._rank - axis - 1)
            self._bound[variable] = np.array(instance.domains[variable.sort], np.int16).reshape(
                -1, *later_axes
            )
        self._known = dict(self._bound)

    def table(self, term: Term) -> Any:
        values = np.asarray(self._value(term))
        return values.reshape((1,) * (self._rank - values.ndim) + values.shape)

    def _value(self, term: Term) -> Any:
        if term not in self._known:
            values = self._of_binder(term) if term.op in terms.BINDERS else self._of_operator(term)
            self._known[term] = values
            self._instance.work += bool(term.args) + np.size(values) // _ELEMENTS_PER_UNIT_OF_WORK
        return self._known[term]

    def _of_binder(self, term: Term) -> Any:
        *variables, formula = term.args
        body = _Scope(self._instance, self._tables, variables, self._bound, self._rank).table(formula)
        axes = tuple(range(len(variables)))
        if term.op == "exists":
            return body.any(axes)
        shape = self._instance.shape([variable.sort for variable in variables]) + body.shape[len(axes) :]
        return np.broadcast_to(body, shape).sum(axes, np.int16)

    def _of_operator(self, term: Term) -> Any:
        parts = [self._value(part) for part in term.args]
        match term.op:
            case "const":
                return term.name
            case "var":
                return self._tables[term]
            case "app":
                return self._look_up(term, parts)
            case "div":
                return parts[0] // _number(term.name)
            case "sum":
                return sum(
                    _number(factor) * part for factor, part in zip(term.name, (1, *parts), strict=True)
                )
            case "not":
                return np.logical_not(*parts)
            case "ite":
                return np.where(*parts)
        return functools.reduce(_OPERATORS[term.op], parts)

    def _look_up(self, term: Term, arguments: list[Any]) -> Any:
        """Return a symbol's values. They are 0 for an integer argument outside the instance."""
        numbers = np.array(self._instance.domains[INT])
        indexes, is_inside = [], True
        for part, argument in zip(term.args, arguments, strict=True):
            index = (
                np.minimum(numbers.searchsorted(argument), len(numbers) - 1) if part.sort == INT else argument
            )
            if part.sort == INT and part.op != "var":
                is_inside = is_inside & (numbers[index] == argument)
            indexes.append(index)
        table = self._tables[term.name]
        if all(
            part in self._bound for part in term.args
        ):  # the same indexes in all states, which is much faster
            return table[tuple(index[..., 0] for index in indexes)]
        values = table[(*indexes, self._tables[None])]
        return values if is_inside is True else values * is_inside
