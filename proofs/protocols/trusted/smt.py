"""Decides formulas with z3, for finite sorts of any size and unbounded integers.

A cardinality becomes an uninterpreted function, constrained by a few facts about finite sets. Every real state
satisfies those facts, so "unsat" is always right. They are not complete, so z3 may find a model that does not exist.
"""

import itertools
import time
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from typing import Any, NamedTuple

from everyway.proofs.solver import Answer, SolverLimits, answer_of, new_context, new_solver

from . import terms
from .terms import BOOL, INT, Term, at_least, equal, exists

_HEADS = {"eq": "=", "lt": "<", "ite": "ite", "and": "and", "or": "or", "not": "not"}
_MAX_SETS_COMPARED_PAIRWISE = 7
_TIMER_STEP_SECONDS = 0.001


class _Set(NamedTuple):
    """The set that a count measures, with canonical names for its variables."""

    parameters: tuple[Term, ...]
    variables: tuple[Term, ...]
    body: Term

    @property
    def is_of_nodes(self) -> bool:
        """Whether it is a subset of one sort, whose size then bounds it."""
        return len(self.variables) == 1 and self.variables[0].sort != INT


@cache
def quote(name: str) -> str:
    """Return a name as an SMT-LIB symbol. Different names give different symbols."""
    letters = (
        letter if " " <= letter <= "~" and letter not in "|\\%" else f"%{ord(letter):x};" for letter in name
    )
    return f"|{''.join(letters)}|"


def _sort(sort: str) -> str:
    return sort if sort in (INT, BOOL) else quote(f"${sort}")


def _call(head: str, arguments: Iterable[str]) -> str:
    joined = " ".join(arguments)
    return f"({head} {joined})" if joined else head


