"""Finds the cheapest clause that holds in all sampled states, but not in a given one.

A clause is the negation of a *cube*: a conjunction of literals over some variables. The cube must be true in the given
state for some values of the variables, which decides the sign of each atom, and true in no sampled state. With each
literal as the set of sampled cases in which it is true, that is a choice of sets whose intersection is empty.
"""

import functools
import itertools
import operator
from collections.abc import Callable, Iterator, Sequence, Set
from typing import NamedTuple

import numpy as np

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.terms import INT, Term

from .atoms import FORBIDDEN, Atom, Atoms, variables_of
from .bounded import BoundedChecker, Counterexample, OutOfWork
from .instance import Instance, States, Tables

MAX_LITERALS = 5
_COST_PER_VARIABLE, _MAX_COST = 0.6, 4.7
_CHEAPER = 0.01
"""By how much a clause must be cheaper than the best so far."""
_STATES_ADDED_AT_ONCE = 4
_MAX_CORES = 40
# These convert the effort of choosing literals to units of work.
_BYTES_PER_OPERATION, _OPERATIONS_PER_UNIT, _BRANCHES_PER_ROUND = 4000, 30, 20


class _Clause(NamedTuple):
    formula: Term
    cost: float


def _table(instance: Instance, tables: Tables, atom: Term, variables: Sequence[Term], packs: bool) -> States:
    """Return where an atom holds, with an axis for each variable and one for the states, or for their bits."""
    if atom not in tables:
        truths = instance.table(atom, atom.free, tables) != 0
        truths = np.broadcast_to(truths, (*truths.shape[:-1], len(tables[None])))
        tables[atom] = np.packbits(truths, -1) if packs else truths
    axes = [atom.free.index(variable) for variable in variables if variable in atom.free]
    ordered: States = tables[atom].transpose(*axes, -1)
    return ordered[tuple(slice(None) if variable in atom.free else None for variable in variables)]


class Samples:
    """States of an instance that every lemma must allow. Only the first ``count`` and the added ones guide choices."""

    def __init__(self, checker: BoundedChecker, states: States, count: int) -> None:
        self.checker, self.instance, self.states = checker, checker.instance, states
        self._first = self.instance.tables(states[:, np.arange(count) % states.shape[1]])
        self._added = states[:, :0]
        self.allow(states[:, :1])

    def allow(self, states: States) -> None:
        """Add states to those that guide the choice of clauses."""
        self._added = np.hstack([self._added, states])
        to_whole_bytes = [(0, 0), (0, -self._added.shape[1] % 8)]
        self._more = self.instance.tables(np.pad(self._added, to_whole_bytes, "edge"))

    def truths(self, atom: Term, variables: tuple[Term, ...]) -> bytes:
        """Return where an atom holds, as bits over the guiding states and all values of the variables."""
        for tables in (self._first, self._more):
            if (atom, variables) not in tables:
                rows = _table(self.instance, tables, atom, variables, packs=True)
                shape = self.instance.shape([variable.sort for variable in variables])
                tables[atom, variables] = np.broadcast_to(rows, (*shape, rows.shape[-1])).tobytes()
                self.instance.work += 1
        return bytes(self._first[atom, variables] + self._more[atom, variables])


