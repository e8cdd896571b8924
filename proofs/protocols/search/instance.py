"""A transition system with a few nodes and small numbers, evaluated with NumPy on many states at once."""

from __future__ import annotations

import functools
import itertools
import math
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from everyway.proofs.protocols.structure import Structure
from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import NETWORK, Action, TransitionSystem
from everyway.proofs.protocols.trusted.terms import BOOL, INT, Term

States = NDArray[np.int16]
"""A column for each state, and a row for each place."""
Tables = dict[Any, Any]
"""For each symbol, an array with an axis for each argument and a last one for the state. Also each chosen variable."""
MAX_CONSTANT, _MAX_SAMPLES, _MAX_CHOICES = 4000, 30_000, 100
_OPERATORS: dict[str, Any] = {"and": np.logical_and, "or": np.logical_or, "eq": np.equal, "lt": np.less}


def _number(constant: int) -> Any:
    return np.int32(constant) if abs(constant) < 1 << 31 else float(constant)


class Instance:
    """One finite instance. A *place* is a symbol with values for its arguments. Nodes are numbered from 0."""

    def __init__(self, system: TransitionSystem, sizes: Mapping[str, int], numbers: Sequence[int]) -> None:
        self.system, self.random, self.work = system, np.random.default_rng(0), 0  # weighted array operations
        self.domains = {INT: [*numbers], BOOL: [0, 1]} | {sort: [*range(k)] for sort, k in sizes.items()}
        bounds = [int(one.name) for one in terms.subterms(*system.facts) if one.op == "const"]
        parameters = sorted({*range(8), *numbers, *(one for one in bounds if abs(one) < MAX_CONSTANT)})
        self.values: dict[str, Sequence[int]] = {}  # that each symbol may take
        for name, one in system.symbols.items():
            own = range(len(one.cell.shapes)) if one.role == "tag" else self.domains[one.result]
            rigid = self.domains[one.sorts[0]] if one.sorts else parameters
            self.values[name] = own if one.cell else [sizes[name[5:]]] if name.startswith("size:") else rigid
        self.place_count = sum(math.prod(self.shape(one.sorts)) for one in system.symbols.values())

    @functools.cached_property
    def places(self) -> list[tuple[str, tuple[int, ...]]]:
        """The places, in the order of the rows."""
        return [(name, at) for name, one in self.system.symbols.items() for at in self.tuples(one.sorts)]

    def shape(self, sorts: Sequence[str]) -> tuple[int, ...]:
        """Return the size of each sort."""
        return tuple(len(self.domains[sort]) for sort in sorts)

    def tuples(self, sorts: Sequence[str]) -> list[tuple[int, ...]]:
        """Return all combinations of values of these sorts."""
        return list(itertools.product(*(self.domains[sort] for sort in sorts)))

    def structure(self, state: States) -> Structure:
        """Return a column as a structure."""
        tables: dict[str, dict[Any, int]] = {name: {} for name in self.values}
        for (name, at), value in zip(self.places, state.tolist(), strict=True):
            tables[name] |= {at: value} if value else {}
        return Structure(tables, self.domains)

    def tables(self, states: States) -> Tables:
        """Return views of states by symbol."""
        found, row = dict[Any, Any]({None: np.arange(states.shape[1])}), 0
        for name, one in self.system.symbols.items():
            rows = math.prod(shape := self.shape(one.sorts))
            found[name], row = states[row : row + rows].reshape(*shape, -1), row + rows
        return found

    def holds(self, formula: Term, states: States) -> NDArray[np.bool_]:
        """Return in which states a closed formula holds."""
        return np.broadcast_to(self.table(formula, (), self.tables(states)), states.shape[1:]).astype(bool)

    def table(
        self, term: Term, variables: Sequence[Term], tables: Tables, bound: Any = (), rank: int = 1
    ) -> Any:
        """Return a term's values, with an axis for each variable before ``rank`` others. Axes may be 1 long."""
        bound, rank = dict(bound), rank + len(variables)
        for k, one in enumerate(variables):
            bound[one] = np.array(self.domains[one.sort], np.int16).reshape(-1, *[1] * (rank - k - 1))
        known = dict(bound)

        def value(term: Term) -> Any:
            if term not in known:
                known[term] = compute(term, [] if term.op in terms.BINDERS else list(map(value, term.args)))
                self.work += bool(term.args) + np.size(known[term]) // 4000
            return known[term]

        def compute(term: Term, parts: list[Any]) -> Any:
            if term.op in terms.BINDERS:
                body = self.table(term.args[-1], own := term.args[:-1], tables, bound, rank)
                if term.op == "exists":
                    return body.any(tuple(range(len(own))))
                shape = self.shape([one.sort for one in own]) + body.shape[len(own) :]
                return np.broadcast_to(body, shape).sum(tuple(range(len(own))), np.int16)
            if term.op == "app":
                return self._look_up(term, parts, tables, all(one in bound for one in term.args))
            if term.op in ("const", "var"):
                return term.name if term.op == "const" else tables[term]
            if term.op == "div":
                return parts[0] // _number(term.name)
            if term.op == "sum":
                return sum(_number(k) * part for k, part in zip(term.name, (1, *parts), strict=True))
            if term.op in ("not", "ite"):
                return np.logical_not(*parts) if term.op == "not" else np.where(*parts)
            return functools.reduce(_OPERATORS[term.op], parts)

        found = np.asarray(value(term))
        return found.reshape((1,) * (rank - found.ndim) + found.shape)

    def _look_up(self, term: Term, parts: list[Any], tables: Tables, is_same_in_all_states: bool) -> Any:
        numbers, indexes, is_inside = np.array(self.domains[INT]), [], True
        for one, part in zip(term.args, parts, strict=True):
            index = np.minimum(numbers.searchsorted(part), len(numbers) - 1) if one.sort == INT else part
            if one.sort == INT and one.op != "var":
                is_inside = is_inside & (numbers[index] == part)
            indexes.append(index)
        if is_same_in_all_states:
            return tables[term.name][tuple(index[..., 0] for index in indexes)]
        found = tables[term.name][(*indexes, tables[None])]
        return found if is_inside is True else found * is_inside

    def sample(self, starts: States, walks: int, turns: int) -> States:
        """Return the different states of random runs. Each run favours other actions, so that some get far."""
        random, states = self.random, np.ascontiguousarray(starts[:, np.arange(walks) % starts.shape[1]])
        moves = [(one, guard) for one in self.system.actions for guard in terms.operands(one.guard, "or")]
        seen, weights, few = [starts], dict[str, Any](), walks // 80
        order = [k for _ in range(turns // max(len(moves), 1) + 1) for k in random.permutation(len(moves))]
        for turn, (action, guard) in enumerate(moves[k] for k in order):
            weights = weights if turn % (3 * len(moves)) else {}
            if action.name not in weights:
                is_reaction = any(NETWORK in name for name in guard.symbols)
                chances = [0, 0.3, 0.9, 0.9] if is_reaction else [0, 0.05, 0.8]
                weights[action.name] = random.choice(chances, walks)
            runs, after = self._step(action, guard, states, random.random(walks) < weights[action.name])
            if len(runs):
                states[:, runs] = after
                seen.append(after[:, : walks // 10])
                if len(runs) < few:  # a rare step is worth following in several runs
                    states[:, random.integers(walks, size=few)] = after[:, np.arange(few) % len(runs)]
                earlier = seen[random.integers(len(seen))][:, : walks // 5 // len(moves) + 1]
                states[:, random.integers(walks, size=earlier.shape[1])] = earlier
        every = np.hstack(seen)
        digests = random.integers(1 << 20, size=len(every)).astype(float) @ every
        _, different = np.unique(digests, return_index=True)
        return np.ascontiguousarray(every[:, random.permutation(different)[:_MAX_SAMPLES]])

    def _step(self, action: Action, guard: Term, states: States, is_chosen: Any) -> tuple[Any, States]:
        """Take an action with random arguments. Return the runs in which it changed the state, and their new states."""
        tables, walks = self.tables(states), states.shape[1]
        tables |= {one: self.random.choice(self.domains[one.sort], walks) for one in action.variables}
        is_small = math.prod(self.shape([one.sort for one in guard.free])) <= _MAX_CHOICES
        parts = [guard] if is_small else [one for one in terms.operands(guard, "and") if one.op == "app"]
        for part in [one for one in parts if one.free][:1]:  # choose arguments that satisfy it
            shape = self.shape([one.sort for one in part.free])
            table = np.broadcast_to(self.table(part, part.free, tables) != 0, (*shape, walks))
            size = math.prod(shape), walks if math.prod(shape) <= _MAX_CHOICES else 1
            scores = table.reshape(-1, walks) * self.random.integers(1, 127, size, np.int8)
            for one, index in zip(part.free, np.unravel_index(scores.argmax(0), shape), strict=True):
                tables[one] = np.array(self.domains[one.sort])[index]
        if not len(runs := np.flatnonzero(np.logical_and(self.table(guard, (), tables), is_chosen))):
            return runs, states
        new = (old := np.ascontiguousarray(states[:, runs])).copy()
        before = self.tables(old) | {one: tables[one][runs] for one in action.variables}
        after = self.tables(new)
        fits = np.ones(len(runs), bool)
        for name, body in action.updates.items():
            after[name][...] = self.table(body, self.system.symbols[name].parameters, before)
            fits &= body.sort != INT or np.isin(after[name], self.values[name]).reshape(-1, len(runs)).all(0)
        fits &= (old != new).any(0)
        return runs[fits], new[:, fits]
