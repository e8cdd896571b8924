"""One state of a transition system, on which terms are evaluated directly."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from attrs import frozen

from .trusted import terms
from .trusted.cells import Action, TransitionSystem
from .trusted.terms import BOOL, INT, Term

Terms = Sequence[Term]
Values = Mapping[Term, Any]
"""The values of some variables."""
Table = dict[tuple[int, ...], int]
"""The values of a symbol by its arguments. A missing entry is 0, or false."""
_MAX_INTERVAL = 1 << 17


@frozen(eq=False)
class Structure:
    """A table for each symbol, and the values of each sort. Nodes are numbers.

    An integer variable that no relation, equation or pair of bounds confines takes only the values in its domain.
    """

    tables: dict[str, Table]
    domains: Mapping[str, Sequence[int]]

    def value(self, term: Term, values: Values) -> Any:
        """Return the value of a term."""
        match term.op:
            case "const":
                return term.name
            case "var":
                return values[term]
            case "app":
                return self.tables[term.name].get(tuple([self.value(part, values) for part in term.args]), 0)
            case "and":
                return all(self.value(part, values) for part in term.args)
            case "or":
                return any(self.value(part, values) for part in term.args)
            case "not":
                return not self.value(term.args[0], values)
            case "ite":
                condition, then, otherwise = term.args
                return self.value(then if self.value(condition, values) else otherwise, values)
            case "exists" | "count":
                return self._value_of_binder(term, values)
        parts = [self.value(part, values) for part in term.args]
        if term.op == "sum":
            offset, *factors = term.name
            return offset + sum(factor * part for factor, part in zip(factors, parts, strict=True))
        if term.op == "div":
            return parts[0] // term.name
        return parts[0] == parts[1] if term.op == "eq" else parts[0] < parts[1]

    def _value_of_binder(self, term: Term, values: Values) -> int:
        *variables, body = term.args
        solutions = self.solutions(variables, [body], {free: values[free] for free in term.free})
        if term.op == "exists":
            return next(solutions, None) is not None
        return len({tuple(solution[variable] for variable in variables) for solution in solutions})

    def solutions(self, variables: Terms, formulas: Terms, values: Values) -> Iterator[Values]:
        """Yield the values of some variables that satisfy all formulas, perhaps repeatedly."""
        waiting = []
        for formula in formulas:
            for part in terms.operands(formula, "and"):
                if any(variable not in values for variable in part.free):
                    waiting.append(part)
                elif not self.value(part, values):
                    return
        missing = [variable for variable in variables if variable not in values]
        if not missing:
            yield values
            return
        for more, rest in self._cases(missing, waiting, values):
            yield from self.solutions(missing, rest, {**values, **more})

    def _cases(self, missing: Terms, parts: Terms, values: Values) -> Iterable[tuple[Values, Terms]]:
        """Split a search by the rows of a relation, by an equation, by a disjunction, or by a variable's values."""
        for part in parts:
            columns = {argument: k for k, argument in enumerate(part.args) if argument in missing}
            if part.op == "app" and columns:
                rows = self.tables[part.name]
                return [({variable: row[k] for variable, k in columns.items()}, parts) for row in rows]
        for part in parts:
            unset = [variable for variable in part.free if variable not in values]
            if part.op == "eq" and len(unset) == 1:
                for variable, term in terms.solve(unset, part)[2].items():
                    return [({variable: self.value(term, values)}, parts)]
        for part in parts:
            if part.op == "or":
                others = [other for other in parts if other is not part]
                return [({}, [case, *others]) for case in part.args]
        for variable in missing:
            choices = (
                self._interval(variable, parts, values)
                if variable.sort == INT
                else self.domains[variable.sort]
            )
            if choices is not None:
                return (({variable: value}, parts) for value in choices)
        return (({missing[0]: value}, parts) for value in self.domains[INT])

    def _interval(self, variable: Term, parts: Terms, values: Values) -> range | None:
        """Return a range with all values of an integer that satisfy some conjuncts, if these bound it."""
        lower: list[int] = []
        upper: list[int] = []
        for part in parts:
            test = part.args[0] if part.op == "not" else part
            if test.op != "lt" or any(free not in values and free is not variable for free in test.free):
                continue
            difference = test.args[0] - test.args[1]
            factor = terms.linear(difference)[1].get(variable, 0)
            rest = difference - factor * variable
            if factor and variable not in rest.free:
                border = -self.value(rest, values) // factor
                is_upper = (factor > 0) == (test is part)
                (upper if is_upper else lower).append(border)
        if not lower or not upper or min(upper) - max(lower) > _MAX_INTERVAL:
            return None
        return range(max(lower), min(upper) + 1)

    def after(self, system: TransitionSystem, action: Action, values: Values) -> Structure:
        """Return the state after an action, with values for its variables."""
        tables = dict(self.tables)
        for name, body in action.updates.items():
            parameters = system.symbols[name].parameters
            is_relation = body.sort == BOOL
            tables[name] = {}
            for row in self.solutions(parameters, [body] if is_relation else [], values):
                place = tuple(row[parameter] for parameter in parameters)
                tables[name][place] = 1 if is_relation else self.value(body, row)
        return Structure(tables, self.domains)
