"""Path exploration: a function is run again for each sequence of decisions, and each run records its condition."""

from __future__ import annotations

import linecache
import math
import os
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NoReturn

from attrs import Factory, define, evolve

from everyway.proofs.solver import Answer

from . import terms
from .smt import Query, Solver
from .terms import FALSE, TRUE, Term
from .values import Family, Generator, Refusal, Unknown, renamed

MAX_WORK = 600_000
"""The limit on the work of one translation. A unit is the evaluation of one expression, about 20 microseconds."""
_WORK_PER_RUN, _WORK_PER_GENERATOR, _WORK_PER_QUERY = 5, 3, 100
_EFFORT_PER_BRANCH = 50_000


class Infeasible(Exception):
    """No execution takes this path."""


class Paused(Exception):
    """An exploration has reached ``pause_at``, and is incomplete."""


class Raised(Exception):
    """The model raises an exception on this path."""


@define(eq=False)
class Path:
    """One run of a function."""

    script: Sequence[int]
    """The decisions to repeat."""
    outer: dict[Term, None]
    """The conditions of the enclosing runs."""
    pending: list[list[int]]
    """The scripts of the runs still to be made."""
    decisions: list[int] = Factory(list)
    conditions: dict[Term, None] = Factory(dict)
    fresh: list[Term] = Factory(list)
    """The variables that it introduced. If the path is exact, its conditions leave them at most one value."""
    guesses: list[str] = Factory(list)
    """Why executions that satisfy its conditions may take another path; empty if it is exact."""
    value: Any = None

    @property
    def guard(self) -> Term:
        """The conjunction of its conditions."""
        return terms.conj(*self.conditions)


