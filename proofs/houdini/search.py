"""Houdini: finds the largest inductive subset of a set of candidate invariants.

Flanagan & Leino, "Houdini, an annotation assistant for ESC/Java", FME 2001. Candidates that are false in an explored
state are dropped first. Then z3 drops those that are false in an initial state, and those that a step can falsify from
a state in which all remaining candidates hold, until a fixed point is reached. A candidate that z3 cannot decide is
also dropped and reported; a larger inductive subset may then exist.

Two caches save queries. New candidates are evaluated on z3's earlier counterexamples before z3 is called. And each
"unsat" answer is stored with its unsat core, and stays valid until a candidate in that core is dropped.
"""

import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import chain
from typing import Any
lazy from itertools import combinations

from attrs import define, evolve, field

from everyway.proofs.bridge.evaluation import Elements, Structures, compile_formula
from everyway.proofs.bridge.refinement import to_columns
from everyway.proofs.induction.counterexample import Disagreement
from everyway.proofs.induction.prover import Outcome
from everyway.proofs.induction.smallest import structure_of
from everyway.proofs.induction.translation import Translation
from everyway.proofs.language.specification import Action, Conjunct, Specification
from everyway.proofs.language.structure import Structure, after
from everyway.proofs.language.syntax import Sort
from everyway.proofs.language.theory import symbols
from everyway.proofs.solver import Answer, SolverLimits, check, new_solver
from everyway.support.components import reachable_from

from .invariant import Dropped, Invariant, Stage
from .template import Clause, ClauseSpace, Examples, Template

ROUNDS = 100
"""Maximum iterations of z3's model-based quantifier instantiation."""
LIMITS = SolverLimits(timeout=10.0, effort=1_000_000)
"""Default limits of a query. An effort limit, unlike a timeout, gives the same result on every machine."""

Key = Clause | str
"""Identifies a candidate: a clause of the template, or the name of an explicit candidate."""


def find_invariant(
    specification: Specification,
    candidates: Iterable[Conjunct] = (),
    template: Template | None = None,
    *,
    explored: Sequence[tuple[Structures, Elements]] = (),
    limits: SolverLimits | None = None,
    watch: Callable[[str], None] | None = None,
) -> Invariant:
    """Return the largest inductive subset of the candidates.

    Args:
        specification: the theory. Its lemmas are ignored unless they are among the candidates.
        candidates: closed formulas. The goals are always added.
        template: adds all its clauses as candidates, except those about a relation that is empty in every explored
            structure, because the structures give no evidence about them.
        explored: the structures of explored states, with their elements. Candidates that are false in one are dropped.
            Several sizes help to reject candidates that hold for only one size.
        limits: the limits of each query; by default ``LIMITS``.
        watch: called with progress messages.

    Raises:
        Disagreement: if direct evaluation contradicts a counterexample from z3.
        UsageError: if the template has too many clauses.
    """
    silent = _never_true(specification, explored)
    if template is not None:
        template = evolve(template, without=(*template.without, *silent))
    search = _Search(specification, template, limits or LIMITS, watch or (lambda words: None))
    given = {one.name: one for one in (*candidates, *specification.goals)}
    return search.run(given, explored, silent)


@define(eq=False)
class _Candidate:
    """A candidate that has not been dropped."""

    conjunct: Conjunct
    formula: Any
    """The z3 formula, over the state before a step."""
    indicator: Any
    """A Boolean that enables the candidate when it is passed as an assumption."""
    symbols: frozenset[str]
    premises: dict[str, frozenset[Key]] = field(factory=dict)
    """For each action known to preserve the candidate, the unsat core of that proof."""


def _never_true(
    specification: Specification, explored: Sequence[tuple[Structures, Elements]]
) -> tuple[str, ...]:
    """Return the mutable relations that are empty in every explored structure."""
    return tuple(
        relation.name
        for relation in specification.relations
        if explored
        and not relation.is_fixed
        and not any(any(structures.relations[relation.name].values()) for structures, _ in explored)
    )


def _first_falsified(
    conjunct: Conjunct, explored: Sequence[tuple[Structures, Elements]]
) -> tuple[int, int] | None:
    for number, (structures, elements) in enumerate(explored):
        wrong = structures.everywhere ^ compile_formula(conjunct.formula, elements)(structures)
        if wrong:
            return number, (wrong & -wrong).bit_length() - 1
    return None


