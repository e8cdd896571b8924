"""Turns z3's counterexample to the final check into a small step, so that it can be shown."""

import itertools
import re
from collections.abc import Sequence
from typing import Any

from everyway.proofs.protocols.structure import Structure, Table
from everyway.proofs.protocols.trusted.cells import Action, Symbol
from everyway.proofs.protocols.trusted.smt import quote
from everyway.proofs.protocols.trusted.terms import BOOL, INT
from everyway.proofs.protocols.trusted.translation.translation import Translation
from everyway.proofs.solver import check, load_z3

_BOUNDS = (1, 2, 3, 6, 12, 16, 24, 32, 64, 1000)
"""The bounds that are tried on each integer constant of a query, to get small numbers."""
_MAX_BOUNDED_CONSTANTS = 8
_EFFORT_PER_QUERY = 200_000
_SHOWN_NODES = 3
"""The most nodes of a class in a step, unless the query names more."""


def step_in(query: str, action: Action | None, translation: Translation) -> list[Structure]:
    """Return the states of a satisfiable query, as far as they concern the nodes and the numbers that it names."""
    if not query:
        return []
    solver = translation.solver.load(query, _EFFORT_PER_QUERY)
    if (model := check(solver).model) is None:
        return []
    witness = _Witness(solver, model, query, list(translation.nodes.families))
    system = translation.system
    before = Structure(
        {name: witness.table(symbol) for name, symbol in system.symbols.items()}, witness.domains
    )
    if action is None:
        return [before]
    values = {
        name: witness.value(Symbol(f"!{name.name}:{name.sort}", (), name.sort)) for name in action.variables
    }
    return [before, before.after(system, action, values)]


class _Witness:
    """A model of z3 with small numbers, in which the nodes are numbered."""

    def __init__(self, solver: Any, model: Any, query: str, sorts: Sequence[str]) -> None:
        z3 = load_z3()
        self._z3: Any = z3
        self._solver, self._model = solver, model
        sizes = {sort: z3.Int(quote(f".size:{sort}")[1:-1], solver.ctx) for sort in sorts}
        self._shrink(query, [size >= len(self._named(sort)) for sort, size in sizes.items()])
        self._functions = {f"|{function.name()}|": function for function in self._model}
        self._nodes = {sort: self._some_nodes(sort, size) for sort, size in sizes.items()}
        self.domains = {INT: sorted({0, 1, *(number.as_long() for number in self._named(INT))})}
        self.domains |= {sort: list(range(len(nodes) or 1)) for sort, nodes in self._nodes.items()}

    def _named(self, sort: str) -> list[Any]:
        """Return the different values of the query's free variables of a sort."""
        constants = [
            each for each in self._model if each.name().startswith(".!") and each.name().endswith(f":{sort}")
        ]
        return _distinct([self._model[constant] for constant in constants])

    def _shrink(self, query: str, bounds: list[Any]) -> None:
        names = sorted(re.findall(r"declare-fun \|([^|]*)\| \(\) Int", query), reverse=True)
        for name in names[:_MAX_BOUNDED_CONSTANTS]:
            number = self._z3.Int(name, self._solver.ctx)
            for most in _BOUNDS:
                bound = self._z3.And(number >= 0, number <= most)
                if (smaller := check(self._solver, assumptions=[*bounds, bound]).model) is not None:
                    self._model = smaller
                    bounds.append(bound)
                    break

    def _some_nodes(self, sort: str, size: Any) -> list[Any]:
        """Return the named nodes, and a few others. z3's universe need not have the size that it counts."""
        universes = {f"|{each.name()}|": list(self._model.get_universe(each)) for each in self._model.sorts()}
        named = self._named(sort)
        wanted = max(len(named), min(self._model.eval(size, True).as_long(), _SHOWN_NODES))
        return _distinct([*named, *universes.get(quote(f"${sort}"), ())])[:wanted]

    def table(self, symbol: Symbol) -> Table:
        """Return a symbol's values on the domains."""
        places = itertools.product(*(self.domains[sort] for sort in symbol.sorts))
        rows = {place: self.value(symbol, place) for place in places}
        return {place: value for place, value in rows.items() if value or symbol.result != BOOL}

    def value(self, symbol: Symbol, place: Sequence[int] = ()) -> int:
        """Return a symbol's value for some arguments; 0 if the query does not have the symbol."""
        if (function := self._functions.get(quote(f".{symbol.name}"))) is None:
            return 0
        pairs = zip(symbol.sorts, place, strict=True)
        arguments = [self._nodes[sort][number] if sort in self._nodes else number for sort, number in pairs]
        result = self._model.eval(function(*arguments), True)
        if symbol.result in self._nodes:
            return next(
                (number for number, node in enumerate(self._nodes[symbol.result]) if result.eq(node)), 0
            )
        return int(self._z3.is_true(result) if symbol.result == BOOL else result.as_long())


def _distinct(values: list[Any]) -> list[Any]:
    return list({value.get_id(): value for value in values}.values())
