"""A transition system with a few nodes and small numbers, evaluated with NumPy on many states at once."""

from __future__ import annotations

import functools
import itertools
import math
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.terms import BOOL, INT, Term
from everyway.proofs.protocols.trusted.translation import Action, TransitionSystem

States = NDArray[np.int16]
"""A column for each state, and a row for each place."""
Tables = dict[Any, Any]
"""For each symbol, an array with an axis for each argument and a last one for the state. Also each chosen variable."""
MAX_CONSTANT = 4000
_MAX_SAMPLES = 30_000
_MAX_CHOICES = 100
_OPERATORS: dict[str, Any] = {"and": np.logical_and, "or": np.logical_or, "eq": np.equal, "lt": np.less}


class Instance:
    """One finite instance. A *place* is a symbol with values for its arguments. Nodes are numbered from 0."""

    def __init__(self, system: TransitionSystem, sizes: Mapping[str, int], numbers: Sequence[int]) -> None:
        self.system, self.sizes = system, sizes
        self.domains = {sort: list(range(size)) for sort, size in sizes.items()} | {
            INT: list(numbers),
            BOOL: [0, 1],
        }
        self.signature = {name: (one.sorts, one.result) for name, one in system.symbols.items()}
        self.values = {name: self.domains[one.result] for name, one in system.symbols.items()}
        """The values that each symbol may take."""
        for name, one in system.symbols.items():
            if one.shape is None and one.cell.kind is None:
                self.values[name] = list(range(len(one.cell.shapes)))
        formulas = (*system.facts, *system.initial, *system.goals, *(one.guard for one in system.actions))
        used = set[str]().union(*(one.symbols for one in formulas))
        used = used.union(*(body.symbols for one in system.actions for body in one.updates.values()))
        self.parameters = sorted(
            name for name in used - system.symbols.keys() if not name.startswith(terms.NUMBERINGS)
        )
        bounds = {one.name for fact in system.facts for one in terms.subterms(fact) if one.op == "const"}
        for name in self.parameters:
            self.signature[name] = ((), INT)
            self.values[name] = sorted(
                {*range(8), *numbers, *(int(one) for one in bounds if abs(one) < MAX_CONSTANT)}
            )
        self.changing = {name for one in system.actions for name in one.updates}
        self.place_count = sum(math.prod(self.shape(sorts)) for sorts, _ in self.signature.values())
        self.random = np.random.default_rng(0)
        self.work = 0
        """The number of array operations so far, each weighted by its size."""
        self._numbers = np.array(numbers, np.int16)

    @functools.cached_property
    def places(self) -> list[tuple[str, tuple[int, ...]]]:
        """The places, in the order of the rows."""
        return [(name, at) for name, (sorts, _) in self.signature.items() for at in self.tuples(sorts)]

    def shape(self, sorts: Sequence[str]) -> tuple[int, ...]:
        """Return the size of each sort."""
        return tuple(len(self.domains[sort]) for sort in sorts)

    def tuples(self, sorts: Sequence[str]) -> list[tuple[int, ...]]:
        """Return all combinations of values of these sorts."""
        return list(itertools.product(*(self.domains[sort] for sort in sorts)))

    def tables(self, states: States) -> Tables:
        """Return views of states by symbol."""
        found: Tables = {None: np.arange(states.shape[1])}
        row = 0
        for name, (sorts, _) in self.signature.items():
            rows = math.prod(self.shape(sorts))
            found[name], row = states[row : row + rows].reshape(*self.shape(sorts), -1), row + rows
        return found

    def holds(self, formula: Term, states: States) -> NDArray[np.bool_]:
        """Return in which states a closed formula holds."""
        return np.broadcast_to(self.table(formula, (), self.tables(states)), states.shape[1:]).astype(bool)

    def table(self, term: Term, variables: Sequence[Term], tables: Tables) -> Any:
        """Return a term's values, with an axis for each variable and a last one for the state. Axes may be 1 long."""
        found = np.asarray(self._evaluate(term, tables, self._axes(variables, 1), len(variables) + 1, {}))
        return found.reshape((1,) * (len(variables) + 1 - found.ndim) + found.shape)

    def _axes(self, variables: Sequence[Term], after: int) -> dict[Term, Any]:
        return {
            one: np.array(self.domains[one.sort], np.int16).reshape(
                -1, *[1] * (after + len(variables) - k - 1)
            )
            for k, one in enumerate(variables)
        }

    def _evaluate(
        self, term: Term, tables: Tables, bound: dict[Term, Any], rank: int, known: dict[Term, Any]
    ) -> Any:
        if term.op == "const":
            return term.name
        if term.op == "var":
            return bound[term] if term in bound else tables[term]
        if term not in known:
            known[term] = found = self._compute(term, tables, bound, rank, known)
            self.work += 1 + np.size(found) // 4000
        return known[term]

    def _compute(
        self, term: Term, tables: Tables, bound: dict[Term, Any], rank: int, known: dict[Term, Any]
    ) -> Any:
        if term.op in terms.BINDERS:
            own = term.args[:-1]
            body = np.asarray(
                self._evaluate(term.args[-1], tables, bound | self._axes(own, rank), rank + len(own), {})
            )
            body = body.reshape((1,) * (rank + len(own) - body.ndim) + body.shape)
            if term.op == "exists":
                return body.any(tuple(range(len(own))))
            return body.sum(0, np.int16) * (self.sizes[own[0].sort] // len(body))
        parts = [self._evaluate(one, tables, bound, rank, known) for one in term.args]
        match term.op:
            case "app":
                return (
                    parts[0]
                    if term.name.startswith(terms.NUMBERINGS)
                    else self._look_up(term, parts, tables, bound)
                )
            case "not":
                return np.logical_not(parts[0])
            case "ite":
                return np.where(*parts)
            case "sum":
                return sum(
                    (np.int32(k) * part for k, part in zip(term.name[1:], parts, strict=True)), term.name[0]
                )
            case "div":
                return parts[0] // term.name
        return functools.reduce(_OPERATORS[term.op], parts)

    def _look_up(self, term: Term, parts: list[Any], tables: Tables, bound: dict[Term, Any]) -> Any:
        indexes, is_inside = [], True
        for one, part in zip(term.args, parts, strict=True):
            index = (
                np.minimum(self._numbers.searchsorted(part), len(self._numbers) - 1)
                if one.sort == INT
                else part
            )
            is_inside = (
                is_inside & (self._numbers[index] == part)
                if one.sort == INT and one.op != "var"
                else is_inside
            )
            indexes.append(index)
        if all(one in bound for one in term.args):
            return tables[term.name][tuple(index[..., 0] for index in indexes)]
        found = tables[term.name][(*indexes, tables[None])]
        return found if is_inside is True else found * is_inside

    def sample(self, starts: States, walks: int, turns: int) -> States:
        """Return the different states of random runs. Each run favours other actions, so that some get far."""
        random, states = self.random, np.ascontiguousarray(starts[:, np.arange(walks) % starts.shape[1]])
        moves = [(one, guard) for one in self.system.actions for guard in terms.operands(one.guard, "or")]
        seen, weights = [starts], dict[str, Any]()
        order = [k for _ in range(turns // max(len(moves), 1) + 1) for k in random.permutation(len(moves))]
        for turn, k in enumerate(order):
            action, guard = moves[k]
            weights = weights if turn % (3 * len(moves)) else {}
            if action.name not in weights:
                is_reaction = any(name.startswith("<network>") for name in guard.symbols)
                weights[action.name] = random.choice(
                    [0, 0.3, 0.9, 0.9] if is_reaction else [0, 0.05, 0.8], walks
                )
            runs, after = self._step(action, guard, states, random.random(walks) < weights[action.name])
            if len(runs):
                states[:, runs] = after
                seen.append(after[:, : walks // 10])
                if len(runs) < walks // 80:  # a rare step is worth following in several runs
                    states[:, random.integers(walks, size=walks // 80)] = after[
                        :, np.arange(walks // 80) % len(runs)
                    ]
                earlier = seen[random.integers(len(seen))][:, : walks // 5 // len(moves) + 1]
                states[:, random.integers(walks, size=earlier.shape[1])] = earlier
        every = np.hstack(seen)
        digests = random.integers(1 << 20, size=len(every)).astype(float) @ every
        return np.ascontiguousarray(
            every[:, random.permutation(np.unique(digests, return_index=True)[1])[:_MAX_SAMPLES]]
        )

    def _step(self, action: Action, guard: Term, states: States, is_chosen: Any) -> tuple[Any, States]:
        """Take an action with random arguments. Return the runs in which it changed the state, and their new states."""
        tables, walks = self.tables(states), states.shape[1]
        tables |= {one: self.random.choice(self.domains[one.sort], walks) for one in action.variables}
        relations = [one for one in terms.operands(guard, "and") if one.op == "app" and one.free]
        is_small = math.prod(self.shape([one.sort for one in guard.free])) <= _MAX_CHOICES
        for part in (
            [guard] * bool(guard.free) if is_small else relations[:1]
        ):  # choose arguments that satisfy it
            shape = self.shape([one.sort for one in part.free])
            table = np.broadcast_to(self.table(part, part.free, tables) != 0, (*shape, walks)).reshape(
                -1, walks
            )
            scores = (
                table * self.random.integers(1, 127, (len(table), 1), np.int8)
                if len(table) > _MAX_CHOICES
                else table * self.random.integers(1, 127, table.shape, np.int8)
            )
            for one, index in zip(part.free, np.unravel_index(scores.argmax(0), shape), strict=True):
                tables[one] = np.array(self.domains[one.sort])[index]
        runs = np.flatnonzero(np.logical_and(self.table(guard, (), tables), is_chosen))
        if not len(runs):
            return runs, states
        old = np.ascontiguousarray(states[:, runs])
        new = old.copy()
        before, after = (
            self.tables(old) | {one: tables[one][runs] for one in action.variables},
            self.tables(new),
        )
        fits = np.ones(len(runs), bool)
        for name, body in action.updates.items():
            after[name][...] = self.table(body, self.system.symbols[name].parameters, before)
            if self.signature[name][1] == INT:
                fits &= np.isin(after[name], self.values[name]).reshape(-1, len(runs)).all(0)
        fits &= (old != new).any(0)
        return runs[fits], new[:, fits]
