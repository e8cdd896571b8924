"""Decides formulas with z3, for finite sorts of any size and unbounded integers.

A cardinality becomes an uninterpreted function, constrained by a few facts about finite sets. z3 may therefore find
a model that does not exist, but "unsat" is always right.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from typing import Any

from everyway.proofs.solver import Answer, SolverLimits, check, new_context, new_solver

from . import terms
from .terms import BOOL, INT, Term, at_least, equal, exists

_HEADS = {"eq": "=", "lt": "<"} | {op: op for op in ("div", "ite", "and", "or", "not")}
_Set = tuple[tuple[Term, ...], tuple[Term, ...], Term]
"""The parameters, the variables and the body of a count."""


@cache
def quote(name: str) -> str:
    """Return a name as an SMT-LIB symbol. Different names give different symbols."""
    return "|" + "".join(c if " " <= c <= "~" and c not in "|\\%" else f"%{ord(c):x};" for c in name) + "|"


def _sort(sort: str) -> str:
    return sort if sort in (INT, BOOL) else quote(f"${sort}")


def _call(head: str, arguments: Iterable[str]) -> str:
    return f"({head} {joined})" if (joined := " ".join(arguments)) else head


class Query:
    """An SMT-LIB script. The cardinalities of ``focus`` are compared with all others, which ``premises`` may add."""

    def __init__(
        self, focus: Sequence[Term], premises: Sequence[Term] = (), is_thorough: bool = False
    ) -> None:
        self._lines: dict[str, None] = {}
        self._sets: dict[_Set, str] = {}
        self._text = cache(self._translate)
        found = [self._closed(one) for one in focus]
        main = list(self._sets)
        found += [self._closed(one) for one in premises]
        for one, other in itertools.product(list(self._sets), repeat=2):
            is_wanted = one in main or other in main or (is_thorough and len(self._sets) < 8)
            for fact in self._facts(one, other, is_wanted, is_thorough):
                text = self._text(fact)
                found.append(f"(forall {self._variables(fact.free)} {text})" if fact.free else text)
        self.has_counts = bool(self._sets)
        self.text = "\n".join([*self._lines, *(f"(assert {one})" for one in found)])

    def _closed(self, formula: Term) -> str:
        names = {one: terms.apply(f"!{one.name}:{one.sort}", one.sort) for one in formula.free}
        return self._text(terms.substitute(formula, names))

    def _variables(self, variables: Sequence[Term]) -> str:
        return "(" + " ".join(f"({self._text(one)} {_sort(one.sort)})" for one in variables) + ")"

    def _translate(self, term: Term) -> str:
        if term.sort not in (INT, BOOL):
            self._lines[f"(declare-sort {_sort(term.sort)} 0)"] = None
        match term.op:
            case "const":
                return str(term.name).lower() if term.name >= 0 else f"(- {-term.name})"
            case "var":
                return quote(f"?{term.name}:{term.sort}")
            case "exists":
                return _call("exists", [self._variables(term.args[:-1]), self._text(term.args[-1])])
            case "count":
                old = (*term.args[:-1], *term.free)
                new = tuple(terms.variable(f"c{k}", one.sort) for k, one in enumerate(old))
                body = terms.substitute(term.args[-1], dict(zip(old, new, strict=True)))
                k = len(term.args) - 1
                name = self._sets.setdefault((new[k:], new[:k], body), f"count{len(self._sets)}")
                return self._text(terms.apply(name, INT, *term.free))
        parts = list(map(self._text, term.args))
        if term.op == "app":
            domain = " ".join(_sort(one.sort) for one in term.args)
            self._lines[f"(declare-fun {quote('.' + term.name)} ({domain}) {_sort(term.sort)})"] = None
            return _call(quote(f".{term.name}"), parts)
        if term.op == "sum":
            factors = [self._text(terms.constant(k)) for k in term.name]
            return _call("+", map("(* {} {})".format, factors, ["1", *parts]))
        return _call(_HEADS[term.op], [*parts, str(term.name)] if term.op == "div" else parts)

    def _instance(self, key: _Set, prefix: str) -> tuple[Term, Term]:
        own = {one: terms.variable(prefix + one.name, one.sort) for one in key[0]}
        return terms.apply(self._sets[key], INT, *own.values()), terms.substitute(key[2], own)

    def _facts(self, one: _Set, other: _Set, is_wanted: bool, is_thorough: bool) -> Iterator[Term]:
        """Yield facts about the sizes ``a`` and ``b`` of two finite sets: all that a proof knows about counting."""
        (a, in_a), (b, in_b), xs = self._instance(one, "a"), self._instance(other, "b"), one[1]
        is_of_nodes, total = len(xs) == 1 and xs[0].sort != INT, terms.size(xs[0].sort)
        if one is other:
            yield a >= 0
            yield from (equal(a >= k, at_least([(*xs, in_a)], k)) for k in range(1, 2 + is_thorough))
        if one is other and is_of_nodes:
            yield a <= total
            yield from (equal(a + k <= total, at_least([(*xs, ~in_a)], k)) for k in (1, 2))
        if xs == other[1] and is_wanted and a is not b and (one is not other or one[0]):
            yield exists(xs, in_a & ~in_b) | (a < b) | (equal(a, b) & ~exists(xs, in_b & ~in_a))
            yield from [(a + b <= total) | exists(xs, in_a & in_b)] * is_of_nodes
            yield from [(a <= b + 1) | at_least([(*xs, in_a & ~in_b)], 2)] * is_thorough


class Solver:
    """Asks z3 with limits on its work, so that the answers are the same on every machine."""

    def __init__(self, timeout: float = 60.0) -> None:
        import z3  # imported lazily because it is slow to load

        self.z3: Any = z3
        self.context, self._timeout = new_context(), timeout

    def load(self, query: str, effort: int, attempt: int = 0) -> Any:
        """Return a z3 solver with a query. Each attempt uses other heuristics."""
        solver = new_solver(self.context, SolverLimits(self._timeout, effort), seed=attempt)
        solver.set("smt.ematching", attempt % 2 == 0)
        solver.from_string(query)
        return solver

    def refutes(self, query: str, effort: int, attempt: int = 0) -> bool | None:
        """Return whether a query is unsatisfiable; None if z3 cannot tell."""
        return {Answer.UNSAT: True, Answer.SAT: False}.get(check(self.load(query, effort, attempt)).answer)
