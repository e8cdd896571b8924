"""Symmetry for the reduced search: renames the numbers of the tables, and checks that the protocol commutes with that.

The swaps of neighbours in each group generate all permutations. So it suffices that each table entry that the search
has used, and each image of one, commutes with each swap.
"""

import itertools
import math
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from typing import Any

from everyway.explorer.engines.tables.symmetry.permutations import NotSymmetricError
from everyway.explorer.renaming import RenamingCache
from everyway.language.message import NodeId
from everyway.language.world import World
from everyway.support.errors import ModelError
from everyway.support.naming import enumerated
from everyway.support.numbering import Numbering

from .events import Occurrence
from .kernel import NONE
from .tables import SPONTANEOUS, Link, Local, Move, NetworkMove, Tables

MAX_PERMUTATIONS = 120
"""Each state and each handler call is renamed in every way. A larger group is divided, which only merges less."""


def divided(groups: Sequence[Sequence[NodeId]]) -> list[list[NodeId]]:
    """Return groups within the given ones that have at most ``MAX_PERMUTATIONS`` permutations together."""
    parts: list[list[NodeId]] = []
    allowed = MAX_PERMUTATIONS
    for group in sorted(groups, key=len, reverse=True):
        size = max(size for size in range(1, len(group) + 1) if math.factorial(size) <= allowed)
        allowed //= math.factorial(size)
        if size > 1:
            parts.append(list(group[:size]))
    return parts


