"""Evaluation of properties on blocks of states and steps. Results are cached; see ``property_cache.py``."""

from collections.abc import Callable, Hashable, Sequence
from functools import partial

import numpy as np

from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.state_constraint import boundary_atom
from everyway.invariants.quantified import Part, Quantified
from everyway.language.reads import Read
from everyway.language.system import System
from everyway.language.world import World
from everyway.support.errors import ModelError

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
MISSES_PER_PASS = 2_048
"""Number of distinct cache misses that are resolved before the remaining ones are looked up again."""
EVALUATIONS_AT_ONCE = 256
"""Number of cases that are decoded and evaluated together."""


class PropertyTables:
    """Evaluates properties on states and steps.

    Args:
        tables: the encoded system.
    """

    def __init__(self, tables: ProtocolTables) -> None:
        self._tables = tables
        self._caches: dict[Property, PropertyCache] = {}
        self._projections: dict[Hashable, Projection] = {}
        self._conjuncts: dict[Property, list[Property]] = {}
        self._orbits = OrbitEvaluator(tables)
        self.evaluate_together: Callable[[Property, Cases], None] | None = None
        """In an MPI search: divides some cases among the ranks, which then all ``learn`` the results."""
        self.boundary = boundary = boundary_atom(tables.system)
        """The atom that is true in the states to expand; None if all states are expanded."""
        tables.is_within = None  # the tables may have served another bound
        if boundary is not None:
            tables.is_within = lambda rows: self.of_states(boundary, rows) & FOUND > 0

    @property
    def evaluations(self) -> int:
        """How often any property of a protocol has been evaluated, because its result was not cached.

        It does not depend on the transition tables. For shared variables it would, so there it is 0.
        """
        return isinstance(self._tables.system, System) * sum(
            cached.counted_evaluations for cached in self._caches.values()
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
        if (cached := self._caches.get(prop)) is None:
            cached = self._caches[prop] = PropertyCache(prop, self._tables, self._projections)
        cached.refresh()
        return cached

    def _keys(self, cached: PropertyCache, cases: Cases) -> Rows:
        return cached.keys(self._tables.model.layout.place, (cached.shown, cases))

    def _answers(self, prop: Property, cases: Cases, *, alone: bool = False) -> Numbers:
        cached = self._cache_of(prop)
        found = cached.known(keys := self._keys(cached, cases))
        missing = (found < 0).nonzero()[0]
        keys = keys.take(missing, 0)
        while len(missing):
            unique, layout = distinct(keys)[1], cached.key_layout
            if self.evaluate_together is not None and not alone:
                self.evaluate_together(prop, only(cases, missing[unique]))
            elif cached.is_expensive or len(unique) > EVALUATIONS_AT_ONCE:
                self._resolve(cached, only(cases, missing[unique[:MISSES_PER_PASS]]))
            else:
                self._evaluate(cached, only(cases, missing[unique]), keys.take(unique, 0))
            if cached.key_layout is not layout:
                keys = self._keys(cached, only(cases, missing))
            found[missing] = results = cached.known(keys)
            left = (results < 0).nonzero()[0]
            missing, keys = missing.take(left), keys.take(left, 0)
        return found

    def _resolve(self, cached: PropertyCache, cases: Cases) -> None:
        """Cache the results of cases with distinct keys. Stop if the property reads something new."""
        reads = len(cached.reads)
        if cached.is_expensive:
            cached.recall(self._keys(cached, cases))
            if self._tables.symmetry is None:  # a single conjunct is not symmetric
                self._recall_conjuncts(cached, cases[0])
        while len(cached.reads) == reads:
            keys = self._keys(cached, cases)
            missing = (cached.known(keys) < 0).nonzero()[0]
            first, later = missing[:EVALUATIONS_AT_ONCE], missing[EVALUATIONS_AT_ONCE:]
            if len(first):
                self._evaluate(cached, only(cases, first), keys[first])
            if not len(later):
                return
            cases = only(cases, later)

    def _recall_conjuncts(self, cached: PropertyCache, rows: Rows) -> None:
        """Cache that an ``every`` or ``every_pair`` holds in the states in which it holds for each node or pair."""
        prop = cached.prop
        if prop not in self._conjuncts:
            self._conjuncts[prop] = _conjuncts_of(prop, self._tables.world(rows[0]))
        if not self._conjuncts[prop]:
            return
        for conjunct in self._conjuncts[prop]:
            try:
                rows = rows[self._answers(conjunct, [rows], alone=True) & FOUND == 0]
            except ModelError:  # the whole property raises it again
                return
            cached.recorder.reads.update(dict.fromkeys(self.reads_of(conjunct)))
        self.learn(prop, self.reads_of(prop), [rows], np.full(len(rows), PREMISE))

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
            return
        answers = cached.evaluate_traced(inputs, keys) if cached.should_trace else cached.evaluate(inputs)
        if answers is not None:
            cached.learn(keys, answers)


def _conjuncts_of(prop: Property, world: World) -> list[Property]:
    """Return an invariant for each node or pair of an ``every`` or ``every_pair``; none for any other property."""
    predicate = prop.predicate
    if type(predicate) is not Quantified or prop.kind is not PropertyKind.ALWAYS or prop.when is not None:
        return []
    if len(world.nodes(predicate.kind)) < 2 * predicate.count:
        return []  # each conjunct would have nearly as many keys as the whole
    return [Property(prop.name, prop.kind, partial(_is_true, part)) for part in predicate.parts(world)]


def _is_true(part: Part, world: World) -> bool:
    """Any other result than True is left to the whole property to interpret."""
    return part(world) is True
