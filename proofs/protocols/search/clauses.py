"""Finds the cheapest clause that holds in all sampled states, but not in a given one."""

from __future__ import annotations

import functools
import itertools
import operator
from collections.abc import Callable, Sequence, Set

import numpy as np

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.terms import INT, Term

from .atoms import FORBIDDEN, Atoms, variables_of
from .bounded import BoundedChecker, Counterexample, OutOfWork
from .instance import Instance, States, Tables

MAX_LITERALS, _COST_PER_VARIABLE, _MAX_COST = 5, 0.6, 4.7


def _table(instance: Instance, tables: Tables, atom: Term, variables: Sequence[Term], packs: bool) -> States:
    """Return where an atom holds, with an axis for each variable and one for the states, or for their bits."""
    if atom not in tables:
        found = instance.table(atom, atom.free, tables) != 0
        found = np.broadcast_to(found, (*found.shape[:-1], len(tables[None])))
        tables[atom] = np.packbits(found, -1) if packs else found
    ordered: States = tables[atom].transpose(*(atom.free.index(x) for x in variables if x in atom.free), -1)
    return ordered[tuple(slice(None) if one in atom.free else None for one in variables)]


class Samples:
    """States of an instance that every lemma must allow. Only the first ones and the added ones guide the choice."""

    def __init__(self, checker: BoundedChecker, states: States, count: int) -> None:
        self.checker, self.instance, self.states = checker, checker.instance, states
        self._first = self.instance.tables(states[:, np.arange(count) % states.shape[1]])
        self._added = states[:, :0]
        self.allow(states[:, :1])

    def allow(self, states: States) -> None:
        """Add states to those that guide the choice of clauses."""
        self._added = np.hstack([self._added, states])
        padding = [(0, 0), (0, -self._added.shape[1] % 8)]
        self._more = self.instance.tables(np.pad(self._added, padding, "edge"))

    def truths(self, atom: Term, variables: tuple[Term, ...]) -> bytes:
        """Return where an atom holds, as bits over the guiding states and all values of the variables."""
        for tables in (one for one in (self._first, self._more) if (atom, variables) not in one):
            rows = _table(self.instance, tables, atom, variables, packs=True)
            shape = self.instance.shape([one.sort for one in variables])
            tables[atom, variables] = np.broadcast_to(rows, (*shape, rows.shape[-1])).tobytes()
            self.instance.work += 1
        return bytes(self._first[atom, variables] + self._more[atom, variables])


class Clauses:
    """Chooses clauses. Raises ``OutOfWork`` when this and the instances together have reached a limit."""

    def __init__(self, atoms: Atoms, work: float, on_progress: Callable[[], None]) -> None:
        self.atoms, self.samples, self._on_progress = atoms, list[Samples](), on_progress
        self._limit, self._work, self.share_of_work = work, 0, 0.0

    def cheapest(self, found: Counterexample, vocabulary: Set[str], most: int) -> Term | None:
        """Return the cheapest clause with at most this many variables that excludes a counterexample's first state."""
        instance, tables = found.instance, found.instance.tables(found.states[:, :1])
        sorts = self.atoms.types_in(vocabulary)
        best, limit = None, FORBIDDEN
        choices = (itertools.combinations_with_replacement(sorts, k) for k in range(most + 1))
        for kinds in itertools.chain.from_iterable(choices):
            work = self._work + sum(one.checker.work + one.instance.work for one in self.samples)
            if work > self._limit:
                raise OutOfWork
            self.share_of_work = work / self._limit
            self._on_progress()
            room = min(limit - _COST_PER_VARIABLE * len(kinds), _MAX_COST)
            is_affordable = room > 1 + (len(kinds) > 1)
            if is_affordable and (clause := self._clause(instance, tables, kinds, vocabulary, room)):
                best, limit = clause[0], clause[1] + _COST_PER_VARIABLE * len(kinds) - 0.01
        for one in self.samples:
            if best is not None and not (holds := one.instance.holds(best, one.states)).all():
                one.allow(one.states[:, np.flatnonzero(~holds)[:4]])
                return self.cheapest(found, vocabulary, most)
        return best

    def _clause(
        self, instance: Instance, tables: Tables, kinds: tuple[str, ...], vocabulary: Set[str], room: float
    ) -> tuple[Term, float] | None:
        variables = variables_of(kinds)
        sorts = [one.sort for one in variables]
        alike = [k for k in range(len(kinds) - 1) if kinds[k] == kinds[k + 1]]
        is_ordered = [all(at[k] < at[k + 1] for k in alike) for at in instance.tuples(sorts)]
        atoms = [x for x in self.atoms.over(variables) if x[0].op != "const" and x[0].symbols <= vocabulary]
        if not atoms or not any(is_ordered):
            return None
        sets, values, best = [], np.empty((len(atoms), *instance.shape(sorts), 1), bool), None
        for k, (formula, _, _) in enumerate(atoms):
            true = int.from_bytes(data := b"".join(one.truths(formula, variables) for one in self.samples))
            sets.append((true ^ ((1 << 8 * len(data)) - 1), true))
            values[k] = _table(instance, tables, formula, variables, False)
        for row in dict.fromkeys(map(tuple, values.reshape(len(atoms), -1).T[is_ordered].tolist())):
            costs = [one[2] if value else one[1] for one, value in zip(atoms, row, strict=True)]
            chosen, rounds = _cheapest_empty(list(map(operator.getitem, sets, row)), costs, room)
            self._work += rounds * len(atoms) * (1 + len(data) // 4000) // 30
            if chosen:
                literals = [atoms[k][0] if row[k] else ~atoms[k][0] for k in sorted(chosen)]
                # The instance has no negative numbers, so the clause must not speak of them.
                parts = terms.operands(terms.conj(*literals), "and")
                fixing = [one for one in parts if one.op in ("eq", "app", "exists") and one.symbols]
                free = {
                    v for x in literals for v in x.free if v.sort == INT and instance.domains[INT][0] == 0
                }
                literals += [v >= 0 for v in variables if v in free and not any(v in x.free for x in fixing)]
                best = terms.for_all(variables, ~terms.conj(*literals)), sum(costs[k] for k in chosen)
                room = best[1] - 0.01
        return best


def _cheapest_empty(sets: list[int], costs: list[float], limit: float) -> tuple[list[int] | None, int]:
    """Return the cheapest choice of bit sets with an empty intersection, by implicit hitting sets, and the rounds."""
    order = sorted((k for k, cost in enumerate(costs) if cost <= limit), key=lambda k: -costs[k])
    cores, steps = list[list[int]](), 0

    def hitting(chosen: list[int], unhit: list[list[int]], room: float) -> list[int] | None:
        nonlocal steps
        if not unhit:
            return chosen
        best, steps = None, steps + 1
        for k in (k for k in min(unhit, key=len) if costs[k] <= room and len(chosen) < MAX_LITERALS):
            if found := hitting([*chosen, k], [one for one in unhit if k not in one], room - costs[k]):
                best, room = found, sum(costs[j] for j in found[len(chosen) :]) - 0.01
        return best

    chosen: list[int] | None = []
    while chosen is not None and len(cores) < 40:
        if not (left := functools.reduce(operator.and_, (sets[k] for k in chosen), -1)):
            return chosen, len(cores) + steps // 20
        cores.append([])
        for k in order:
            if rest := left & sets[k]:
                left = rest
            else:
                cores[-1].append(k)
        chosen = hitting([], cores, limit)
    return None, len(cores) + steps // 20
