"""Evaluation of properties, cached by the values that they read.

A predicate runs with its reads recorded (``recording.py``). Its result is valid for every state that agrees on
everything that the property has ever read. These values form a cache key, which is computed for a whole block at once.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import cache, partial
from typing import Any

import numpy as np

from everyway.explorer.reads import Read
from everyway.explorer.renaming import IDENTITY
from everyway.invariants.property import Property, PropertyKind
from everyway.invariants.state_constraint import boundary_atom
from everyway.language.errors import ModelError
from everyway.language.naming import enumerated

from . import kernel
from .arrays import GrowingArray, RowSet, distinct
from .encoding import attribute
from .kernel import KeyField, Numbers, Rows
from .layout import LayoutChange, RowLayout
from .orbits import find_orbit, view_of
from .protocol import ProtocolTables
from .steps import Steps
from .symmetry import WORDING, WORDING_FIELDS, NotSymmetricError, Symmetry
from .transitions import TransitionTables

PREMISE, FOUND, RAISED = 1, 2, 4
"""The bits of a result: the premise is true; the property is violated, or the goal reached; it raised an exception."""
STATE_KINDS = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.POSSIBLE)
"""The kinds of properties that are decided on single states."""
EVALUATIONS_PER_PASS = 256
"""Number of evaluations after which the remaining cache misses are looked up again."""
MAX_VIEWS, MAX_VIEWS_IN_ALL = 4_000, 8_000
"""Budgets for whole orbits under a large symmetry group, for each property and for all together. A view is a distinct
combination of the values that a property reads, and costs one evaluation."""
MOVE = 2
"""The column of ``Cases`` that holds the moves; 0 and 1 hold the states before and after."""


Cases = Sequence[Rows]
"""The inputs of a property, as columns: states; or, for steps, the states before, the states after and the moves."""
Case = tuple[Sequence[Any], Any, bool]
"""One decoded input: worlds, an action, and whether it was permuted. A permuted state may be unreachable, so an
exception there counts as a result rather than an error."""


def only(cases: Cases, places: Numbers) -> Cases:
    """Return the cases at the given positions."""
    return [column.take(places, 0) for column in cases]


class _Projection:
    """Numbers the projections of one part's values, such as one field of a node.

    Args:
        values: the part's growing list of values.
        read: the projection.
        classes: the numbering to share with another part, if any.
    """

    def __init__(
        self,
        values: Sequence[Any],
        read: Callable[[Any], Hashable],
        classes: dict[Hashable, int] | None = None,
    ) -> None:
        self._values, self.read = values, read
        self.classes = {} if classes is None else classes
        self._codes = np.zeros(0, np.int64)

    @property
    def codes(self) -> Numbers:
        """The code of each value's projection; -1 if it has not been computed."""
        if len(self._codes) < len(self._values):
            more = np.full(len(self._values) * 3 // 2 - len(self._codes) + 1, -1)
            self._codes = np.concatenate([self._codes, more])
        return self._codes

    def compute(self, numbers: list[int]) -> None:
        """Compute the codes of some values."""
        seen, classes = [self.read(self._values[number]) for number in numbers], self.classes
        self.codes[numbers] = [classes.setdefault((type(one), one), len(classes)) for one in seen]


KeyFields = list[tuple[int, int, _Projection]]
"""The fields of a cache key: for each the column of ``Cases``, the part, and the projection."""


class _PropertyCache:
    """The cached results of one property.

    Args:
        prop: the property.
        recorder: evaluates it and records its reads.
    """

    def __init__(self, prop: Property, recorder: Any) -> None:
        self.prop, self.recorder = prop, recorder
        self.reads: dict[Read, None] = {}
        self.shown: KeyFields = []
        self.renamed_fields: dict[tuple[int, bool], KeyFields] = {}
        """The key fields under each permutation; see ``PropertyTables._renamed_fields``."""
        self.revision = (0, 0)
        """The encoding and the number of parts for which the cache is valid."""
        self.symmetric: set[Hashable] = set()
        """Under a large symmetry group: the views whose whole orbit is known to have one result."""
        self.views = 0
        """The number of views evaluated for that."""
        self.is_sampled = False
        """Whether the budget is used up, so that only some permutations are tried."""
        self.clear()

    def clear(self) -> None:
        """Clear the cache."""
        self._answers = GrowingArray(np.int8)
        self._answers.add([-1])  # the result for keys that are not in the cache
        self._known, self._layout = RowSet(1), RowLayout.of([])
        self._widen()

    def _widen(self) -> None:
        """Lay out the key fields again, so that all codes fit."""
        wider = RowLayout.of([len(seen.classes) + 1 for _, _, seen in self.shown], self._layout.words)
        self._known.rewrite(LayoutChange(self._layout, wider))
        self._layout, self._places = wider, [wider.place(at) for at in range(len(self.shown))]

    def keys(self, model: TransitionTables, *seen: tuple[KeyFields, Cases]) -> Rows:
        """Return the cache key of each state or step.

        Args:
            model: the tables.
            seen: pairs of key fields and cases; their keys are concatenated.
        """
        while True:
            places = zip(self.shown, self._places, strict=True)
            if any(len(one.classes) > mask + 1 for (_, _, one), (_, _, mask) in places):
                self._widen()
            found = [keys for shown, cases in seen if (keys := self._keys(model, shown, cases)) is not None]
            if len(found) == len(seen):
                return found[0] if len(found) == 1 else np.concatenate(found)

    def _keys(self, model: TransitionTables, shown: KeyFields, cases: Cases) -> Rows | None:
        """Return the keys of some cases; None if new codes had to be computed, so that the caller must retry."""
        key_fields = []
        for (side, part, seen), (column, left, _) in zip(shown, self._places, strict=True):
            word, shift, mask = (0, 0, -1) if side == MOVE else model.layout.place(part)
            key_fields.append(
                KeyField(cases[side], cases[side].shape[1], word, shift, mask, column, left, seen.codes)
            )
        keys, missing = kernel.keys(key_fields, len(cases[0]), self._known.words)
        if not missing:
            return keys
        for key_field, (_, _, seen) in ((key_fields[at], shown[at]) for at in missing):
            values = key_field.rows[:, key_field.word] >> key_field.shift & key_field.mask
            seen.compute(list(set(values[key_field.codes.take(values) < 0].tolist())))
        return None

    def known(self, rows: Rows) -> Numbers:
        """Return the cached result for each key; -1 where there is none."""
        return self._answers.items.take(self._known.find(rows) + 1)

    def learn(self, rows: Rows, answers: Numbers) -> None:
        """Cache some results."""
        self._answers.add(np.take(answers, self._known.add(rows)[1]))


class PropertyTables:
    """Evaluates properties on states and steps.

    Args:
        tables: the encoded system.
    """

    def __init__(self, tables: ProtocolTables) -> None:
        self._tables = tables
        self._caches: dict[Property, _PropertyCache] = {}
        self._projections: dict[Hashable, _Projection] = {}
        """The projections, which all properties with the same reads share."""
        self._views_left = MAX_VIEWS_IN_ALL
        self.evaluate_together: Callable[[Property, Cases], None] | None = None
        """In an MPI search: divides some cases among the ranks, which then all ``learn`` the results."""
        self.boundary = boundary = boundary_atom(tables.system)
        """The atom that is true in the states to expand; None if all states are expanded."""
        if boundary is not None:
            tables.is_within = lambda rows: self.of_states(boundary, rows) & FOUND > 0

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

    def _cache_of(self, prop: Property) -> _PropertyCache:
        if prop not in self._caches:
            self._caches[prop] = _PropertyCache(prop, self._tables.recorder())
        cached = self._caches[prop]
        if cached.revision != (revision := (self._tables.encodings, len(self._tables.model.parts))):
            if cached.revision[0] != revision[0] or any(map(self._tables.grows, cached.reads)):
                cached.symmetric = set()
                self._rebuild_fields(cached)
            cached.revision = revision
        return cached

    def _keys(self, cached: _PropertyCache, cases: Cases) -> Rows:
        return cached.keys(self._tables.model, (cached.shown, cases))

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
        self._note(cached, reads)
        cached.learn(self._keys(cached, cases), answers)

    def _note(self, cached: _PropertyCache, reads: Sequence[Read]) -> bool:
        """Record a property's reads. If any is new, clear its cache and return True."""
        symmetry, new = self._tables.symmetry, [read for read in reads if read not in cached.reads]
        if symmetry is not None and any(
            read.part == "action" and read.field in WORDING_FIELDS for read in new
        ):
            raise NotSymmetricError(f"'{cached.prop.name}' reads {WORDING}")
        for read in new:
            # Under a permutation it reads the same of other nodes.
            cached.reads |= dict.fromkeys([read] if symmetry is None else symmetry.alike(read))
        if new:
            cached.symmetric = set()
            self._rebuild_fields(cached)
        return bool(new)

    def _evaluate(self, cached: _PropertyCache, cases: Cases, keys: Rows) -> None:
        """Evaluate a property on cases with distinct keys, and cache the results."""
        worlds = zip(*map(self._tables.worlds_of, cases[:MOVE]), strict=True)
        moves = cases[MOVE][:, 0].tolist() if len(cases) > MOVE else [0] * len(keys)
        inputs = [
            (some, self._tables.model.actions[move], False) for some, move in zip(worlds, moves, strict=True)
        ]
        if self._tables.symmetry is not None:
            self._evaluate_orbits(cached, cases, inputs, self._tables.symmetry)
        elif (answers := self._results(cached, inputs)) is not None:
            cached.learn(keys, answers)

    def _evaluate_orbits(
        self, cached: _PropertyCache, cases: Cases, inputs: Sequence[Case], symmetry: Symmetry
    ) -> None:
        """Evaluate a property on canonical cases and on their permutations, once for each distinct key.

        Raises ``NotSymmetricError`` if a permutation changes the result.
        """
        if symmetry.is_large and not cached.is_sampled and not self._check_orbits(cached, inputs, symmetry):
            return
        turns = [(IDENTITY, False, np.arange(len(inputs)))]
        is_proven = symmetry.is_large and not cached.is_sampled
        for names, asked in () if is_proven else symmetry.turns(len(inputs)):
            # Test an action's messages both in their original order and sorted by the new names.
            turns += [(names, in_order, asked) for in_order in (False, True)[: len(cases)]]
        seen = [
            (self._renamed_fields(cached, names, in_order), only(cases, asked))
            for names, in_order, asked in turns
        ]
        keys = cached.keys(self._tables.model, *seen)
        turn = np.repeat(np.arange(len(turns)), [len(asked) for _, _, asked in turns])
        place = np.concatenate([asked for _, _, asked in turns])
        missing = np.flatnonzero(cached.known(keys) < 0)
        missing = missing[distinct(keys[missing])[1]]

        def renamed(number: int, at: int) -> Case:
            (names, in_order, _), (worlds, action, _) = turns[number], inputs[at]
            if names is IDENTITY:
                return inputs[at]
            action = None if action is None else symmetry.action_renamed(action, names, in_order=in_order)
            return [symmetry.parts_renamed(world, names) for world in worlds], action, True

        answers = self._results(cached, list(map(renamed, turn[missing].tolist(), place[missing].tolist())))
        if answers is None:
            return
        cached.learn(keys[missing], answers)
        results = cached.known(keys)
        if len(wrong := np.flatnonzero(results != results[place])):
            who = enumerated(list(turns[turn[wrong[0]]][0]))
            raise NotSymmetricError(f"'{cached.prop.name}' tells {who} apart")

    def _check_orbits(self, cached: _PropertyCache, inputs: Sequence[Case], symmetry: Symmetry) -> bool:
        """Evaluate a property on the whole orbits of some states or steps, as far as its budget allows.

        Returns False if it has read something new, so that it must be evaluated again. Raises ``NotSymmetricError`` if
        its result depends on names.
        """
        reads, name = list(cached.reads), cached.prop.name
        reads_messages = any(read.part == "messages" for read in reads)

        def rename(one: Case, names: Mapping[str, str]) -> list[Case]:
            worlds, action = [symmetry.parts_renamed(world, names) for world in one[0]], one[1]
            if reads_messages:  # mailboxes are renamed lazily; caching avoids repeating the whole chain
                worlds = [world._replace(mailboxes=cache(world.mailboxes)) for world in worlds]
            if action is None:
                return [(worlds, None, True)]
            forms = (symmetry.action_renamed(action, names, in_order=in_order) for in_order in (False, True))
            return [(worlds, form, True) for form in forms]

        def key_of(one: Case) -> Hashable:
            return view_of(reads, *one[:2])

        for one in inputs:
            if key_of(one) in cached.symmetric:
                continue
            # The first evaluation finds most reads, so that few orbits are enumerated in vain.
            if self._results(cached, [one]) is None:
                return False
            budget = min(MAX_VIEWS - cached.views, self._views_left)
            with self._tables.time_limit:
                orbit = find_orbit(one, symmetry.generators, rename, key_of, budget)
            if orbit is None:
                cached.is_sampled = True
                symmetry.assume_for_properties()
                break
            answers = self._results(cached, list(orbit.members.values()))
            if answers is None:
                return False
            results = dict(zip(orbit.members, answers.tolist(), strict=True))
            for before, names, after in orbit.edges:
                if results[before] != results[after]:
                    raise NotSymmetricError(f"'{name}' tells {enumerated(list(names))} apart")
            cached.symmetric.update(results)
            cached.views += len(results)
            self._views_left -= len(results)
        return True

    def _results(self, cached: _PropertyCache, inputs: Sequence[Case]) -> Numbers | None:
        """Evaluate a property on decoded cases; return None if it reads something new, which clears its cache."""
        answers, recorder, results = list[int](), cached.recorder, _result_function(cached.prop)
        known = len(recorder.reads)
        with self._tables.time_limit:
            for worlds, action, is_renamed in inputs:
                try:
                    answers.append(recorder.ask(results, worlds, action))
                except ModelError:
                    if not is_renamed:
                        # Repeat without recording, for a traceback through the user's own code.
                        plain = [self._tables.decode(world) for world in worlds]
                        results(*plain, *([] if action is None else [action]))
                        raise
                    answers.append(RAISED)
                if len(recorder.reads) > known and not recorder.reads.keys() <= cached.reads.keys():
                    break
        return None if self._note(cached, list(recorder.reads)) else np.array(answers, np.int8)

    def _renamed_fields(self, cached: _PropertyCache, names: Mapping[str, str], in_order: bool) -> KeyFields:
        """Return the key fields that a permuted case would have, in terms of the unpermuted parts."""
        symmetry, model = self._tables.symmetry, self._tables.model
        if symmetry is None or names is IDENTITY:
            return cached.shown
        if (id(names), in_order) not in cached.renamed_fields:
            found = cached.renamed_fields[id(names), in_order] = []
            for side, part, shown in cached.shown:
                under: Callable[[Any], Any] = partial(symmetry.action_renamed, names=names, in_order=in_order)
                before, values = 0, model.actions
                if side != MOVE:
                    before, under = symmetry.part_renamed(part, names)
                    values = model.parts[before].values
                if (key := (shown, id(names), in_order and side == MOVE)) not in self._projections:
                    self._projections[key] = _Projection(values, _through(under, shown.read), shown.classes)
                found.append((side, before, self._projections[key]))
        return cached.renamed_fields[id(names), in_order]

    def _rebuild_fields(self, cached: _PropertyCache) -> None:
        """Rebuild a property's key fields from its reads, and clear its cache."""
        model = self._tables.model
        cached.shown, cached.renamed_fields = [], {}
        for read in cached.reads:
            side = MOVE if read.part == "action" else read.world
            for part, seen in [(0, attribute(read.field))] if side == MOVE else self._tables.shown(read):
                if (key := (read._replace(world=0), part)) not in self._projections:
                    self._projections[key] = _Projection(
                        model.actions if side == MOVE else model.parts[part].values, seen
                    )
                cached.shown.append((side, part, self._projections[key]))
        cached.clear()


def _result_function(prop: Property) -> Callable[..., int]:
    """Return a function that computes a property's result bits for a state, or for two states and an action."""
    if prop.kind in (PropertyKind.POSSIBLE, PropertyKind.RECOVERABLE, PropertyKind.ATOM):
        return lambda world: FOUND if prop.judge(world) is None else 0

    def results(*arguments: Any) -> int:
        if not prop.is_premise_met(*arguments):
            return 0
        return PREMISE if prop.judge(*arguments) is None else PREMISE | FOUND

    if prop.kind is PropertyKind.EVERY_STEP:
        return lambda before, after, action: results(before, action, after)
    return results


def _through(under: Callable[[Any], Any], read: Callable[[Any], Hashable]) -> Callable[[Any], Hashable]:
    """Return the projection of a renamed value."""
    return lambda value: read(under(value))
