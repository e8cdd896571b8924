"""The atomic formulas from which lemmas are built, each with a cost."""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Sequence

from attrs import frozen

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.state import Symbol
from everyway.proofs.protocols.trusted.terms import BOOL, INT, TRUE, ZERO, Term
from everyway.proofs.protocols.trusted.translation import TransitionSystem

FORBIDDEN = 99.0


@frozen(eq=False)
class Atom:
    """An atomic formula, with its cost as a conclusion and as a premise of a lemma."""

    formula: Term
    costs: tuple[float, float]


class Atoms:
    """The atoms of one system."""

    def __init__(self, system: TransitionSystem) -> None:
        self._system = system
        tests = [
            part
            for one in (*system.goals, *(a.guard for a in system.actions))
            for part in terms.subterms(one)
        ]
        effects = [
            part for one in system.actions for body in one.updates.values() for part in terms.subterms(body)
        ]
        self.counted = sorted(
            {one.args[0].sort for one in tests if one.op == "count" and one.args[1] is not TRUE}
        )
        """The sorts whose nodes the protocol counts."""
        self._numberings = sorted(
            {one.name for one in tests + effects if one.op == "app" and one.name.startswith(terms.NUMBERINGS)}
        )
        self._tests = [
            one for one in dict.fromkeys(tests) if one.op in ("eq", "lt") and self._is_special(one)
        ]
        self._known: dict[tuple[Term, ...], list[Atom]] = {}

    def _is_special(self, test: Term) -> bool:
        """Return whether a comparison of the protocol says more than that of two fields does."""
        symbols = [self._system.symbols.get(name) for name in test.symbols]
        is_tag = (
            any(one and one.shape is None and one.cell.kind is None for one in symbols) and not test.counts
        )
        is_plain = all(
            one is ZERO or one.op == "var" or (one.op == "app" and one.name in self._system.symbols)
            for one in test.args
        )
        return len(test.free) < 3 and not is_tag and not is_plain and (any(symbols) or bool(test.free))

    def over(self, variables: tuple[Term, ...]) -> list[Atom]:
        """Return the atoms over some variables."""
        if variables not in self._known:
            found = {
                formula: costs
                for formula, costs in reversed(list(self._generate(variables)))
                if formula.op != "const"
            }
            self._known[variables] = [Atom(*pair) for pair in reversed(found.items())]
        return self._known[variables]

    def _fields(self, variables: Sequence[Term]) -> Iterator[tuple[Symbol, Term, Term]]:
        """Yield the functions of the state, applied to variables, each with the condition that it has a meaning."""
        symbols = self._system.symbols.values()
        for symbol in (one for one in symbols if one.result != BOOL):
            tags = [one for one in symbols if one.cell is symbol.cell and one.shape is None and symbol.shape]
            for me in itertools.product(*([v for v in variables if v.sort == sort] for sort in symbol.sorts)):
                number = terms.integer(symbol.cell.shapes.index(symbol.shape) if symbol.shape else 0)
                yield (
                    symbol,
                    terms.equal(tags[0](*me), number) if tags and len(symbol.cell.shapes) > 1 else TRUE,
                    symbol(*me),
                )

    def _generate(self, variables: tuple[Term, ...]) -> Iterator[tuple[Term, tuple[float, float]]]:
        values = [(TRUE, one) for one in variables]
        for symbol, condition, term in self._fields(variables):
            if symbol.shape is None and symbol.cell.kind is None:
                count = len(symbol.cell.shapes)
                yield from ((terms.equal(term, terms.integer(k)), (1, 1)) for k in range(count - (count < 3)))
            else:
                values.append((condition, term))
        for name in self._numberings:
            values += [
                (TRUE, terms.apply(name, INT, one)) for one in variables if one.sort == name.partition(":")[2]
            ]
        for (g, a), (h, b) in itertools.combinations([*values, (TRUE, ZERO)], 2):
            is_far = (
                len({*a.free, *b.free}) > 1 and a not in variables
            )  # two nodes are compared through a variable
            if a.sort == b.sort and not is_far:
                cost = 1.0 if a not in variables else 0.2 if b in variables else 0.5
                yield terms.conj(g, h, terms.equal(a, b)), (cost, cost)
                for x, y in ((a, b), (b, a)) if a.sort == INT and b is not ZERO else ():
                    yield terms.conj(g, h, terms.less(x, y)), (1, 1)
        for symbol in (one for one in self._system.symbols.values() if one.result == BOOL):
            yield from self._memberships(symbol, variables)
        for node in (terms.variable("node", sort) for sort in self.counted):
            for symbol, _, term in self._fields([node]):
                for k in (
                    range(len(symbol.cell.shapes))
                    if symbol.sorts and not symbol.shape and not symbol.cell.kind
                    else ()
                ):
                    twice = terms.combine((2, terms.count(node, terms.equal(term, terms.integer(k)))))
                    yield terms.less(terms.size(node.sort), twice), (1.5, FORBIDDEN)
                    yield terms.at_most(terms.size(node.sort), twice), (1.4, FORBIDDEN)
        for test in self._tests:
            for chosen in itertools.product(
                *([v for v in variables if v.sort == one.sort] for one in test.free)
            ):
                yield terms.substitute(test, dict(zip(test.free, chosen, strict=True))), (1.4, 1.4)

    def _memberships(
        self, symbol: Symbol, variables: Sequence[Term]
    ) -> Iterator[tuple[Term, tuple[float, float]]]:
        wild = symbol.parameters
        for arguments in itertools.product(
            *([*(v for v in variables if v.sort == one.sort), one] for one in wild)
        ):
            hidden, member = [one for one in arguments if one in wild], symbol(*arguments)
            yield terms.exists(hidden, member), (1.1, 1.1) if hidden else (1, 1)
            if len(hidden) != 1 or hidden[0].sort not in self.counted:
                continue
            node = hidden[0]

            def majority(body: Term, node: Term = node) -> Term:
                return terms.less(terms.size(node.sort), terms.combine((2, terms.count(node, body))))

            yield majority(member), (1.3, FORBIDDEN)
            for other in (one for one in arguments if one in variables and one.sort == node.sort):
                yield majority(terms.disj(member, terms.equal(node, other))), (1.3, FORBIDDEN)
            # A majority is, or may still become, a member: the others have not passed this number.
            numbers = [
                (g, x) for one, g, x in self._fields([node]) if one.sorts and one.shape and x.sort == INT
            ]
            for (g, x), k in itertools.product(
                numbers, (one for one in arguments if one in variables and one.sort == INT)
            ):
                yield majority(terms.disj(member, terms.conj(g, terms.at_most(x, k)))), (FORBIDDEN, 0.4)


def sign_lemmas(system: TransitionSystem) -> list[Term]:
    """Return the candidates that a number is not negative, which a small instance takes for granted."""
    found = []
    for symbol in (one for one in system.symbols.values() if one.shape is not None):
        at = symbol(*symbol.parameters)
        numbers = (
            [one for one in symbol.parameters if one.sort == INT]
            if symbol.result == BOOL
            else [at] * (at.sort == INT)
        )
        premise = at if symbol.result == BOOL else TRUE
        tags = [
            one
            for one in system.symbols.values()
            if one.cell is symbol.cell and one.shape is None and not one.cell.kind
        ]
        if tags and symbol.shape and len(symbol.cell.shapes) > 1:
            premise = terms.equal(
                tags[0](*symbol.parameters), terms.integer(symbol.cell.shapes.index(symbol.shape))
            )
        found += [
            terms.for_all(symbol.parameters, terms.implies(premise, terms.at_most(ZERO, one)))
            for one in numbers
        ]
    return found
