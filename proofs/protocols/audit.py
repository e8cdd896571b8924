"""Compares a translation with the reference semantics on random runs of a small instance, before any proof counts.

Each initial state must satisfy the initial condition, each state the facts, and each step must be an action. Where a
goal holds, so must its promise.
"""

from __future__ import annotations

import random
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from everyway.invariants import Property, PropertyKind
from everyway.language import Action, ModelError, System, World

from .structure import Structure
from .trusted.cells import GHOST, NETWORK, UP, Cell
from .trusted.terms import INT
from .trusted.translation import Translation
from .trusted.values import NOTHING, Shape, numbers_in
from .wording import Wording

RUNS, RUN_LENGTH = 4, 30


class Mismatch(Exception):
    """The translation differs from the reference semantics."""


class Audit:
    """The comparison for one instance."""

    def __init__(self, translation: Translation, promises: Sequence[Property], system: System) -> None:
        self._translation, self._promises, self._system = translation, promises, system
        self._abstract, self._wording = translation.system, Wording(translation)
        self._names: dict[str, list[str]] = {}
        self._fixed: dict[str, dict[Any, int]] = {}
        for name, one in translation.ranges.items():
            self._fixed[one.term.name] = {(): getattr(system.protocol, name)}
        for sort, family in translation.families.items():
            own = [name for name, node in system.start.items() if type(node) is translation.classes[sort]]
            own = [name for name in own if numbers_in(family.parts, name)]
            self._names[sort] = names = [str(family.first + k).join(family.parts) for k in range(len(own))]
            self._fixed[f"size:{sort}"] = {(): len(own)}
            for how, order in (("index", names), ("rank", sorted(own)), ("place", own)):
                self._fixed[f"{how}:{sort}"] = {(k,): (*order, x).index(x) for k, x in enumerate(names)}
        if sorted(sum(self._names.values(), translation.singles)) != sorted(system.start):
            raise Mismatch(f"the nodes of {system.protocol} differ")
        self._numbers = {-1, *range(10), *(k for table in self._fixed.values() for k in table.values())}

    def run(self) -> None:
        """Compare some steps. Raises ``Mismatch`` at the first difference."""
        chance, starts = random.Random(0), list(self._system.initial())
        for turn in range(RUNS):
            self._fixed["start"], world = {(): turn % len(starts)}, starts[turn % len(starts)]
            if not all(self._encode(world).value(one, {}) for one in self._abstract.initial):
                raise Mismatch(f"the initial state of {self._system.protocol} differs")
            for _ in range(RUN_LENGTH):
                try:
                    options = list(self._system.steps(world))
                except ModelError:  # a handler raises, which ends the run
                    break
                weights = [0.1 if action.is_fault or after == world else 1 for action, after in options]
                for action, after in chance.choices(options, weights) if options else ():
                    self._compare(world, action, after)
                    world = after

    def _compare(self, world: World, action: Action, after: World) -> None:
        expected, before, broken = self._wording.rows(self._encode(after)).items(), self._encode(world), []
        if not all(before.value(one, {}) for one in self._abstract.facts):
            raise Mismatch(f"a fact of the translation is false in the state {world}")
        for promise, goal in zip(self._promises, self._abstract.goals, strict=True):
            arguments = (world, action, after) if promise.kind is PropertyKind.EVERY_STEP else (world,)
            if promise.is_premise_met(*arguments) and promise.judge(*arguments) is not None:
                if len(arguments) == 1 and before.value(goal, {}):
                    raise Mismatch(f"'{promise.name}' is broken, but not its translation, in {world}")
                broken += [goal] * (len(arguments) > 1)
        own = type(world[action.node]).__name__ if action.node else ""
        names = (f"{own}.ignore", f"{own}.{action.handler}") if own else "network"
        reached = self._successors([before], names)
        reached = self._successors(reached, f"{own}.crash") if action.crashed else reached
        fitting = (one for one in reached if not any(one.value(goal, {}) for goal in broken))
        if not any(expected <= self._wording.rows(one).items() for one in fitting):
            raise Mismatch(f"the step '{action}' is missing in the state {world}")

    def _successors(self, states: Iterable[Structure], names: Any) -> Iterator[Structure]:
        """Yield the states themselves, and their successors by the actions whose names begin like this."""
        for state in states:
            yield state
            for action in (one for one in self._abstract.actions if one.name.startswith(names)):
                for values in state.solutions(action.variables, [action.guard], {}):
                    yield state.after(self._abstract, action, values)

    def _holes(self, shape: Shape, value: Any) -> tuple[int, ...] | None:
        """Return the values in the holes of a shape that give a value, or None if none do."""
        if shape.kind in ("any", "atom"):
            return () if shape.kind == "any" or (type(value), value) == shape.detail else None
        if shape.kind == "hole" and shape.detail != INT:
            return (self._names[shape.detail].index(value),) if value in self._names[shape.detail] else None
        if shape.kind == "hole":
            return (value,) if type(value) is int else None
        if type(value) is not {"text": str, "tuple": tuple}.get(shape.kind, shape.detail):
            return None
        parts = [getattr(value, name) for name in shape.names] if shape.kind == "record" else value
        parts = numbers_in(shape.detail, value) or [] if shape.kind == "text" else parts
        found = list(map(self._holes, shape.parts, parts)) if len(parts) == len(shape.parts) else [None]
        return None if None in found else tuple(hole for one in found for hole in one or ())

    def _split(self, cell: Cell, shapes: list[Shape], value: Any) -> tuple[Shape, tuple[int, ...]]:
        for shape in sorted(shapes, key=lambda one: one.sorts.count(INT)):
            if (holes := self._holes(shape, value)) is not None:
                self._numbers |= set(holes)
                return shape, holes
        raise Mismatch(f"the value {value!r} of {cell.owner}.{cell.name} was not foreseen")

    def _entries(self, cell: Cell, name: str, world: World) -> Iterable[tuple[Any, Any]]:
        """Return the keys and the values of a cell."""
        if cell.owner == NETWORK:
            found = [(one.sender, one.to, one.message) for one in world.in_flight()]
            reliable, coverage = {x.id for x in world if x.can_fail is False}, self._translation.coverage
            counted = [one for one in found if not coverage.may_repeat(reliable.isdisjoint(one[:2]))]
            twice = [one for one in counted if found.count(one) > 1]
            return [(one, ()) for one in (found if cell.name == "once" else twice)]
        if cell.owner == GHOST or cell.name == UP:
            return [((), cell.owner == GHOST or world.is_up(name))]
        owner = world[name] if name in self._system.start else world.observer(name[len("<observer ") : -1])
        value = getattr(owner, cell.name)
        if cell.kind in (None, frozenset):
            return [(one, ()) for one in value] if cell.kind else [((), value)]
        return enumerate(value) if cell.kind is tuple else value.entries

    def _encode(self, world: World) -> Structure:
        tables: Any = defaultdict(dict, self._fixed)
        for cell in self._wording.cells:
            for k, name in enumerate(self._names.get(cell.owner, [cell.owner])):
                me = (k,) * len(cell.own)
                for length, (one, value) in enumerate(self._entries(cell, name, world), 1):
                    key, at = self._split(cell, cell.keys, one)
                    shape, holes = self._split(cell, cell.shapes, value)
                    tables[cell.symbol("length", NOTHING).name][me] = length
                    tables[cell.symbol("member", key).name][me + at] = 1
                    tables[cell.symbol("tag", key).name][me + at] = cell.shapes.index(shape)
                    for j, hole in enumerate(holes):
                        tables[cell.symbol("hole", key, shape, j).name][me + at] = hole
        domains = {sort: range(len(names)) for sort, names in self._names.items()}
        found = {name: tables[name] for name in (*self._abstract.symbols, *self._fixed)}
        return Structure(found, {**domains, INT: sorted(self._numbers, key=abs)})
