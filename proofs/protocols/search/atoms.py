"""The atomic formulas from which lemmas are built. The costs were tuned on the library and on the tests' models."""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Sequence, Set
from functools import cache
from typing import Any

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import Symbol, TransitionSystem
from everyway.proofs.protocols.trusted.terms import INT, TRUE, ZERO, Term, constant, count, equal

from .types import Types

FORBIDDEN = 99.0
Atom = tuple[Term, float, float]
"""A formula, with its cost as a conclusion and as a premise."""
Variables = Sequence[Term]


def _is_majority(node: Term, body: Term) -> Term:
    return terms.size(node.sort) < 2 * count([node], body)


def variables_of(types: Sequence[str]) -> tuple[Term, ...]:
    """Return a variable of each type. Its name has the type."""
    sorts = [INT if one.startswith(f"{INT}:") else one for one in types]
    return tuple(terms.variable(f"{types[:k].count(one)}={one}", sorts[k]) for k, one in enumerate(types))


class Atoms:
    """The atoms of one system."""

    def __init__(self, system: TransitionSystem) -> None:
        self._symbols, self._signature = system.symbols, cache(Types(system).signature)
        self.over = cache(lambda variables: list({x[0]: x for x in self._generate(variables)}.values()))
        tests = list(terms.subterms(*system.goals, *(one.guard for one in system.actions)))
        self.counted = sorted({v.sort for one in tests if one.op == "count" for v in one.args[:-1]} - {INT})
        self._tests = [one for one in tests if one.op in ("eq", "lt") and self._is_special(one)]
        self._tests += [x.args[1] < x.args[0] for x in self._tests if x.args[0].sort == INT and x.height]

    def _is_special(self, test: Term) -> bool:
        """Return whether a comparison in the protocol says more than that of two fields does."""
        roles = {self._symbols[name].role for name in test.symbols}
        fields = [one for one in test.args if one.op == "app" and self._symbols[one.name].cell]
        is_plain = all(one is ZERO or one.op == "var" or one in fields for one in test.args)
        is_tag = "tag" in roles and not test.height
        return len(test.free) < 3 and not is_tag and not is_plain and bool(roles - {"rigid"} or test.free)

    def types_in(self, vocabulary: Set[str]) -> list[str]:
        """Return the types that some symbols use."""
        own = [one for name, one in self._symbols.items() if name in vocabulary and one.cell]
        values = {self._signature(one)[-1] for one in own if one.role in ("hole", "length")}
        return sorted(values.union(*(self._signature(one)[:-1] for one in own)))

    def _type(self, term: Term) -> Any:
        return (
            term.name.partition("=")[2] if term.op == "var" else self._signature(self._symbols[term.name])[-1]
        )

    def _arguments(self, symbol: Symbol, variables: Variables, may_hide: bool = False) -> Iterator[Variables]:
        """Yield the ways to apply a symbol to variables, and perhaps to its parameters, which stand for ``_``."""
        pairs = zip(symbol.parameters, self._signature(symbol), strict=False)
        choices = [[v for v in variables if self._type(v) == own] + [x] * may_hide for x, own in pairs]
        return itertools.product(*choices)

    def _values(self, variables: Variables, *roles: str) -> Iterator[tuple[Symbol, Term, Term]]:
        """Yield some functions of the state, applied to variables, each with the condition that it has a meaning."""
        for one in (one for one in self._symbols.values() if one.role in roles and (one.cell or one.sorts)):
            yield from ((one, one.is_defined(*at), one(*at)) for at in self._arguments(one, variables))

    def _tags(self, variables: Variables) -> Iterator[Term]:
        for symbol, condition, tag in self._values(variables, "tag"):
            number = 1 if len(symbol.cell.shapes) == 2 and condition is TRUE else len(symbol.cell.shapes)
            yield from (condition & equal(tag, constant(k)) for k in range(number))

    def _generate(self, variables: Variables) -> Iterator[Atom]:
        for test in self._tests:
            for own in itertools.product(*([v for v in variables if v.sort == x.sort] for x in test.free)):
                yield terms.substitute(test, dict(zip(test.free, own, strict=True))), 1.6, 1.9
        yield from ((one, 1, 1) for one in self._tags(variables))
        yield from self._comparisons(variables)
        fields = [x for _, g, x in self._values(variables, "hole") if g is TRUE and x.sort == INT]
        for symbol in (one for one in self._symbols.values() if one.cell and one.cell.kind):
            for at in self._arguments(symbol, [*variables, *fields], may_hide=True):
                if (used := sum(one in fields for one in at)) < 2 and symbol.role == "member":
                    yield from (
                        (x, a + used / 10, b + used / 10) for x, a, b in self._memberships(symbol, at)
                    )
                elif not used:
                    yield from self._occurrences(symbol, at, variables)
        for node in (terms.variable(f"node={sort}", sort) for sort in self.counted):
            for tag in (one for one in self._tags([node]) if one.free):
                yield _is_majority(node, tag), 1.5, FORBIDDEN
                yield ~_is_majority(node, ~tag), 1.4, FORBIDDEN

    def _comparisons(self, variables: Variables) -> Iterator[Atom]:
        """Yield comparisons of values. The fields of two nodes are mostly compared through a variable."""
        values = [(TRUE, one) for one in variables]
        values += [one[1:] for one in self._values(variables, "hole", "length", "rigid")]
        yield from ((g & equal(a, ZERO), 1.3, 1) for g, a in values if a.sort == INT)
        for (g, a), (h, b) in itertools.combinations(values, 2):
            is_near = a in variables or a.name == b.name or {*a.free} <= {*b.free} or {*b.free} <= {*a.free}
            if is_near and self._type(a) == self._type(b):
                same, less = (0.2, 1.3) if b in variables else (0.5, 1) if a in variables else (1, 1)
                yield g & h & equal(a, b), same, same
                yield from ((g & h & (x < y), less, less) for x, y in ((a, b), (b, a)) if a.sort == INT)

    def _occurrences(self, symbol: Symbol, at: Variables, variables: Variables) -> Iterator[Atom]:
        """Yield the atoms that a value occurs in a tuple or a map."""
        values = [one for one in variables if self._type(one) == self._signature(symbol)[-1]]
        values = list(map(constant, range(len(symbol.cell.shapes)))) if symbol.role == "tag" else values
        if (keys := symbol.parameters[len(symbol.cell.own) :]) == tuple(x for x in at if x not in variables):
            for value in values if keys else ():
                yield terms.exists(keys, symbol.is_defined(*at) & equal(symbol(*at), value)), 1.2, 1.1

    def _memberships(self, symbol: Symbol, at: Variables) -> Iterator[Atom]:
        """Yield the atoms that a set has a member, as many members as a counter says, or a majority."""
        hidden = [one for one in at if one in symbol.parameters]
        known = tuple(one for one in at if one not in hidden)
        cost = 1.6 if any(one.sort == INT for one in known) else 1.3  # z3 decides less with such conclusions
        yield (terms.exists(hidden, symbol(*at)), cost, 1.1) if hidden else (symbol(*at), 1, 1)
        is_whole = hidden and known == at[: len(symbol.cell.own)]
        for other, g, x in self._values(known, "hole") if is_whole else ():
            if other.cell.owner == symbol.cell.owner and x.args == known and x.sort == INT:
                yield g & equal(x, count(hidden, symbol(*at))), 1.6, FORBIDDEN
        if len(hidden) == 1 and hidden[0].sort in self.counted:
            node = terms.variable(f"node={hidden[0].sort}", hidden[0].sort)
            member = terms.substitute(symbol(*at), {hidden[0]: node})
            for more in (terms.FALSE, *(equal(node, one) for one in known if one.sort == node.sort)):
                yield _is_majority(node, member | more), 1.3, FORBIDDEN
            for (_, g, x), number in itertools.product(self._values([node], "hole"), known):
                if x.free and x.sort == INT and self._type(x) == self._type(number):  # those behind may join
                    yield _is_majority(node, member | (g & (x <= number))), FORBIDDEN, 0.4


def sign_lemmas(system: TransitionSystem) -> Iterator[Term]:
    """Yield the candidates that a number is not negative, which a small instance takes for granted."""
    for one in (one for one in system.symbols.values() if one.role in ("member", "hole")):
        at, is_member = one.parameters, one.role == "member"
        for number in (x for x in (at if is_member else [one(*at)]) if x.sort == INT):
            yield terms.for_all(at, ~(one(*at) if is_member else one.is_defined(*at)) | (number >= 0))
