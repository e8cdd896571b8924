"""Evaluation of properties on blocks of states and steps. Results are cached; see ``property_cache.py``."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence

import numpy as np

from everyway.invariants.property import Property, PropertyKind
from everyway.invariants.state_constraint import boundary_atom
from everyway.language.reads import Read
from everyway.language.system import System

from .arrays import distinct
from .kernel import Numbers, Rows
from .property_cache import FOUND as FOUND
from .property_cache import MOVE, Projection, PropertyCache, only
from .property_cache import PREMISE as PREMISE
from .property_cache import Cases as Cases
from .protocol import ProtocolTables
from .steps import Steps
from .symmetry.property_orbits import OrbitEvaluator

STATE_KINDS = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.POSSIBLE)
"""The kinds of properties that are decided on single states."""
EVALUATIONS_PER_PASS = 256
"""Number of evaluations after which the remaining cache misses are looked up again."""


class PropertyTables:
    """Evaluates properties on states and steps.

    Args:
        tables: the encoded system.
    """

    def __init__(self, tables: ProtocolTables) -> None:
        self._tables = tables
        self._caches: dict[Property, PropertyCache] = {}
        self._projections: dict[Hashable, Projection] = {}
        self._orbits = OrbitEvaluator(tables)
        self.evaluate_together: Callable[[Property, Cases], None] | None = None
        """In an MPI search: divides some cases among the ranks, which then all ``learn`` the results."""
        self.boundary = boundary = boundary_atom(tables.system)
        """The atom that is true in the states to expand; None if all states are expanded."""
        if boundary is not None:
            tables.is_within = lambda rows: self.of_states(boundary, rows) & FOUND > 0

    @property
    def evaluations(self) -> int:
        """How often any property of a protocol has been evaluated, because its result was not cached.

        It does not depend on the transition tables. For shared variables it would, so there it is 0.
        """
        return isinstance(self._tables.system, System) * sum(
            cached.evaluations for cached in self._caches.values()
        )

    def of_states(self, prop: Property, rows: Rows) -> Numbers:
        """Return a property's result bits for each of some states."""
        return self._answers(prop, [np.ascontiguousarray(rows)])

    def of_steps(self, prop: Property, rows: Rows, steps: Steps) -> Numbers:
        """Return a property's result bits for each of some steps; ``rows`` holds their source states."""
        return self._answers(prop, [rows.take(steps.at, 0), steps.rows, steps.moves[:, None]])

    def reads_of(self, prop: Property) -> list[Read]:
        """Return everything that a property has read so far, also in an evaluation that raised an exception."""
        cached = self._caches.get(prop)
        return [] if cached is None else list(cached.recorder.reads)

    def _cache_of(self, prop: Property) -> PropertyCache:
        if prop not in self._caches:
            self._caches[prop] = PropertyCache(prop, self._tables, self._projections)
        self._caches[prop].refresh()
        return self._caches[prop]

    def _keys(self, cached: PropertyCache, cases: Cases) -> Rows:
        return cached.keys(self._tables.model.layout.place, (cached.shown, cases))

    def _answers(self, prop: Property, cases: Cases, *, alone: bool = False) -> Numbers:
        cached = self._cache_of(prop)
        found = cached.known(keys := self._keys(cached, cases))
        missing = (found < 0).nonzero()[0]
        keys = keys.take(missing, 0)
        while len(missing):
            unique = distinct(keys)[1]
            if self.evaluate_together is None or alone:
                unique = unique[:EVALUATIONS_PER_PASS]
                self._evaluate(cached, only(cases, missing[unique]), keys[unique])
            else:
                self.evaluate_together(prop, only(cases, missing[unique]))
            found[missing] = results = cached.known(keys := self._keys(cached, only(cases, missing)))
            missing, keys = missing[results < 0], keys[results < 0]
        return found

    def share(self, prop: Property, cases: Cases, part: int, among: int) -> tuple[list[Read], Cases, Numbers]:
        """Evaluate share number ``part`` of ``among`` of some cases; return the arguments for the other ranks'
        ``learn``."""
        cached = self._cache_of(prop)
        mine = only(cases, np.array_split(distinct(self._keys(cached, cases))[1], among)[part])
        answers = self._answers(prop, mine, alone=True)
        return list(cached.reads), mine, answers

    def learn(self, prop: Property, reads: Sequence[Read], cases: Cases, answers: Numbers) -> None:
        """Cache results from another rank, given everything that the property has read there."""
        cached = self._cache_of(prop)
        cached.note(reads)
        cached.learn(self._keys(cached, cases), answers)

    def _evaluate(self, cached: PropertyCache, cases: Cases, keys: Rows) -> None:
        """Evaluate a property on cases with distinct keys, and cache the results."""
        worlds = zip(*map(self._tables.worlds_of, cases[:MOVE]), strict=True)
        moves = cases[MOVE][:, 0].tolist() if len(cases) > MOVE else [0] * len(keys)
        inputs = [
            (some, self._tables.model.actions[move], False) for some, move in zip(worlds, moves, strict=True)
        ]
        if self._tables.symmetry is not None:
            self._orbits.evaluate(cached, cases, inputs, self._tables.symmetry)
        elif (answers := cached.evaluate(inputs)) is not None:
            cached.learn(keys, answers)
