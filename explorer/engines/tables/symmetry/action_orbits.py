"""Checks that actions on shared variables are symmetric, for groups whose orbits are always tested whole.

The result is that of ``Symmetry.check_act``. Here each pair of a cell and a value has a number and is renamed only
once, so that a call, and each of its outcomes, is a tuple of integers.
"""

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any

from everyway.explorer.engines.tables.caches.action_cache import ActionCache
from everyway.explorer.renaming import rename_nodes
from everyway.language.semantics.behaviour import NeedsCell
from everyway.language.shared import Act

from .orbits import Names, find_orbit_by_swaps
from .symmetry import Symmetry

ARGUMENTS = -1
"""The pseudo-cell that holds the arguments of a call."""
Pairs = tuple[int, ...]
"""The sorted numbers of some pairs of a cell and a value."""


class _Memo(dict[int, int]):
    def __init__(self, compute: Callable[[int], int]) -> None:
        self._compute = compute

    def __missing__(self, key: int) -> int:
        value = self[key] = self._compute(key)
        return value


class ActionOrbits:
    """The calls of actions that have been checked.

    Args:
        symmetry: a group without a budget of calls.
        cache: runs the actions, and interns values.
    """

    def __init__(self, symmetry: Symmetry, cache: ActionCache) -> None:
        self.symmetry, self._cache = symmetry, cache
        self._swaps = [symmetry.swap(column) for column in symmetry.swappable_columns()]
        self._pairs: list[tuple[int, Any]] = []
        self._numbers: dict[tuple[int, int], int] = {}
        """The number of each pair, by its cell and the ``id()`` of its interned value."""
        self._images = {
            id(names): _Memo(partial(self._rename_pair, names)).__getitem__ for names in self._swaps
        }
        self._checked: set[tuple[str, Pairs]] = set()

    def check(self, act: Act, values: Mapping[int, Any]) -> NeedsCell | None:
        """Check a call that is complete with the given values of cells.

        Returns a cell that must be looked up first because a permuted call reads it; otherwise None. Raises
        ``NotSymmetricError`` if the check fails.
        """
        first = self._encode([(ARGUMENTS, act.arguments), *values.items()])
        if (act.name, first) in self._checked:
            return None
        orbit = find_orbit_by_swaps(first, self._swaps, self._rename, tuple)
        results = {key: self._outcomes(act.name, call) for key, call in orbit.members.items()}
        if (needs := self.symmetry.compare_acts(act.name, orbit, results, self._summary)) is None:
            self._checked.update([(act.name, call) for call in orbit.members.values()])
        return needs

    def _outcomes(self, name: str, call: Pairs) -> list[Pairs] | NeedsCell:
        values = dict(map(self._pairs.__getitem__, call))
        steps = self._cache.run(name, values.pop(ARGUMENTS), values)
        return (
            steps if isinstance(steps, NeedsCell) else [self._encode(writes.items()) for _, writes in steps]
        )

    def _summary(self, outcomes: list[Pairs], names: Names) -> tuple[Pairs, ...]:
        """Return a comparable form of permuted outcomes. It ignores their order, which may depend on names."""
        if not outcomes:
            return ()
        return tuple(sorted([self._rename(one, names) for one in outcomes] if names else outcomes))

    def _encode(self, pairs: Iterable[tuple[int, Any]]) -> Pairs:
        known = self._numbers.get
        return tuple(sorted([known((cell, id(value))) or self._number(cell, value) for cell, value in pairs]))

    def _number(self, cell: int, value: Any) -> int:
        value = self._cache.values.of(value)
        number = self._numbers.setdefault((cell, id(value)), len(self._pairs))
        if number == len(self._pairs):
            self._pairs.append((cell, value))
        return number

    def _rename(self, pairs: Pairs, names: Names) -> Pairs:
        return tuple(sorted(map(self._images[id(names)], pairs)))

    def _rename_pair(self, names: Names, number: int) -> int:
        cell, value = self._pairs[number]
        image = cell if cell == ARGUMENTS else self.symmetry.renamed_cell(cell, names)
        return self._number(image, rename_nodes(value, names))
