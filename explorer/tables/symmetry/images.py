"""The images of states and actions under all permutations of a small symmetry group, for whole blocks at once.

Each value is renamed only by swaps of neighbouring nodes. Its image under any other permutation is found by composing
these. Images have a numbering of their own, because they must not widen the rows or enter the journal.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from typing import Any

import numpy as np

from everyway.explorer.tables.arrays import NONE, GrowingArray
from everyway.explorer.tables.kernel import Numbers, Rows

from .permutations import Permutations


class Numbering:
    """Numbers the values of a part, or actions. Values with equal keys are represented by the first of them."""

    def __init__(self, key_of: Callable[[Any], Any] = lambda value: (type(value), value)) -> None:
        self.values: list[Any] = []
        self.swapped: dict[tuple[int, int], int] = {}
        """The number of a value's image, by the value's number and the column of a swap."""
        self._key_of, self._numbers = key_of, dict[Hashable, int]()

    def number(self, value: Any) -> int:
        """Return the number of a value; a new value gets the next number."""
        number = self._numbers.setdefault(self._key_of(value), len(self.values))
        if number == len(self.values):
            self.values.append(value)
        return number


class Images:
    """The images under a group that is small enough to list. Permutations are numbered, and 0 is the identity."""

    def __init__(self, group: Permutations) -> None:
        self._group, self._model = group, group.tables.model
        self.permutations = list(group.permutations())
        numbers = {frozenset(names.items()): number for number, names in enumerate(self.permutations)}
        self._steps = [
            min(
                (numbers[frozenset(group.compose(names, group.swap(column)).items())], column)
                for column in group.swappable_columns()
            )
            for names in self.permutations[1:]
        ]
        """For each permutation but the identity: an earlier one, and the column of the swap that follows it."""
        self._numberings: list[Numbering] = []
        self._targets: dict[int, Numbers] = {}
        self._swapped_parts: dict[tuple[int, int], int] = {}
        self._tables: dict[int, GrowingArray] = {}
        """For each part and each of the model's value numbers, the number of its image under each permutation."""

    @property
    def values(self) -> list[list[Any]]:
        """For each part, the values by their numbers as images. Value 0 is the same as in the model."""
        self._cover_parts()
        return [numbering.values for numbering in self._numberings]

    def _cover_parts(self) -> None:
        for part in self._model.parts[len(self._numberings) :]:
            self._numberings.append(Numbering())
            self._numberings[-1].number(part.values[0])

    def targets(self, part: int) -> Numbers:
        """Return the part that receives a part's value under each permutation. This may add channels."""
        if part not in self._targets:
            targets = [part]
            for before, column in self._steps:
                if (swap := (targets[before], column)) not in self._swapped_parts:
                    self._swapped_parts[swap] = self._group.swapped_part(*swap)
                targets.append(self._swapped_parts[swap])
            self._targets[part] = np.array(targets)
        return self._targets[part]

    def of_rows(self, rows: Rows, parts: Sequence[int], at: Numbers, permutations: Numbers) -> Numbers:
        """Return the images of ``rows[at]``, each under its permutation, with one column for each of some parts.

        The parts must be closed under the group, except for optional parts that are 0 in all rows.
        """
        model, images = self._model, np.zeros((len(at), len(parts)), np.int64)
        columns = np.zeros(len(model.parts), np.int64)
        columns[list(parts)] = np.arange(len(parts))
        starts = np.arange(len(at)) * len(parts)
        for part in parts:
            numbers = model.layout.column(rows, part).take(at)
            if not model.parts[part].is_optional or numbers.any():
                places = starts + columns.take(self.targets(part)).take(permutations)
                images.put(places, self._of_values(part, numbers, permutations))
        return images

    def _of_values(self, part: int, numbers: Numbers, permutations: Numbers) -> Numbers:
        values, order = self._model.parts[part].values, len(self.permutations)
        if part not in self._tables:
            self._tables[part] = GrowingArray(np.int32, order)
        table = self._tables[part]
        if table.count < len(values):
            table.add(np.full((len(values) - table.count, order), NONE))
        images: Numbers = table.items.take(numbers * order + permutations)
        if new := set(numbers[images == NONE].tolist()):
            self._cover_parts()
            targets = self.targets(part).tolist()
            numberings = [self._numberings[target] for target in targets]
            for number in new:
                table.items[number] = self._orbit(
                    values[number],
                    numberings,
                    lambda before, column, value: self._group.swapped_value(targets[before], column, value),
                )
            images = table.items.take(numbers * order + permutations)
        return images

    def of_actions(self, actions: Sequence[Any], numbering: Numbering) -> Numbers:
        """Return the numbers of some actions' images: a line for each permutation, and a column for each action."""
        group, numberings = self._group, [numbering] * len(self.permutations)
        numbers = list(map(numbering.number, actions))
        orbits = {
            number: self._orbit(
                numbering.values[number],
                numberings,
                lambda _, column, action: group.action_renamed(action, group.swap(column)),
            )
            for number in set(numbers)
        }
        return np.array([orbits[number] for number in numbers]).T

    def _orbit(
        self, value: Any, numberings: Sequence[Numbering], swap: Callable[[int, int, Any], Any]
    ) -> list[int]:
        """Return the number of a value's image under each permutation.

        Args:
            value: the value.
            numberings: for each permutation, the numbering of its image.
            swap: takes a permutation, the column of a swap and the image under that permutation; renames the image.
        """
        images = [numberings[0].number(value)]
        for before, column in self._steps:
            source, number = numberings[before], images[before]
            if (image := source.swapped.get((number, column))) is None:
                target = numberings[len(images)]
                image = target.number(swap(before, column, source.values[number]))
                source.swapped[number, column], target.swapped[image, column] = image, number
            images.append(image)
        return images
