"""Finds lemmas that make the goals inductive on small instances.

A SAT solver finds a step that breaks a goal or a lemma. The cheapest clause that excludes its first state and holds
in all sampled states becomes a lemma. If there is none, the state becomes a sample, and the lemmas that it breaks are
dropped: a lazy form of Houdini.
"""

from __future__ import annotations

import functools
import itertools
import operator
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence

import numpy as np
from attrs import frozen

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.terms import BOOL, INT, Term
from everyway.proofs.protocols.trusted.translation import TransitionSystem

from .atoms import FORBIDDEN, Atoms
from .bounded import BoundedChecker, Counterexample, OutOfWork
from .instance import MAX_CONSTANT, Instance, States

Invariant = dict[Term, list[Term]]
"""Goals and lemmas, each with those that keep it true."""
MAX_PLACES = 6_000
MAX_LITERALS = 5
_COST_PER_VARIABLE, _MAX_COST = 0.6, 4.7
_SOLVER_UNITS_PER_WORK = 100


@frozen
class Stage:
    """The settings of one attempt."""

    nodes: int
    walks: int
    turns: int
    work: int
    """The limit on its work. A unit is about one operation on a small array."""


@frozen(eq=False)
class Stuck:
    """Why a search ended without an invariant."""

    counterexample: Counterexample | None = None
    """The last step that broke a goal."""
    is_reached: bool = False
    """Whether a random run of the translation broke a goal, so that no lemma can help."""


class _Samples:
    """States of an instance that every lemma must allow."""

    def __init__(self, checker: BoundedChecker, states: States, count: int) -> None:
        self.checker, self.instance, self.states = checker, checker.instance, states
        self._first = self.instance.tables(states[:, np.arange(count) % states.shape[1]])
        self._bits: dict[tuple[Term, tuple[Term, ...]], bytes] = {}
        self._added = states[:, :0]
        self.allow(states[:, :1])

    def allow(self, states: States) -> None:
        """Add states to those that guide the choice of clauses."""
        self._added = np.hstack([self._added, states])
        self._more = self.instance.tables(
            np.pad(self._added, [(0, 0), (0, -self._added.shape[1] % 8)], "edge")
        )
        self._more_bits: dict[tuple[Term, tuple[Term, ...]], bytes] = {}

    def truths(self, atom: Term, variables: tuple[Term, ...]) -> bytes:
        """Return where an atom holds, as bits over the guiding states and all values of the variables."""
        shape = self.instance.shape([one.sort for one in variables])
        for known, tables in ((self._bits, self._first), (self._more_bits, self._more)):
            if (atom, variables) not in known:
                if (atom, atom.free) not in tables:
                    table = self.instance.table(atom, atom.free, tables) != 0
                    tables[atom, atom.free] = np.packbits(
                        np.broadcast_to(table, (*table.shape[:-1], len(tables[None]))), -1
                    )
                rows = _aligned(tables[atom, atom.free], atom.free, variables)
                known[atom, variables] = np.broadcast_to(rows, (*shape, rows.shape[-1])).tobytes()
                self.instance.work += 1
        return self._bits[atom, variables] + self._more_bits[atom, variables]


def _aligned(table: States, own: Sequence[Term], variables: Sequence[Term]) -> States:
    """Return a table over some of the variables with an axis for each of them."""
    ordered = table.transpose(*(own.index(one) for one in variables if one in own), len(own))
    return ordered[tuple(slice(None) if one in own else None for one in variables)]