class Clauses:
    """Chooses clauses. Raises ``OutOfWork`` when this and the instances together have reached a limit."""

    def __init__(self, atoms: Atoms, work: float, on_progress: Callable[[], None]) -> None:
        self.atoms, self._limit, self._on_progress = atoms, work, on_progress
        self.samples: list[Samples] = []
        self._work = 0

    def cheapest(self, found: Counterexample, vocabulary: Set[str], most: int) -> Term | None:
        """Return the cheapest clause with at most this many variables that excludes a counterexample's first state."""
        while (clause := self._cheapest_for_guiding_states(found, vocabulary, most)) is not None:
            if self._holds_in_all_samples(clause):
                return clause
        return None

    def _holds_in_all_samples(self, clause: Term) -> bool:
        """Return whether a clause holds in all sampled states. If not, some that break it will guide the choice."""
        for samples in self.samples:
            breaking = np.flatnonzero(~samples.instance.holds(clause, samples.states))
            if len(breaking):
                samples.allow(samples.states[:, breaking[:_STATES_ADDED_AT_ONCE]])
                return False
        return True

    def _cheapest_for_guiding_states(
        self, found: Counterexample, vocabulary: Set[str], most: int
    ) -> Term | None:
        state = found.instance.tables(found.states[:, :1])
        all_types = self.atoms.types_in(vocabulary)
        best, limit = None, FORBIDDEN
        for count in range(most + 1):
            cost_of_variables = _COST_PER_VARIABLE * count
            least_cost = 2 if count > 1 else 1  # several variables seldom fit into one literal
            for types in itertools.combinations_with_replacement(all_types, count):
                self._check_work()
                room = min(limit - cost_of_variables, _MAX_COST)
                if room > least_cost and (
                    clause := self._clause(found.instance, state, types, vocabulary, room)
                ):
                    best, limit = clause.formula, clause.cost + cost_of_variables - _CHEAPER
        return best

    @property
    def share_of_work(self) -> float:
        """The work so far, divided by the limit. Only the choice of a clause stops at the limit."""
        work = self._work + sum(samples.checker.work + samples.instance.work for samples in self.samples)
        return work / self._limit

    def _check_work(self) -> None:
        if self.share_of_work > 1:
            raise OutOfWork
        self._on_progress()

    def _clause(
        self, instance: Instance, state: Tables, types: tuple[str, ...], vocabulary: Set[str], room: float
    ) -> _Clause | None:
        """Return the cheapest clause over variables of these types that excludes a state, if it costs little enough."""
        variables = variables_of(types)
        atoms = [atom for atom in self.atoms.over(variables) if atom.is_within(vocabulary)]
        is_ascending = _ascending_choices(instance, types, variables)
        if not atoms or not any(is_ascending):
            return None
        in_samples, size = (
            [],
            0,
        )  # for each atom, the cases in which it is false and those in which it is true
        for atom in atoms:
            bits = b"".join(samples.truths(atom.formula, variables) for samples in self.samples)
            size, where_true = len(bits), int.from_bytes(bits)
            in_samples.append((where_true ^ ((1 << 8 * size) - 1), where_true))
        best = None
        for signs in _signs_in(instance, state, atoms, variables, is_ascending):
            sets = [cases[sign] for cases, sign in zip(in_samples, signs, strict=True)]
            costs = [
                atom.as_premise if sign else atom.as_conclusion
                for atom, sign in zip(atoms, signs, strict=True)
            ]
            chosen, rounds = _cheapest_empty(sets, costs, room)
            self._work += rounds * len(atoms) * (1 + size // _BYTES_PER_OPERATION) // _OPERATIONS_PER_UNIT
            if chosen:
                cube = [atoms[k].formula if signs[k] else ~atoms[k].formula for k in sorted(chosen)]
                cube += _lower_bounds(instance, cube, variables)
                best = _Clause(terms.for_all(variables, ~terms.conj(*cube)), sum(costs[k] for k in chosen))
                room = best.cost - _CHEAPER
        return best


def _ascending_choices(instance: Instance, types: tuple[str, ...], variables: Sequence[Term]) -> list[bool]:
    """Return for each choice of values whether variables of one type ascend. The others are symmetric to these."""
    alike = [k for k in range(len(types) - 1) if types[k] == types[k + 1]]
    choices = instance.tuples([variable.sort for variable in variables])
    return [all(values[k] < values[k + 1] for k in alike) for values in choices]


def _signs_in(
    instance: Instance, state: Tables, atoms: list[Atom], variables: Sequence[Term], is_wanted: list[bool]
) -> Iterator[tuple[bool, ...]]:
    """Yield the different lists of the atoms' truth values in one state, over some choices of the variables."""
    truths = np.empty((len(atoms), *instance.shape([variable.sort for variable in variables]), 1), bool)
    for row, atom in enumerate(atoms):
        truths[row] = _table(instance, state, atom.formula, variables, packs=False)
    yield from dict.fromkeys(map(tuple, truths.reshape(len(atoms), -1).T[is_wanted].tolist()))


def _lower_bounds(instance: Instance, cube: list[Term], variables: Sequence[Term]) -> list[Term]:
    """Return literals that keep a cube from speaking of numbers below those of the instance."""
    parts = terms.operands(terms.conj(*cube), "and")
    tied = {
        name for part in parts if part.op in ("eq", "app", "exists") and part.symbols for name in part.free
    }
    loose = {name for literal in cube for name in literal.free if name.sort == INT} - tied
    return [variable >= instance.domains[INT][0] for variable in variables if variable in loose]


def _cheapest_empty(sets: list[int], costs: list[float], limit: float) -> tuple[list[int] | None, int]:
    """Return the cheapest choice of bit sets with an empty intersection, and a measure of the effort.

    It uses implicit hitting sets. If the intersection of a choice is not empty, the choice is extended as far as that
    stays so. The remaining sets form a *core*: every solution has one of them.
    """
    by_falling_cost = sorted((k for k, cost in enumerate(costs) if cost <= limit), key=lambda k: -costs[k])
    cores: list[list[int]] = []
    branches = 0

    def cheapest_hitting(chosen: list[int], unhit: list[list[int]], room: float) -> list[int] | None:
        nonlocal branches
        if not unhit:
            return chosen
        branches += 1
        best = None
        for k in min(unhit, key=len):
            if costs[k] > room or len(chosen) == MAX_LITERALS:
                continue
            if found := cheapest_hitting(
                [*chosen, k], [core for core in unhit if k not in core], room - costs[k]
            ):
                best, room = found, sum(costs[j] for j in found[len(chosen) :]) - _CHEAPER
        return best

    chosen: list[int] | None = []
    while chosen is not None and len(cores) < _MAX_CORES:
        common = functools.reduce(operator.and_, (sets[k] for k in chosen), -1)
        if not common:
            return chosen, len(cores) + branches // _BRANCHES_PER_ROUND
        core = []
        for k in by_falling_cost:
            if rest := common & sets[k]:
                common = rest
            else:
                core.append(k)
        cores.append(core)
        chosen = cheapest_hitting([], cores, limit)
    return None, len(cores) + branches // _BRANCHES_PER_ROUND
