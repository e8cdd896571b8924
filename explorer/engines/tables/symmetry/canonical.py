"""Canonical rows: one representative for all states that differ only in the names of interchangeable nodes.

Nodes are sorted by a signature. Where sorting leaves ties between nodes that differ, all orders of the tied nodes are
tried in the kernel. If there are too many, the ties are resolved by individualisation and refinement, as in graph
canonisation (McKay & Piperno, "Practical graph isomorphism, II", Journal of Symbolic Computation 60 (2014), section 2).
"""

import itertools
import math
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

import numpy as np

from everyway.explorer.engines.tables import kernel, loops
from everyway.explorer.engines.tables.arrays import NONE, SLICE_SIZE, GrowingArray, distinct, slices
from everyway.explorer.engines.tables.kernel import Numbers, Rows
from everyway.explorer.renaming import CachingSerializer, digest, serialize

from .permutations import Permutations

OWN_SHIFT, OWN_MASK, OTHERS_MASK = 40, (1 << 22) - 1, (1 << 31) - 1
"""A signature is a sum of hashes. The node's own state fills the upper bits, so it decides the order first; all other
parts add to the lower bits."""
MAX_TIED_ORDERS = 720
"""Ties with up to this many orders (6!) are broken by trying them all, which is faster than refinement in Python."""