class Symmetry:
    """The permutations within some groups of nodes, applied to the tables of a system."""

    def __init__(self, tables: Tables, groups: Sequence[Sequence[NodeId]]) -> None:
        self._tables, self.groups = tables, groups
        self._names, self._position = tables.system.roster.names, tables.system.roster.position
        self._swaps = [
            {left: right, right: left} for group in groups for left, right in itertools.pairwise(group)
        ]
        self._renaming = RenamingCache()
        self._locals: list[dict[int, int]] = [{} for _ in self._swaps]
        self._messages: list[dict[int, int]] = [{SPONTANEOUS: SPONTANEOUS} for _ in self._swaps]
        self._memories: list[dict[int, int]] = [{} for _ in self._swaps]
        self._loud_images: list[dict[int, set[int]]] = [{} for _ in self._swaps]
        """For each loud event, the events of the corresponding moves after a swap."""
        self._checked: dict[int, int] = {}
        """For each table, by its ``id()``, how many of its entries have been checked."""
        self.permutations: list[Mapping[NodeId, NodeId]] = []
        """Each maps old names to new ones."""
        self.encoded: list[int] = []
        """The permutations as the kernel reads them."""
        self._list_permutations()

    def _list_permutations(self) -> None:
        found = Numbering[tuple[NodeId, ...]]()
        self._add_permutation(found, self._names, 0, 0)
        for earlier, names in enumerate(found.values):
            for number, swap in enumerate(self._swaps):
                self._add_permutation(found, tuple(swap.get(name, name) for name in names), earlier, number)

    def _add_permutation(
        self, found: Numbering[tuple[NodeId, ...]], names: tuple[NodeId, ...], earlier: int, swap: int
    ) -> None:
        if found.number(names) == len(self.permutations):
            self.permutations.append(dict(zip(self._names, names, strict=True)))
            self.encoded += [earlier, swap, *map(names.index, self._names)]

    @property
    def description(self) -> str:
        """The groups as text."""
        return "; ".join(enumerated(list(group)) for group in self.groups)

    def alike(self, position: int) -> list[int]:
        """Return the positions to which permutations move a node."""
        group = next((group for group in self.groups if self._names[position] in group), None)
        return [position] if group is None else [self._position[name] for name in group]

    # Renaming.

    def swap_local(self, local: int, swap: int) -> int:
        """Return a local after a swap."""
        known = self._locals[swap]
        if local not in known:
            state, is_up, initial = self._tables.locals.values[local]
            under, names = self._renaming.under, self._swaps[swap]
            image = self._tables.locals.number(Local(under(names, state), is_up, under(names, initial)))
            known[local], known[image] = image, local
        return known[local]

    def swap_message(self, message: int, swap: int) -> int:
        """Return a message after a swap."""
        known, envelopes = self._messages[swap], self._tables.envelopes
        if message not in known:
            image = envelopes.number(self._renaming.under(self._swaps[swap], envelopes.values[message]))
            known[message], known[image] = image, message
        return known[message]

    def swap_memory(self, memory: int, swap: int) -> int:
        """Return a memory after a swap."""
        known, memories = self._memories[swap], self._tables.events.memories
        if memory not in known:
            image = memories.number(self._renaming.under(self._swaps[swap], memories.values[memory]))
            known[memory], known[image] = image, memory
        return known[memory]

    def _swap_position(self, position: int, swap: int) -> int:
        if position == NONE:
            return NONE
        name = self._names[position]
        return self._position[self._swaps[swap].get(name, name)]

    # The check. A summary is a comparable form of a value, after a swap if one is given.

    def check_starts(self) -> None:
        """Raise ``NotSymmetricError`` unless each swap maps the initial states to initial states."""
        starts = {self._start_summary(world, None) for world in self._tables.starts}
        for swap, names in enumerate(self._swaps):
            if any(self._start_summary(world, swap) not in starts for world in self._tables.starts):
                raise NotSymmetricError(
                    f"the initial states change when {enumerated(list(names))} swap names"
                )

    def _start_summary(self, world: World, swap: int | None) -> Hashable:
        tables = self._tables
        memory, locals_ = tables.events.memories.number(world.memory), tables.locals_of(world)
        if swap is not None:
            memory = self.swap_memory(memory, swap)
            locals_ = [self.swap_local(local, swap) for local in locals_]
        in_flight = self._sent_summary([*map(tables.envelopes.number, world.in_flight())], swap)
        return memory, frozenset(locals_), in_flight

    def check_tables(self, poll: Callable[[], object]) -> None:
        """Raise ``NotSymmetricError`` unless the entries that were used so far commute with all permutations.

        ``poll`` is called between entries, and may raise an exception to stop the check.
        """
        tables = self._tables
        checks: list[tuple[Mapping[Any, object], Callable[[Any, int], str]]] = [
            (tables.known_moves, self._check_moves),
            (tables.known_ignores, self._check_ignores),
            (tables.known_traits, self._check_traits),
            (tables.events.observed, self._check_observation),
        ]
        while self._swaps and any(len(table) > self._checked.get(id(table), 0) for table, _ in checks):
            for table, check in checks:
                for key in self._unchecked(table):
                    poll()
                    for swap, names in enumerate(self._swaps):
                        try:
                            culprit = check(key, swap)
                        except ModelError as error:  # the call without the swap raised none
                            if error.code == "assignment":
                                raise
                            culprit = "the model"
                        if culprit:
                            raise NotSymmetricError(
                                f"{culprit} acts differently when {enumerated(list(names))} swap names"
                            )

    def _unchecked[K: Hashable](self, table: Mapping[K, object]) -> Iterator[K]:
        """Yield the new keys of a table, including the images that checking them adds."""
        while keys := list(itertools.islice(table, self._checked.get(id(table), 0), None)):
            self._checked[id(table)] = len(table)
            yield from keys

    # Each of these returns who breaks the symmetry; "" if nobody does.

    def _check_moves(self, key: tuple[int, int], swap: int) -> str:
        local, message = key
        moves = self._tables.known_moves[key]
        images = self._tables.moves(self.swap_local(local, swap), self.swap_message(message, swap))
        unmatched = [(self._move_summary(image, None), image) for image in images]
        for move in moves:
            summary = self._move_summary(move, swap)
            place = next((at for at, (other, _) in enumerate(unmatched) if other == summary), None)
            if place is None:
                return self._node_of(local)
            self._pair_events(move.event, unmatched.pop(place)[1].event, swap)
        return self._node_of(local) if unmatched else ""

    def _check_ignores(self, key: tuple[int, int], swap: int) -> str:
        local, message = key
        if not self._tables.known_ignores[key]:  # keeping a message is always safe
            return ""
        is_ignored = self._tables.ignores(self.swap_local(local, swap), self.swap_message(message, swap))
        return "" if is_ignored else self._node_of(local)

    def _check_traits(self, message: int, swap: int) -> str:
        traits, image = self._tables.traits(message), self._tables.traits(self.swap_message(message, swap))
        if (traits.link, traits.is_removable) != (image.link, image.is_removable):
            return "the network"
        pairs = (traits.loss, image.loss), (traits.duplicate, image.duplicate), (traits.drop, image.drop)
        for move, other in pairs:
            if self._network_summary(move, swap) != self._network_summary(other, None):
                return "the network"
            self._pair_events(move.event, other.event, swap)
        return ""

    def _check_observation(self, key: tuple[int, int], swap: int) -> str:
        """Other events than loud ones only add values, and their summaries have been compared."""
        memory, event = key
        events = self._tables.events
        for image in self._loud_images[swap].get(event, ()):
            after = events.observe(self.swap_memory(memory, swap), image)
            if after != self.swap_memory(events.observed[key], swap):
                return "an observer"
        return ""

    def _pair_events(self, event: int, image: int, swap: int) -> None:
        events = self._tables.events
        if not events.is_loud(event):
            return
        images = self._loud_images[swap].setdefault(event, set())
        if images and image not in images:  # the observations so far were compared with other images only
            self._checked[id(events.observed)] = 0
        images.add(image)

    def _node_of(self, local: int) -> NodeId:
        return self._tables.locals.values[local].state.id

    def _move_summary(self, move: Move, swap: int | None) -> Hashable:
        after, guard_node = move.after, move.guard_node
        if swap is not None:
            after, guard_node = self.swap_local(after, swap), self._swap_position(guard_node, swap)
        effects = self._event_summary(move.event, swap), self._sent_summary(move.sent, swap)
        return after, move.cost, move.flags, guard_node, move.guard_is_up, move.action.handler, effects

    def _network_summary(self, move: NetworkMove, swap: int | None) -> Hashable:
        return move.cost, move.flags, self._event_summary(move.event, swap)

    def _event_summary(self, event: int, swap: int | None) -> Hashable:
        if not event:
            return None
        summary: list[Hashable] = []
        for effect in self._tables.events.effects.values[event]:
            if isinstance(effect, Occurrence):
                summary.append(Occurrence)
            else:
                summary.append(effect if swap is None else self._renaming.under(self._swaps[swap], effect))
        return tuple(summary)

    def _sent_summary(self, sent: Sequence[int], swap: int | None) -> Hashable:
        """The order of messages counts only within a queue."""
        if swap is not None:
            sent = [self.swap_message(message, swap) for message in sent]
        return tuple(sorted(sent, key=self._rank) if len(sent) > 1 else sent)

    def _rank(self, message: int) -> tuple[int, int]:
        traits = self._tables.traits(message)
        is_ordered = traits.link in (Link.QUEUE, Link.CONNECTION)
        return (traits.to, traits.sender) if is_ordered else (NONE, message)
