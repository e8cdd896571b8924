"""Compares a translation with the reference semantics on random runs of small instances, before any proof counts.

Each initial state must satisfy the initial condition, each state the facts, and each step must be an action. Where a
goal holds, so must its promise.
"""

from __future__ import annotations

import itertools
import operator
import random
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from everyway.invariants import Property, PropertyKind
from everyway.language import Action, ModelError, System, World

from .trusted import terms
from .trusted.promises import NETWORK
from .trusted.state import Cell
from .trusted.terms import BOOL, INT, Term
from .trusted.translation import GHOST, Translation
from .trusted.values import Shape, numbers_in

Values = Mapping[Term, Any]
Tables = dict[str, Any]
"""For each symbol, the set of tuples of a relation or the dict of a function."""
_RUN_LENGTH = 30


class Mismatch(Exception):
    """The translation differs from the reference semantics."""


class Structure:
    """Values for the symbols, on which terms can be evaluated."""

    def __init__(self, tables: Tables, domains: Mapping[str, Sequence[Any]]) -> None:
        self.tables, self.domains = tables, domains

    def value(self, term: Term, values: Values) -> Any:
        """Return the value of a term."""
        match term.op:
            case "const" | "var":
                return term.name if term.op == "const" else values[term]
            case "and" | "or":
                return (all if term.op == "and" else any)(self.value(one, values) for one in term.args)
            case "exists" | "count":
                outer = {one: values[one] for one in term.free}
                found = self.solutions(term.args[:-1], term.args[-1:], outer)
                return (
                    any(True for _ in found)
                    if term.op == "exists"
                    else len({one[term.args[0]] for one in found})
                )
        parts = [self.value(one, values) for one in term.args]
        match term.op:
            case "app":
                table = self.tables[term.name]
                return (
                    tuple(parts) in table
                    if term.sort == BOOL
                    else table.get(tuple(parts), self.domains[term.sort][0])
                )
            case "sum":
                return sum(map(operator.mul, term.name, (1, *parts)))
            case "ite":
                return parts[1] if parts[0] else parts[2]
            case "not" | "div":
                return not parts[0] if term.op == "not" else parts[0] // term.name
        return (operator.eq if term.op == "eq" else operator.lt)(*parts)

    def solutions(
        self, variables: Sequence[Term], formulas: Iterable[Term], values: Values
    ) -> Iterator[Values]:
        """Yield the values of some variables that satisfy all formulas, perhaps repeatedly."""
        parts = [part for one in formulas for part in terms.operands(one, "and")]
        waiting = [one for one in parts if any(v not in values for v in one.free)]
        if not all(self.value(one, values) for one in parts if one not in waiting):
            return
        missing = [one for one in variables if one not in values]
        if not missing:
            yield values
            return
        for part in waiting:
            if part.op == "app" and (own := {k: a for k, a in enumerate(part.args) if a in missing}):
                for row in dict.fromkeys(tuple(row[k] for k in own) for row in self.tables[part.name]):
                    yield from self.solutions(
                        missing, waiting, {**values, **dict(zip(own.values(), row, strict=True))}
                    )
                return
        for part in waiting:
            if part.op == "eq" and len(unset := [v for v in part.free if v not in values]) == 1:
                for one, term in terms.solve(unset, part)[2].items():
                    yield from self.solutions(missing, waiting, {**values, one: self.value(term, values)})
                    return
        for part in (one for one in waiting if one.op == "or"):
            for case in part.args:
                yield from self.solutions(
                    missing, [case, *(one for one in waiting if one is not part)], values
                )
            return
        for one in self.domains[missing[0].sort]:
            yield from self.solutions(missing, waiting, {**values, missing[0]: one})


