"""Refinement check: compares all reachable states and steps of a model with a theory at once.

The table engine stores a state as a row with one number for each part. The bridge is
called once for each value of a part, so computing a state's facts takes a few look-ups. Many states map to the same
structure, so only the distinct structures and pairs of structures are kept. They are stored as columns
(``evaluation.py``), and each conjunct and action of the theory is evaluated once for all of them.

Before a violation is reported, the properties in ``refinement.py`` confirm it in plain Python.
"""

import time
from collections.abc import Mapping, Sequence
from typing import Any, Unpack

import numpy as np
from attrs import frozen

from everyway.explorer import Limits, Outcome, ProgressCallback, Verdict
from everyway.explorer.check import SystemOptions
from everyway.explorer.engines.tables.search import TableSearch
from everyway.invariants.machinery.property import Property
from everyway.language import EverywayError
from everyway.proofs.language.specification import Conjunct

from .evaluation import compile_formula
from .explored_structures import ExploredStructures
from .grounding import Grounding
from .mapping import Bridge
from .refinement import keeps, refines, sequences


@frozen(eq=False)
class RefinementResult:
    """The result of checking a model against a theory."""

    bridge: Bridge
    search: TableSearch
    """The search that explored the model."""
    refinement: Verdict
    """Whether the theory allows every initial state and every step."""
    kept: tuple[Verdict, ...]
    """Whether each lemma and goal holds in every state."""
    structures: int
    """The number of distinct structures that the states map to."""
    pairs: int
    """The number of distinct pairs of structures that steps connect, without stutters."""
    steps: int
    """The number of model transitions that change the theory's state."""
    taken: Mapping[tuple[str, ...], int]
    """For each action or sequence of actions, the number of pairs that it connects."""
    seconds: float

    @property
    def verdicts(self) -> tuple[Verdict, ...]:
        """The refinement verdict, followed by those of the lemmas and goals."""
        return (self.refinement, *self.kept)

    @property
    def outcome(self) -> Outcome:
        """The worst outcome of all verdicts."""
        return Outcome.worst(verdict.outcome for verdict in self.verdicts)

    @property
    def never_taken(self) -> tuple[str, ...]:
        """The theory's actions that no step of the model maps to."""
        ever = {name for names, count in self.taken.items() if count for name in names}
        actions = self.bridge.theory.specification().actions
        return tuple(action.name for action in actions if action.name not in ever)


def check_refinement(
    bridge: Bridge,
    *,
    limits: Limits | None = None,
    on_progress: ProgressCallback | None = None,
    **environment: Unpack[SystemOptions],
) -> RefinementResult:
    """Compare every reachable state and step of a model with a theory.

    Args:
        bridge: maps states to structures.
        limits: limits of the search. If one is reached, properties without a violation are unknown.
        on_progress: called several times a second while the model is explored.
        environment: faults, timeouts and network, as for ``everyway.check``.

    Raises:
        ModelError: if the model or the bridge is invalid.
        UsageError: if the faults do not apply to the protocol.
    """
    started = time.monotonic()
    explored = ExploredStructures(bridge, limits=limits, on_progress=on_progress, **environment)
    comparison = _RefinementChecker(explored)
    refinement, taken = comparison.refinement()
    kept = comparison.kept()
    return RefinementResult(
        bridge,
        explored.search,
        refinement,
        kept,
        len(explored.shown),
        len(comparison.before),
        comparison.steps,
        taken,
        time.monotonic() - started,
    )


