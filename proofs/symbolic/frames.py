"""The propositional encoding of states (frames) and of the steps between them.

A frame has one variable for each local state of each node, and a unary counter for the copies of each envelope in
flight. Counters saturate at a cap: sending another copy changes nothing there, and delivering one may leave the counter
at the cap. The encoding therefore over-approximates the system, and is exact for runs that never exceed the cap.
"""

from collections import Counter

from attrs import frozen

from everyway.language import UsageError, World

from .automata import Automata
from .sat import Solution, Solver


@frozen(eq=False)
class Frame:
    """The variables of one global state."""

    values: tuple[dict[int, int], ...]
    """For each node the variable of each value that it may have."""
    copies: dict[int, tuple[int, ...]]
    """For each envelope that may be in flight the variables "at least 1", "at least 2" and so on."""


@frozen(eq=False)
class StepVariables:
    """The step between two frames."""

    labels: dict[int, int]
    """For each label, the variable that is true if the step has this label."""
    overflow: int
    """A literal that is true if a counter saturates: a copy is sent at the cap, or delivered without a decrement."""


class Frames:
    """Adds frames and steps to a solver.

    Args:
        automata: the local automata of the nodes.
        solver: receives the clauses.
        cap: the maximum of each message counter. It is always 1 on a ``set`` network.
    """

    def __init__(self, automata: Automata, solver: Solver, cap: int) -> None:
        self.automata = automata
        self.solver = solver
        self.cap = 1 if automata.is_set else cap

    def frame(self, level: int | None) -> Frame:
        """Return a new frame. If ``level`` is given, include only what may be reachable within that many steps."""
        automata, solver = self.automata, self.solver
        values = []
        for node in range(len(automata.names)):
            known = [
                value for value, first in enumerate(automata.levels[node]) if level is None or first <= level
            ]
            variables = dict(zip(known, solver.new_variables(len(known)), strict=True))
            solver.exactly_one(list(variables.values()))
            values.append(variables)
        copies = {}
        for envelope, first in enumerate(automata.envelope_levels):
            if level is None or first <= level:
                copies[envelope] = tuple(solver.new_variables(self.cap))
                for fewer, more in zip(copies[envelope], copies[envelope][1:], strict=False):
                    solver.add(-more, fewer)
        return Frame(tuple(values), copies)

    def begin(self, frame: Frame) -> None:
        """Assert that a frame is an initial state."""
        solver = self.solver
        chosen = solver.new_variables(len(self.automata.starts))
        solver.add(*chosen)
        for one, start in zip(chosen, self.automata.starts, strict=True):
            for node, value in enumerate(start):
                solver.add(-one, frame.values[node][value])
        for copies in frame.copies.values():
            solver.add(-copies[0])

    def step(self, before: Frame, after: Frame) -> StepVariables:
        """Assert that one step leads from ``before`` to ``after``."""
        automata, solver = self.automata, self.solver
        labels: dict[int, int] = {}
        sending: dict[int, list[int]] = {}
        taking: dict[int, list[int]] = {}
        acting: list[list[int]] = [[] for _ in automata.names]
        for number, label in enumerate(automata.labels):
            here, there = before.values[label.node], after.values[label.node]
            moves = [move for move in label.moves if move.source in here]
            if not moves or (label.takes >= 0 and label.takes not in before.copies):
                continue
            taken = labels[number] = solver.variable()
            acting[label.node].append(taken)
            if label.takes >= 0:
                solver.add(-taken, before.copies[label.takes][0])
                taking.setdefault(label.takes, []).append(taken)
            if len(moves) < len(here):
                solver.add(-taken, *(here[move.source] for move in moves))
            senders: dict[int, list[int]] = {}
            for move in moves:
                solver.add(-taken, -here[move.source], there[move.target])
                for envelope in set(move.sends):
                    senders.setdefault(envelope, []).append(here[move.source])
            for envelope, sources in senders.items():
                if len(sources) == len(moves):
                    sending.setdefault(envelope, []).append(taken)
                    continue
                sends = solver.variable()
                solver.add(-sends, taken)
                solver.add(-sends, *sources)
                for source in sources:
                    solver.add(-taken, -source, sends)
                sending.setdefault(envelope, []).append(sends)
        solver.exactly_one(list(labels.values()) or [self._never()])
        for node, own in enumerate(acting):
            for value, variable in before.values[node].items():
                solver.add(-variable, after.values[node][value], *own)
        overflows: list[int] = []
        for envelope, copies in after.copies.items():
            sent = sending.get(envelope, [])
            taken_out = taking.get(envelope, [])
            self._count(before.copies.get(envelope), copies, sent, taken_out, overflows)
        return StepVariables(labels, solver.any_of(overflows) if overflows else self._never())

    def _count(
        self,
        before: tuple[int, ...] | None,
        after: tuple[int, ...],
        sending: list[int],
        taking: list[int],
        overflows: list[int],
    ) -> None:
        """Assert how a step updates the counter of one envelope."""
        solver = self.solver
        puts = solver.any_of(sending) if sending else self._never()
        if self.automata.is_set:
            was = before[0] if before else self._never()
            solver.add(-puts, after[0])
            solver.add(-was, after[0])
            solver.add(-after[0], was, puts)
            return
        takes = solver.any_of(taking) if taking else self._never()
        old = [*(before or [self._never()] * self.cap)]
        for k, now in enumerate(after):
            was = old[k]
            fewer = old[k - 1] if k else self._always()
            more = old[k + 1] if k + 1 < self.cap else None
            # Sent and delivered, or neither: the counter is unchanged.
            solver.add(-puts, -takes, -was, now)
            solver.add(-puts, -takes, was, -now)
            solver.add(puts, takes, -was, now)
            solver.add(puts, takes, was, -now)
            # Sent: increment.
            solver.add(-puts, takes, -fewer, now)
            solver.add(-puts, takes, fewer, -now)
            # Delivered: decrement, except that a saturated counter may stay at the cap.
            solver.add(puts, -takes, was, -now)
            if more is not None:
                solver.add(puts, -takes, -more, now)
                solver.add(puts, -takes, more, -now)
            else:
                stays = solver.variable()
                solver.add(stays, puts, -takes, -now)
                overflows.append(stays)
        overflow = solver.variable()
        solver.add(-overflow, old[-1])
        solver.add(-overflow, puts)
        solver.add(-overflow, -takes)
        solver.add(overflow, -old[-1], -puts, takes)
        overflows.append(overflow)

    def _always(self) -> int:
        if not hasattr(self, "_true"):
            self._true = self.solver.variable()
            self.solver.add(self._true)
        return self._true

    def _never(self) -> int:
        return -self._always()

    # Reading solutions.

    def values_in(self, frame: Frame, solution: Solution) -> tuple[int, ...]:
        """Return each node's value in a solution."""
        return tuple(
            next(value for value, variable in variables.items() if variable in solution)
            for variables in frame.values
        )

    def copies_in(self, frame: Frame, solution: Solution) -> dict[int, int]:
        """Return how many copies of each envelope are in flight in a solution."""
        counts = {
            envelope: sum(variable in solution for variable in copies)
            for envelope, copies in frame.copies.items()
        }
        return {envelope: count for envelope, count in counts.items() if count}

    def world_in(self, frame: Frame, solution: Solution) -> World:
        """Return the world of a frame in a solution."""
        return self.automata.world_of(self.values_in(frame, solution), self.copies_in(frame, solution))


def reject_repeated_sends(automata: Automata) -> None:
    """Raise ``UsageError`` if a step sends the same message twice to one node on a bag network.

    The counters can only grow by one in each step.
    """
    if automata.is_set:
        return
    for label in automata.labels:
        for move in label.moves:
            if move.sends and max(Counter(move.sends).values()) > 1:
                raise UsageError(
                    f"symbolic checking does not support sending the same message twice to one node in one step, as "
                    f"{automata.names[label.node]} does in '{move.action}'; use `everyway check`."
                )
