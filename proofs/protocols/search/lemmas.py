"""Finds lemmas that make the goals inductive on small instances.

A SAT solver finds a step that breaks a goal or a lemma. The cheapest clause that excludes its first state and holds
in all sampled states becomes a lemma. If there is none, the state becomes a sample, and the lemmas that it breaks are
dropped: a lazy form of Houdini.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence

import numpy as np
from attrs import Factory, frozen

from everyway.proofs.protocols.structure import Structure
from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import NETWORK, Action, TransitionSystem
from everyway.proofs.protocols.trusted.terms import Term

from .atoms import Atoms, lower_bounds
from .bounded import BoundedChecker, Counterexample, OutOfWork
from .clauses import Clauses, Samples
from .instance import MAX_CONSTANT, Instance, States
from .walks import Walks

Invariant = dict[Term, list[Term]]
"""Goals and lemmas, each with those that keep it true."""
MAX_PLACES = 6_000
_MAX_STORED_CONSTANTS = 3
_GUIDING_STATES = 512
_SHARE_OF_OTHER_SIZES = 4
"""The first instance gets this many times as many steps and guiding states as each other one."""
_TRIES_BEFORE_DROPPING = (10, 30, 90)
"""After this many counterexamples, a lemma is dropped, in the hope that another is easier. It may come back."""
_MAX_VARIABLES_NEAR, _MAX_VARIABLES_ANYWHERE = 4, 3
"""In a clause over the symbols of the step, and in one over all symbols."""


@frozen
class Stage:
    """The settings of one search."""

    nodes: int
    walks: int
    """The random runs that are sampled side by side."""
    turns: int
    """The steps of each."""
    work: float
    """A unit is about one operation on a small array."""
    assumes_goals: bool = True
    """If not, lemmas must replace the goals that have nested quantifiers, which z3 handles badly as premises."""


@frozen(eq=False)
class Stuck:
    """The last step that broke a goal, or a state that breaks one and ``is_reached``, so that no lemma can help."""

    goal: Term | None = None
    action: Action | None = None
    states: list[Structure] = Factory(list)
    is_reached: bool = False

    @classmethod
    def at(cls, goal: Term, found: Counterexample) -> Stuck:
        """Return the step of a counterexample."""
        return cls(goal, found.action, [found.instance.structure(state) for state in found.states.T])


class LemmaSearch:
    """One search. ``defaults`` are typical values of the parameters, by their symbols."""

    def __init__(
        self,
        system: TransitionSystem,
        defaults: Mapping[str, int],
        stage: Stage,
        on_progress: Callable[[str], None],
    ) -> None:
        self._system, self._defaults, self._stage, self._on_progress = system, defaults, stage, on_progress
        self._clauses = Clauses(Atoms(system), stage.work, self._report)
        self._lemmas: list[Term] = []  # the goals come first
        self._last = Stuck()
        self._rigid = [
            name for name, symbol in system.symbols.items() if not symbol.cell and not symbol.sorts
        ]

    def run(self, suggested: Sequence[Term] = ()) -> Invariant | Stuck:
        """Return lemmas that make the goals inductive on the instances. Suggested lemmas are kept if they help."""
        try:
            if (reached := self._sample()) is not None:
                return reached
            if not self._clauses.samples:
                return Stuck()
            if self._numbers()[0] < 0:  # a marker such as -1 for "none", which most fields never hold
                suggested = [*suggested, *lower_bounds(self._system, 0)]
            kept = [lemma for lemma in suggested if self._holds_in_samples(lemma)]
            self._lemmas = list(dict.fromkeys([*self._system.goals, *kept]))
            return self._strengthen()
        except OutOfWork:
            return self._last

    def granted(self) -> list[Term]:
        """Return candidates for what the instances take for granted: that no number is below theirs."""
        return list(lower_bounds(self._system, self._numbers()[0]))

    def _report(self) -> None:
        count = len(set(self._lemmas).difference(self._system.goals))
        share = min(self._clauses.share_of_work, 1)
        self._on_progress(f"{count} lemmas, {share:.0%} of its work")

    def _holds_in_samples(self, lemma: Term) -> bool:
        return all(samples.instance.holds(lemma, samples.states).all() for samples in self._clauses.samples)

    # Sampling.

    def _sample(self) -> Stuck | None:
        """Sample the instances. Return the simplest state of the first one in which a goal is broken, if any."""
        all_samples = self._clauses.samples
        for instance in self._instances():
            self._on_progress("sampling small sizes")
            checker = BoundedChecker(instance)
            if not (starts := self._starts(checker)):
                continue
            share = _SHARE_OF_OTHER_SIZES if all_samples else 1
            states = Walks(instance, self._stage.walks).sample(np.hstack(starts), self._stage.turns // share)
            all_samples.append(Samples(checker, states, _GUIDING_STATES // share))
            for goal in self._system.goals:
                broken = states[:, ~instance.holds(goal, states)]
                if broken.size:
                    simplest = broken[:, np.abs(broken).sum(0).argmin()]
                    return Stuck(goal, None, [instance.structure(simplest)], is_reached=True)
        return None

    def _instances(self) -> Iterator[Instance]:
        """Yield the instances that are small enough, the main one first.

        Sizes 1, 2 and 5 keep out lemmas that hold only by an accident of counting, and more numbers those that hold
        only because the numbers end.
        """
        nodes, counted, numbers = self._stage.nodes, self._clauses.atoms.counted, self._numbers()
        sorts = [name.removeprefix("size:") for name in self._rigid if name.startswith("size:")]
        limits = [nodes + 2 if sort in counted else nodes for sort in sorts]
        sizes = [tuple(min(wanted, limit) for limit in limits) for wanted in (nodes, nodes + 2, 2, 1)]
        plans = [(size, numbers) for size in dict.fromkeys(sizes)]
        if not counted:
            plans.append(((2,) * len(sorts), sorted({*numbers, *range(2 * nodes + 2)})))
        for size, own_numbers in plans:
            instance = Instance(self._system, dict(zip(sorts, size, strict=True)), own_numbers)
            if instance.place_count <= MAX_PLACES:
                yield instance

    def _numbers(self) -> list[int]:
        """Return the integers of the instances: the smallest ones, and a few constants that the protocol stores."""
        system, small = self._system, set(range(self._stage.nodes + 1))
        tags = {name for name, symbol in system.symbols.items() if symbol.role == "tag"}
        stored = [
            body for action in system.actions for name, body in action.updates.items() if name not in tags
        ]
        constants = {body.name for body in stored if body.op == "const"}
        for term in terms.subterms(*stored, *system.initial):
            if term.op != "ite" and term.symbols & tags:
                continue
            if term.op in ("eq", "ite"):
                constants.update(part.name for part in term.args if part.op == "const")
            elif term.op == "sum" and (increment := abs(term.name[0])) not in small:
                constants.update((increment, 2 * increment))
        others = sorted(number for number in constants - small if abs(number) < MAX_CONSTANT)
        return sorted(small.union(others[:_MAX_STORED_CONSTANTS]))

    def _starts(self, checker: BoundedChecker) -> list[States]:
        """Return initial states with the default parameters, with large and small ones, and with one at 1."""
        large = max(
            number for number in checker.instance.domains[terms.INT] if number < 2 * self._stage.nodes + 2
        )
        all_large = dict.fromkeys(self._rigid, large)
        plans = [self._defaults, all_large, all_large, dict.fromkeys(self._rigid, 2)]
        plans += [all_large | {name: 1} for name in self._defaults]
        found = []
        for start, plan in enumerate(plans):
            wishes = {name: start if name == "start" else plan.get(name, 0) for name in self._rigid}
            if (state := checker.initial_state(wishes)) is not None:
                found.append(state)
        return found

    # Strengthening.

    def _strengthen(self) -> Invariant | Stuck:
        goals, needs, tries = self._system.goals, Invariant(), Counter[Term]()
        while True:
            used = self._used(needs)
            lemma = next((formula for formula in used if formula not in needs), None)
            if lemma is None:
                return {formula: needs[formula] for formula in used}
            self._report()
            samples, found = self._check(lemma)
            if not isinstance(found, Counterexample):
                needs[lemma] = found
                continue
            if lemma in goals:
                self._last = Stuck.at(lemma, found)
            tries[lemma] += 1
            if lemma not in goals and tries[lemma] in _TRIES_BEFORE_DROPPING:
                dropped = [lemma]
            elif (new := self._excluding(found, lemma)) is not None:
                self._lemmas.append(new)
                continue
            else:  # no clause tells the state from the reachable ones, so treat it as one of them
                samples.allow(found.states)
                dropped = [old for old in self._lemmas if not found.instance.holds(old, found.states).all()]
                dropped = dropped or [lemma]
            if dropped[0] in goals:
                return Stuck.at(dropped[0], found)
            self._lemmas = [old for old in self._lemmas if old not in dropped]
            needs = {old: own for old, own in needs.items() if {old, *own}.isdisjoint(dropped)}

    def _used(self, needs: Invariant) -> list[Term]:
        """Return the goals, and the lemmas on which they depend so far."""
        used = list(dict.fromkeys(self._system.goals))
        for formula in used:  # the list grows meanwhile
            used += [premise for premise in needs.get(formula, ()) if premise not in used]
        return used

    def _check(self, lemma: Term) -> tuple[Samples, list[Term] | Counterexample]:
        """Return the lemmas that keep one true on all instances, or the first instance with a counterexample."""
        premises = self._lemmas
        if not self._stage.assumes_goals:
            premises = [old for old in premises if old not in self._system.goals or old.height < 2]
        needed: list[Term] = []
        for samples in self._clauses.samples:
            found = samples.checker.check(lemma, premises)
            if isinstance(found, Counterexample):
                return samples, found
            needed += found
        return samples, list(dict.fromkeys(needed))

    def _excluding(self, found: Counterexample, lemma: Term) -> Term | None:
        """Return a lemma that excludes a counterexample; first from the symbols that the step and the lemma use."""
        if found.action is None:
            return None
        symbols = self._system.symbols
        effects = [new for name, new in found.action.updates.items() if name in lemma.symbols]
        near = lemma.symbols.union(*(term.symbols for term in (found.action.guard, *effects)))
        fields = [cell for name in near if (cell := symbols[name].cell) and cell.owner != NETWORK]
        near |= {name for name, symbol in symbols.items() if symbol.cell in fields or not symbol.cell}
        clause = self._clauses.cheapest(found, near, _MAX_VARIABLES_NEAR)
        if clause is None:
            clause = self._clauses.cheapest(found, symbols.keys(), _MAX_VARIABLES_ANYWHERE)
        return clause
