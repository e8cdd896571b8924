"""Turns a world of the reference semantics into a state of the translation."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import Any

import attrs

from everyway.language import Action, System, World
from everyway.proofs.protocols.structure import Structure, Table
from everyway.proofs.protocols.trusted.cells import GHOST, NETWORK, UP, Cell, observer_name
from everyway.proofs.protocols.trusted.terms import INT
from everyway.proofs.protocols.trusted.translation.translation import Translation
from everyway.proofs.protocols.trusted.values import Shape, numbers_in

Holes = tuple[int, ...]
"""The values in the holes of a shape. A node is its position in its family."""
_SMALL_NUMBERS = range(-1, 10)


class Mismatch(Exception):
    """The translation differs from the reference semantics."""


class Encoder:
    """Encodes the worlds of one instance. Raises ``Mismatch`` if its nodes are not those of the translation."""

    def __init__(self, translation: Translation, system: System) -> None:
        self._translation = translation
        self._symbols = translation.system.symbols
        self._cells = list(dict.fromkeys(symbol.cell for symbol in self._symbols.values() if symbol.cell))
        self._reliable = {name for name, node in system.start.items() if node.can_fail is False}
        self.names: dict[str, list[str]] = {name: [name] for name in translation.nodes.singles}
        """The nodes of each owner."""
        self._rigid: dict[str, Table] = {}
        for name, values in translation.declarations.ranges.items():
            self._rigid[values.term.name] = {(): getattr(system.protocol, name)}
        for sort in translation.nodes.families:
            self._add_family(sort, system)
        if sorted(name for names in self.names.values() for name in names) != sorted(system.start):
            raise Mismatch(f"the nodes of {system.protocol} differ")

    def _add_family(self, sort: str, system: System) -> None:
        family, cls = self._translation.nodes.families[sort], self._translation.nodes.classes[sort]
        real = [name for name, node in system.start.items() if type(node) is cls]
        real = [name for name in real if numbers_in(family.parts, name)]
        names = [str(family.first + index).join(family.parts) for index in range(len(real))]
        if set(names) != set(real):
            raise Mismatch(f"the {cls.__name__} nodes of {system.protocol} differ")
        self.names[sort] = names
        self._rigid[f"size:{sort}"] = {(): len(names)}
        for numbering, order in (("index", names), ("rank", sorted(names)), ("place", real)):
            self._rigid[f"{numbering}:{sort}"] = {(k,): order.index(name) for k, name in enumerate(names)}

    def encode(self, start: int, *worlds: World) -> list[Structure]:
        """Return worlds as structures with the same domains. ``start`` is the number of the run's initial state."""
        numbers = set(_SMALL_NUMBERS)
        all_tables = [self._tables(world, start) for world in worlds]
        for tables in all_tables:
            for table in tables.values():
                numbers.update(*table.keys(), table.values())
        domains: dict[str, Sequence[int]] = {INT: sorted(numbers, key=abs)}
        domains |= {sort: range(len(self.names[sort])) for sort in self._translation.nodes.families}
        return [Structure(tables, domains) for tables in all_tables]

    def check_foreseen(self, start: World, action: Action, after: World) -> None:
        """Check that a step stays within the translation's vocabulary, also in the part that the goals do not read.

        A field that the translation takes for a constant has no symbol, so no comparison of states would notice it.
        """
        for envelope in action.sent:
            network = self._translation.messages.cells()[0]
            self._split(network, network.keys, (envelope.sender, envelope.to, envelope.message))
        if action.node is None:
            return
        owner = next(owner for owner, names in self.names.items() if action.node in names)
        for name in attrs.fields_dict(type(after[action.node])):
            value = getattr(after[action.node], name)
            if (cell := self._translation.state.cells.get((owner, name))) is not None:
                for key, item in self._entries(cell, action.node, after):
                    self._split(cell, cell.keys, key)
                    self._split(cell, cell.shapes, item)
            elif (owner, name) not in self._translation.state.forgotten and value != getattr(
                start[action.node], name
            ):
                raise Mismatch(f"the value {value!r} of {owner}.{name} was not foreseen")

    def _tables(self, world: World, start: int) -> dict[str, Table]:
        tables: dict[str, Table] = defaultdict(dict, self._rigid | {"start": {(): start}})
        for cell in self._cells:
            if cell.owner == NETWORK:
                for key, holes in self._messages(cell, world):
                    tables[cell.symbol("member", key).name][holes] = 1
                continue
            for index, name in enumerate(self.names.get(cell.owner, [cell.owner])):
                me = (index,) if cell.own else ()
                self._add_field(tables, cell, me, list(self._entries(cell, name, world)))
        return {name: tables[name] for name in (*self._symbols, *self._rigid)}

    def _messages(self, cell: Cell, world: World) -> list[tuple[Shape, Holes]]:
        """Return the messages in flight, or those that are counted and of which there are several."""
        present, counted = [], Counter[tuple[Shape, Holes]]()
        for envelope in world.in_flight():
            message = self._split(cell, cell.keys, (envelope.sender, envelope.to, envelope.message))
            present.append(message)
            if not self._translation.coverage.may_repeat(self._reliable.isdisjoint(envelope.ends)):
                counted[message] += 1
        return present if cell.name == "once" else [message for message in counted if counted[message] > 1]

    def _entries(self, cell: Cell, name: str, world: World) -> Iterable[tuple[Any, Any]]:
        """Return the keys and the values of a field."""
        if cell.owner == GHOST:
            return [((), True)]
        if cell.name == UP:
            return [((), world.is_up(name))]
        owner = world[name] if cell.owner in self.names else world.observer(observer_name(name))
        value = getattr(owner, cell.name)
        if cell.kind is None:
            return [((), value)]
        if type(value) is not cell.kind:
            raise Mismatch(f"the value {value!r} of {cell.owner}.{cell.name} was not foreseen")
        if cell.kind is frozenset:
            return [(member, ()) for member in value]
        return enumerate(value) if cell.kind is tuple else value.entries

    def _add_field(self, tables: dict[str, Table], cell: Cell, me: Holes, entries: list[Any]) -> None:
        tables[cell.symbol("length").name][me] = len(entries)
        for real_key, value in entries:
            key, key_holes = self._split(cell, cell.keys, real_key)
            shape, holes = self._split(cell, cell.shapes, value)
            place = me + key_holes
            tables[cell.symbol("member", key).name][place] = 1
            tables[cell.symbol("tag", key).name][place] = cell.shapes.index(shape)
            for number, hole in enumerate(holes):
                tables[cell.symbol("hole", key, shape, number).name][place] = hole

    def _split(self, cell: Cell, shapes: list[Shape], value: Any) -> tuple[Shape, Holes]:
        """Return the most specific of some shapes that fits a value, and the values in its holes."""
        for shape in sorted(shapes, key=lambda shape: shape.sorts.count(INT)):
            if (holes := self._holes(shape, value)) is not None:
                return shape, holes
        raise Mismatch(f"the value {value!r} of {cell.owner}.{cell.name} was not foreseen")

    def _holes(self, shape: Shape, value: Any) -> Holes | None:
        """Return the values in the holes of a shape that give a value, or None if none do."""
        match shape.kind:
            case "any":
                return ()
            case "atom":
                return () if (type(value), value) == shape.detail else None
            case "hole" if shape.detail == INT:
                return (value,) if type(value) is int else None
            case "hole":
                names = self.names[shape.detail]
                return (names.index(value),) if value in names else None
            case "text" if type(value) is str:
                parts = numbers_in(shape.detail, value) or []
            case "tuple" if type(value) is tuple:
                parts = list(value)
            case "record" if type(value) is shape.detail:
                parts = [getattr(value, name) for name in shape.names]
            case _:
                return None
        if len(parts) != len(shape.parts):
            return None
        found: Holes = ()
        for part_shape, part in zip(shape.parts, parts, strict=True):
            if (holes := self._holes(part_shape, part)) is None:
                return None
            found += holes
        return found
