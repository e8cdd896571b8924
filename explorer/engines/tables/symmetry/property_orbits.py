"""Evaluation of properties under symmetry: a result must be the same for all permutations of a state or step.

A *view* is a distinct combination of the values that a property reads. Each view in the orbit of a visited state is
evaluated once, as it would be without symmetry reduction.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import cache, partial
from itertools import repeat
from typing import Any

import numpy as np

from everyway.explorer.engines.tables.arrays import distinct
from everyway.explorer.engines.tables.kernel import Numbers, Rows
from everyway.explorer.engines.tables.property_cache import (
    MOVE,
    Case,
    Cases,
    KeyFields,
    Projection,
    PropertyCache,
    only,
)
from everyway.explorer.engines.tables.protocol import ProtocolTables
from everyway.explorer.renaming import IDENTITY
from everyway.language.reads import Read
from everyway.support.naming import enumerated

from .images import Images, Numbering
from .orbits import find_orbit, view_of
from .symmetry import Symmetry

MAX_VIEWS, MAX_VIEWS_IN_ALL = 4_000, 8_000
"""Budgets for whole orbits under a large group, for each property and for all. Each view costs one evaluation."""


class OrbitEvaluator:
    """Evaluates the properties of one encoded system on orbits."""

    def __init__(self, tables: ProtocolTables) -> None:
        self._tables, self._views_left = tables, MAX_VIEWS_IN_ALL

    def evaluate(
        self, cached: PropertyCache, cases: Cases, inputs: Sequence[Case], symmetry: Symmetry
    ) -> None:
        """Evaluate a property on canonical cases and on their permutations, once for each distinct key.

        Raises ``NotSymmetricError`` if a permutation changes the result.
        """
        if not cached.is_sampled:
            if symmetry.images is not None:
                self._evaluate_images(cached, cases, inputs, symmetry, symmetry.images)
                return
            if not self._check_orbits(cached, inputs, symmetry):
                return
        turns = [(IDENTITY, False, np.arange(len(inputs)))]
        for names, asked in symmetry.turns(len(inputs)) if cached.is_sampled else ():
            # Test an action's messages both in their original order and sorted by the new names.
            turns += [(names, in_order, asked) for in_order in (False, True)[: len(cases)]]
        seen = [
            (self._renamed_fields(cached, names, in_order), only(cases, asked))
            for names, in_order, asked in turns
        ]
        keys = cached.keys(self._tables.model.layout.place, *seen)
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

        answers = cached.evaluate(
            list(map(renamed, turn[missing].tolist(), place[missing].tolist(), strict=True))
        )
        if answers is None:
            return
        cached.learn(keys[missing], answers)
        results = cached.known(keys)
        if len(wrong := np.flatnonzero(results != results[place])):
            who = enumerated(list(turns[turn[wrong[0]]][0]))
            symmetry.refute(f"'{cached.prop.name}' tells {who} apart")

    def _evaluate_images(
        self, cached: PropertyCache, cases: Cases, inputs: Sequence[Case], symmetry: Symmetry, images: Images
    ) -> None:
        """Like ``evaluate``, under all permutations of a listed group.

        Nothing is cached if the property reads something new, or if its budget does not suffice.
        """
        traces: list[list[Read]] | None = [] if cached.should_trace else None
        if (own := cached.evaluate(inputs, traces)) is None:
            return
        with self._tables.time_limit:
            keys, at, permutations, actions = self._image_keys(cached, cases, symmetry, images)
        missing = np.flatnonzero(cached.known(keys) < 0)
        missing = missing[distinct(keys[missing])[1]]
        if symmetry.is_large and len(missing) > min(MAX_VIEWS - cached.views, self._views_left):
            cached.is_sampled = True
            symmetry.assume_for_properties()
            return
        new = missing[missing >= len(inputs)]
        renamed = self._decode_images(cached, cases, images, at[new], permutations[new])
        taken = [None] * len(new) if actions is None else actions(new)
        answers = cached.evaluate(list(zip(renamed, taken, repeat(True))), traces)
        if answers is None:
            return
        cached.learn(keys[missing], np.concatenate([own[missing[missing < len(inputs)]], answers]))
        cached.views, self._views_left = cached.views + len(missing), self._views_left - len(missing)
        if len(wrong := np.flatnonzero(cached.known(keys) != own[at])):
            who = enumerated(list(images.permutations[permutations[wrong[0]]]))
            symmetry.refute(f"'{cached.prop.name}' tells {who} apart")
        if traces is not None:
            reads = _reads_of_orbits(keys, at, [*range(len(inputs)), *new.tolist()], traces)
            cached.learn_traces(keys[list(reads)], reads.values(), own[list(reads)])

    def _image_keys(
        self, cached: PropertyCache, cases: Cases, symmetry: Symmetry, images: Images
    ) -> tuple[Rows, Numbers, Numbers, Callable[[Numbers], list[Any]] | None]:
        """Return the keys of all images of some cases, those of the cases themselves first.

        Also return the case and the permutation of each image, and for steps a function that decodes their actions.
        """
        model, count = self._tables.model, len(cases[0])
        for side, part, _ in cached.shown:
            if side != MOVE and model.layout.column(cases[side], part).any():
                images.targets(part)
        cached.refresh()  # that may have added channels
        fields, numbering = self._image_fields(cached, images)
        permutations, at = np.divmod(np.arange(len(images.permutations) * count), count)
        actions = None
        if len(cases) > MOVE:
            moves = cases[MOVE][:, 0].tolist()
            actions = images.of_actions([model.actions[move] for move in moves], numbering).ravel()
            # Test an action's messages both in their original order and sorted by the new names.
            known, which = np.unique(actions, return_inverse=True)
            in_order = np.array([numbering.number(symmetry.in_order(numbering.values[k])) for k in known])[
                which
            ]
            other = count + np.flatnonzero((in_order != actions)[count:])
            actions = np.append(actions, in_order[other])
            permutations, at = np.append(permutations, permutations[other]), np.append(at, at[other])
        parts = [sorted({part for side, part, _ in fields if side == world}) for world in range(MOVE)]
        columns = [
            images.of_rows(rows, some, at, permutations) for rows, some in zip(cases, parts, strict=False)
        ]
        placed = [
            (side, part if side == MOVE else parts[side].index(part), seen) for side, part, seen in fields
        ]
        if actions is not None:
            columns.append(actions[:, None])
        keys = cached.keys(lambda column: (column, 0, -1), (placed, columns))
        if actions is None:
            return keys, at, permutations, None
        return keys, at, permutations, lambda some: [numbering.values[k] for k in actions[some].tolist()]

    def _image_fields(self, cached: PropertyCache, images: Images) -> tuple[KeyFields, Numbering]:
        if cached.image_fields is None or cached.image_fields[0] is not images:
            reads = [read for read in cached.reads if read.part == "action"]
            actions, values = Numbering(partial(view_of, reads, ())), images.values
            fields = []
            for side, part, shown in cached.shown:
                if side == MOVE or (shown, images) not in cached.projections:
                    known = actions.values if side == MOVE else values[part]
                    cached.projections[shown, images] = Projection(known, shown.read, shown.classes)
                fields.append((side, part, cached.projections[shown, images]))
            cached.image_fields = images, fields, actions
        return cached.image_fields[1:]

    def _decode_images(
        self, cached: PropertyCache, cases: Cases, images: Images, at: Numbers, permutations: Numbers
    ) -> list[tuple[Any, ...]]:
        """Return the worlds of some images. Channels are left empty until the property reads messages."""
        if not len(at):
            return []
        tables, count = self._tables, len(self._tables.model.parts)
        if not any(read.part == "messages" for read in cached.reads):
            count -= len(tables.channels)
        with tables.time_limit:
            numbers = [images.of_rows(rows, range(count), at, permutations) for rows in cases[:MOVE]]
        return list(zip(*(tables.worlds_from(some.tolist(), images.values) for some in numbers), strict=True))

    def _check_orbits(self, cached: PropertyCache, inputs: Sequence[Case], symmetry: Symmetry) -> bool:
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
            if cached.evaluate([one]) is None:
                return False
            budget = min(MAX_VIEWS - cached.views, self._views_left)
            with self._tables.time_limit:
                orbit = find_orbit(one, symmetry.generators, rename, key_of, budget)
            if orbit is None:
                cached.is_sampled = True
                symmetry.assume_for_properties()
                break
            answers = cached.evaluate(list(orbit.members.values()))
            if answers is None:
                return False
            results = dict(zip(orbit.members, answers.tolist(), strict=True))
            for before, names, after in orbit.edges:
                if results[before] != results[after]:
                    symmetry.refute(f"'{name}' tells {enumerated(list(names))} apart")
            cached.symmetric.update(results)
            cached.views += len(results)
            self._views_left -= len(results)
        return True

    def _renamed_fields(self, cached: PropertyCache, names: Mapping[str, str], in_order: bool) -> KeyFields:
        """Return the key fields that a permuted case would have, in terms of the unpermuted parts."""
        symmetry, model = self._tables.symmetry, self._tables.model
        if symmetry is None or names is IDENTITY:
            return cached.shown
        if (id(names), in_order) not in cached.renamed_fields:
            found = cached.renamed_fields[id(names), in_order] = []
            for side, part, shown in cached.shown:
                under: Callable[[Any], Any] = partial(symmetry.action_renamed, names=names, in_order=in_order)
                values: Sequence[Any] = model.actions
                before = 0
                if side != MOVE:
                    before, under = symmetry.part_renamed(part, names)
                    values = model.parts[before].values
                if (key := (shown, id(names), in_order and side == MOVE)) not in cached.projections:
                    cached.projections[key] = Projection(values, _through(under, shown.read), shown.classes)
                found.append((side, before, cached.projections[key]))
        return cached.renamed_fields[id(names), in_order]


def _reads_of_orbits(
    keys: Rows, cases: Numbers, evaluated: Sequence[int], traces: Sequence[Sequence[Read]]
) -> dict[int, list[Read]]:
    """Return, by case, the reads of the calls on all its images. Cases with an untraced image are left out.

    A hit in the tree skips the test of symmetry. That is sound because a state that agrees with a case on the orbits
    of all these reads also agrees with it under each permutation, so all its images have the same result too.

    Args:
        keys: the key of each image.
        cases: the case of each image.
        evaluated: the images on which the property was called.
        traces: the reads of these calls.
    """
    views = distinct(keys)[0].tolist()
    trace_of = {views[image]: trace for image, trace in zip(evaluated, traces, strict=True)}
    views_of: defaultdict[int, dict[int, None]] = defaultdict(dict)
    for case, view in zip(cases.tolist(), views, strict=True):
        views_of[case][view] = None
    return {
        case: [read for view in orbit for read in trace_of[view]]
        for case, orbit in views_of.items()
        if orbit.keys() <= trace_of.keys()
    }


def _through(under: Callable[[Any], Any], read: Callable[[Any], Hashable]) -> Callable[[Any], Hashable]:
    """Return the projection of a renamed value."""
    return lambda value: read(under(value))
