"""The path explorer: a function is run again for each sequence of decisions, and each run records its condition.

A run is deterministic, given its *script*: the decisions that it takes, in their order. Where the script ends, the run
takes the first alternative, and queues a script for each other one. Explorations nest. An inner one summarizes all
paths through a function as generators, without branching the outer one.

A path is dropped only if its condition is certainly false (``Infeasible``), or if the model raises (``Raised``), which
is recorded as a ``Failure``.
"""

import ast
import inspect
import linecache
import os
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import wraps
from types import CodeType
from typing import Any, Concatenate, NamedTuple, NoReturn, Protocol

from attrs import Factory, define, frozen

from everyway.inspection.source import definition_of

from . import terms
from .smt import Query, Solver
from .terms import FALSE, TRUE, Term
from .values import Generator, Unknown, renamed

Line = tuple[str, int]
"""The path of a source file, and a line number."""
Point = Line | tuple[str, int, int]
"""A line, or an operation within one: a call, a subscript or a binary operator, by the line and column of its end."""
TOO_MANY_PATHS = "code with too many paths"
NO_LINE: Line = ("", 0)
_WORK_PER_RUN, _WORK_PER_QUERY = 3, 100
_EFFORT_PER_QUERY = 50_000


class Span(NamedTuple):
    """The source of a statement or an expression, from one line and column to another."""

    file: str
    start: tuple[int, int]
    end: tuple[int, int]


def span_of(code: CodeType, node: ast.expr | ast.stmt) -> Span:
    """Return the source of a part of a function."""
    return Span(
        code.co_filename, (node.lineno, node.col_offset), (node.end_lineno or 0, node.end_col_offset or 0)
    )


def format_line(line: Line) -> str:
    """Return a line's position as "model.py, line 12"."""
    return f"{os.path.basename(line[0])}, line {line[1]}"


class Refusal(Exception):
    """The model uses something that the prover cannot read. The arguments say what, and quote the line."""


def refusal_at(source: Any, what: str) -> Refusal:
    """Return a ``Refusal`` of a class or of a function's code."""
    try:
        line = inspect.getfile(source), inspect.getsourcelines(source)[1]
    except OSError, TypeError:
        return Refusal(what, "")
    return Refusal(f"{what} ({format_line(line)})", "")


class Infeasible(Exception):
    """No execution takes this path."""


class Raised(Exception):
    """The model raises an exception on this path."""


@frozen(eq=False)
class Failure:
    """An exception of the model, with the condition under which it may be raised."""

    condition: Term
    exception: str
    line: Line


class Unchecked(NamedTuple):
    """An operation that is not modelled, and not known never to raise."""

    line: Line
    reasons: tuple[str, ...]
    """Why its operands are unknown, as far as they are."""
    is_in_promise: bool = False


@define(eq=False)
class Visits:
    """What an exploration has evaluated of the model's code."""

    conditions: dict[Point, dict[tuple[Term, Term], None]] = Factory(dict)
    """For each point, the conditions of the enclosing runs and of the path at each visit."""
    codes: set[CodeType] = Factory(set)
    spans: set[Span] = Factory(set)
    unchecked: dict[Unchecked, dict[Term, None]] = Factory(dict)
    """For each operation that is not modelled and may raise an exception, the condition at each visit."""


class _Remembered(NamedTuple):
    """An entry of a script: the result of a computation, with its effects on the explorer."""

    result: Any
    variable_count: int
    failures: list[Failure]


@define(eq=False)
class Path:
    """One run of a function."""

    script: list[Any]
    """The decisions and the remembered results. The first ones are those of an earlier run."""
    pending: list[list[Any]]
    """The scripts of the runs that are still to be made."""
    outer: Term
    """The conditions of the enclosing runs."""
    guard: Term = TRUE
    fresh: list[Term] = Factory(list)
    """The variables that the run has introduced. Unless a condition is ``maybe``, they have at most one value."""
    turn: int = 0
    """The position in the script."""