class Canonicalizer:
    """Maps rows to the canonical representatives of their orbits under a symmetry group."""

    def __init__(self, group: Permutations) -> None:
        self._group, self._tables, self._model = group, group.tables, group.tables.model
        self._columns, self._group_of, names = group.columns, group.group_of, group.tables.names
        self._contributions: list[GrowingArray] = []
        """For each part and value, its contribution to the signature of each node."""
        self._contributed = Counter[int]()
        """For each part, the number of values whose contributions have been computed."""
        self._swaps = np.zeros((len(self._columns), 0, 2), np.int64)
        """The effect on each part of swapping a node with the next one; see ``loops.sort``."""
        self._swap_lists: dict[int, list[list[int]]] = {}
        """The same as lists, for the swappable columns."""
        self._listed_contributions: dict[tuple[int, int], list[int]] = {}
        """The contributions that ``canonical_values`` has used, by part and value."""
        self._cover = self._model.journaled(lambda _: self._add_swap_lookups())
        others = {names[i]: f"other {self._group_of[k]}" for k, i in enumerate(self._columns)}
        self._hidden = [CachingSerializer(others | {names[i]: "self"}) for i in self._columns]
        """For each node, a serialiser that hides the names of the other nodes."""
        self._roles: dict[int, list[bytes]] = {}
        """For each part, its ``_role`` for each node."""
        self._serialize = CachingSerializer({})
        self._hashes: list[GrowingArray] = []
        """For each part, a hash of each value."""
        self._exact: dict[tuple[int, ...], tuple[int, ...]] = {}

    def canonical(self, rows: Rows) -> Rows:
        """Return the canonical representative of each row.

        A node's signature sums a hash of every part, with the names of the other nodes hidden. The nodes of each group
        are sorted by signature, by swapping neighbours.

        Raises ``RowOverflowError`` if the rows need a wider layout first.
        """
        model = self._model
        self.sync()
        which, first = distinct(rows)
        rows = rows.take(first, 0)
        rows, is_tied = loops.sort(model, rows, self._signatures(rows), self._swaps)
        if is_tied.any():
            rows[is_tied] = self._break_ties(rows[is_tied])
        return rows.take(which, 0)

    def fingerprints(self, rows: Rows) -> Rows:
        """Return a hash of each row that is invariant under renaming. It changes when parts are added."""
        self.sync()
        return np.asarray(self._signatures(rows).sum(1, keepdims=True))

    def canonical_values(
        self, values: Sequence[int], entry: Callable[[int, Sequence[int]], int]
    ) -> list[int] | None:
        """Like ``canonical``, for one state as value numbers; None if tied nodes differ. It needs a ``sync`` first.

        ``entry`` returns the entry of a lookup for a state. The sort is that of ``everyway_sort`` in the kernel.
        """

        def swapped(column: int) -> list[int]:
            after = list(state)
            for lookup, to in self._swap_lists[column]:
                after[to] = entry(lookup, state)
            return after

        state, swappable = list(values), self._swap_lists
        keys = list(map(sum, zip(*itertools.starmap(self._contribution, enumerate(values)), strict=True)))
        for last in range(len(keys) - 1):
            column = last
            while column in swappable and keys[column] > keys[column + 1]:
                state, keys[column], keys[column + 1] = swapped(column), keys[column + 1], keys[column]
                column -= 1
        is_tied = any(keys[column] == keys[column + 1] and swapped(column) != state for column in swappable)
        return None if is_tied else state

    def sync(self) -> None:
        """Add the lookups for new parts, and update the kernel's arrays. Raises ``RowOverflowError``."""
        if self._swaps.shape[1] < len(self._model.parts):
            self._cover(0)
        self._model.sync()

    def _signatures(self, rows: Rows) -> Numbers:
        """Return the signature of each interchangeable node in each row."""
        nodes, parts, layout = len(self._columns), self._model.parts, self._model.layout
        self._contributions += [GrowingArray(np.int64, nodes) for _ in parts[len(self._contributions) :]]
        for contributions, held in zip(self._contributions, parts, strict=True):
            if contributions.count < len(held.values):
                contributions.add(np.full((len(held.values) - contributions.count, nodes), NONE))
        places, terms = (
            list(map(layout.place, range(len(parts)))),
            [one.address for one in self._contributions],
        )
        found, missing = kernel.signatures(rows, places, terms, nodes)
        if len(missing):
            rows = rows.take(missing, 0)
            self._add_contributions(rows, places)
            found[missing] = kernel.signatures(rows, places, terms, nodes)[0]
        return found

    def _add_contributions(self, rows: Rows, places: Sequence[tuple[int, int, int]]) -> None:
        """Compute the missing contributions of the values in some rows."""
        for part, (word, shift, mask) in enumerate(places):
            terms, values = self._contributions[part].items, self._model.parts[part].values
            if self._contributed[part] == len(values):
                continue
            numbers = rows[:, word] >> shift & mask
            if new := list(set(numbers[terms[numbers, 0] == NONE].tolist())):
                listed = self._listed_contributions
                with self._tables.time_limit:  # a single state can have thousands of partitions as successors
                    views = [listed.get((part, one)) or self._views(part, values[one]) for one in new]
                terms[new] = views
                self._contributed[part] += len(new)

    def _contribution(self, part: int, value: int) -> list[int]:
        if (part, value) not in self._listed_contributions:
            self._listed_contributions[part, value] = self._views(part, self._model.parts[part].values[value])
        return self._listed_contributions[part, value]

    def _add_swap_lookups(self) -> None:
        """Add the lookups that give each new part's value after each swap."""
        tables, model = self._tables, self._model
        before = 0
        while before != len(tables.channels):
            # Close the set of channels under swaps.
            before = len(tables.channels)
            for part in list(tables.channels.values()):
                for column in self._group.swappable_columns():
                    self._group.swapped_part(part, column)
        first, count = self._swaps.shape[1], len(model.parts)
        self._swaps = np.hstack([self._swaps, np.zeros((len(self._columns), count - first, 2), np.int64)])
        for part in range(first, count):
            for column in self._group.swappable_columns():
                to = self._group.swapped_part(part, column)
                self._swaps[column, part] = (
                    model.add_lookup(part, partial(self._renumbered, part, to, column)),
                    to,
                )
        self._swap_lists = {
            column: self._swaps[column].tolist() for column in self._group.swappable_columns()
        }

    def _renumbered(self, part: int, to: int, column: int, value: int) -> int:
        """Return the number, in part ``to``, of a part's value after a swap."""
        held = self._model.parts[part].values[value]
        return self._model.number(to, self._group.swapped_value(part, column, held))

    def _views(self, part: int, value: Any) -> list[int]:
        """Return what a value of a part adds to the signature of each node."""
        if part not in self._roles:
            ends = next((ends for ends, channel in self._tables.channels.items() if channel == part), None)
            self._roles[part] = [self._role(part, ends, hidden.names) for hidden in self._hidden]
        own = part if part < len(self._tables.nodes) else None
        return [
            (view & OWN_MASK) << OWN_SHIFT if node == own else view & OTHERS_MASK
            for node, role, hidden in zip(self._columns, self._roles[part], self._hidden, strict=True)
            for view in [digest(role, self._written(part, value, hidden))]
        ]

    def _written(self, part: int, held: Any, write: CachingSerializer) -> bytes:
        if part == self._tables.partition and held is not None:
            # With names hidden, the two sides have no order.
            return b"".join(sorted(map(write, (held, frozenset(self._tables.names) - held))))
        return write(held)

    def _role(self, part: int, ends: tuple[int, int] | None, hidden: Mapping[str, str]) -> bytes:
        """Describe a part with names hidden, e.g. as a node's own state or as a channel to it."""
        names = self._tables.names
        if ends is not None:
            sender, to = (names[i] for i in ends)
            return serialize(("channel", hidden.get(sender, f"={sender}"), hidden.get(to, f"={to}")), {})
        if part < len(self._tables.nodes):
            return serialize(("node", hidden.get(names[part], f"={names[part]}")), {})
        if part in self._tables.cells:
            variable, key = self._tables.layout.cells[self._tables.cells.index(part)]
            return serialize(("variable", variable), {}) + serialize(key, hidden)
        return serialize(("part", part), {})

    def _break_ties(self, rows: Rows) -> Rows:
        """Return the canonical form of sorted rows in which tied nodes differ."""
        signatures, layout = self._signatures(rows), self._model.layout
        is_boundary = (np.diff(signatures) != 0) | (np.diff(self._group_of) != 0)
        pattern_of, firsts = distinct(is_boundary.astype(np.int64))
        for pattern, first in enumerate(firsts.tolist()):
            ties = np.split(np.arange(len(self._columns)), 1 + np.flatnonzero(is_boundary[first]))
            at = np.flatnonzero(pattern_of == pattern)
            if math.prod(math.factorial(len(tie)) for tie in ties) > MAX_TIED_ORDERS:
                rows[at] = layout.packed([self._resolved(tuple(row)) for row in layout.unpacked(rows[at])])
                continue
            choices = itertools.product(*(itertools.permutations(tie.tolist()) for tie in ties))
            orders = np.array([list(itertools.chain(*choice)) for choice in choices], np.int64)
            for some in slices(len(at), SLICE_SIZE // len(orders)):
                rows[at[some]] = self._least_permutation(rows[at[some]], orders)
        return rows

    def _least_permutation(self, rows: Rows, orders: Numbers) -> Rows:
        """Permute each row in all of some orders; return the result with the least hash."""
        keys = np.tile(orders, (len(rows), 1))
        permuted, _ = loops.sort(self._model, rows.repeat(len(orders), 0), keys, self._swaps)
        least = self._row_hashes(permuted).reshape(len(rows), -1).argmin(1)
        chosen: Rows = permuted.take(np.arange(len(rows)) * len(orders) + least, 0)
        return chosen

    def _row_hashes(self, rows: Rows) -> Numbers:
        """Return a hash of each row that depends neither on value numbers nor on which optional parts exist."""
        hashes = np.zeros(len(rows), np.int64)
        for index, part in enumerate(self._model.parts):
            if index == len(self._hashes):
                self._hashes.append(GrowingArray(np.int64))
            known, numbers = self._hashes[index], self._model.layout.column(rows, index)
            known.add(np.full(len(part.values) - known.count, NONE))
            if part.is_optional:
                known.items[0] = 0
            for number in set(numbers[known.read(numbers) == NONE].tolist()):
                known.items[number] = digest(part.name.encode(), self._serialize(part.values[number]))
            hashes += known.read(numbers)
        return hashes

    def _resolved(self, values: tuple[int, ...]) -> tuple[int, ...]:
        """Return the canonical form of a sorted row in which tied nodes differ."""
        if values not in self._exact:
            self._exact[values] = min(self._leaves(values), key=self._as_bytes)
        return self._exact[values]

    def _as_bytes(self, values: tuple[int, ...]) -> bytes:
        """Serialise a row, so that the choice between rows does not depend on value numbers."""
        return b"".join(
            serialize(part.values[value], {}) for part, value in zip(self._model.parts, values, strict=True)
        )

    def _leaves(self, values: tuple[int, ...]) -> Iterator[tuple[int, ...]]:
        """Yield the rows at the leaves of the individualisation-refinement tree."""
        colours = self._refined(values, dict(enumerate(self._group_of)))
        waiting = [colours]
        while waiting:
            colours = waiting.pop()
            cells: dict[int, list[int]] = {}
            for column, colour in colours.items():
                cells.setdefault(colour, []).append(column)
            tied = [cell for cell in cells.values() if len(cell) > 1]
            if not tied:
                yield self._by_colour(values, colours)
                continue
            cell = min(tied, key=lambda columns: (len(columns), colours[columns[0]]))
            for column in cell:
                apart = {k: 2 * colour + 1 for k, colour in colours.items()}
                apart[column] -= 1
                waiting.append(self._refined(values, apart))

    def _by_colour(self, values: tuple[int, ...], colours: Mapping[int, int]) -> tuple[int, ...]:
        """Return the row with the nodes of each group sorted by colour."""
        layout, keys = self._model.layout, np.array([[colours[column] for column in range(len(colours))]])
        rows, _ = loops.sort(self._model, layout.packed([values]), keys, self._swaps)
        return tuple(layout.unpacked(rows)[0])

    def _refined(self, values: tuple[int, ...], colours: dict[int, int]) -> dict[int, int]:
        """Refine a colouring until nodes of one colour are indistinguishable by the colours of the others."""
        with self._tables.time_limit:
            return self._refined_further(values, colours)

    def _refined_further(self, values: tuple[int, ...], colours: dict[int, int]) -> dict[int, int]:
        names, ends = self._tables.names, {part: ends for ends, part in self._tables.channels.items()}
        while True:
            base = {names[i]: f"colour {colours[k]}" for k, i in enumerate(self._columns)}
            seen = {}
            for column in colours:
                hidden = {**base, names[self._columns[column]]: "self"}
                views = sorted(
                    self._role(k, ends.get(k), hidden)
                    + self._written(k, part.values[value], CachingSerializer(hidden))
                    for k, (part, value) in enumerate(zip(self._model.parts, values, strict=True))
                    if value or not part.is_optional  # parts added later must not change the order of colours
                )
                seen[column] = (colours[column], digest(*views))
            ranks = {key: rank for rank, key in enumerate(sorted(set(seen.values())))}
            finer = {column: ranks[seen[column]] for column in colours}
            if len(set(finer.values())) == len(set(colours.values())):
                return finer
            colours = finer
