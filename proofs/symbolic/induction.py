"""k-induction, strengthened with inferred lemmas.

Sheeran, Singh & Stålmarck, "Checking safety properties using induction and a SAT-solver" (FMCAD 2000). A property is
invariant if no run of fewer than k steps violates it (base case), and no run of k steps from an arbitrary state
violates it only at the end (inductive step). On its own the step usually fails, because arbitrary states include
unreachable ones.

Lemmas exclude such states. A lemma says that two or three facts are never true together. A fact is that a node's field
has a value, that a set has a member, or that a message is in flight. Candidates that random walks refute are dropped,
and the largest inductive subset of the rest is kept (Flanagan & Leino, "Houdini, an annotation assistant for ESC/Java",
FME 2001).
"""

import itertools
import random
from collections.abc import Iterator
from typing import Any

import attrs
from attrs import define, field, frozen
lazy import numpy as np

from everyway.language import World
from everyway.support.naming import shown

from .automata import Automata
from .bounded import INITIAL_COUNTER_CAP
from .claims import Claim, FrameClaim
from .frames import Frame, Frames
from .sat import Solver

MAX_FACTS = 700
MAX_CANDIDATES = 250_000
MAX_FIELD_VALUES = 24
MAX_NODE_VALUES = 8
WALKS = 12
STEPS, STEPS_PER_NODE = 100, 40
"""The length of a random walk is the first number plus the second for each node, enough to visit all nodes."""
STEPS_AFTER_COUNTEREXAMPLE = 40


@frozen
class Fact:
    """An atomic statement about a state: either about a node or about an envelope."""

    node: int = -1
    values: frozenset[int] = frozenset()
    """The node has one of these values."""
    envelope: int = -1
    """A copy of this envelope is in flight; two copies if ``twice``."""
    twice: bool = False
    words: str = field(default="", eq=False)

    def __str__(self) -> str:
        return self.words


Lemma = tuple[Fact, ...]
"""Facts that are never all true at once."""


@frozen
class Proof:
    """The result of one attempt at k-induction."""

    is_proved: bool
    why: str = ""
    """Why the proof failed, if it did."""


def describe_lemma(lemma: Lemma) -> str:
    """Return a lemma as text."""
    facts = "; ".join(map(str, lemma))
    return f"never {facts}" if len(lemma) == 1 else f"never together: {facts}"


