"""Encodes a Python predicate as clauses, lazily.

The predicate is evaluated on a state that the solver proposed. The fields that it read and its result become a clause:
all states that agree on those fields give the same result. Until then the solver may assume either result, so a
proposed violation is accepted only after the predicate has confirmed it.
"""

import itertools
import math
from collections.abc import Callable
from typing import Any

from attrs import define, field, frozen

from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.quantified import Part, Quantified
from everyway.language import ModelError, UsageError, World
from everyway.language.recording import recorded

from .automata import Automata
from .frames import Frame
from .sat import Solution, Solver

MAX_TABULATED_COMBINATIONS = 4_096
"""A per-node or per-pair predicate is tabulated in advance if it has at most this many combinations of values."""
MAX_LEARNED_CLAUSES = 20_000
"""Maximum number of clauses to learn for one property."""


class TooManyClausesError(UsageError):
    """The property reads too much of the state to be learned clause by clause."""


@frozen(eq=False)
class LearnedClause:
    """A learned fact: a part of the property has this result in all states that match these reads."""

    part: int
    values: tuple[tuple[int, frozenset[int]], ...]
    """Pairs of a node and the set of values that it may have."""
    mailboxes: tuple[tuple[int, tuple[tuple[int, int], ...]], ...]
    """Pairs of a node and the exact contents of its mailbox, as envelopes with their numbers of copies."""
    is_broken: bool


@define(eq=False)
class Claim:
    """An invariant split into parts. It is violated if any part is.

    Raises ``UsageError`` if the property is not an invariant.
    """

    prop: Property
    automata: Automata
    learned_clauses: list[LearnedClause] = field(factory=list)
    _tests: list[Callable[[World], bool]] = field(factory=list)
    _quantified: list[Part] = field(factory=list)
    _results: dict[tuple[int, tuple[int, ...]], bool] = field(factory=dict)

    def __attrs_post_init__(self) -> None:
        if self.prop.kind not in (PropertyKind.ALWAYS, PropertyKind.NEVER):
            raise UsageError(
                f"symbolic checking supports only invariants (always, never), but '{self.prop.name}' is of the "
                f"kind '{self.prop.kind.value}'; use `everyway check`."
            )
        predicate = self.prop.predicate
        if isinstance(predicate, Quantified) and self.prop.when is None:
            self._quantified = list(predicate.parts(self.automata.world))
            self._tests = [_violation_test(self._part(part)) for part in predicate.parts(self.automata.world)]
        else:
            self._tests = [_violation_test(self.prop)]

    def _part(self, predicate: Any) -> Property:
        return Property(self.prop.name, self.prop.kind, predicate, self.prop.promise)

    @property
    def parts(self) -> int:
        """The number of parts."""
        return len(self._tests)

    def is_broken(self, world: World) -> bool:
        """Return whether a state violates the property."""
        return any(question(world) for question in self._tests)

    def table(self, part: int, frame: Frame) -> list[tuple[tuple[int, frozenset[int]], ...]] | None:
        """Return the combinations of values that violate a part, or None if the part must be learned lazily.

        A part of a per-node or per-pair property depends only on the values of its own nodes.
        """
        if not self._quantified:
            return None
        chosen = self._quantified[part]
        nodes = [self.automata.system.roster.position[name] for name in chosen.names]
        known = [sorted(frame.values[node]) for node in nodes]
        if math.prod(map(len, known)) > MAX_TABULATED_COMBINATIONS:
            return None
        by_last: dict[tuple[int, ...], set[int]] = {}
        for values in itertools.product(*known):
            key = (part, values)
            if key not in self._results:
                states = [self.automata.values[n][v] for n, v in zip(nodes, values, strict=True)]
                made = self._part(lambda world, states=states: chosen.relation(*states))
                self._results[key] = _violation_test(made)(self.automata.world)
            if self._results[key]:
                by_last.setdefault(values[:-1], set()).add(values[-1])
        alike: dict[frozenset[int], set[tuple[int, ...]]] = {}
        for first, last in by_last.items():
            alike.setdefault(frozenset(last), set()).add(first)
        found: list[tuple[tuple[int, frozenset[int]], ...]] = []
        for lasts, firsts in alike.items():
            if len(nodes) == 1:
                found.append(((nodes[0], lasts),))
            else:
                found.append(((nodes[0], frozenset(one for (one,) in firsts)), (nodes[1], lasts)))
        return found

    def ask(self, part: int, values: tuple[int, ...], copies: dict[int, int], world: World) -> LearnedClause:
        """Evaluate one part on a state, and record the result with the reads that it depends on."""
        says, reads = recorded([world], self._tests[part])
        seen: dict[int, frozenset[int]] = {}
        boxes: dict[int, tuple[tuple[int, int], ...]] = {}
        for read in reads:
            if read.part == "node":
                alike = self.automata.alike(read, values[read.position])
                seen[read.position] = seen.get(read.position, alike) & alike
            elif read.part == "messages":
                there = ((one, copies.get(one, 0)) for one in self.automata.mailbox(read.position))
                boxes[read.position] = tuple((one, count) for one, count in there if count)
        learned = LearnedClause(part, tuple(seen.items()), tuple(boxes.items()), says)
        self.learned_clauses.append(learned)
        if len(self.learned_clauses) > MAX_LEARNED_CLAUSES:
            raise TooManyClausesError(
                f"'{self.prop.name}' reads too much of the state to be encoded in {MAX_LEARNED_CLAUSES:,} clauses. "
                f"If it is about every node or every pair of nodes, declare it with @every(Kind) or @every_pair(Kind)."
            )
        return learned