class _Search:
    def __init__(
        self,
        specification: Specification,
        template: Template | None,
        limits: SolverLimits,
        watch: Callable[[str], None],
    ) -> None:
        self.specification = specification
        self.limits = limits
        self.watch = watch
        self.translation = Translation(specification)
        self.z3 = self.translation.z3
        self.clauses = ClauseSpace(specification, template) if template is not None else None
        self.kept: dict[Key, _Candidate] = {}
        self.dropped: dict[Key, Dropped] = {}
        self.implied: dict[Key, tuple[Conjunct, frozenset[Key]]] = {}
        """Candidates that follow from kept candidates, each with its premises."""
        self.trivial: dict[Key, None] = {}
        self.covered: set[Clause] = set()
        """Clauses that are kept or implied, under every renaming of their variables."""
        self.examples: list[Examples] = []
        self.states: list[Structure] = []
        """The counterexample states from z3. They correspond to the last entries of ``examples``."""
        self.waiting: list[tuple[Key, Conjunct]] = []
        """Candidates whose premise was dropped, and which must be examined again."""
        self.queries = self.examined = 0
        self.consequences = _CandidateSolver(self, self._solver([]))
        self.initial = self._solver([self.translation.formula(one.formula) for one in specification.initial])
        self.of_action = {action.name: _ConsecutionSolver(self, action) for action in specification.actions}

    def _solver(self, assertions: Sequence[Any]) -> Any:
        solver = new_solver(self.translation.context, self.limits)
        # Outside the decidable fragment, this loop in z3 can run for a long time without checking the timeout.
        solver.set("mbqi.max_iterations", ROUNDS)
        for assertion in (*self.translation.background, *assertions):
            solver.add(assertion)
        return solver

    def run(
        self,
        given: Mapping[str, Conjunct],
        explored: Sequence[tuple[Structures, Elements]],
        silent: tuple[str, ...],
    ) -> Invariant:
        started = time.perf_counter()
        self.watch("evaluating candidates on the explored states")
        first: list[tuple[Key, Conjunct]] = []
        for name, conjunct in given.items():
            where = _first_falsified(conjunct, explored)
            if where is None:
                first.append((name, conjunct))
            else:
                self.examined += 1
                self.dropped[name] = Dropped(conjunct, Stage.EXPLORED, where)
        if self.clauses is not None:
            self.examples += [self.clauses.examples(*some) for some in explored]
            first += [
                (clause, self.clauses.conjunct(clause)) for clause in self.clauses.minimal(self.examples)
            ]
        self._add(first)
        while self._drop_by_consecution():
            pass
        goals, needed = self._goals()
        return Invariant(
            self.specification,
            (
                *(one.conjunct for one in self.kept.values()),
                *(conjunct for conjunct, _ in self.implied.values()),
            ),
            tuple(self.dropped.values()),
            len(self.trivial),
            goals,
            needed,
            self.examined,
            sum(structures.size for structures, _ in explored),
            silent,
            self.queries,
            time.perf_counter() - started,
        )

    # Adding candidates.

    def _add(self, fresh: Iterable[tuple[Key, Conjunct]]) -> None:
        """Add the candidates that hold initially. Replace each of the others with its weakenings."""
        waiting = list(fresh)
        while waiting:
            key, conjunct = waiting.pop(0)
            if any(key in known for known in (self.kept, self.implied, self.dropped, self.trivial)):
                continue
            self.examined += 1
            self.watch(f"{len(self.kept)} candidates kept, checking initial states")
            if not self._holds_so_far(key, conjunct):
                waiting += self._weaker(key)
                continue
            formula = self.translation.formula(conjunct.formula)
            reply = self.consequences.ask(self.z3.Not(formula))
            if reply.answer is Answer.UNSAT:
                premises = self.core(reply)
                if premises:
                    self.implied[key] = conjunct, premises
                else:
                    self.trivial[key] = None
                self._cover(key)
                continue
            reply = self._ask(self.initial, [self.z3.Not(formula)])
            if reply.answer is Answer.UNSAT:
                indicator = self.z3.Bool(f"candidate!{self.examined}", self.translation.context)
                known = frozenset(symbol.name for symbol in symbols(conjunct.formula))
                self.kept[key] = _Candidate(conjunct, formula, indicator, known)
                self._cover(key)
                continue
            if reply.answer is Answer.UNKNOWN:
                self.dropped[key] = Dropped(conjunct, Stage.UNKNOWN, why=reply.why)
            else:
                state, _ = self._structure(reply.model, {})
                self._confirm(state, [one.formula for one in self.specification.initial], conjunct)
                self.dropped[key] = Dropped(conjunct, Stage.INITIATION, state=state)
                self._drop_falsified(state, Stage.INITIATION, None)
            waiting += self._weaker(key)

    def _holds_so_far(self, key: Key, conjunct: Conjunct) -> bool:
        """Return whether a candidate holds in all counterexample states so far, and drop it if not."""
        for number, state in enumerate(self.states):
            if isinstance(key, tuple):
                holds = self.examples[number - len(self.states)].holds(key)
            else:
                holds = state.holds(conjunct.formula)
            if not holds:
                self.dropped[key] = Dropped(conjunct, Stage.CONSECUTION, state=state)
                return False
        return True

    def _cover(self, key: Key) -> None:
        if self.clauses is not None and isinstance(key, tuple):
            self.covered |= self.clauses.images(key)

    def _weaker(self, key: Key) -> list[tuple[Key, Conjunct]]:
        """Return the weakenings of a dropped clause that no kept clause subsumes."""
        if self.clauses is None or not isinstance(key, tuple):
            return []
        clauses = self.clauses
        return [
            (clause, clauses.conjunct(clause))
            for clause in sorted(clauses.weaker(key))
            if clause not in self.dropped and not self._is_covered(clause)
        ]

    def _is_covered(self, clause: Clause) -> bool:
        return any(
            part in self.covered for size in range(1, len(clause) + 1) for part in combinations(clause, size)
        )

    # Dropping candidates.

    def _drop_by_consecution(self) -> bool:
        """Look for a step that falsifies a candidate. If there is one, drop all that it falsifies and return True."""
        for action in self.of_action.values():
            for key, candidate in list(self.kept.items()):
                if key not in self.kept or action.keeps(candidate):
                    continue
                self.watch(f"{len(self.kept)} candidates kept, checking {action.action.name}")
                reply = action.ask(candidate)
                if reply.answer is Answer.UNSAT:
                    continue
                if reply.answer is Answer.UNKNOWN:
                    self._drop(
                        key, Dropped(candidate.conjunct, Stage.UNKNOWN, action=action.action, why=reply.why)
                    )
                else:
                    before, values = self._structure(reply.model, action.parameters)
                    self._confirm(before, [action.action.step.guard, *self._formulas()], None, values)
                    state = after(before, action.action, values)
                    self._confirm(state, [], candidate.conjunct)
                    self._drop_falsified(state, Stage.CONSECUTION, action.action)
                return True
        return False

    def _formulas(self) -> list[Any]:
        return [one.conjunct.formula for one in self.kept.values()]

    def _drop_falsified(self, state: Structure, stage: Stage, action: Action | None) -> None:
        self.states.append(state)
        if self.clauses is not None:
            self.examples.append(self.clauses.examples(to_columns([state]), state.elements))
        wrong = [
            key
            for key, one in self.kept.items()
            if not (
                self.examples[-1].holds(key) if isinstance(key, tuple) else state.holds(one.conjunct.formula)
            )
        ]
        for key in wrong:
            if key in self.kept:
                self._drop(
                    key, Dropped(self.kept[key].conjunct, stage, state=state, action=action), adds=False
                )
        again, self.waiting = self.waiting, []
        self._add(again)
        for key in wrong:
            self._add(self._weaker(key))

    def _drop(self, key: Key, dropped: Dropped, *, adds: bool = True) -> None:
        del self.kept[key]
        self.dropped[key] = dropped
        if self.clauses is not None and isinstance(key, tuple):
            self.covered -= self.clauses.images(key)
        for candidate in self.kept.values():
            for name, premises in list(candidate.premises.items()):
                if key in premises:
                    del candidate.premises[name]
        again = [(other, conjunct) for other, (conjunct, premises) in self.implied.items() if key in premises]
        for other, _ in again:
            del self.implied[other]
            if self.clauses is not None and isinstance(other, tuple):
                self.covered -= self.clauses.images(other)
        if adds:
            self._add([*again, *self._weaker(key)])
        else:
            self.waiting += again

    # Checking the goals.

    def _goals(self) -> tuple[dict[str, Outcome], tuple[Conjunct, ...]]:
        """Return which goals follow from the kept candidates, and the candidates that their proofs need."""
        found: dict[str, Outcome] = {}
        needed: set[Key] = set()
        for goal in self.specification.goals:
            negated = self.z3.Not(self.translation.formula(goal.formula))
            reply = self.consequences.ask(negated)
            found[goal.name] = {
                Answer.UNSAT: Outcome.PROVED,
                Answer.SAT: Outcome.REFUTED,
                Answer.UNKNOWN: Outcome.UNKNOWN,
            }[reply.answer]
            if reply.answer is Answer.UNSAT:
                needed.update(self.core(reply))
        needed = reachable_from(needed, lambda key: chain.from_iterable(self.kept[key].premises.values()))
        return found, tuple(one.conjunct for key, one in self.kept.items() if key in needed)

    # z3.

    def _ask(self, solver: Any, assertions: Sequence[Any], assumed: Sequence[Any] = ()) -> Any:
        self.queries += 1
        solver.push()
        solver.add(*assertions)
        reply = check(solver, assumptions=assumed)
        solver.pop()
        return reply

    def core(self, reply: Any) -> frozenset[Key]:
        """Return the candidates in the unsat core of a reply."""
        named = {one.indicator.decl().name(): key for key, one in self.kept.items()}
        return frozenset(named[indicator.decl().name()] for indicator in reply.core)

    def _structure(self, model: Any, parameters: Mapping[Sort, Any]) -> tuple[Structure, dict[Sort, Any]]:
        """Return the state that a z3 model describes, and the values of the parameters in it."""
        elements = {}
        for kind, sort in self.translation.sorts.items():
            universe = model.get_universe(sort)
            elements[kind] = list(universe) if universe else [self.translation.new(kind, kind.initial())]
        state, values = structure_of(self.translation, model, elements, dict(parameters))
        return state, dict(values)

    def _confirm(
        self,
        state: Structure,
        true: Iterable[Any],
        false: Conjunct | None,
        values: Mapping[Sort, Any] | None = None,
    ) -> None:
        """Confirm by direct evaluation that a state from z3 satisfies ``true`` and violates ``false``."""
        for formula in true:
            if not state.holds(formula, values):
                raise Disagreement(
                    f"{self.specification.name}: '{formula}' does not hold in z3's state: {state}"
                )
        if false is not None and state.holds(false.formula):
            raise Disagreement(
                f"{self.specification.name}: '{false.formula}' holds in z3's state after all: {state}"
            )


