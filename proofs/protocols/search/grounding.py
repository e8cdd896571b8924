"""Writes formulas about one finite instance as SMT-LIB over bit vectors, without quantifiers."""

import operator
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Literal

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.terms import BOOL, Term

from .instance import Instance

Ground = Any
"""A Python number or truth value, or SMT-LIB text."""
Place = tuple[str, tuple[int, ...]]
When = Literal["now", "next"]
_LEAST_RANGE, _BITS_FOR_SUMS_AND_SIGN = 8, 3
_OPERATORS: dict[str, tuple[Callable[..., Any], str]] = {
    "not": (operator.not_, "not"),
    "eq": (operator.eq, "="),
    "lt": (operator.lt, "bvslt"),
    "div": (operator.floordiv, "bvsdiv"),
}


def junction(op: str, parts: Iterable[Ground]) -> Ground:
    """Return the conjunction ("and") or the disjunction ("or"). It takes no parts after one that decides it."""
    absorbing = op == "or"
    texts: dict[str, None] = {}
    for part in parts:
        if part is absorbing:
            return absorbing
        if isinstance(part, str):
            texts[part] = None
    return f"({op} {' '.join(texts)})" if len(texts) > 1 else next(iter(texts), not absorbing)


class Grounding:
    """Has a constant for each place, another for its next value if it can change, and one for each action variable."""

    def __init__(self, instance: Instance) -> None:
        self._instance = instance
        largest = max(_LEAST_RANGE, *(abs(value) for values in instance.values.values() for value in values))
        self.width = largest.bit_length() + _BITS_FOR_SUMS_AND_SIGN
        self.changing = {name for action in instance.system.actions for name in action.updates}
        self.names: dict[When, dict[Place, str]] = {"now": {}, "next": {}}
        for number, place in enumerate(instance.places):
            self.names["now"][place] = f"s{number}"
            self.names["next"][place] = f"s{number}n" if place[0] in self.changing else f"s{number}"
        variables = [variable for action in instance.system.actions for variable in action.variables]
        self.variables = {variable: f"v{number}" for number, variable in enumerate(variables)}
        self._known: dict[tuple[Any, ...], Ground] = {}

    def bits(self, value: Ground) -> str:
        """Return a value as text. A number that is too large becomes the largest one."""
        if isinstance(value, str):
            return value
        if isinstance(value, bool):
            return str(value).lower()
        limit = (1 << self.width - 1) - 1
        return f"(_ bv{max(-limit, min(value, limit)) % (1 << self.width)} {self.width})"

    def text(self, term: Term, when: When = "now", values: Mapping[Term, int] | None = None) -> str:
        """Return a term as text, with values for some of its variables."""
        return self.bits(self._ground(term, values or {}, when))

    def _ground(self, term: Term, values: Mapping[Term, int], when: When) -> Ground:
        if term.op == "const":
            return term.name
        if term.op == "var":
            return values[term] if term in values else self.variables[term]
        key = (term, when, *map(values.get, term.free))
        if key not in self._known:
            expand = self._of_binder if term.op in terms.BINDERS else self._of_operator
            self._known[key] = expand(term, values, when)
            self._instance.work += 1
        return self._known[key]

    def _of_binder(self, term: Term, values: Mapping[Term, int], when: When) -> Ground:
        *variables, body = term.args
        choices = self._instance.tuples([variable.sort for variable in variables])
        cases = (
            self._ground(body, {**values, **dict(zip(variables, row, strict=True))}, when) for row in choices
        )
        if term.op == "exists":
            return junction("or", cases)
        indicators = [f"(ite {self.bits(case)} {self.bits(1)} {self.bits(0)})" for case in cases]
        return f"(bvadd {self.bits(0)} {' '.join(indicators)})"

    def _of_operator(self, term: Term, values: Mapping[Term, int], when: When) -> Ground:
        if term.op in ("and", "or"):
            return junction(term.op, (self._ground(part, values, when) for part in term.args))
        parts = [self._ground(part, values, when) for part in term.args]
        is_constant = not any(isinstance(part, str) for part in parts)
        match term.op:
            case "app":
                return self._select(term, parts, (), when)
            case "sum" if is_constant:
                return sum(map(operator.mul, term.name, (1, *parts), strict=True))
            case "sum":
                products = map(
                    "(bvmul {} {})".format,
                    map(self.bits, term.name),
                    map(self.bits, (1, *parts)),
                    strict=True,
                )
                return f"(bvadd {' '.join(products)})"
            case "ite" if isinstance(parts[0], str):
                return f"(ite {' '.join(map(self.bits, parts))})"
            case "ite":
                return parts[1] if parts[0] else parts[2]
            case "div":
                parts.append(term.name)
        function, head = _OPERATORS[term.op]
        return function(*parts) if is_constant else f"({head} {' '.join(map(self.bits, parts))})"

    def _select(self, term: Term, arguments: list[Ground], chosen: tuple[int, ...], when: When) -> Ground:
        """Return the value of a symbol whose first arguments are ``chosen``. Outside the instance it is 0 or false."""
        if len(chosen) == len(arguments):
            values = self._instance.values[term.name]
            return self.names[when][term.name, chosen] if len(values) > 1 else values[0]
        argument, domain = arguments[len(chosen)], self._instance.domains[term.args[len(chosen)].sort]
        result: Ground = False if term.sort == BOOL else 0
        if not isinstance(argument, str):
            return self._select(term, arguments, (*chosen, argument), when) if argument in domain else result
        for option in domain:
            value = self.bits(self._select(term, arguments, (*chosen, option), when))
            result = f"(ite (= {argument} {self.bits(option)}) {value} {self.bits(result)})"
        return result
