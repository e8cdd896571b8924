"""Counterexample-guided synthesis: z3 proposes tables, and the explorer searches for runs that refute them.

Solar-Lezama, Tancau, Bodik, Seshia & Saraswat, "Combinatorial sketching for finite programs" (ASPLOS 2006). Each
violation rules out all strategies that share the choices that it depends on. The search ends when a candidate has no
violation, or when z3 finds no further candidate, in which case the family has no solution.
"""

import time
from enum import Enum
from itertools import combinations
from typing import Any

from attrs import frozen

from everyway.language import UsageError
from everyway.proofs.solver import Answer, Engine, answer_of, load_z3, new_context, new_solver
from everyway.support.quantity import Count, Duration, parse_count, parse_duration

from .demands import Demand, violations
from .relevance import relevant
from .strategy import Cell, Choice, Family, Strategy, TableEntry, choice_value

MAX_ROUNDS = 5_000
_NO_STRATEGY: tuple[Any, Any] = (None, frozenset())


class Result(Enum):
    """How a search for a strategy ended."""

    FOUND = "found"
    NONE = "none"
    """There is no strategy in the whole family."""
    UNKNOWN = "unknown"
    """A limit was reached."""


@frozen
class Synthesis:
    """The result of searching a family for a strategy that meets some demands."""

    family: Family
    demands: tuple[Demand, ...]
    result: Result
    strategy: Strategy | None
    """The strategy that was found, if any. Its unused cells do nothing."""
    used: frozenset[Cell]
    """The cells that some run of the strategy uses."""
    rounds: int
    """How many strategies were proposed."""
    seconds: float
    why: str = ""
    """If the result is unknown: why the search stopped."""


def synthesise(
    family: Family,
    demands: tuple[Demand, ...],
    *,
    max_rounds: Count = MAX_ROUNDS,
    max_seconds: Duration | None = None,
    seed: int = 0,
) -> Synthesis:
    """Find a strategy in a family that meets all demands, or prove that there is none.

    Args:
        family: the strategies to search.
        demands: the required properties.
        max_rounds: the maximum number of candidates.
        max_seconds: the time limit.
        seed: the solver's random seed, which can affect which strategy is found.

    Raises:
        UsageError: if there are no demands.
    """
    if not demands:
        raise UsageError("nothing is demanded of the strategy.")
    max_rounds = parse_count(max_rounds, "max_rounds")
    max_seconds = parse_duration(max_seconds, "max_seconds")
    started = time.monotonic()
    proposals = _Proposals(family, seed)

    def ended(
        result: Result, rounds: int, *, why: str = "", found: tuple[Any, Any] = _NO_STRATEGY
    ) -> Synthesis:
        return Synthesis(family, demands, result, *found, rounds, time.monotonic() - started, why)

    for rounds in range(max_rounds + 1):
        strategy = proposals.next()
        if strategy is None:
            if proposals.gave_up:
                return ended(Result.UNKNOWN, rounds, why="the solver gave up")
            return ended(Result.NONE, rounds)
        if rounds == max_rounds:
            break
        if max_seconds is not None and time.monotonic() - started > max_seconds:
            return ended(Result.UNKNOWN, rounds, why=f"not decided in {max_seconds:g} s")
        found, cells = violations(strategy, demands)
        if not found:
            return ended(Result.FOUND, rounds + 1, found=(strategy.restricted(cells), cells))
        for violation in found:
            proposals.rule_out(strategy, relevant(strategy, violation))
    return ended(Result.UNKNOWN, max_rounds, why=f"not decided in {max_rounds:,} rounds")


class _Proposals:
    """Enumerates the strategies that are not yet ruled out. z3 has one Boolean for each value of each choice."""

    def __init__(self, family: Family, seed: int) -> None:
        z3 = load_z3()
        self.family = family
        self.gave_up = False
        context = new_context()
        self._solver: Any = new_solver(context, engine=Engine.FINITE, seed=seed)
        self._z3: Any = z3
        self._is: dict[tuple[Choice, int], Any] = {}
        self._values: dict[Choice, tuple[int, ...]] = {}
        self._renamings = list(family.renamings())
        self._ruled_out: set[frozenset[tuple[Choice, int]]] = set()
        for cell in family.cells():
            for part, values in family.parts(cell):
                literals = [z3.Bool(f"{part}={value}", context) for value in values]
                self._is |= {(part, value): one for value, one in zip(values, literals, strict=True)}
                self._solver.add(
                    z3.Or(literals), *(z3.Or(z3.Not(x), z3.Not(y)) for x, y in combinations(literals, 2))
                )
                self._values[part] = values

    def next(self) -> Strategy | None:
        """Return a remaining strategy, or None if there is none or z3 gave up."""
        answer = answer_of(self._solver)
        if answer is not Answer.SAT:
            self.gave_up = answer is Answer.UNKNOWN
            return None
        model = self._solver.model()
        chosen = {
            part: next(value for value in values if self._z3.is_true(model.eval(self._is[part, value], True)))
            for part, values in self._values.items()
        }
        moves = {}
        for cell in self.family.cells():
            sends = tuple(chosen[Choice(cell, "send", other)] for other in self.family.others(cell.replica))
            moves[cell] = TableEntry(chosen[Choice(cell, "next")], sends, chosen[Choice(cell, "reply")])
        return Strategy(self.family, moves)

    def rule_out(self, strategy: Strategy, parts: frozenset[Choice]) -> None:
        """Rule out all strategies that agree with this one on ``parts``, up to symmetry."""
        made = [(part, choice_value(strategy.moves[part.cell], part)) for part in parts]
        for renaming in self._renamings:
            alike = frozenset(renaming.part(part, value) for part, value in made)
            if alike not in self._ruled_out:
                self._ruled_out.add(alike)
                self._solver.add(self._z3.Or([self._z3.Not(self._is[choice]) for choice in sorted(alike)]))
