"""An incremental SAT solver, backed by z3.

Clauses are lists of integers, as in the DIMACS format, and are passed to z3 as text. z3 parses hundreds of thousands of
clauses a second, which is ten times faster than building terms in Python.
"""

import math
import time
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from everyway.language import EverywayError
from everyway.proofs.solver import (
    Answer,
    Engine,
    answer_of,
    load_z3,
    new_context,
    new_solver,
    reason_unknown,
    set_timeout,
)


class SolverGaveUpError(EverywayError):
    """The solver did not decide a query within its time limit."""


class Solution:
    """The true variables of a solution. Each is read on demand, because callers need few of very many."""

    def __init__(self, is_true: Callable[[int], bool]) -> None:
        self._is_true = is_true

    def __contains__(self, literal: int) -> bool:
        return literal > 0 and self._is_true(literal)


class Solver:
    """An incremental SAT solver. Clauses can be added but not removed.

    Args:
        deadline: when all queries give up, as a value of ``time.monotonic``; None for no limit.
    """

    def __init__(self, deadline: float | None = None) -> None:
        z3 = load_z3()
        self._z3: Any = z3
        self._context: Any = new_context()
        self._solver: Any = new_solver(self._context, engine=Engine.FINITE)
        set_timeout(self._solver, math.inf)
        self.deadline = deadline
        self.variables = 0
        self.clauses = 0
        self._waiting: list[str] = []
        self._terms: dict[int, Any] = {}

    def variable(self) -> int:
        """Return a fresh variable."""
        self.variables += 1
        return self.variables

    def new_variables(self, count: int) -> list[int]:
        """Return ``count`` fresh variables."""
        first = self.variables + 1
        self.variables += count
        return list(range(first, self.variables + 1))

    def add(self, *literals: int) -> None:
        """Add a clause. A negative number is the negation of a variable."""
        self.clauses += 1
        self._waiting.append(" ".join(map(str, literals)) + " 0\n")

    def any_of(self, literals: Sequence[int]) -> int:
        """Return a literal that is true exactly if one of these is."""
        if len(literals) == 1:
            return literals[0]
        made = self.variable()
        self.add(-made, *literals)
        for one in literals:
            self.add(-one, made)
        return made

    def at_most_one(self, literals: Sequence[int]) -> None:
        """Assert that at most one of the literals is true (sequential counter, Sinz 2005)."""
        if len(literals) <= 5:
            for k, one in enumerate(literals):
                for other in literals[k + 1 :]:
                    self.add(-one, -other)
            return
        before = 0
        for one in literals[:-1]:
            so_far = self.variable()
            self.add(-one, so_far)
            if before:
                self.add(-before, so_far)
                self.add(-before, -one)
            before = so_far
        self.add(-before, -literals[-1])

    def exactly_one(self, literals: Sequence[int]) -> None:
        """Assert that exactly one of the literals is true."""
        self.add(*literals)
        self.at_most_one(literals)

    def solve(self, assumptions: Iterable[int] = ()) -> Solution | None:
        """Return the true variables of a solution under the assumptions, or None if there is no solution.

        Raises ``SolverGaveUpError`` if the time limit is reached.
        """
        if self._waiting:
            head = f"p cnf {self.variables} {len(self._waiting)}\n"
            self._solver.from_string(head + "".join(self._waiting))
            self._waiting.clear()
        literals = [self._literal(one) for one in assumptions]
        if self.deadline is not None:
            left = self.deadline - time.monotonic()
            if left <= 0:
                raise SolverGaveUpError("the time limit was reached")
            set_timeout(self._solver, left)
        answer = answer_of(self._solver, literals)
        if answer is Answer.UNSAT:
            return None
        if answer is Answer.UNKNOWN:
            raise SolverGaveUpError(f"z3 gave up ({reason_unknown(self._solver)})")
        model = self._solver.model()
        return Solution(lambda variable: self._z3.is_true(model.eval(self._literal(variable))))

    def _literal(self, literal: int) -> Any:
        if literal not in self._terms:
            if literal > 0:
                self._terms[literal] = self._z3.Bool(literal, self._context)
            else:
                self._terms[literal] = self._z3.Not(self._literal(-literal))
        return self._terms[literal]