class Paths:
    """The state of an exploration."""

    def __init__(self, solver: Solver, work: int = MAX_WORK) -> None:
        self.solver, self.work_left = solver, work
        self.path = Path((), {}, [])
        self.depth = self.runs = self._variables = 0
        self.pause_at = math.inf
        """The number of runs at which the current exploration is given up."""
        self.line = ("", 0)
        """The file and the line being executed."""
        self.facts: list[Term] = []
        """Formulas that hold in every state."""
        self.families: dict[str, Family] = {}
        self.singles: dict[str, type] = {}
        """The classes of the nodes that exist at every size, by name."""
        self.prunes = False
        """Whether z3 is asked at each branch, so that every path is feasible."""
        self.failures: list[Term] = []
        """The conditions under which an exception was raised."""
        self.hazards = 0
        """Counts the operations that may have raised an exception."""
        self._answers: dict[Term, bool] = {}

    @property
    def place(self) -> str:
        """The current file and line, for messages."""
        return f"{os.path.basename(self.line[0])}, line {self.line[1]}" if self.line[1] else ""

    def refuse(self, what: str) -> NoReturn:
        """Raise ``Refusal`` for the current line."""
        raise Refusal(what, self.place, linecache.getline(*self.line).strip())

    def spend(self, work: int) -> None:
        """Count work, and refuse the model at the limit."""
        self.work_left -= work
        if self.work_left < 0:
            self.refuse("code with too many paths")

    def unknown(self, what: str, *causes: Any) -> Unknown:
        """Return an arbitrary value, which is blamed on the first unknown cause, or else on the current line."""
        self.hazards += 1
        return Unknown(
            next((one.why for one in causes if isinstance(one, Unknown)), f"{what} ({self.place})")
        )

    def fail(self) -> NoReturn:
        """End the path with an exception of the model."""
        self.hazards += 1
        self.failures.append(terms.conj(*self.path.outer, *self.path.conditions))
        raise Raised

    def explore(self, run: Callable[..., Any], *arguments: Any, given: Term = TRUE) -> list[Path]:
        """Return the paths through a function that end normally, under the current conditions and ``given``."""
        enclosing, line, found = self.path, self.line, []
        outer = enclosing.outer | enclosing.conditions | dict.fromkeys(terms.operands(given, "and"))
        pending: list[list[int]] = [[]] if given is not FALSE else []
        self.depth += 1
        try:
            while pending:
                self.path, self.line = Path(pending.pop(), outer, pending), line
                self.runs += 1
                self.spend(_WORK_PER_RUN)
                if self.runs > self.pause_at:
                    raise Paused
                try:
                    self.path.value = run(*arguments)
                except (Infeasible, Raised):
                    continue
                if self.path.guard is not FALSE:
                    found.append(self.path)
        finally:
            self.path, self.line, self.depth = enclosing, line, self.depth - 1
        return found

    def choose(self, count: int) -> int:
        """Return each number below ``count``, on one path each."""
        if count < 2:
            if not count:
                raise Infeasible
            return 0
        path = self.path
        if len(path.decisions) < len(path.script):
            path.decisions.append(path.script[len(path.decisions)])
        else:
            path.pending += [[*path.decisions, k] for k in range(count - 1, 0, -1)]
            path.decisions.append(0)
        return path.decisions[-1]

    def guess(self, why: str, count: int = 2) -> int:
        """Like ``choose``, for a decision that the conditions do not determine."""
        self.path.guesses.append(why)
        return self.choose(count)

    def assume(self, condition: Term) -> None:
        """Continue only with the executions that satisfy a condition."""
        if self._is_excluded(condition):
            raise Infeasible
        self.path.conditions |= {
            one: None for one in terms.operands(condition, "and") if one not in self.path.outer
        }

    def _is_excluded(self, condition: Term) -> bool:
        if terms.conj(*self.path.outer, *self.path.conditions, condition) is FALSE:
            return True
        return self.prunes and self.is_implied(terms.negate(condition))

    def is_implied(self, condition: Term) -> bool:
        """Return whether z3 shows that a condition holds on this path."""
        if condition.op == "const":
            return condition is TRUE
        if terms.conj(*self.path.outer, *self.path.conditions, terms.negate(condition)) is FALSE:
            return True
        known = [*self.facts, *self.path.outer, *self.path.conditions]
        known = [one for one in known if self.prunes or (one.height <= one.counts and one.op != "app")]
        formula = terms.conj(*known, terms.negate(condition))
        for one in list(terms.subterms(formula)):
            if one.op == "app" and one.name.startswith("index:") and set(one.free) <= set(formula.free):
                formula = terms.conj(formula, terms.within(terms.ZERO, one, terms.size(one.args[0].sort)))
        names = {one: terms.variable(f"v{k}", one.sort) for k, one in enumerate(formula.free)}
        formula = terms.substitute(formula, names)
        if formula not in self._answers:
            self.spend(_WORK_PER_QUERY)
            self._answers[formula] = self.solver.decide(Query([formula]), _EFFORT_PER_BRANCH) is Answer.UNSAT
        return self._answers[formula]

    def branch(self, cases: Sequence[Term]) -> int:
        """Return the index of the one condition that holds, on one path each."""
        for k, case in enumerate(cases):
            if case is TRUE or case in self.path.conditions or case in self.path.outer:
                return k
        possible = [k for k, case in enumerate(cases) if not self._is_excluded(case)]
        chosen = possible[self.choose(len(possible))]
        if len(possible) > 1:
            self.assume(cases[chosen])
        return chosen

    def holds(self, condition: Term) -> bool:
        """Return whether a condition holds, on one path each."""
        return self.branch([condition, terms.negate(condition)]) == 0

    def decides(self, condition: Term) -> bool:
        """Like ``holds``, but ask z3 first, for a condition that the path probably settles."""
        return self.is_implied(condition) or (
            not self.is_implied(terms.negate(condition)) and self.holds(condition)
        )

    def variable(self, sort: str) -> Term:
        """Return a variable that occurs nowhere else."""
        self._variables += 1
        return terms.variable(f"x{self._variables}", sort)

    def opened(self, generators: Iterable[Generator]) -> list[Generator]:
        """Return generators with new variables."""
        found = []
        for one in generators:
            self.spend(_WORK_PER_GENERATOR)
            names = {old: self.variable(old.sort) for old in one.variables}
            found.append(
                Generator(tuple(names.values()), *renamed((one.guard, one.value, one.position), names))
            )
        return found

    def pick(self, generators: Iterable[Generator], why: str = "") -> Any:
        """Return a member that generators produce: an arbitrary one if ``why`` says so, or else the only one."""
        possible = [
            one for one in map(simplified, self.opened(generators)) if not self._is_excluded(one.guard)
        ]
        chosen = possible[self.guess(why, len(possible)) if why else self.choose(len(possible))]
        self.path.fresh += chosen.variables
        self.assume(chosen.guard)
        return chosen.value


def simplified(generator: Generator) -> Generator:
    """Return a generator of the same members, without the variables that its guard fixes."""
    variables, guard, values = terms.solve(generator.variables, generator.guard)
    return Generator(variables, guard, *renamed((generator.value, generator.position), values))


def restricted(generator: Generator, condition: Term) -> Generator:
    """Return a generator of the members that satisfy a condition."""
    return evolve(generator, guard=terms.conj(generator.guard, condition))


def any_of(generators: Iterable[Generator]) -> Term:
    """Return the condition that generators produce a member."""
    return terms.disj(*(terms.exists(one.variables, one.guard) for one in generators))
