"""The shape of a state: how the nodes compare in each field that they have in common.

A higher term alone is no new shape, so a model has finitely many and the search needs no bound. Node names do not
count either.
"""

import random
from collections.abc import Hashable, Mapping, Sequence, Set
from enum import IntEnum, auto
from functools import lru_cache
from itertools import permutations
from typing import Any, cast

import attrs
from attrs import define

from everyway.explorer.verdict import Path, Visit
from everyway.language.node import Node, survives
from everyway.language.world import World

CANDIDATES = 8
"""The run to continue is that to the rarest of this many random shapes."""
ARRIVAL_WEIGHT = 0.25
"""Reaching a shape counts as this fraction of a continuation from it."""
MAX_CACHED_NODES = 1 << 12


class Relation(IntEnum):
    """How the value of one node compares with that of another."""

    BOTH_EMPTY = auto()
    EQUAL = auto()
    BEHIND = auto()
    AHEAD = auto()
    DIVERGED = auto()
    DIVERGED_SHORTER = auto()
    DIVERGED_LONGER = auto()


def compare(one: Any, other: Any) -> Relation:
    """Compare two numbers, two tuples by prefix, or two sets by inclusion."""
    if one == other:
        return Relation.EQUAL if one else Relation.BOTH_EMPTY
    if one is None or other is None:
        return Relation.BEHIND if one is None else Relation.AHEAD
    if isinstance(one, int) and isinstance(other, int):
        return Relation.BEHIND if one < other else Relation.AHEAD
    if isinstance(one, tuple) and isinstance(other, tuple):
        is_contained = one[: len(other)] == other[: len(one)]
    elif isinstance(one, Set) and isinstance(other, Set):
        is_contained = one <= other or other <= one
    else:
        return Relation.DIVERGED
    if len(one) == len(other):
        return Relation.DIVERGED
    if is_contained:
        return Relation.BEHIND if len(one) < len(other) else Relation.AHEAD
    return Relation.DIVERGED_SHORTER if len(one) < len(other) else Relation.DIVERGED_LONGER


def _comparable_fields(node: Node) -> dict[str, Any]:
    """Return the fields of a node in the forms that ``compare`` takes; None for one that has no order."""
    return {
        field.name: _comparable(getattr(node, field.name), is_volatile=survives(field) is False)
        for field in attrs.fields(type(node))
    }


def _comparable(value: Any, *, is_volatile: bool) -> Any:
    if isinstance(value, int | tuple):
        return value
    if is_volatile:
        return None  # a volatile set or map mostly counts replies, and would multiply the shapes
    if isinstance(value, Mapping):
        return frozenset(value.items())
    if attrs.has(type(value)):
        return attrs.astuple(value, recurse=False)
    return value if isinstance(value, Set) else None


@define
class _SavedRun:
    path: Path
    uses: float = 0.0


class ShapeArchive:
    """The shortest known run to each shape, and how often the search has been there."""

    def __init__(self) -> None:
        self._by_shape: dict[Hashable, _SavedRun] = {}
        self._runs: list[_SavedRun] = []
        self._fields_of = lru_cache(MAX_CACHED_NODES)(_comparable_fields)

    def __len__(self) -> int:
        return len(self._runs)

    def shape_of(self, world: World) -> Hashable:
        """Return the shape of a state."""
        pairs = [
            tuple(compare(value, other[name]) for name, value in one.items() if name in other)
            for one, other in permutations(map(self._fields_of, world.states), 2)
        ]
        return tuple(sorted(pairs))

    def add(self, path: Sequence[Visit]) -> None:
        """Record that a run has reached the shape of its last state."""
        shape = self.shape_of(cast(World, path[-1].state))
        saved = self._by_shape.get(shape)
        if saved is None:
            saved = self._by_shape[shape] = _SavedRun(tuple(path))
            self._runs.append(saved)
        elif len(path) <= len(saved.path):
            saved.path = tuple(path)
        saved.uses += ARRIVAL_WEIGHT

    def take_rare(self, rng: random.Random) -> Path:
        """Return the run to a rare shape, and count it as continued."""
        saved = min(rng.choices(self._runs, k=CANDIDATES), key=lambda candidate: candidate.uses)
        saved.uses += 1
        return saved.path