class _RefinementChecker:
    """Decides refinement, lemmas and goals on an explored model."""

    def __init__(self, seen: ExploredStructures) -> None:
        self.seen = seen
        self.abstraction = seen.abstraction
        self.promise = refines(self.abstraction)
        self.grounding = Grounding(self.abstraction.specification, self.abstraction.elements)
        self.before, self.after, self.sources, self.steps = self._pairs()
        """The distinct pairs of structures that steps connect, each with the first source state of such a step."""

    def _pairs(self) -> tuple[Any, Any, Any, int]:
        seen, count = self.seen, len(self.seen.shown)
        codes, sources, steps = [], [], 0
        search = seen.search
        for before, after, _ in search.steps(search.expanded_numbers()):
            known = before[after >= 0]
            was, now = seen.structure_of_state[known], seen.structure_of_state[after[after >= 0]]
            moved = was != now
            steps += int(moved.sum())
            code, first = np.unique(was[moved] * count + now[moved], return_index=True)
            codes.append(code)
            sources.append(known[moved][first])
        every = [np.concatenate([np.zeros(0, np.int64), *one]) for one in (codes, sources)]
        code, first = np.unique(every[0], return_index=True)
        return code // count, code % count, every[1][first], steps

    def refinement(self) -> tuple[Verdict, Mapping[tuple[str, ...], int]]:
        """Decide whether the model refines the theory."""
        at_start = self._at_start()
        if at_start is not None:
            return at_start, {}
        left = np.arange(len(self.before))
        taken: dict[tuple[str, ...], int] = {}
        for several in (False, True):
            names = [one for one in sequences(self.abstraction) if (len(one) > 1) is several]
            if names and (len(left) or not several):
                covered = self._covered(left, names, taken)
                left = np.delete(left, covered)
        if not len(left):
            return self._verdict_without_violation(self.promise), taken
        path = self.seen.search.path_to(int(self.sources[left].min()), self.promise)
        violation = self.promise.judge(path[-2].state, path[-1].action, path[-1].state)
        return self._violated(self.promise, path, violation), taken

    def _at_start(self) -> Verdict | None:
        for number, start in enumerate(self.seen.search.starts):
            violation = self.promise.judge_start(start)
            if violation is not None:
                return self._violated(self.promise, self.seen.search.path_to(number), violation)
        return None

    def _covered(self, left: Any, names: Sequence[tuple[str, ...]], taken: dict[tuple[str, ...], int]) -> Any:
        """Return the positions in ``left`` of the pairs that the named actions connect, and count them in ``taken``."""
        before = self.seen.to_columns(self.before[left])
        after = self.seen.to_columns(self.after[left])
        same = self.grounding.same(before, after)
        covered = 0
        for one in names:
            of_these = 0
            for _, column in self.grounding.taken(before, after, one, same):
                of_these |= column
            taken[one] = of_these.bit_count()
            covered |= of_these
        return self.seen.where(covered)

    def kept(self) -> tuple[Verdict, ...]:
        """Decide whether the lemmas and the goals hold in every state."""
        specification = self.abstraction.specification
        conjuncts = {one.name: one for one in (*specification.lemmas, *specification.goals)}
        return tuple(
            self._kept(one, prop)
            for one, prop in zip(conjuncts.values(), keeps(self.abstraction), strict=True)
        )

    def _kept(self, conjunct: Conjunct, prop: Property) -> Verdict:
        structures = self.seen.structures
        holds = compile_formula(conjunct.formula, self.abstraction.elements)(structures)
        broken = self.seen.where(structures.everywhere ^ holds)
        if not len(broken):
            return self._verdict_without_violation(prop)
        path = self.seen.search.path_to(int(self.seen.first[broken].min()))
        return self._violated(prop, path, prop.judge(path[-1].state))

    def _verdict_without_violation(self, prop: Property) -> Verdict:
        search = self.seen.search
        if search.is_complete:
            return Verdict(prop, Outcome.HOLDS)
        return Verdict(prop, Outcome.UNKNOWN, why=search.limit_description)

    def _violated(self, prop: Property, path: Any, violation: Any) -> Verdict:
        if violation is None:
            raise EverywayError(
                f"internal error: the bit-parallel check finds '{prop.name}' violated in {path[-1].state}, but the "
                f"reference semantics does not."
            )
        return Verdict(prop, Outcome.VIOLATED, path, violation, True)