@define(eq=False)
class Induction:
    """Infers lemmas for a system and uses them in proofs by k-induction."""

    automata: Automata
    lemmas: list[Lemma] = field(factory=list)
    _met: set[tuple[int, ...]] = field(factory=set)
    """For each state of the random walks, the indices of its true facts."""
    _size: int = 0

    def find_lemmas(self, size: int, deadline: float | None = None) -> None:
        """Infer an inductive set of lemmas with at most ``size`` facts each.

        Raises ``SolverGaveUpError`` at the deadline, and then leaves the previous lemmas in place.
        """
        facts = list(_facts(self.automata, whole=size > 2))
        candidates = self._never_seen_together(facts[:MAX_FACTS], size)
        self.lemmas = self._inductive(candidates[:MAX_CANDIDATES], deadline)

    def _never_seen_together(self, facts: list[Fact], size: int) -> list[Lemma]:
        """Return the sets of facts that were never true together on a random walk, and that no lemma subsumes."""
        if self._size != size:
            self._size = size
            self._met.clear()
            for parts in _walks(self.automata):
                true = (number for number, fact in enumerate(facts) if _is_true(fact, *parts))
                self._met.add(tuple(true))
        numbers = {fact: number for number, fact in enumerate(facts)}
        known = {tuple(sorted(numbers[fact] for fact in lemma)) for lemma in self.lemmas}
        found: list[Lemma] = []
        # Every unseen combination is a candidate, unless it contains a known lemma.
        possible: set[tuple[int, ...]] = {()}
        for count in range(1, size + 1):
            seen = {chosen for true in self._met for chosen in itertools.combinations(true, count)}
            wider = set()
            for smaller in sorted(possible):
                for more in range(smaller[-1] + 1 if smaller else 0, len(facts)):
                    chosen = (*smaller, more)
                    if count > 2 and any(
                        rest not in possible for rest in itertools.combinations(chosen, count - 1)
                    ):
                        continue
                    if chosen not in known:
                        wider.add(chosen)
                    if chosen not in seen and not _same_node(facts, chosen):
                        found.append(tuple(facts[number] for number in chosen))
                        if len(found) > MAX_CANDIDATES:
                            return found
            possible = wider
        return found

    def _inductive(self, candidates: list[Lemma], deadline: float | None) -> list[Lemma]:
        """Return the largest inductive subset of the candidates."""
        solver = Solver(deadline)
        frames = Frames(self.automata, solver, INITIAL_COUNTER_CAP)
        before, after = frames.frame(None), frames.frame(None)
        frames.step(before, after)
        here, there = _Facts(solver, before), _Facts(solver, after)
        assumed: list[int] = []
        for lemma in candidates:
            holds = solver.variable()
            solver.add(-holds, *(-here.literal(fact) for fact in lemma))
            assumed.append(holds)
        # One literal for each candidate that is violated after the step, so that one query covers them all.
        broken = [_all_of(solver, [there.literal(fact) for fact in lemma]) for lemma in candidates]
        sieve = _CandidateFilter(candidates)
        rng = random.Random(1)
        while len(sieve.kept):
            some = solver.variable()
            solver.add(-some, *(broken[number] for number in sieve.kept))
            solution = solver.solve([some, *(assumed[number] for number in sieve.kept)])
            if solution is None:
                break
            values, copies = frames.values_in(after, solution), frames.copies_in(after, solution)
            sieve.drop(values, copies)
            # The remaining candidates hold in this state, so they must also hold in its successors.
            for _ in range(STEPS_AFTER_COUNTEREXAMPLE):
                steps = self.automata.steps(values, copies)
                if not steps:
                    break
                _, values, copies = rng.choice(steps)
                sieve.drop(values, copies)
        return [candidates[number] for number in sieve.kept]

    def check_lemmas(self, deadline: float | None = None) -> bool:
        """Check with fresh solvers that the lemmas hold initially and that every step preserves them."""
        solver = Solver(deadline)
        frames = Frames(self.automata, solver, INITIAL_COUNTER_CAP)
        start = frames.frame(None)
        frames.begin(start)
        if solver.solve([self._some_broken(solver, start)]) is not None:
            return False
        solver = Solver(deadline)
        frames = Frames(self.automata, solver, INITIAL_COUNTER_CAP)
        before, after = frames.frame(None), frames.frame(None)
        self._claim(solver, before)
        frames.step(before, after)
        return solver.solve([self._some_broken(solver, after)]) is None

    def _some_broken(self, solver: Solver, frame: Frame) -> int:
        facts = _Facts(solver, frame)
        broken = [_all_of(solver, [facts.literal(fact) for fact in lemma]) for lemma in self.lemmas]
        some = solver.variable()
        solver.add(-some, *broken)
        return some

    def _claim(self, solver: Solver, frame: Frame) -> None:
        facts = _Facts(solver, frame)
        for lemma in self.lemmas:
            solver.add(*(-facts.literal(fact) for fact in lemma))

    def prove(self, claim: Claim, k: int, deadline: float | None = None) -> Proof:
        """Try to prove the inductive step: k steps that satisfy the property cannot lead to a violation.

        Raises ``SolverGaveUpError`` at the deadline, and ``TooManyClausesError`` if the property cannot be encoded.
        """
        solver = Solver(deadline)
        frames = Frames(self.automata, solver, INITIAL_COUNTER_CAP)
        path_frames = [frames.frame(None)]
        for _ in range(k):
            path_frames.append(frames.frame(None))
            frames.step(path_frames[-2], path_frames[-1])
        watches = [FrameClaim(claim, solver, frame) for frame in path_frames]
        for frame in path_frames:
            self._claim(solver, frame)
        for watch in watches[:-1]:
            solver.add(-watch.broken)
        while True:
            solution = solver.solve([watches[-1].broken])
            if solution is None:
                # A result learned at a saturated counter may be wrong for more copies. The proof is unsound if it
                # relies on one, either as an assumption in the earlier frames or as a conclusion in the last.
                if False in watches[-1].are_capped or any(True in watch.are_capped for watch in watches[:-1]):
                    why = f"it depends on the copies of a message in flight, which are counted only up to {frames.cap}"
                    return Proof(False, why)
                return Proof(True)
            is_refined = False
            for number, (watch, frame) in enumerate(zip(watches, path_frames, strict=True)):
                values = frames.values_in(frame, solution)
                copies = frames.copies_in(frame, solution)
                world = self.automata.world_of(values, copies)
                if number == k:
                    is_refined |= watch.is_spurious(solution, values, copies, world)
                else:
                    is_refined |= _learn_missed_violation(watch, values, copies, world)
            for watch in watches:
                watch.learn()
            if not is_refined:
                why = "a step from a possibly unreachable state violates it"
                return Proof(False, why)


class _CandidateFilter:
    """Filters candidates: drops those whose facts are all true in some state."""

    def __init__(self, candidates: list[Lemma]) -> None:
        self._np: Any = np
        self._facts = list(dict.fromkeys(fact for lemma in candidates for fact in lemma))
        numbers = {fact: number for number, fact in enumerate(self._facts)}
        longest = max(map(len, candidates), default=1)
        always = len(self._facts)
        rows = [
            [*(numbers[fact] for fact in lemma), *[always] * (longest - len(lemma))] for lemma in candidates
        ]
        self._rows = np.array(rows, np.int64).reshape(-1, longest)
        self._kept = np.arange(len(candidates))

    @property
    def kept(self) -> list[int]:
        """The indices of the remaining candidates."""
        return [int(number) for number in self._kept]

    def drop(self, values: tuple[int, ...], copies: dict[int, int]) -> None:
        """Drop the candidates that a state violates."""
        truth = self._np.array([*(_is_true(fact, values, copies) for fact in self._facts), True])
        self._kept = self._kept[~truth[self._rows[self._kept]].all(axis=1)]


