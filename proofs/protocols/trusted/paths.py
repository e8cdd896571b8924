"""Path exploration: a function is run again for each sequence of decisions, and each run records its condition."""

from __future__ import annotations

import inspect
import linecache
import os
from collections.abc import Callable, Iterable
from types import CodeType
from typing import Any, NoReturn, TypeVar

from attrs import Factory, define, frozen

from . import terms
from .smt import Query, Solver
from .terms import FALSE, TRUE, Term
from .values import Generator, Unknown, renamed

T = TypeVar("T")
_WORK_PER_RUN, _WORK_PER_QUERY, _EFFORT_PER_QUERY = 3, 100, 50_000


class Refusal(Exception):
    """The model uses something that the prover cannot read. The arguments say what, and quote the line."""


def refusal_at(source: Any, what: str) -> Refusal:
    """Return a ``Refusal`` of a class or of a function's code."""
    try:
        path, line = inspect.getfile(source), inspect.getsourcelines(source)[1]
    except (OSError, TypeError):
        return Refusal(what, "")
    return Refusal(f"{what} ({os.path.basename(path)}, line {line})", "")


class Infeasible(Exception):
    """No execution takes this path."""


class Raised(Exception):
    """The model raises an exception on this path."""


Line = tuple[str, int]
"""The path of a source file, and a line number."""
Point = Line | tuple[str, int, int]
"""A line, or an operation within one: a call, a subscript or a binary operator, by the line and column of its end."""


def format_line(line: Line) -> str:
    """Return a line's position as "model.py, line 12"."""
    return f"{os.path.basename(line[0])}, line {line[1]}"


@frozen(eq=False)
class Failure:
    """An exception of the model, with the condition under which it may be raised."""

    condition: Term
    exception: str
    line: Line


@define(eq=False)
class Visits:
    """What an exploration has evaluated of the model's code."""

    conditions: dict[Point, dict[tuple[Term, Term], None]] = Factory(dict)
    """For each point, the conditions of the enclosing runs and of the path at each visit."""
    codes: set[CodeType] = Factory(set)
    unchecked: set[Line] = Factory(set)
    """The lines with an operation that is not modelled, and may raise an exception."""


@define(eq=False)
class Path:
    """One run of a function. Unless a condition is ``maybe``, the conditions leave ``fresh`` at most one value."""

    script: list[Any]  # the decisions and the remembered results; the first ones are those of an earlier run
    pending: list[list[Any]]  # the scripts of the runs still to be made
    outer: Term  # the conditions of the enclosing runs
    guard: Term = TRUE
    fresh: list[Term] = Factory(list)
    turn: int = 0


def remembered(method: Callable[..., T]) -> Callable[..., T]:
    """Let later runs reuse the result of a method that neither branches nor raises, and returns no local function."""

    def recall(self: Paths, *arguments: Any, **named: Any) -> T:
        path, turn, failures = self.path, self.path.turn, len(self.failures)
        if turn == len(path.script):
            found = method(self, *arguments, **named)
            path.script[turn:] = [(found, self.variable_count, self.failures[failures:])]
        found, self.variable_count, self.failures[failures:] = path.script[turn]
        path.turn = turn + 1
        return found

    return recall