class _CandidateSolver:
    """An incremental solver that assumes the candidates that are currently kept."""

    def __init__(self, search: _Search, solver: Any) -> None:
        self.search = search
        self.solver = solver
        self.names: set[str] = set()

    def ask(self, assertion: Any) -> Any:
        """Check whether an assertion is satisfiable together with all kept candidates."""
        kept = self.search.kept.values()
        for one in kept:
            name = one.indicator.decl().name()
            if name not in self.names:
                self.names.add(name)
                self.solver.add(self.search.z3.Implies(one.indicator, one.formula))
        return self.search._ask(self.solver, [assertion], [one.indicator for one in kept])


class _ConsecutionSolver:
    """The consecution queries for one action."""

    def __init__(self, search: _Search, action: Action) -> None:
        self.search = search
        self.action = action
        self.parameters = search.translation.parameters(action.parameters)
        guard = search.translation.formula(action.step.guard, self.parameters)
        self.known = _CandidateSolver(search, search._solver([guard]))
        self.touches = frozenset(
            [edit.relation.name for edit in action.step.edits]
            + [setting.function.name for setting in action.step.settings]
        )

    def keeps(self, candidate: _Candidate) -> bool:
        """Return whether the action is known to preserve a candidate."""
        return not candidate.symbols & self.touches or self.action.name in candidate.premises

    def ask(self, candidate: _Candidate) -> Any:
        """Check whether the action can falsify a candidate from a state in which all kept candidates hold."""
        search = self.search
        later = search.translation.formula(candidate.conjunct.formula, self.parameters, self.action.step)
        reply = self.known.ask(search.z3.Not(later))
        if reply.answer is Answer.UNSAT:
            candidate.premises[self.action.name] = search.core(reply)
        return reply
