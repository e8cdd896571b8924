"""Explores a model and collects the distinct structures that its states map to."""

from collections.abc import Callable, Mapping
from functools import cache, partial, reduce
from operator import or_
from typing import Any, Unpack

import numpy as np

from everyway.explorer import Limits, ProgressCallback
from everyway.explorer.check import SystemOptions, as_system
from everyway.explorer.engines.tables.search import TableSearch

from .evaluation import Column, Structures
from .mapping import Abstraction, Bridge


class ExploredStructures:
    """The structures of a model's reachable states, stored as columns.

    The arguments are those of ``check_refinement``.
    """

    def __init__(
        self,
        bridge: Bridge,
        *,
        limits: Limits | None = None,
        on_progress: ProgressCallback | None = None,
        **environment: Unpack[SystemOptions],
    ) -> None:
        self.bridge = bridge
        self.system = as_system(bridge.model, **environment)
        self.abstraction = Abstraction(bridge)
        self.search = TableSearch(
            self.system,
            limits=limits,
            on_progress=on_progress,
        ).run()
        self.shown, self.first, self.structure_of_state = self._distinct(self._facts())
        """The atoms of each structure, the first state of each structure, and the structure of each state."""
        self.structures = self.to_columns(np.arange(len(self.shown)))

    def to_columns(self, numbers: Any) -> Structures:
        """Return the structures with the given numbers as columns.

        Raises ``ModelError`` if a function has no value, or two values, in one of them.
        """
        relations: dict[str, dict[tuple[Any, ...], Column]] = {}
        functions: dict[str, dict[tuple[Any, ...], dict[Any, Column]]] = {}
        for relation in self.abstraction.specification.relations:
            relations[relation.name] = {}
        for function in self.abstraction.specification.functions:
            functions[function.name] = {}
        everywhere = (1 << len(numbers)) - 1
        for name, tuples in self.abstraction.fixed_relations.items():
            relations[name] = dict.fromkeys(tuples, everywhere)
        for name, values in self.abstraction.fixed_functions.items():
            functions[name] = {key: {value: everywhere} for key, value in values.items()}
        for bit, (name, elements) in enumerate(self.abstraction.atoms):
            column = self._column(bit, numbers)
            if column and name in relations:
                relations[name][elements] = column
            elif column:
                *arguments, value = elements
                functions[name].setdefault(tuple(arguments), {})[value] = column
        self._require_total_functions(functions, everywhere, numbers)
        return Structures(len(numbers), relations, functions)

    def bits(self, structure: int) -> int:
        """Return a structure's atoms as a bit set."""
        return int.from_bytes(self.shown[structure].astype("<u8").tobytes(), "little")

    def where(self, column: Column) -> Any:
        """Return the positions of the set bits in a column."""
        size = max(1, (column.bit_length() + 7) // 8)
        bits = np.frombuffer(column.to_bytes(size, "little"), np.uint8)
        return np.flatnonzero(np.unpackbits(bits, bitorder="little"))

    def _column(self, bit: int, numbers: Any) -> Column:
        word, shift = divmod(bit, 64)
        held = (self.shown[numbers, word] >> np.uint64(shift)) & np.uint64(1)
        return int.from_bytes(np.packbits(held.astype(np.uint8), bitorder="little").tobytes(), "little")

    def _require_total_functions(
        self,
        functions: Mapping[str, Mapping[tuple[Any, ...], Mapping[Any, Column]]],
        everywhere: Column,
        numbers: Any,
    ) -> None:
        for function in self.abstraction.specification.functions:
            if function.is_fixed:
                continue
            for arguments in self.abstraction.tuples(function.sorts):
                once = twice = 0
                for column in functions[function.name].get(arguments, {}).values():
                    twice |= once & column
                    once |= column
                wrong = twice | everywhere ^ once
                if wrong:
                    self.abstraction.structure(self.bits(int(numbers[self.where(wrong)[0]])))  # raises

    def _facts(self) -> Any:
        """Return the true atoms of each state, as a row of 64-bit words."""
        tables, model, abstraction = self.search.tables, self.search.model, self.abstraction
        words = max(1, -(-len(abstraction.atoms) // 64))
        rows = self.search.store.read("rows", slice(0, self.search.store.count))
        found = np.zeros((len(rows), words), np.uint64)
        of_message = cache(abstraction.message)

        def add(part: int, shows: Callable[[Any], int]) -> None:
            shown = [shows(value) for value in model.parts[part].values]
            if any(shown):
                table = np.array(
                    [[bits >> 64 * word & (1 << 64) - 1 for word in range(words)] for bits in shown],
                    np.uint64,
                )
                np.bitwise_or(found, table[model.layout.column(rows, part)], out=found)

        for part in tables.nodes:
            add(part, lambda value: abstraction.node(value.state))
        for name, part in zip(self.system.roster.observers, tables.observers, strict=True):
            add(part, partial(abstraction.observer, name))
        for part in tables.channels.values():
            add(part, lambda mailbox: reduce(or_, map(of_message, mailbox.content()), 0))
        return found

    @staticmethod
    def _distinct(facts: Any) -> tuple[Any, Any, Any]:
        whole = np.ascontiguousarray(facts).view(np.dtype((np.void, facts.itemsize * facts.shape[1]))).ravel()
        _, first, inverse = np.unique(whole, return_index=True, return_inverse=True)
        return facts[first], first, inverse.ravel()