class Paths:
    """The state of an exploration. A unit of ``work`` is the evaluation of one expression."""

    def __init__(self, solver: Solver, work: int) -> None:
        self.solver, self.work_left = solver, work
        self.path, self.line, self.variable_count = Path([], [], TRUE), ("", 0), 0
        self.facts: list[Term] = []  # what holds in every state
        self.failures: list[Failure] = []
        self.visits = Visits()
        self.is_declaring = False  # whether declarations are read, with z3 asked at each branch
        self._answers: dict[Term, bool] = {}

    def located(self, what: str) -> str:
        """Return some words with the current file and line, unless they name a line."""
        is_placed = ", line " in what or not self.line[1]
        return what if is_placed else f"{what} ({format_line(self.line)})"

    def point_to(self, function: Any) -> None:
        """Let messages name the first line of a function."""
        code = getattr(function, "__code__", None)
        self.line = (code.co_filename, code.co_firstlineno) if code else self.line

    def refuse(self, what: str) -> NoReturn:
        """Raise ``Refusal`` for the current line."""
        raise Refusal(self.located(what), linecache.getline(*self.line).strip())

    def spend(self, work: int) -> None:
        """Count work, and refuse the model at the limit."""
        self.work_left -= work
        if self.work_left < 0:
            self.refuse("code with too many paths")

    def unknown(self, what: str, *causes: Any) -> Unknown:
        """Return an arbitrary value, which is blamed on the first unknown cause, or else on the current line."""
        return next((Unknown(x.why) for x in causes if isinstance(x, Unknown)), Unknown(self.located(what)))

    def maybe(self, what: str, *causes: Any) -> Term:
        """Like ``unknown``, for a condition."""
        return terms.maybe(self.unknown(what, *causes).why)

    def unmodelled(self, what: str, *causes: Any) -> Unknown:
        """Like ``unknown``, for the result of an operation that may also raise an exception."""
        self.visits.unchecked.add(self.line)
        return self.unknown(what, *causes)

    def fail(self, exception: str) -> NoReturn:
        """End the path with an exception of the model."""
        self.failures.append(Failure(self.path.outer & self.path.guard, exception, self.line))
        raise Raised

    def explore(self, run: Callable[..., Any], *arguments: Any, given: Term = TRUE) -> list[Generator]:
        """Return a generator of the result of each path through a function that ends normally."""
        enclosing, line, first, found = self.path, self.line, self.variable_count, []
        outer, last = terms.conj(enclosing.outer, enclosing.guard, given), first
        pending: list[list[Any]] = [[]] * (outer is not FALSE)
        try:
            while pending:  # each run names its variables alike, and so repeats its decisions exactly
                self.path, self.line, self.variable_count = Path(pending.pop(), pending, outer), line, first
                self.spend(_WORK_PER_RUN)
                try:
                    value = run(*arguments)
                    found.append(Generator(tuple(self.path.fresh), self.path.guard, value))
                except (Infeasible, Raised):
                    pass
                last = max(last, self.variable_count)
        finally:
            self.path, self.line, self.variable_count = enclosing, line, last
        return found

    def choose(self, count: int) -> int:
        """Return each number below ``count``, on one path each."""
        path = self.path
        if not count:
            raise Infeasible
        if path.turn == len(path.script):
            path.pending += [[*path.script, k] for k in range(count - 1, 0, -1)]
            path.script.append(0)
        path.turn += 1
        return int(path.script[path.turn - 1])

    @remembered
    def is_excluded(self, condition: Term, *, asks: bool = False) -> bool:
        """Return whether a condition is certainly false on this path. z3 helps if the caller ``asks``."""
        whole = terms.conj(self.path.outer, self.path.guard, condition)
        if whole is FALSE or condition is TRUE or not (asks or self.is_declaring):
            return whole is FALSE
        known = [one for one in terms.operands(whole, "and") if not one.height and one.op != "app"]
        formula = terms.upper(terms.conj(*self.facts, *([whole] if self.is_declaring else known), condition))
        if formula not in self._answers:
            self.spend(_WORK_PER_QUERY)
            self._answers[formula] = self.solver.refutes(Query([formula]).text, _EFFORT_PER_QUERY) is True
        return self._answers[formula]

    def is_implied(self, condition: Term) -> bool:
        """Return whether z3 shows that a condition holds on this path."""
        return self.is_excluded(~condition, asks=True)

    def assume(self, condition: Term) -> None:
        """Continue only with the executions that satisfy a condition."""
        if self.is_excluded(condition):
            raise Infeasible
        known = terms.operands(self.path.outer, "and")
        new = (one for one in terms.operands(condition, "and") if one.doubt or one not in known)
        self.path.guard = terms.conj(self.path.guard, *new)

    def holds(self, condition: Term, *, asks: bool = False) -> bool:
        """Return whether a condition holds, on one path each."""
        if condition.op == "const":
            return condition is TRUE
        for answer, other in ((True, ~condition), (False, condition)):
            if self.is_excluded(other, asks=asks):
                return answer
        answer = not self.choose(2)
        self.assume(condition if answer else ~condition)
        return answer

    def variable(self, sort: str) -> Term:
        """Return a variable that is new on this path."""
        self.variable_count += 1
        return terms.variable(f"x{self.variable_count}", sort)

    def opened(self, generators: Iterable[Generator]) -> list[Generator]:
        """Return generators with new variables."""
        return [renamed(one, {v: self.variable(v.sort) for v in one.variables}) for one in generators]

    def pick(self, generators: Iterable[Generator]) -> Any:
        """Return each member, on one path each. Inside a collection, only one may exist, unless it is ``maybe``."""
        possible = [one for one in generators if not self.is_excluded(one.guard)]
        chosen = self.opened([possible[self.choose(len(possible))]])[0].simplified()
        self.path.fresh += chosen.variables
        self.assume(chosen.guard)
        return chosen.value
