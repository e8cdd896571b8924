"""Permutations of interchangeable nodes, and their effect on worlds, actions, parts and reads."""

import itertools
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, NoReturn

from attrs import evolve

from everyway.explorer.engines.tables.parts import NodeValue, ProtocolParts
from everyway.explorer.renaming import RenamingCache, rename_nodes
from everyway.language.action import Action
from everyway.language.message import Envelope
from everyway.language.network import Mailbox
from everyway.language.observer import Event
from everyway.language.reads import Parts, Read
from everyway.language.shared import Act, Shared, State
from everyway.language.world import World
from everyway.support.naming import enumerated


class NotSymmetricError(Exception):
    """The declared symmetry does not hold: the model or a property distinguishes interchangeable nodes.

    The tables of the search are then unusable. The code that created them starts again without symmetry.
    """


class Permutations:
    """The symmetry group of one system. A permutation is a mapping from old names to new names.

    Args:
        tables: the parts of the system.
        groups: the sets of interchangeable nodes, by position.
    """

    def __init__(self, tables: ProtocolParts, groups: Sequence[Sequence[int]]) -> None:
        self.tables = tables
        self.groups = [list(group) for group in groups]
        self.columns = [i for group in self.groups for i in group]
        """The positions of the interchangeable nodes, group by group. A *column* is an index into this list."""
        self.group_of = [number for number, group in enumerate(self.groups) for _ in group]
        names = tables.names
        self.description = "; ".join(enumerated([names[i] for i in group]) for group in self.groups)
        self.aliases = self._new_aliases()
        self._pairs = {
            column: {names[one]: names[other], names[other]: names[one]}
            for column, (one, other) in enumerate(itertools.pairwise(self.columns))
        }
        self._asymmetry = ""

    def refute(self, reason: str) -> NoReturn:
        """Record that the symmetry does not hold, and raise ``NotSymmetricError``.

        The failed test may never run again, because its results are cached. With this record, ``raise_if_refuted``
        prevents a verdict even if the error is caught.
        """
        self._asymmetry = reason
        raise NotSymmetricError(reason)

    def raise_if_refuted(self) -> None:
        """Raise ``NotSymmetricError`` if any test of the symmetry has failed."""
        if self._asymmetry:
            raise NotSymmetricError(self._asymmetry)

    def _new_aliases(self) -> RenamingCache:
        # For protocols, ``System`` has already rejected equal values that are distinguishable.
        return RenamingCache(is_exact=isinstance(self.tables.system, Shared))

    def swap(self, column: int) -> dict[str, str]:
        """Return the permutation that swaps the node of a column with the next one."""
        return self._pairs[column]

    def swappable_columns(self) -> Iterator[int]:
        """Yield the columns whose node is interchangeable with the next one."""
        for column in range(len(self.columns) - 1):
            if self.group_of[column] == self.group_of[column + 1]:
                yield column

    def permutations(self) -> Iterator[dict[str, str]]:
        """Yield all permutations in lexicographic order, each without the names that it leaves unchanged."""
        names = self.tables.names
        for orders in itertools.product(*map(itertools.permutations, self.groups)):
            pairs = zip(self.columns, itertools.chain(*orders), strict=True)
            yield {names[i]: names[j] for i, j in pairs if i != j}

    def compose(self, before: Mapping[str, str], names: Mapping[str, str]) -> dict[str, str]:
        """Return the permutation ``before``, followed by ``names``, without the names that it leaves unchanged."""
        moved = {name: before.get(name, name) for name in map(self.tables.names.__getitem__, self.columns)}
        return {old: new for old, now in moved.items() if (new := names.get(now, now)) != old}

    def swapped_node(self, i: int, column: int) -> int:
        """Return the position of node i after the swap of a column."""
        one, other = self.columns[column : column + 2]
        return other if i == one else one if i == other else i

    def swapped_part(self, part: int, column: int) -> int:
        """Return the part that receives a part's value in the swap of a column. This may add a channel."""
        tables = self.tables
        if part < len(tables.nodes):
            return self.swapped_node(part, column)
        if part in tables.cells:
            return tables.cells[self.renamed_cell(tables.cells.index(part), self.swap(column))]
        for (sender, to), channel in tables.channels.items():
            if channel == part:
                return tables.channel(self.swapped_node(sender, column), self.swapped_node(to, column))
        return part

    def swapped_value(self, part: int, column: int, value: Any) -> Any:
        """Return a part's value after the swap of a column."""
        tables, names, of = self.tables, self.swap(column), self.aliases.of
        # Nodes and observers are interned, because the checks of handlers and observers rename them too.
        if part < len(tables.nodes):
            return NodeValue(of(value.state, names), value.is_up, of(value.initial, names))
        if part in tables.observers:
            return of(value, names, tables.system.roster.observers[tables.observers.index(part)])
        if part == tables.partition:
            return self.renamed_side(value, names)
        return self.aliases.under(names, value)

    def renamed_cell(self, place: int, names: Mapping[str, str]) -> int:
        """Return the cell that a cell of a variable becomes under a permutation; its key may contain names.

        Raises ``NotSymmetricError`` if there is no such cell.
        """
        layout = self.tables.layout
        variable, key = layout.cells[place]
        cells, after = layout.places[variable], rename_nodes(key, names)
        if isinstance(cells, int):
            return cells
        if after not in cells:
            self.refute(f"the variable {variable} has a value for {key}, but none for {after}")
        return cells[after]

    def event_in_order(self, event: Event) -> Event:
        """Like ``in_order``, for the action of an event."""
        action = self.in_order(event.action)
        return event if action is event.action else evolve(event, action=action)

    def in_order(self, action: Action) -> Action:
        """Sort a renamed action's broadcasts, writes and partition sides as the model would have produced them."""
        if isinstance(action, Act) or not (action.sent or action.unsent or action.sides or action.writes):
            return action
        position, place_of = (
            self.tables.system.roster.position,
            self.tables.layout.place_of,
        )
        sides = [tuple(sorted(side, key=position.__getitem__)) for side in action.sides]
        sides.sort(key=lambda side: [position[name] for name in side])
        writes = tuple(sorted(action.writes, key=place_of))
        in_order = self._sorted(action.sent), self._sorted(action.unsent), tuple(sides), writes
        if in_order == (action.sent, action.unsent, action.sides, action.writes):
            return action
        return evolve(action, sent=in_order[0], unsent=in_order[1], sides=in_order[2], writes=writes)

    def _sorted(self, envelopes: Sequence[Envelope]) -> tuple[Envelope, ...]:
        position = self.tables.system.roster.position
        groups = itertools.groupby(envelopes, key=lambda envelope: envelope.message)
        return tuple(
            envelope
            for _, group in groups
            for envelope in sorted(group, key=lambda envelope: position[envelope.to])
        )

    def action_renamed(self, action: Action, names: Mapping[str, str], *, in_order: bool = False) -> Action:
        """Return a renamed action; with ``in_order``, its broadcasts are sorted by the new names."""
        taken: Action = self.aliases.of(action, names)
        return self.in_order(taken) if in_order else taken

    def part_renamed(self, part: int, names: Mapping[str, str]) -> tuple[int, Callable[[Any], Any]]:
        """Return the part whose value a permutation moves into ``part``, and a function that renames such values."""
        tables, position = self.tables, {name: i for i, name in enumerate(self.tables.names)}
        back = {position[new]: position[old] for old, new in names.items()}

        def under(value: Any, owner: str = "") -> Any:
            return self.aliases.of(value, names, owner)

        if part < len(tables.nodes):
            return back.get(part, part), under
        if part == tables.partition:
            return part, partial(self.renamed_side, names=names)
        if part in (tables.cut_links, tables.due):
            return part, under
        if part in tables.observers:
            name = tables.system.roster.observers[tables.observers.index(part)]
            return part, partial(under, owner=name)
        if part in tables.cells:
            place = tables.cells.index(part)
            before = self.renamed_cell(place, {new: old for old, new in names.items()})
            return tables.cells[before], partial(under, owner=self._variable(place))
        for (sender, to), channel in tables.channels.items():
            if channel == part:
                return tables.channel(back.get(sender, sender), back.get(to, to)), under
        return part, lambda value: value

    def alike(self, read: Read) -> list[Read]:
        """Return the orbit of a read."""
        if read.part in ("node", "up", "messages"):
            for group in self.groups:
                if read.position in group:
                    return [read._replace(position=i) for i in group]
        places = [read.position]
        if read.part == "variable":
            for place in places:
                others = {self.renamed_cell(place, self.swap(column)) for column in self.swappable_columns()}
                places += sorted(others.difference(places))
        return [read._replace(position=place) for place in places]

    def _variable(self, place: int) -> str:
        """Return a tag for a cell's variable, which separates its values from equal ones elsewhere, such as 0 and
        False."""
        return f"variable {self.tables.layout.cells[place][0]}"

    def world_renamed(self, world: Any, names: Mapping[str, str]) -> Any:
        """Return a renamed world, or state of shared variables."""
        if isinstance(world, World):
            return self.parts_renamed(Parts.of(world), names).world()
        return State(self.tables.layout, self._cells_renamed(world._cells, names))

    def _cells_renamed(self, cells: Sequence[Any], names: Mapping[str, str]) -> tuple[Any, ...]:
        back = {new: old for old, new in names.items()}
        return tuple(
            [
                self.aliases.of(cells[self.renamed_cell(place, back)], names, self._variable(place))
                for place in range(len(cells))
            ]
        )

    def parts_renamed(self, parts: Any, names: Mapping[str, str]) -> Any:
        """Return the renamed ``Parts`` of a world, or a renamed state of shared variables."""
        if not isinstance(parts, Parts):
            return self.world_renamed(parts, names)
        position, of = parts.roster.position, self.aliases.of
        back = {position[new]: position[old] for old, new in names.items()}
        order = [back.get(i, i) for i in range(len(parts.states))]

        def mailboxes() -> tuple[Mailbox, ...]:
            before = parts.mailboxes()
            return tuple([of(before[i], names) for i in order])

        return parts._replace(
            states=tuple([of(parts.states[i], names) for i in order]),
            up=tuple([parts.up[i] for i in order]),
            mailboxes=mailboxes,
            cut_off=self.renamed_side(parts.cut_off, names),
            cut_links=rename_nodes(parts.cut_links, names),
            due_timeouts=rename_nodes(parts.due_timeouts, names),
            memory=tuple(
                [of(m, names, name) for name, m in zip(parts.roster.observers, parts.memory, strict=True)]
            ),
            cells=self._cells_renamed(parts.cells, names),
        )

    def renamed_side(self, cut_off: frozenset[str] | None, names: Mapping[str, str]) -> frozenset[str] | None:
        """Return a renamed partition, which is always represented by the side without the first node."""
        if cut_off is None:
            return None
        side = frozenset(names.get(name, name) for name in cut_off)
        everyone = self.tables.names
        return frozenset(everyone) - side if everyone[0] in side else side