class Query:
    """An SMT-LIB script that asserts some formulas. Their free variables become constants.

    Args:
        focus: the formulas whose cardinalities are compared with all others.
        premises: the other formulas.
        is_thorough: whether to add more facts about cardinalities, which costs time.
    """

    def __init__(
        self, focus: Sequence[Term], premises: Sequence[Term] = (), is_thorough: bool = False
    ) -> None:
        self._is_thorough = is_thorough
        self._declarations: dict[str, None] = {}
        self._sets: dict[_Set, str] = {}  # with the name of the function that gives the size
        self._text = cache(self._translate)
        assertions = [self._closed(formula) for formula in focus]
        in_focus = list(self._sets)
        assertions += [self._closed(formula) for formula in premises]
        for first, second in itertools.product(list(self._sets), repeat=2):
            facts = list(self._facts_about(first)) if first is second else []
            is_affordable = is_thorough and len(self._sets) <= _MAX_SETS_COMPARED_PAIRWISE
            if first in in_focus or second in in_focus or is_affordable:
                facts += self._facts_between(first, second)
            assertions += [self._universal(fact) for fact in facts]
        self.has_counts = bool(self._sets)
        self.text = "\n".join([*self._declarations, *(f"(assert {assertion})" for assertion in assertions)])

    def _closed(self, formula: Term) -> str:
        constants = {free: terms.apply(f"!{free.name}:{free.sort}", free.sort) for free in formula.free}
        return self._text(terms.substitute(formula, constants))

    def _universal(self, formula: Term) -> str:
        body = self._text(formula)
        return f"(forall {self._variables(formula.free)} {body})" if formula.free else body

    def _variables(self, variables: Sequence[Term]) -> str:
        return (
            "(" + " ".join(f"({self._text(variable)} {_sort(variable.sort)})" for variable in variables) + ")"
        )

    def _translate(self, term: Term) -> str:
        """Return a term's text. The prefixes "$", "?" and "." keep sorts, variables and symbols apart."""
        if term.sort not in (INT, BOOL):
            self._declarations[f"(declare-sort {_sort(term.sort)} 0)"] = None
        match term.op:
            case "const":
                return str(term.name).lower() if term.name >= 0 else f"(- {-term.name})"
            case "var":
                return quote(f"?{term.name}:{term.sort}")
            case "exists":
                return _call("exists", [self._variables(term.args[:-1]), self._text(term.args[-1])])
            case "count":
                return self._text(terms.apply(self._name_of_count(term), INT, *term.free))
        parts = [self._text(part) for part in term.args]
        match term.op:
            case "app":
                symbol, domain = quote(f".{term.name}"), " ".join(_sort(part.sort) for part in term.args)
                self._declarations[f"(declare-fun {symbol} ({domain}) {_sort(term.sort)})"] = None
                return _call(symbol, parts)
            case "sum":
                factors = [self._text(terms.constant(factor)) for factor in term.name]
                return _call("+", map("(* {} {})".format, factors, ["1", *parts], strict=True))
            case "div":
                return _call("div", [*parts, str(term.name)])
        return _call(_HEADS[term.op], parts)  # a "maybe" has no head, so it can never reach z3

    def _name_of_count(self, term: Term) -> str:
        """Return the function that stands for a count. Counts that differ only in their variables share one."""
        *bound, body = term.args
        old = (*bound, *term.free)
        new = tuple(terms.variable(f"c{number}", variable.sort) for number, variable in enumerate(old))
        canonical = terms.substitute(body, dict(zip(old, new, strict=True)))
        counted = _Set(parameters=new[len(bound) :], variables=new[: len(bound)], body=canonical)
        return self._sets.setdefault(counted, f"count{len(self._sets)}")

    def _instance(self, counted: _Set, prefix: str) -> tuple[Term, Term]:
        """Return the size of a set and the condition for being a member, with a prefix on the parameters."""
        names = {old: terms.variable(prefix + old.name, old.sort) for old in counted.parameters}
        return terms.apply(self._sets[counted], INT, *names.values()), terms.substitute(counted.body, names)

    # The next two methods are all that a proof knows about counting.

    def _facts_about(self, counted: _Set) -> Iterator[Term]:
        """Yield facts about the size of a finite set."""
        size, is_member = self._instance(counted, "a")
        yield size >= 0
        for number in (1, 2) if self._is_thorough else (1,):
            yield equal(size >= number, at_least([(*counted.variables, is_member)], number))
        if counted.is_of_nodes:
            total = terms.size(counted.variables[0].sort)
            yield size <= total
            for number in (1, 2):  # of nodes outside the set
                yield equal(size + number <= total, at_least([(*counted.variables, ~is_member)], number))

    def _facts_between(self, first: _Set, second: _Set) -> Iterator[Term]:
        """Yield facts about the sizes of two finite sets A and B, which may be one set with other parameters."""
        size_a, in_a = self._instance(first, "a")
        size_b, in_b = self._instance(second, "b")
        members = first.variables
        if members != second.variables or size_a is size_b:
            return
        # If A is a subset of B, it is smaller, or it has the same size and is B.
        is_same = equal(size_a, size_b) & ~exists(members, in_b & ~in_a)
        yield exists(members, in_a & ~in_b) | (size_a < size_b) | is_same
        if first.is_of_nodes:  # if together they have more members than there are nodes, they intersect
            yield (size_a + size_b <= terms.size(members[0].sort)) | exists(members, in_a & in_b)
        if self._is_thorough:  # if A is larger by two, it has two members that B lacks
            yield (size_a <= size_b + 1) | at_least([(*members, in_a & ~in_b)], 2)


class Solver:
    """Asks z3 with limits on its work, so that the answers are the same on every machine."""

    def __init__(self, timeout: float = 60.0) -> None:
        self._context, self._timeout = new_context(), timeout
        self.has_timed_out = False
        """Whether the time limit has ended a query. z3 does not tell which of its limits was reached."""

    def load(self, query: str, effort: int, attempt: int = 0) -> Any:
        """Return a z3 solver with a query. Each attempt uses other heuristics."""
        solver = new_solver(self._context, SolverLimits(self._timeout, effort), seed=attempt)
        solver.set("smt.ematching", attempt % 2 == 0)
        solver.from_string(query)
        return solver

    def refutes(self, query: str, effort: int, attempt: int = 0) -> bool | None:
        """Return whether a query is unsatisfiable; None if z3 cannot tell."""
        solver = self.load(query, effort, attempt)
        started = time.perf_counter()
        answer = answer_of(solver)
        if answer is Answer.UNKNOWN and time.perf_counter() - started >= self._timeout - _TIMER_STEP_SECONDS:
            self.has_timed_out = True
        return None if answer is Answer.UNKNOWN else answer is Answer.UNSAT
