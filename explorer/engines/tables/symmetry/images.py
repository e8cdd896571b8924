"""The images of states and actions under all permutations of a small symmetry group, for whole blocks at once.

Each value is renamed only by swaps of neighbouring nodes. Its image under any other permutation is found by composing
these. Images have a numbering of their own, because they must not widen the rows or enter the journal.
"""

from collections.abc import Callable, Hashable, Sequence
from typing import Any

import numpy as np

from everyway.explorer.engines.tables.arrays import GrowingArray, distinct
from everyway.explorer.engines.tables.kernel import Numbers, Rows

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
        self._images = GrowingArray(np.int32, len(self.permutations))
        """A line for each value that has occurred, with the number of its image under each permutation."""
        self._line_of: dict[int, int] = {}
        """The lines by key: the part in the upper 32 bits, the model's value number in the lower."""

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
        word, shift, mask = np.array(list(map(model.layout.place, parts)), np.int64).reshape(-1, 3).T
        numbers = rows.take(at, 0).take(word, 1) >> shift & mask
        is_used = numbers.max(0, initial=0).tolist()
        kept = [k for k, part in enumerate(parts) if is_used[k] or not model.parts[part].is_optional]
        if kept:
            sources = [parts[k] for k in kept]
            targets = columns.take([self.targets(part) for part in sources]).T.take(permutations, 0)
            lines = self._lines(numbers.take(kept, 1) | np.array(sources) << 32)
            found = self._images.items.take(lines * len(self.permutations) + permutations[:, None])
            images.put(targets + len(parts) * np.arange(len(at))[:, None], found)
        return images

    def _lines(self, keys: Numbers) -> Numbers:
        """Return the line in ``_images`` for each of some keys, adding the missing ones."""
        which, first = distinct(keys.reshape(-1, 1))
        wanted = keys.take(first).tolist()
        if new := [key for key in wanted if key not in self._line_of]:
            self._cover_parts()
            self._images.add([self._orbit_of_value(*divmod(key, 1 << 32)) for key in new])
            self._line_of.update(
                zip(new, range(self._images.count - len(new), self._images.count), strict=True)
            )
        return np.array([self._line_of[key] for key in wanted], np.int64).take(which).reshape(keys.shape)

    def _orbit_of_value(self, part: int, number: int) -> list[int]:
        targets = self.targets(part).tolist()
        return self._orbit(
            self._model.parts[part].values[number],
            [self._numberings[target] for target in targets],
            lambda before, column, value: self._group.swapped_value(targets[before], column, value),
        )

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
