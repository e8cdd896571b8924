"""Decides formulas with z3, for finite sorts of any size and unbounded integers.

A cardinality becomes an uninterpreted function, constrained by a few facts about finite sets. z3 may therefore find
a model that does not exist, but "unsat" is always right.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Sequence
from typing import Any

from everyway.proofs.solver import Answer, SolverLimits, check, new_solver

from . import terms
from .terms import BOOL, INT, Term

_OPERATORS = {"eq": "=", "lt": "<"}


def quote(name: str) -> str:
    """Return a name as an SMT-LIB symbol. Different names give different symbols."""
    escaped = (one if " " <= one <= "~" and one not in "|\\%" else f"%{ord(one):x};" for one in name)
    return f"|{''.join(escaped)}|"


def _sort(sort: str) -> str:
    return sort if sort in (INT, BOOL) else quote(f"${sort}")


def _number(value: int) -> str:
    return str(value) if value >= 0 else f"(- {-value})"


def _call(head: str, arguments: Iterable[str]) -> str:
    joined = " ".join(arguments)
    return f"({head} {joined})" if joined else head


class Query:
    """An SMT-LIB script. The cardinalities of ``focus`` are compared with all others, which ``premises`` may add."""

    def __init__(
        self, focus: Sequence[Term], premises: Sequence[Term] = (), *, is_thorough: bool = False
    ) -> None:
        self._declarations: dict[str, None] = {}
        self._sorts: dict[str, None] = {}
        self._texts: dict[Term, str] = {}
        self._sets: dict[tuple[Term, tuple[Term, ...]], str] = {}
        """The name of each counted set, by its cardinality and its parameters."""
        assertions = [self._closed(one) for one in focus]
        main = list(self._sets)
        assertions += [self._closed(one) for one in premises]
        assertions += self._counting_facts(main, is_thorough)
        lines = [f"(declare-sort {_sort(sort)} 0)" for sort in self._sorts if sort not in (INT, BOOL)]
        self.text = "\n".join([*lines, *self._declarations, *(f"(assert {one})" for one in assertions)])

    def _closed(self, formula: Term) -> str:
        return self._text(
            terms.substitute(formula, {v: terms.apply(f"!{v.name}:{v.sort}", v.sort) for v in formula.free})
        )

    def _declare(self, name: str, arguments: Sequence[Term], sort: str) -> str:
        self._sorts |= dict.fromkeys([sort, *(one.sort for one in arguments)])
        domain = " ".join(_sort(one.sort) for one in arguments)
        self._declarations[f"(declare-fun {quote(name)} ({domain}) {_sort(sort)})"] = None
        return _call(quote(name), map(self._text, arguments))

    def _text(self, term: Term) -> str:
        if term not in self._texts:
            self._texts[term] = self._translate(term)
        return self._texts[term]

    def _translate(self, term: Term) -> str:
        match term.op:
            case "const":
                return str(term.name).lower() if term.sort == BOOL else _number(term.name)
            case "var":
                self._sorts[term.sort] = None
                return quote(f"?{term.name}:{term.sort}")
            case "app":
                return self._declare(f".{term.name}", term.args, term.sort)
            case "exists":
                bound = " ".join(f"({self._text(one)} {_sort(one.sort)})" for one in term.args[:-1])
                return f"(exists ({bound}) {self._text(term.args[-1])})"
            case "count":
                own = tuple(terms.variable(f"c{k}", one.sort) for k, one in enumerate(term.free))
                node = terms.variable("member", term.args[0].sort)
                names = dict(zip((term.args[0], *term.free), (node, *own), strict=True))
                key = (terms.substitute(term.args[1], names), (node, *own))
                return self._declare(self._sets.setdefault(key, f"count{len(self._sets)}"), term.free, INT)
            case "sum":
                pairs = zip(term.name[1:], map(self._text, term.args), strict=True)
                return _call("+", [_number(term.name[0]), *(f"(* {_number(k)} {part})" for k, part in pairs)])
            case "div":
                return f"(div {self._text(term.args[0])} {term.name})"
        return _call(_OPERATORS.get(term.op, term.op), map(self._text, term.args))

    def _counting_facts(self, main: list[Any], is_thorough: bool) -> list[str]:
        """Return facts about the sizes of finite sets. They are all that a proof knows about counting."""
        facts: list[Term] = []

        def instance(key: Any, prefix: str) -> tuple[list[Term], Term, Term, Term]:
            body, (node, *parameters) = key
            own = [terms.variable(prefix + one.name, one.sort) for one in parameters]
            names = dict(zip(parameters, own, strict=True))
            number = terms.apply(f"#{self._sets[key]}", INT, *own)
            self._texts[number] = self._declare(self._sets[key], own, INT)
            return own, number, node, terms.substitute(body, names)

        def quantified(variables: list[Term], fact: Term) -> str:
            bound = " ".join(f"({self._text(one)} {_sort(one.sort)})" for one in variables)
            return f"(forall ({bound}) {self._text(fact)})" if variables else self._text(fact)

        def has_two(node: Term, body: Term) -> Term:
            other = terms.variable("other", node.sort)
            again = terms.substitute(body, {node: other})
            return terms.exists(
                [node, other], terms.conj(body, again, terms.negate(terms.equal(node, other)))
            )

        found, keys = [], list(self._sets)
        for one, other in itertools.product(keys, repeat=2):
            (first, a, node, in_a), (second, b, same, in_b) = instance(one, "a"), instance(other, "b")
            total, facts = terms.size(node.sort), []
            if one is other:
                found.append(quantified(first, terms.within(terms.ZERO, a, terms.add(total, terms.ONE))))
                found.append(
                    quantified(first, terms.equal(terms.less(terms.ZERO, a), terms.exists([node], in_a)))
                )
                is_full = terms.for_all([node], in_a)
                found.append(quantified(first, terms.equal(terms.equal(a, total), is_full)))
                lacks_two = terms.less(terms.add(a, terms.ONE), total)
                found.append(quantified(first, terms.implies(lacks_two, has_two(node, terms.negate(in_a)))))
                if is_thorough:
                    found.append(
                        quantified(first, terms.equal(terms.less(terms.ONE, a), has_two(node, in_a)))
                    )
            is_wanted = (one in main or other in main or (is_thorough and len(keys) < 8)) and (
                one is not other or first
            )
            if node is same and is_wanted and terms.TRUE not in (in_a, in_b):
                only_a, only_b = terms.conj(in_a, terms.negate(in_b)), terms.conj(in_b, terms.negate(in_a))
                is_same = terms.conj(terms.equal(a, b), terms.negate(terms.exists([node], only_b)))
                facts.append(terms.disj(terms.exists([node], only_a), terms.less(a, b), is_same))
                overlap = terms.exists([node], terms.conj(in_a, in_b))
                facts.append(terms.disj(terms.at_most(terms.add(a, b), total), overlap))
                if is_thorough:
                    facts.append(terms.disj(terms.at_most(a, terms.add(b, terms.ONE)), has_two(node, only_a)))
            found += [quantified(first + second, fact) for fact in facts]
        sizes = dict.fromkeys(terms.size(key[1][0].sort) for key in keys)
        return found + [self._text(terms.less(terms.ZERO, total)) for total in sizes]


class Solver:
    """Asks z3 with limits on its work, so that the answers are the same on every machine."""

    def __init__(self, timeout: float = 60.0) -> None:
        import z3  # imported lazily because it is slow to load

        self._context, self._timeout = z3.Context(), timeout

    def decide(self, query: Query, effort: int, attempt: int = 0) -> Answer:
        """Return whether a query is satisfiable. Each attempt uses other heuristics."""
        solver = new_solver(self._context, SolverLimits(self._timeout, effort))
        solver.set("random_seed", attempt)
        solver.set("smt.ematching", attempt % 2 == 0)
        solver.from_string(query.text)
        return check(solver).answer
