"""Bounded model checking: finds a shortest violation by trying each run length in turn.

Biere, Cimatti, Clarke & Zhu, "Symbolic model checking without BDDs" (TACAS 1999). The runs of length k are a formula
over k + 1 frames. If it is unsatisfiable together with a violation, no such run violates the property.
"""

import math
from functools import partial

from attrs import frozen

from everyway.explorer import Visit
from everyway.explorer.control.deadline import AbortedError, run_until
from everyway.explorer.verdict import as_path
from everyway.language import EverywayError, World
from everyway.language.semantics.runs import (
    Transition,
    follow,
)
from everyway.support.address_space import describe_lack_of_memory

from .automata import Automata
from .claims import Claim, FrameClaim
from .frames import Frame, Frames, StepVariables
from .sat import Solution, Solver, SolverGaveUpError

INITIAL_COUNTER_CAP = 2


@frozen
class BoundedAnswer:
    """The result of bounded model checking."""

    depth: int
    """No run of up to this many steps violates the property; -1 if even the initial states were not checked."""
    path: tuple[Visit, ...] | None
    """A shortest counterexample, if one was found."""
    why: str = ""
    """Why the search stopped before the requested depth, if it did."""


class BoundedChecker:
    """An incremental bounded model checker for one property."""

    def __init__(self, automata: Automata, claim: Claim) -> None:
        self.automata = automata
        self.claim = claim
        self._cap = INITIAL_COUNTER_CAP
        self._restart(None)

    def _restart(self, deadline: float | None) -> None:
        self.solver = Solver(deadline)
        self.frames = Frames(self.automata, self.solver, self._cap)
        self._frames: list[Frame] = []
        self._taken: list[StepVariables] = []

    def _reach(self, depth: int) -> Frame:
        while self.automata.rounds < depth and not self.automata.is_closed:
            self.automata.grow()
        while len(self._frames) <= depth:
            frame = self.frames.frame(len(self._frames))
            if self._frames:
                self._taken.append(self.frames.step(self._frames[-1], frame))
            else:
                self.frames.begin(frame)
            self._frames.append(frame)
        return self._frames[depth]

    def at(self, depth: int) -> tuple[Visit, ...] | None:
        """Return a run of exactly ``depth`` steps that ends in a violation, or None if there is none.

        Raises ``SolverGaveUpError``.
        """
        frame = self._reach(depth)
        watch = FrameClaim(self.claim, self.solver, frame)
        exactly: list[int] = []
        while True:
            solution = self.solver.solve([watch.broken, *exactly])
            if solution is None:
                if not exactly:
                    self.solver.add(-watch.broken)
                    return None
                # Any violation needs more copies of a message than the counters can hold, so double the cap.
                self._cap *= 2
                self._restart(self.solver.deadline)
                return self.at(depth)
            values = self.frames.values_in(frame, solution)
            copies = self.frames.copies_in(frame, solution)
            world = self.automata.world_of(values, copies)
            if watch.is_spurious(solution, values, copies, world):
                continue
            if any(_is_true(taken.overflow, solution) for taken in self._taken[:depth]):
                exactly = [-taken.overflow for taken in self._taken[:depth]]
                continue
            return self._path(solution, depth)

    def _path(self, solution: Solution, depth: int) -> tuple[Visit, ...]:
        """Return the run that a solution encodes, after replaying it with the reference semantics."""
        system = self.automata.system
        worlds = [self.frames.world_in(frame, solution) for frame in self._frames[: depth + 1]]
        start = next((world for world in system.initial() if _alike(world, worlds[0])), None)
        if start is None:
            raise EverywayError(
                "internal error: the run that the solver found does not begin in an initial state."
            )
        actions = [self._actions(solution, number) for number in range(depth)]

        def matches(step: Transition, number: int) -> bool:
            return step[0] in actions[number] and _alike(step[1], worlds[number + 1])

        run = follow(system, start, range(depth), matches)
        if len(run) <= depth:
            raise EverywayError(
                f"internal error: step {len(run)} of the run that the solver found does not exist."
            )
        here = run[-1][1]
        if not self.claim.is_broken(here):
            list(system.steps(here))  # raises the model error, if a handler fails here
            raise EverywayError("internal error: the run that the solver found is not a violation.")
        return as_path(run)

    def _actions(self, solution: Solution, number: int) -> list[object]:
        label = next(label for label, taken in self._taken[number].labels.items() if taken in solution)
        value = self.frames.values_in(self._frames[number], solution)[self.automata.labels[label].node]
        return [move.action for move in self.automata.labels[label].moves if move.source == value]


def _is_true(literal: int, solution: Solution) -> bool:
    return literal in solution if literal > 0 else -literal not in solution


def _alike(one: World, other: World) -> bool:
    return one.states == other.states and one.mailboxes == other.mailboxes


def search(
    bounded: BoundedChecker, depth: int, *, deadline: float | None = None, first: int = 0
) -> BoundedAnswer:
    """Search for a shortest counterexample of at most ``depth`` steps.

    Args:
        bounded: the checker, which may have been used before.
        depth: the maximum run length.
        deadline: when to stop, as a value of ``time.monotonic``. A checker that was stopped cannot be used again.
        first: the first length to try. Shorter runs must be known to satisfy the property.
    """
    done = first - 1
    bounded.solver.deadline = deadline
    for length in range(first, depth + 1):
        try:
            path = run_until(deadline or math.inf, partial(bounded.at, length))
        except SolverGaveUpError, AbortedError:
            return BoundedAnswer(done, None, why="the time limit was reached")
        except MemoryError as error:
            return BoundedAnswer(done, None, why=describe_lack_of_memory(error))
        if path is not None:
            return BoundedAnswer(done, path)
        done = length
    return BoundedAnswer(done, None)
