"""Finds lemmas that make the goals inductive on small instances.

A SAT solver finds a step that breaks a goal or a lemma. The cheapest clause that excludes its first state and holds
in all sampled states becomes a lemma. If there is none, the state becomes a sample, and the lemmas that it breaks are
dropped: a lazy form of Houdini.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
from attrs import Factory, frozen

from everyway.proofs.protocols.structure import Structure
from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import NETWORK, Action, TransitionSystem
from everyway.proofs.protocols.trusted.terms import Term

from .atoms import Atoms
from .bounded import BoundedChecker, Counterexample, OutOfWork
from .clauses import Clauses, Samples
from .instance import MAX_CONSTANT, Instance

Invariant = dict[Term, list[Term]]
"""Goals and lemmas, each with those that keep it true."""
MAX_PLACES = 6_000


@frozen
class Stage:
    """The settings of one search. A unit of ``work`` is about one operation on a small array."""

    nodes: int
    walks: int
    turns: int
    work: float
    assumes_goals: bool = True  # else lemmas must replace the goals that have nested quantifiers


@frozen(eq=False)
class Stuck:
    """The last step that broke a goal, or a state that breaks one and ``is_reached``, so that no lemma can help."""

    action: Action | None = None
    states: list[Structure] = Factory(list)
    is_reached: bool = False

    @classmethod
    def at(cls, found: Counterexample) -> Stuck:
        """Return the step of a counterexample."""
        return cls(found.action, list(map(found.instance.structure, found.states.T)))


class LemmaSearch:
    """One search. ``defaults`` are typical values of the parameters. ``on_progress`` gets the number of lemmas."""

    def __init__(
        self, system: TransitionSystem, defaults: Any, stage: Stage, on_progress: Callable[..., None]
    ) -> None:
        self._system, self._defaults, self._stage, self._on_progress = system, defaults, stage, on_progress
        self._clauses, self._last = Clauses(Atoms(system), stage.work), Stuck()

    def _numbers(self) -> list[int]:
        """Return the integers of the instances: the smallest ones, and a few constants that the protocol stores."""
        system, small = self._system, range(self._stage.nodes + 1)
        tags = {name for name, one in system.symbols.items() if one.role == "tag"}
        stored = [body for one in system.actions for name, body in one.updates.items() if name not in tags]
        parts = [x for x in terms.subterms(*stored, *system.initial) if x.op == "ite" or not x.symbols & tags]
        found = {x.name for one in parts if one.op in ("eq", "ite") for x in one.args if x.op == "const"}
        found |= {one.name for one in stored if one.op == "const"}
        increments = {abs(one.name[0]) for one in parts if one.op == "sum"} - {*small}
        found |= {k * one for one in increments for k in (1, 2)}
        return sorted({*small, *sorted(one for one in found - {*small} if abs(one) < MAX_CONSTANT)[:3]})

    def _sample(self) -> Structure | None:
        """Sample the instances. Return the simplest state of the first one in which a goal is broken, if any."""
        nodes, counted, samples = self._stage.nodes, self._clauses.atoms.counted, self._clauses.samples
        rigid = [name for name, one in self._system.symbols.items() if not one.cell and not one.sorts]
        sorts = [name.removeprefix("size:") for name in rigid if name.startswith("size:")]
        # Sizes 1, 2 and 5 keep out lemmas that hold only by an accident of counting, and more numbers those that
        # hold only because the numbers end.
        limits = [nodes + 2 if sort in counted else nodes for sort in sorts]
        sizes = dict.fromkeys(tuple(min(k, most) for most in limits) for k in (nodes, nodes + 2, 2, 1))
        plans = [(size, self._numbers()) for size in sizes]
        plans += [((2,) * len(sorts), sorted({*self._numbers(), *range(2 * nodes + 2)}))] * (not counted)
        for size, numbers in plans:
            instance = Instance(self._system, dict(zip(sorts, size, strict=True)), numbers)
            if instance.place_count > MAX_PLACES:
                continue
            self._on_progress(0)
            checker, large = BoundedChecker(instance), max(k for k in numbers if k < 2 * nodes + 2)
            same = [dict.fromkeys(rigid, k) for k in (large, large, 2)]
            wishes = [self._defaults, *same, *(same[0] | {name: 1} for name in self._defaults)]
            wishes = [{x: (own | {"start": k}).get(x, 0) for x in rigid} for k, own in enumerate(wishes)]
            starts = [state for one in wishes if (state := checker.initial_state(one)) is not None]
            if starts:
                share = 4 if samples else 1
                states = instance.sample(np.hstack(starts), self._stage.walks, self._stage.turns // share)
                samples.append(Samples(checker, states, 512 // share))
                if (broken := states[:, ~instance.holds(terms.conj(*self._system.goals), states)]).size:
                    return instance.structure(broken[:, np.abs(broken).sum(0).argmin()])
        return None

    def run(self, suggested: Sequence[Term] = ()) -> Invariant | Stuck:
        """Return lemmas that make the goals inductive on the instances. Suggested lemmas are kept if they help."""
        goals, samples = self._system.goals, self._clauses.samples
        try:
            if (broken := self._sample()) is not None:
                return Stuck(None, [broken], is_reached=True)
            kept = [x for x in suggested if all(one.instance.holds(x, one.states).all() for one in samples)]
            return self._strengthen(list(dict.fromkeys([*goals, *kept]))) if samples else Stuck()
        except OutOfWork:
            return self._last

    def _strengthen(self, lemmas: list[Term]) -> Invariant | Stuck:
        goals, needs, tries = self._system.goals, Invariant(), Counter[Term]()
        while True:
            used = list(dict.fromkeys(goals))
            for one in used:
                used += [other for other in needs.get(one, ()) if other not in used]
            if (lemma := next((one for one in used if one not in needs), None)) is None:
                return {one: needs[one] for one in used}
            self._on_progress(len(lemmas) - len(goals))
            needed: list[Term] = []
            premises = [x for x in lemmas if self._stage.assumes_goals or x not in goals or x.height < 2]
            for samples in self._clauses.samples:
                if isinstance(found := samples.checker.check(lemma, premises), Counterexample):
                    break
                needed += found
            if not isinstance(found, Counterexample):
                needs[lemma] = list(dict.fromkeys(needed))
                continue
            self._last, dropped = Stuck.at(found) if lemma in goals else self._last, [lemma]
            tries[lemma] += 1
            if lemma in goals or tries[lemma] not in (10, 30, 90):  # else try to do without it
                if (new := self._excluding(found, lemma)) is not None:
                    lemmas.append(new)
                    continue
                samples.allow(found.states)
                dropped = [x for x in lemmas if not found.instance.holds(x, found.states).all()] or dropped
                if any(one in goals for one in dropped):
                    return Stuck.at(found)
            lemmas = [one for one in lemmas if one not in dropped]
            needs = {one: own for one, own in needs.items() if {one, *own}.isdisjoint(dropped)}

    def _excluding(self, found: Counterexample, lemma: Term) -> Term | None:
        """Return a lemma that excludes a counterexample; first from the symbols that the step and the lemma use."""
        if found.action is None:
            return None
        symbols = self._system.symbols
        effects = [new for name, new in found.action.updates.items() if name in lemma.symbols]
        near = lemma.symbols.union(*(one.symbols for one in (found.action.guard, *effects)))
        cells = [cell for name in near if (cell := symbols[name].cell) and cell.owner != NETWORK]
        near |= {name for name, one in symbols.items() if one.cell in cells or not one.cell}
        options = (self._clauses.cheapest(found, own, most) for own, most in ((near, 4), (symbols.keys(), 3)))
        return next((one for one in options if one is not None), None)