class Audit:
    """The comparison for one instance."""

    def __init__(self, translation: Translation, promises: Sequence[Property], system: System) -> None:
        self._translation, self._promises, self._system = translation, promises, system
        self._abstract, self._numbers = translation.system, {-1, 0}
        self._fixed: Tables = {
            one.term.name: {(): getattr(system.protocol, name)} for name, one in translation.ranges.items()
        }
        self._nodes: dict[str, list[str]] = {}
        for sort, family in translation.families.items():
            numbers = {
                name: found[0]
                for name, node in system.start.items()
                if type(node) is translation.classes[sort] and (found := numbers_in(family.parts, name))
            }
            self._nodes[sort] = names = list(numbers)
            self._fixed[f"index:{sort}"] = {
                (name,): number - family.first for name, number in numbers.items()
            }
            self._fixed[f"rank:{sort}"] = {(name,): k for k, name in enumerate(sorted(names))}
            self._fixed[f"place:{sort}"] = {(name,): k for k, name in enumerate(names)}
        if sorted(itertools.chain(translation.singles, *self._nodes.values())) != sorted(system.start):
            raise Mismatch(f"the nodes of {system.protocol} differ")
        self._numbers |= {number for table in self._fixed.values() for number in table.values()}
        self._cells = list(
            dict.fromkeys(one.cell for one in self._abstract.symbols.values() if one.cell.owner != GHOST)
        )

    def run(self, steps: int) -> None:
        """Compare some steps. Raises ``Mismatch`` at the first difference."""
        chance, starts = random.Random(0), list(self._system.initial())
        for turn in range(max(steps // _RUN_LENGTH, 1)):
            self._fixed["start"], world = {(): turn % len(starts)}, starts[turn % len(starts)]
            before = self._encode(world)
            if not all(before.value(one, {}) for one in self._abstract.initial):
                raise Mismatch(f"the initial state of {self._system.protocol} differs")
            for _ in range(_RUN_LENGTH):
                try:
                    options = list(self._system.steps(world))
                except ModelError:  # a handler raises, which ends the run
                    break
                if not options:
                    break
                weights = [0.1 if action.is_fault or after == world else 1 for action, after in options]
                action, after = chance.choices(options, weights)[0]
                following = self._encode(after)
                self._compare(before, world, action, after)
                world, before = after, following

    def _compare(self, before: Structure, world: World, action: Action, after: World) -> None:
        if not all(before.value(one, {}) for one in self._abstract.facts):
            raise Mismatch(f"a fact of the translation is false in the state {world}")
        is_watched = []
        for promise, goal in zip(self._promises, self._abstract.goals, strict=True):
            arguments = (world, action, after) if promise.kind is PropertyKind.EVERY_STEP else (world,)
            if promise.is_premise_met(*arguments) and promise.judge(*arguments) is not None:
                if len(arguments) == 1 and before.value(goal, {}):
                    raise Mismatch(
                        f"'{promise.name}' is broken, but not its translation, in the state {world}"
                    )
                is_watched += [goal] * (len(arguments) > 1)
        own = type(world[action.node]).__name__ if action.node else ""
        prefixes = ("network", f"{own}.ignore", f"{own}.{action.handler}")
        names = {one.name for one in self._abstract.actions if one.name.startswith(prefixes)}
        before = Structure(before.tables, self._domains())
        reached: Iterable[Structure] = self._successors([before], names)
        if action.crashed:
            reached = self._successors(reached, {f"{own}.crash"})
        if not any(
            self._represents(one, after) and not any(one.value(goal, {}) for goal in is_watched)
            for one in reached
        ):
            raise Mismatch(f"the step '{action}' is missing in the state {world}")

    def _successors(self, states: Iterable[Structure], names: set[str]) -> Iterator[Structure]:
        """Yield the states themselves, and their successors by the actions with these names."""
        for state in states:
            yield state
            for action in (one for one in self._abstract.actions if one.name in names):
                for values in state.solutions(action.variables, [action.guard], {}):
                    tables = dict(state.tables)
                    for name, body in action.updates.items():
                        own = self._abstract.symbols[name].parameters
                        if body.sort == BOOL:
                            tables[name] = {
                                tuple(one[v] for v in own) for one in state.solutions(own, [body], values)
                            }
                        else:
                            rows = itertools.product(*(state.domains[v.sort] for v in own))
                            tables[name] = {
                                at: state.value(body, {**values, **dict(zip(own, at, strict=True))})
                                for at in rows
                            }
                    yield Structure(tables, state.domains)

    def _domains(self) -> dict[str, Sequence[Any]]:
        small = range(min(max(self._numbers), 8) + 2)
        return {**self._nodes, INT: sorted({*self._numbers, *small}, key=abs)}

    def _holes(self, shape: Shape, value: Any) -> tuple[Any, ...] | None:
        """Return the values in the holes of a shape that give a value, or None if none do."""
        match shape.kind:
            case "any":
                return ()
            case "atom":
                return () if (type(value), value) == shape.detail else None
            case "hole":
                self._numbers |= {value} if type(value) is int else set()
                return (
                    (value,)
                    if (type(value) is int if shape.detail == INT else value in self._nodes[shape.detail])
                    else None
                )
            case "text":
                parts = numbers_in(shape.detail, value) if isinstance(value, str) else None
            case "tuple":
                parts = list(value) if type(value) is tuple and len(value) == len(shape.parts) else None
            case _:
                parts = (
                    [getattr(value, name) for name in shape.names] if type(value) is shape.detail else None
                )
        found = [None] if parts is None else list(map(self._holes, shape.parts, parts))
        return None if None in found else tuple(hole for one in found for hole in one or ())

    def _contents(self, cell: Cell, world: World) -> Iterator[tuple[tuple[str, ...], list[Any]]]:
        """Yield each owner of a cell, with the members of its collection or its single value."""
        if cell.owner == NETWORK:
            found = [(one.sender, one.to, one.message) for one in world.in_flight()]
            if cell.name == "many":
                reliable = {node.id for node in world if type(node).can_fail is False}
                may_repeat = self._translation.coverage.may_repeat
                found = [one for one in found if found.count(one) > 1]
                found = [one for one in found if not may_repeat(reliable.isdisjoint(one[:2]))]
            yield (), found
            return
        for name in self._nodes.get(cell.owner, [cell.owner]):
            owner = (
                world[name]
                if name in self._system.start
                else world.observer(name.removeprefix("<observer ")[:-1])
            )
            value: Any = world.is_up(name) if cell.name == "<up>" else getattr(owner, cell.name)
            members = (
                [value]
                if cell.kind is None
                else enumerate(value)
                if cell.kind is tuple
                else getattr(value, "entries", value)
            )
            yield (name,) * len(cell.own), list(members)

    def _representations(self, cell: Cell, value: Any) -> list[tuple[Shape, tuple[Any, ...]]]:
        found = [(shape, holes) for shape in cell.shapes if (holes := self._holes(shape, value)) is not None]
        if not found:
            raise Mismatch(f"the value {value!r} of {cell.owner}.{cell.name} was not foreseen")
        return sorted(found, key=lambda one: "'text'" in repr(one[0]))

    def _entries(
        self, cell: Cell, me: tuple[str, ...], shape: Shape, holes: tuple[Any, ...]
    ) -> list[tuple[str, Any, Any]]:
        """Return the symbol, arguments and value of each table entry that represents a member or a single value."""
        symbol = self._translation.symbol
        found: list[tuple[str, Any, Any]]
        if cell.kind:
            found = [(symbol(cell, shape).name, (*me, *holes), True)]
        else:
            found = [(symbol(cell, shape, k).name, me, hole) for k, hole in enumerate(holes)]
            found.append((symbol(cell).name, me, cell.shapes.index(shape)))
        return [one for one in found if one[0] in self._abstract.symbols]

    def _encode(self, world: World) -> Structure:
        symbols = self._abstract.symbols
        tables: Tables = {name: set() if one.result == BOOL else {} for name, one in symbols.items()}
        for cell in self._cells:
            for me, members in self._contents(cell, world):
                if cell.kind is tuple and self._translation.symbol(cell).name in symbols:
                    tables[self._translation.symbol(cell).name][me] = len(members)
                for member in members:
                    for name, at, value in self._entries(cell, me, *self._representations(cell, member)[0]):
                        tables[name].update({at: value})
        return Structure(tables | self._fixed, self._domains())

    def _represents(self, state: Structure, world: World) -> bool:
        """Return whether a state has the nodes and observers of a world, and at least its messages."""

        def has(name: str, at: Any, value: Any) -> bool:
            return bool(at in state.tables[name] and (value is True or state.tables[name][at] == value))

        for cell in self._cells:
            allowed = set()
            for me, members in self._contents(cell, world):
                length = self._translation.symbol(cell).name
                if cell.kind is tuple and length in state.tables and not has(length, me, len(members)):
                    return False
                for member in members:
                    ways = [self._entries(cell, me, *one) for one in self._representations(cell, member)]
                    allowed |= {entry[:2] for way in ways for entry in way}
                    if not any(all(itertools.starmap(has, way)) for way in ways):
                        return False
            relations = [
                name
                for name, one in self._abstract.symbols.items()
                if one.cell is cell and one.result == BOOL
            ]
            if cell.owner != NETWORK and any(
                (name, at) not in allowed for name in relations for at in state.tables[name]
            ):
                return False
        return True