class Paths:
    """The state of an exploration. A unit of ``work`` is the evaluation of one expression."""

    def __init__(self, solver: Solver, work: int) -> None:
        self.solver = solver
        self.work_left = work
        self.path = Path([], [], TRUE)
        self.line = NO_LINE
        """The line of the model that is being evaluated."""
        self.variable_count = 0
        self.facts: list[Term] = []
        """What holds in every state."""
        self.failures: list[Failure] = []
        self.visits = Visits()
        self.is_declaring = False
        """Whether a declaration such as ``nodes()`` is being read. z3 is then asked at each branch."""
        self._answers: dict[Term, bool] = {}

    # Positions, refusals and approximations.

    def visit(self, code: CodeType, node: ast.expr | ast.stmt) -> None:
        """Note that a part of the model's code is evaluated on this path."""
        self.line = (code.co_filename, node.lineno)
        points: list[Point] = [self.line]
        if isinstance(node, (ast.Call, ast.Subscript, ast.BinOp)):
            points.append((code.co_filename, node.end_lineno or 0, node.end_col_offset or 0))
        for point in points:
            self.visits.conditions.setdefault(point, {})[self.path.outer, self.path.guard] = None
        self.visits.codes.add(code)
        self.visits.spans.add(span_of(code, node))

    def point_to(self, function: object) -> None:
        """Let messages name the line of a function's ``def``."""
        if code := getattr(function, "__code__", None):
            definition = definition_of(code)  # the code's first line is that of its first decorator
            self.line = (code.co_filename, definition.lineno if definition else code.co_firstlineno)

    def located(self, what: str) -> str:
        """Return some words with the current file and line, unless they name a line."""
        if ", line " in what or not self.line[1]:
            return what
        return f"{what} ({format_line(self.line)})"

    def refuse(self, what: str) -> NoReturn:
        """Raise ``Refusal`` for the current line."""
        raise Refusal(self.located(what), linecache.getline(*self.line).strip())

    def spend(self, work: int) -> None:
        """Count work, and refuse the model at the limit."""
        self.work_left -= work
        if self.work_left < 0:
            self.refuse(TOO_MANY_PATHS)

    def why(self, what: str, *causes: object) -> str:
        """Return the reason for an approximation: that of the first unknown cause, or else ``what`` with its line."""
        for cause in causes:
            if isinstance(cause, Unknown):
                return cause.why
        return self.located(what)

    def unknown(self, what: str, *causes: object, of_type: type | None = None) -> Unknown:
        """Return an arbitrary value, as the result of an operation that is known never to raise."""
        return Unknown(self.why(what, *causes), known_type=of_type)

    def unmodelled(self, what: str, *causes: object) -> Unknown:
        """Like ``unknown``, for an operation that may also raise an exception."""
        self.may_raise(*causes)
        return self.unknown(what, *causes)

    def maybe(self, what: str, *causes: object) -> Term:
        """Like ``unknown``, for a condition."""
        return terms.maybe(self.why(what, *causes))

    def may_raise(self, *operands: object) -> None:
        """Note that the current line may raise although the path goes on. A proof must then exclude this path."""
        reasons = tuple(operand.why for operand in operands if isinstance(operand, Unknown))
        conditions = self.visits.unchecked.setdefault(Unchecked(self.line, reasons), {})
        conditions[self.path.outer & self.path.guard] = None

    def fail(self, exception: str) -> NoReturn:
        """End the path with an exception of the model."""
        self.failures.append(Failure(self.path.outer & self.path.guard, exception, self.line))
        raise Raised

    # Exploring.

    @contextmanager
    def declaring(self) -> Iterator[None]:
        """Set ``is_declaring`` within a context."""
        self.is_declaring = True
        try:
            yield
        finally:
            self.is_declaring = False

    @contextmanager
    def recording(self, visits: Visits) -> Iterator[None]:
        """Replace ``visits`` within a context."""
        enclosing, self.visits = self.visits, visits
        try:
            yield
        finally:
            self.visits = enclosing

    def explore(self, run: Callable[..., Any], *arguments: Any, given: Term = TRUE) -> list[Generator]:
        """Return a generator of the result of each path through a function that ends normally."""
        enclosing, line = self.path, self.line
        first_variable = last_variable = self.variable_count
        outer = terms.conj(enclosing.outer, enclosing.guard, given)
        pending: list[list[Any]] = [] if outer is FALSE else [[]]
        results = []
        try:
            while pending:
                # Each run names its variables alike, and so repeats the decisions of its script exactly.
                self.path = Path(pending.pop(), pending, outer)
                self.line, self.variable_count = line, first_variable
                self.spend(_WORK_PER_RUN)
                try:
                    value = run(*arguments)
                except Infeasible, Raised:
                    pass
                else:
                    results.append(Generator(tuple(self.path.fresh), self.path.guard, value))
                last_variable = max(last_variable, self.variable_count)
        finally:
            self.path, self.line, self.variable_count = enclosing, line, last_variable
        return results

    def remember[T](self, compute: Callable[[], T]) -> T:
        """Compute a result, or take it from the script if an earlier run has come this way.

        The computation must neither branch nor raise, and its result must hold no local function.
        """
        path, turn, known_failures = self.path, self.path.turn, len(self.failures)
        if turn == len(path.script):
            computed = compute()
            path.script[turn:] = [_Remembered(computed, self.variable_count, self.failures[known_failures:])]
        entry = path.script[turn]
        self.variable_count = entry.variable_count
        self.failures[known_failures:] = entry.failures
        path.turn = turn + 1
        result: T = entry.result
        return result

    def choose(self, count: int) -> int:
        """Return each number below ``count``, on one path each."""
        path = self.path
        if not count:
            raise Infeasible
        if path.turn == len(path.script):
            path.pending += [[*path.script, other] for other in reversed(range(1, count))]
            path.script.append(0)
        path.turn += 1
        return int(path.script[path.turn - 1])

    def is_excluded(self, condition: Term, *, asks: bool = False) -> bool:
        """Return True only if a condition is certainly false on this path. z3 helps if the caller ``asks``."""
        return self.remember(lambda: self._is_excluded(condition, asks or self.is_declaring))

    def _is_excluded(self, condition: Term, asks: bool) -> bool:
        whole = terms.conj(self.path.outer, self.path.guard, condition)
        if whole is FALSE:
            return True
        if condition is TRUE or not asks:
            return False
        premises = terms.operands(whole, "and")
        if not self.is_declaring:  # with fewer premises the query is cheap, and its answer is often known
            premises = tuple(part for part in premises if not part.height and part.op != "app")
        formula = terms.upper(terms.conj(*self.facts, *premises, condition))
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
        new = [part for part in terms.operands(condition, "and") if part.doubt or part not in known]
        self.path.guard = terms.conj(self.path.guard, *new)

    def holds(self, condition: Term, *, asks: bool = False) -> bool:
        """Return whether a condition holds, on one path each."""
        if condition.op == "const":
            return condition is TRUE
        if self.is_excluded(~condition, asks=asks):
            return True
        if self.is_excluded(condition, asks=asks):
            return False
        answer = self.choose(2) == 0
        self.assume(condition if answer else ~condition)
        return answer

    # Variables.

    def variable(self, sort: str) -> Term:
        """Return a variable that is new on this path."""
        self.variable_count += 1
        return terms.variable(f"x{self.variable_count}", sort)

    def opened(self, generators: Iterable[Generator]) -> list[Generator]:
        """Return generators with new variables, so that two uses of one collection range independently."""
        copies = []
        for generator in generators:
            names = {old: self.variable(old.sort) for old in generator.variables}
            copies.append(renamed(generator, names))
        return copies

    def pick(self, generators: Iterable[Generator]) -> Any:
        """Return each member, on one path each. Inside a collection, only one may exist, unless it is ``maybe``."""
        possible = [generator for generator in generators if not self.is_excluded(generator.guard)]
        (chosen,) = self.opened([possible[self.choose(len(possible))]])
        chosen = chosen.simplified()
        self.path.fresh += chosen.variables
        self.assume(chosen.guard)
        return chosen.value


class _HasPaths(Protocol):
    paths: Paths


def remembered[S: _HasPaths, **P, T](
    method: Callable[Concatenate[S, P], T],
) -> Callable[Concatenate[S, P], T]:
    """Let later runs reuse the result of a method, under the conditions of ``Paths.remember``."""

    @wraps(method)
    def recall(self: S, /, *arguments: P.args, **named: P.kwargs) -> T:
        return self.paths.remember(lambda: method(self, *arguments, **named))

    return recall