def _violation_test(prop: Property) -> Callable[[World], bool]:
    def is_broken(world: World) -> bool:
        try:
            return prop.is_premise_met(world) and prop.judge(world) is not None
        except ModelError:
            return True  # treated as a violation: replay reports the error, or induction shows that it is unreachable

    return is_broken


@define(eq=False)
class FrameClaim:
    """The encoding of a property in one frame: a literal for each part, which is true if that part is violated."""

    claim: Claim
    solver: Solver
    frame: Frame
    parts: list[int] = field(factory=list)
    are_capped: set[bool] = field(factory=set)
    """The results that were learned with a message counter at its cap.

    The clause also applies to larger numbers of copies, on which the property was not evaluated.
    """
    broken: int = 0
    """A literal that is true if the property is violated in the frame, or a handler fails there."""
    _known: set[int] = field(factory=set)
    """The parts that are fully tabulated for this frame."""
    _learned: int = 0
    _groups: dict[tuple[int, frozenset[int]], int] = field(factory=dict)

    def __attrs_post_init__(self) -> None:
        self.parts = self.solver.new_variables(self.claim.parts)
        self._tabulate()
        violations = []
        for violation in self.claim.automata.violations:
            value = self.frame.values[violation.node].get(violation.value)
            copies = self.frame.copies.get(violation.takes) if violation.takes >= 0 else ()
            if value is None or copies is None:
                continue
            literal = self.solver.variable()
            self.solver.add(-literal, value)
            if copies:
                self.solver.add(-literal, copies[0])
            self.solver.add(literal, -value, *(-one for one in copies[:1]))
            violations.append(literal)
        self.broken = self.solver.any_of([*self.parts, *violations])
        self.learn()

    def _tabulate(self) -> None:
        """Add clauses for the parts that can be tabulated in advance."""
        for part, literal in enumerate(self.parts):
            table = self.claim.table(part, self.frame)
            if table is None:
                continue
            self._known.add(part)
            ways = []
            for combination in table:
                groups = [self._group(node, values) for node, values in combination]
                way = self.solver.variable()
                for group in groups:
                    self.solver.add(-way, group)
                self.solver.add(way, *(-group for group in groups))
                ways.append(way)
                self.solver.add(-way, literal)
            self.solver.add(-literal, *ways)

    def learn(self) -> None:
        """Add clauses for the facts that were learned since the last call."""
        for learned in self.claim.learned_clauses[self._learned :]:
            literals = [-self._group(node, values) for node, values in learned.values]
            is_possible = True
            is_capped = False
            for node, held in learned.mailboxes:
                there = dict(held)
                # Envelopes discovered after this fact was learned had no copies in flight.
                for envelope in {*there, *self.claim.automata.mailbox(node)}:
                    count = there.get(envelope, 0)
                    copies = self.frame.copies.get(envelope, ())
                    is_possible &= count <= len(copies)
                    is_capped |= 0 < count == len(copies)
                    if 0 < count <= len(copies):
                        literals.append(-copies[count - 1])
                    if count < len(copies):
                        literals.append(copies[count])
            if is_possible:
                if is_capped and not self.claim.automata.is_set:
                    self.are_capped.add(learned.is_broken)
                part = self.parts[learned.part]
                self.solver.add(*literals, part if learned.is_broken else -part)
        self._learned = len(self.claim.learned_clauses)

    def _group(self, node: int, values: frozenset[int]) -> int:
        known = self.frame.values[node]
        key = (node, frozenset(value for value in values if value in known))
        if key not in self._groups:
            if key[1]:
                self._groups[key] = self.solver.any_of([known[value] for value in sorted(key[1])])
            else:
                never = self.solver.variable()
                self.solver.add(-never)
                self._groups[key] = never
        return self._groups[key]

    def is_spurious(
        self, solution: Solution, values: tuple[int, ...], copies: dict[int, int], world: World
    ) -> bool:
        """Evaluate the parts that a solution claims are violated, and return whether any claim was spurious."""
        wrong = False
        for part, literal in enumerate(self.parts):
            if part in self._known or literal not in solution:
                continue
            if not self.claim.ask(part, values, copies, world).is_broken:
                wrong = True
        self.learn()
        return wrong