def _all_of(solver: Solver, literals: list[int]) -> int:
    """Return a literal that can only be true if all of these are."""
    made = solver.variable()
    for literal in literals:
        solver.add(-made, literal)
    return made


def _same_node(facts: list[Fact], chosen: tuple[int, ...]) -> bool:
    """Return whether several facts all concern one node. The automata already encode such combinations."""
    nodes = {facts[number].node for number in chosen}
    return len(chosen) > 1 and len(nodes) == 1 and -1 not in nodes


def _learn_missed_violation(
    watch: FrameClaim, values: tuple[int, ...], copies: dict[int, int], world: World
) -> bool:
    """Return whether a state that was assumed to satisfy the property violates it, and learn from it if so."""
    if not watch.claim.is_broken(world):
        return False
    learned_clauses = [watch.claim.ask(part, values, copies, world) for part in range(watch.claim.parts)]
    return any(learned.is_broken for learned in learned_clauses)


class _Facts:
    """Creates literals that are equivalent to facts in one frame."""

    def __init__(self, solver: Solver, frame: Frame) -> None:
        self._solver = solver
        self._frame = frame
        self._literals: dict[Fact, int] = {}

    def literal(self, fact: Fact) -> int:
        if fact not in self._literals:
            if fact.envelope >= 0:
                self._literals[fact] = self._frame.copies[fact.envelope][1 if fact.twice else 0]
            else:
                known = self._frame.values[fact.node]
                self._literals[fact] = self._solver.any_of([known[value] for value in sorted(fact.values)])
        return self._literals[fact]


def _is_true(fact: Fact, values: tuple[int, ...], copies: dict[int, int]) -> bool:
    if fact.envelope >= 0:
        return copies.get(fact.envelope, 0) > (1 if fact.twice else 0)
    return values[fact.node] in fact.values


def _facts(automata: Automata, whole: bool) -> Iterator[Fact]:
    """Yield the facts that lemmas may use. With ``whole``, include facts that fix a node's entire state."""
    seen: set[tuple[int, frozenset[int]]] = set()
    for node, name in enumerate(automata.names):
        everything = len(automata.values[node])
        for values, words in _of_node(automata.values[node], name, whole):
            if len(values) < everything and (node, values) not in seen:
                seen.add((node, values))
                yield Fact(node, values, words=words)
    for number, envelope in enumerate(automata.envelopes):
        yield Fact(envelope=number, words=f"{envelope} in flight")
        if not automata.is_set:
            yield Fact(envelope=number, twice=True, words=f"{envelope} in flight twice")


def _of_node(states: list[Any], name: str, whole: bool) -> Iterator[tuple[frozenset[int], str]]:
    for declared in attrs.fields(type(states[0])):
        by_value: dict[Any, set[int]] = {}
        members: dict[Any, set[int]] = {}
        for number, state in enumerate(states):
            value = getattr(state, declared.name)
            by_value.setdefault(value, set()).add(number)
            if isinstance(value, frozenset):
                for member in value:
                    members.setdefault(member, set()).add(number)
        if len(by_value) <= MAX_FIELD_VALUES and not members:
            for value, numbers in by_value.items():
                yield frozenset(numbers), f"{name}.{declared.name} = {shown(value)}"
        for member, numbers in members.items():
            yield frozenset(numbers), f"{name}.{declared.name} has {shown(member)}"
            yield frozenset(range(len(states))) - numbers, f"{name}.{declared.name} lacks {shown(member)}"
    if whole and len(states) <= MAX_NODE_VALUES:
        for number, state in enumerate(states):
            yield frozenset([number]), f"{name} is {state!r}"


def _walks(automata: Automata) -> Iterator[tuple[tuple[int, ...], dict[int, int]]]:
    """Yield the states of deterministic random walks that prefer rarely taken steps."""
    rng = random.Random(0)
    taken = [0] * len(automata.labels)
    for start in automata.starts:
        yield start, {}
    for _ in range(WALKS):
        values, copies = rng.choice(automata.starts), dict[int, int]()
        for _ in range(STEPS + STEPS_PER_NODE * len(automata.names)):
            steps = automata.steps(values, copies)
            if not steps:
                break
            weights = [1 / (1 + taken[label]) ** 2 for label, _, _ in steps]
            ((label, values, copies),) = rng.choices(steps, weights)
            taken[label] += 1
            yield values, copies