class LemmaSearch:
    """One attempt. ``defaults`` are typical values of the parameters. ``on_progress`` gets the number of lemmas."""

    def __init__(
        self,
        system: TransitionSystem,
        sorts: Sequence[str],
        defaults: Mapping[str, int],
        stage: Stage,
        on_progress: Callable[[int], None],
    ) -> None:
        self._system, self._sorts, self._defaults, self._stage = system, sorts, defaults, stage
        self._atoms, self._on_progress = Atoms(system), on_progress
        self._samples: list[_Samples] = []
        self._own_work = 0
        self._last: Counterexample | None = None

    @property
    def work(self) -> int:
        """The work done so far."""
        return self._own_work + sum(
            one.instance.work + one.checker.work // _SOLVER_UNITS_PER_WORK for one in self._samples
        )

    def _numbers(self) -> list[int]:
        """Return the integers of the instances: the smallest ones, and the constants that the protocol stores."""
        system = self._system
        stored = [
            body for one in system.actions for name, body in one.updates.items() if system.symbols[name].shape
        ]
        parts = [part for one in (*stored, *system.initial) for part in terms.subterms(one)]
        constants = {
            a.name
            for one in parts
            if one.op in ("eq", "ite")
            for a in one.args
            if a.op == "const" and a.sort == INT
        }
        constants |= {one.name for one in stored if one.op == "const" and one.sort == INT}
        increments = {abs(one.name[0]) for one in parts if one.op == "sum"}
        constants |= {k * one for one in increments if one > self._stage.nodes for k in (1, 2)}
        is_tag = {
            a.name for one in parts if one.op == "eq" and one.args[0].name in self._tags for a in one.args[1:]
        }
        small = range(self._stage.nodes + 1)
        return sorted(
            {*small, *sorted(one for one in constants - is_tag - {*small} if abs(one) < MAX_CONSTANT)[:3]}
        )

    @functools.cached_property
    def _tags(self) -> set[str]:
        return {
            name for name, one in self._system.symbols.items() if one.shape is None and one.cell.kind is None
        }

    def _prepare(self) -> bool:
        """Sample the instances, and return whether the goals hold in all samples."""
        nodes, numbers = self._stage.nodes, self._numbers()
        # Sizes 1, 2 and 5 keep out lemmas that hold only by an accident of counting.
        sizes = [
            tuple(k if sort in self._atoms.counted else min(k, nodes) for sort in self._sorts)
            for k in (nodes, nodes + 2, 2, 1)
        ]
        plans = [(size, numbers) for size in dict.fromkeys(sizes)]
        if not self._atoms.counted:  # more numbers keep out lemmas that hold only because the numbers end
            plans.append(((2,) * len(self._sorts), sorted({*numbers, *range(2 * nodes + 2)})))
        for size, numbers in plans:
            instance = Instance(self._system, dict(zip(self._sorts, size, strict=True)), numbers)
            large = max(one for one in numbers if one < 2 * nodes + 2)
            if instance.place_count > MAX_PLACES:
                continue
            self._on_progress(0)
            checker, random = BoundedChecker(instance), instance.random
            wishes = [
                {
                    name: int(
                        random.choice([self._defaults.get(name, k), 2, large, large][: 1 + 3 * bool(k % 4)])
                    )
                    for name in instance.parameters
                }
                | ({"start": k} if "start" in instance.parameters else {})
                for k in range(8)
            ]
            starts = [state for one in wishes if (state := checker.initial_state(one)) is not None]
            if not starts:
                continue
            share = 4 if self._samples else 1
            states = instance.sample(np.hstack(starts), self._stage.walks, self._stage.turns // share)
            self._samples.append(_Samples(checker, states, 512 // share))
            if not instance.holds(terms.conj(*self._system.goals), states).all():
                return False
        return True

    def run(self, suggested: Sequence[Term] = ()) -> Invariant | Stuck:
        """Return lemmas that make the goals inductive on the instances. Suggested lemmas are kept if they help."""
        try:
            is_safe = self._prepare()
            if not self._samples:
                return Stuck()
            if not is_safe:
                found = self._samples[-1].checker.check(self._system.goals[0], self._system.goals)
                return Stuck(found if isinstance(found, Counterexample) else None, is_reached=True)
            is_true = [
                all(one.instance.holds(lemma, one.states).all() for one in self._samples)
                for lemma in suggested
            ]
            return self._strengthen(
                list(dict.fromkeys([*self._system.goals, *itertools.compress(suggested, is_true)]))
            )
        except OutOfWork:
            return Stuck(self._last)

    def _strengthen(self, lemmas: list[Term]) -> Invariant | Stuck:
        goals, needs, tries = self._system.goals, Invariant(), Counter[Term]()
        while True:
            used = list(dict.fromkeys(goals))
            for one in used:
                used += [other for other in needs.get(one, ()) if other not in used]
            lemma = next((one for one in used if one not in needs), None)
            if lemma is None:
                return {one: needs[one] for one in used}
            self._on_progress(len(lemmas) - len(goals))
            needed: list[Term] = []
            for samples in self._samples:
                if isinstance(found := samples.checker.check(lemma, lemmas), Counterexample):
                    break
                needed += found
            if not isinstance(found, Counterexample):
                needs[lemma] = list(dict.fromkeys(needed))
                continue
            self._last, dropped = found if lemma in goals else self._last, [lemma]
            tries[lemma] += 1
            if lemma in goals or tries[lemma] not in (
                10,
                30,
                90,
            ):  # else see whether the others can do without it
                if (new := self._excluding(found, lemma)) is not None:
                    lemmas.append(new)
                    continue
                samples.allow(found.states)
                dropped = [
                    one for one in lemmas if not found.instance.holds(one, found.states).all()
                ] or dropped
                if any(one in goals for one in dropped):
                    return Stuck(found)
            lemmas = [one for one in lemmas if one not in dropped]
            needs = {
                one: its for one, its in needs.items() if not any(other in dropped for other in (one, *its))
            }

    def _excluding(self, found: Counterexample, lemma: Term) -> Term | None:
        """Return a lemma that excludes a counterexample; first from the symbols that the step and the lemma use."""
        if found.action is None:
            return None
        symbols = self._system.symbols
        near = lemma.symbols.union(
            found.action.guard.symbols,
            *(v.symbols for k, v in found.action.updates.items() if k in lemma.symbols),
        )
        cells = {
            symbols[name].cell for name in near if name in symbols and symbols[name].cell.owner != "<network>"
        }
        near |= {name for name, one in symbols.items() if one.cell in cells}
        state = found.states[:, :1]
        return self._cheapest(found.instance, state, near, 4) or self._cheapest(
            found.instance, state, set(symbols), 3
        )

    def _cheapest(
        self, instance: Instance, state: States, vocabulary: Collection[str], most: int
    ) -> Term | None:
        """Return the cheapest clause with at most this many variables that holds in the samples but not in a state."""
        symbols = self._system.symbols
        own = [one for name, one in symbols.items() if name in vocabulary]
        sorts = sorted(
            {sort for one in own for sort in (*one.sorts, *([one.result] if one.shape else []))} - {BOOL}
        )
        hidden, tables = symbols.keys() - vocabulary, instance.tables(state)
        while True:
            best, limit = None, FORBIDDEN
            for kinds in (
                c for k in range(most + 1) for c in itertools.combinations_with_replacement(sorts, k)
            ):
                room = min(limit - _COST_PER_VARIABLE * len(kinds), _MAX_COST)
                if self.work > self._stage.work:
                    raise OutOfWork
                if room > (2 if len(kinds) > 1 else 1) and (
                    clause := self._clause(instance, tables, kinds, hidden, room)
                ):
                    best, limit = clause[0], clause[1] + _COST_PER_VARIABLE * len(kinds) - 0.01
            for samples in self._samples if best else ():  # only some of the samples guided the choice
                assert best is not None
                if not (holds := samples.instance.holds(best, samples.states)).all():
                    samples.allow(samples.states[:, np.flatnonzero(~holds)[:4]])
                    break
            else:
                return best

    def _clause(
        self,
        instance: Instance,
        tables: dict[object, States],
        kinds: tuple[str, ...],
        hidden: Collection[str],
        room: float,
    ) -> tuple[Term, float] | None:
        variables = tuple(terms.variable(f"v{kinds[:k].count(sort)}", sort) for k, sort in enumerate(kinds))
        shape, neighbours = (
            instance.shape(kinds),
            [k for k in range(len(kinds) - 1) if kinds[k] == kinds[k + 1]],
        )
        is_ordered = [all(at[k] < at[k + 1] for k in neighbours) for at in instance.tuples(kinds)]
        atoms = [one for one in self._atoms.over(variables) if one.formula.symbols.isdisjoint(hidden)]
        if not atoms or not any(is_ordered):
            return None
        sets, values = [], np.empty((len(atoms), *shape, 1), bool)
        for k, formula in enumerate(one.formula for one in atoms):
            data = b"".join(one.truths(formula, variables) for one in self._samples)
            true = int.from_bytes(data, "little")
            sets.append((true ^ ((1 << 8 * len(data)) - 1), true))
            if formula not in tables:
                tables[formula] = instance.table(formula, formula.free, tables)
            values[k] = _aligned(tables[formula], formula.free, variables)
        best = None
        for row in dict.fromkeys(map(tuple, values.reshape(len(atoms), -1).T[is_ordered].tolist())):
            costs = [one.costs[value] for one, value in zip(atoms, row, strict=True)]
            chosen, rounds = _cheapest_empty(
                [pair[value] for pair, value in zip(sets, row, strict=True)], costs, room
            )
            self._own_work += rounds * len(atoms) * (1 + len(data) // 4000) // 30
            if chosen:
                literals = [
                    atoms[k].formula if row[k] else terms.negate(atoms[k].formula) for k in sorted(chosen)
                ]
                # The instance has no negative numbers, so the clause must not speak of them.
                fixed = {
                    v
                    for one in literals
                    if one.op != "not" and one.symbols and not _has_order(one)
                    for v in one.free
                }
                open_ones = [
                    v for v in variables if v.sort == INT and v not in fixed and instance.domains[INT][0] == 0
                ]
                literals += [
                    terms.at_most(terms.ZERO, v) for v in open_ones if any(v in one.free for one in literals)
                ]
                best = (
                    terms.for_all(variables, terms.negate(terms.conj(*literals))),
                    sum(costs[k] for k in chosen),
                )
                room = best[1] - 0.01
        return best


def _has_order(formula: Term) -> bool:
    return any(one.op == "lt" for one in terms.subterms(formula))


def _cheapest_empty(sets: list[int], costs: list[float], limit: float) -> tuple[list[int] | None, int]:
    """Return the cheapest choice of bit sets with an empty intersection, by implicit hitting sets, and the rounds."""
    order = sorted((k for k, cost in enumerate(costs) if cost <= limit), key=lambda k: -costs[k])
    cores: list[list[int]] = []
    steps = 0

    def hitting(chosen: list[int], unhit: list[list[int]], room: float) -> list[int] | None:
        nonlocal steps
        if not unhit:
            return chosen
        best, steps = None, steps + 1
        for k in min(unhit, key=len) if len(chosen) < MAX_LITERALS else ():
            if costs[k] <= room and (
                found := hitting([*chosen, k], [one for one in unhit if k not in one], room - costs[k])
            ):
                best, room = found, sum(costs[j] for j in found[len(chosen) :]) - 0.01
        return best

    chosen: list[int] | None = []
    while chosen is not None and len(cores) < 40:
        left = functools.reduce(operator.and_, (sets[k] for k in chosen), -1)
        if not left:
            return chosen, len(cores) + steps // 20
        cores.append([])
        for k in order:
            if rest := left & sets[k]:
                left = rest
            else:
                cores[-1].append(k)
        chosen = hitting([], cores, limit)
    return None, len(cores) + steps // 20
