"""One state of a transition system, on which terms are evaluated directly."""

from __future__ import annotations

import operator
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from attrs import frozen

from .trusted import terms
from .trusted.cells import Action, TransitionSystem
from .trusted.terms import BOOL, Term

Terms = Sequence[Term]
Values = Mapping[Term, Any]


@frozen(eq=False)
class Structure:
    """A table for each symbol, in which a missing entry is 0, and the values of each sort. Nodes are numbers."""

    tables: dict[str, dict[tuple[int, ...], int]]
    domains: Mapping[str, Sequence[int]]

    def value(self, term: Term, values: Values) -> Any:
        """Return the value of a term."""
        if term.op in ("const", "var"):
            return term.name if term.op == "const" else values[term]
        if term.op in terms.BINDERS:
            found = self.solutions(term.args[:-1], term.args[-1:], {one: values[one] for one in term.free})
            rows = (tuple(map(one.get, term.args[:-1])) for one in found)
            return any(rows) if term.op == "exists" else len(set(rows))
        lazy = (self.value(one, values) for one in term.args)
        if term.op in ("and", "or", "not"):
            return all(lazy) if term.op == "and" else any(lazy) == (term.op == "or")
        parts = tuple(lazy)
        if term.op in ("app", "ite"):
            return self.tables[term.name].get(parts, 0) if term.op == "app" else parts[2 - bool(parts[0])]
        if term.op == "sum":
            return sum(map(operator.mul, term.name, (1, *parts)))
        return parts[0] // term.name if term.op == "div" else getattr(operator, term.op)(*parts)

    def solutions(self, variables: Terms, formulas: Terms, values: Values) -> Iterator[Values]:
        """Yield the values of some variables that satisfy all formulas, perhaps repeatedly."""
        parts = [part for one in formulas for part in terms.operands(one, "and")]
        waiting = [one for one in parts if any(v not in values for v in one.free)]
        if not all(self.value(one, values) for one in parts if one not in waiting):
            return
        if not (missing := [one for one in variables if one not in values]):
            yield values
            return
        for more, rest in self._cases(missing, waiting, values):
            yield from self.solutions(missing, rest, {**values, **more})

    def _cases(self, missing: Terms, parts: Terms, values: Values) -> Iterable[tuple[Values, Terms]]:
        """Split a search by the rows of a relation, by an equation, by a disjunction, or by a variable's values."""
        for part in parts:
            if part.op == "app" and (own := {a: k for k, a in enumerate(part.args) if a in missing}):
                return (({a: row[k] for a, k in own.items()}, parts) for row in self.tables[part.name])
        for part in parts:
            if part.op == "eq" and len(unset := [v for v in part.free if v not in values]) == 1:
                for one, term in terms.solve(unset, part)[2].items():
                    return [({one: self.value(term, values)}, parts)]
        for part in (one for one in parts if one.op == "or"):
            return (({}, [case, *(one for one in parts if one is not part)]) for case in part.args)
        return (({missing[0]: one}, parts) for one in self.domains[missing[0].sort])

    def after(self, system: TransitionSystem, action: Action, values: Values) -> Structure:
        """Return the state after an action, with values for its variables."""
        tables = dict(self.tables)
        for name, body in action.updates.items():
            own = system.symbols[name].parameters
            if body.sort == BOOL:
                tables[name] = {tuple(one[v] for v in own): 1 for one in self.solutions(own, [body], values)}
            else:
                rows = self.solutions(own, [], values)
                tables[name] = {tuple(one[v] for v in own): self.value(body, one) for one in rows}
        return Structure(tables, self.domains)
