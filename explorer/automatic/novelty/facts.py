"""Facts: hashes of small statements about one node, observer, variable or message of a state.

The names of symmetric nodes are hidden, so states that differ only in these names have the same facts. A hash is the
same in every process, and does not depend on the order in which the tables were filled.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import combinations
from typing import Any

import attrs
import numpy as np

from everyway.explorer.engines.tables.arrays import NONE, GrowingArray
from everyway.explorer.engines.tables.kernel import Array, Numbers, Rows
from everyway.explorer.engines.tables.links.values import distinct_messages
from everyway.explorer.engines.tables.parts import NodeValue
from everyway.explorer.engines.tables.protocol import ProtocolTables
from everyway.explorer.renaming import CachingSerializer, digest, serialize
from everyway.language.faults import without_unused_kinds
from everyway.language.message import Envelope
from everyway.language.shared import Shared, groups_of
from everyway.language.system import System

MAX_FACTS_PER_PART = 24
"""Further facts of one value are ignored. This bounds the time per state if a set or a channel grows without limit."""
MAX_PAIRED_PARTS = 10
"""With more nodes than this, pairs of nodes are not facts: the time per state grows with the fourth power."""


def _mix(sums: Array) -> Array:
    """Return a hash of each sum of facts. 0, which stands for no fact, stays 0."""
    mixed = sums.view(np.uint64)
    mixed = (mixed ^ mixed >> np.uint64(31)) * np.uint64(0x9E3779B97F4A7C15)
    return (mixed ^ mixed >> np.uint64(29)).view(np.int64)


def symmetric_groups(system: System | Shared) -> list[list[str]]:
    """Return the groups of interchangeable nodes or processes.

    Nodes that the protocol does not declare interchangeable form a group if their initial states differ only in names.
    That is a guess, but a wrong one only affects the order of the search.
    """
    if not isinstance(system, System):
        return [list(group) for group in groups_of(system)]
    groups = [list(group) for group in system.interchangeable if group]
    declared = {name for group in groups for name in group}
    guessed: dict[bytes, list[str]] = defaultdict(list)
    for name, node in system.start.items():
        if name not in declared:
            guessed[serialize(node, {**system.roles, name: "self"})].append(name)
    return [group for group in (*groups, *guessed.values()) if len(group) > 1]


class _PartFacts:
    """The facts of each value of one part, computed when a state first has that value."""

    def __init__(self, values: Sequence[Any], describe: Callable[[int], list[int]]) -> None:
        self._values, self._describe = values, describe
        self.count = 0
        """The number of values that have been described."""
        self._facts = np.zeros((1, 0), np.int64)
        self._columns = GrowingArray(np.int32)
        """Each value's column in ``_facts``, or ``NONE``. The tables may have many more values than this search."""

    def of(self, numbers: Numbers) -> Array:
        """Return a column of facts for each value, padded with 0."""
        if self._columns.count < len(self._values):
            self._columns.add(np.full(len(self._values) - self._columns.count, NONE))
        new = set(numbers[self._columns.read(numbers) == NONE].tolist())
        if self._facts.shape[1] < (needed := self.count + len(new)):
            self._facts = np.pad(self._facts, ((0, 0), (0, needed)))
        for number in new:
            facts = sorted(self._describe(number))[:MAX_FACTS_PER_PART]
            if len(facts) > len(self._facts):
                self._facts = np.pad(self._facts, ((0, len(facts) - len(self._facts)), (0, 0)))
            self._facts[: len(facts), self.count] = facts
            self._columns.set_item(number, self.count)
            self.count += 1
        return self._facts.take(self._columns.read(numbers), 1)


class Facts:
    """Computes the facts of states.

    There is a fact for each message in flight, and for each variable and each field of an observer. A set or a mapping
    has one fact for each kind of member, with its count. Fields that have their first initial value are left out.

    Nodes are described in two ways, of which neither is better for all bugs. The *field facts* have a fact for each
    field of a node. The *node facts* have one for each node and each pair of nodes, so that more states count as novel.
    Without nodes, the pairs are those of variables.

    Args:
        tables: the tables of a protocol, or of a model with shared variables.
    """

    def __init__(self, tables: ProtocolTables) -> None:
        self._tables = tables
        self._aliases = {name: min(group) for group in symmetric_groups(tables.system) for name in group}
        self._writers: dict[str | None, CachingSerializer] = {}
        self._parts: dict[int, _PartFacts] = {}
        self._message_facts: dict[Envelope, int] = {}

    @property
    def value_count(self) -> int:
        """The number of distinct values of nodes, observers, variables and channels so far."""
        return sum(part.count for part in self._parts.values())

    def of(self, rows: Rows) -> tuple[Array, Array]:
        """Return the field facts and the node facts of some states: a column for each state, padded with 0."""
        model, by_part = self._tables.model, {}
        for part, describe in self._described_parts():
            if part not in self._parts:
                self._parts[part] = _PartFacts(model.parts[part].values, describe)
            by_part[part] = self._parts[part].of(model.layout.column(rows, part))
        field_facts = np.vstack(list(by_part.values()))
        wholes = [_mix(by_part.pop(part).sum(0)) for part in self._tables.nodes or self._tables.cells]
        if len(wholes) <= MAX_PAIRED_PARTS:
            wholes += [_mix(one + other) for one, other in combinations(wholes, 2)]
        return field_facts, np.vstack([*wholes, *by_part.values()])

    def _described_parts(self) -> Iterator[tuple[int, Callable[[int], list[int]]]]:
        """Yield the parts that have facts, each with the function that computes them from a value number."""
        for part, describe in self._parts_except_links():
            yield part, partial(self._of_number, part, describe)
        for _, part in sorted(self._tables.channels.items()):
            yield part, partial(self._of_link, part)

    def _of_number(self, part: int, describe: Callable[[Any], list[int]], number: int) -> list[int]:
        return describe(self._tables.model.parts[part].values[number])

    def _parts_except_links(self) -> Iterator[tuple[int, Callable[[Any], list[int]]]]:
        tables = self._tables
        for part in tables.nodes:
            yield part, partial(self._of_node, part)
        for part in tables.observers:
            yield part, partial(self._of_observer, part)
        for part, cell in zip(tables.cells, tables.layout.cells, strict=True):
            yield part, partial(self._of_variable, cell)
        if isinstance(tables.system, System):
            yield tables.partition, lambda side: self._of_field(b"partition", side, None) if side else []
            yield tables.left, self._of_budgets
        if tables.cut_links is not None:
            yield tables.cut_links, lambda links: self._of_field(b"cut links", links, None) if links else []

    def _of_budgets(self, left: tuple[int, ...]) -> list[int]:
        return self._of_field(b"faults left", without_unused_kinds(left), None) if any(left) else []

    def _of_node(self, part: int, value: NodeValue) -> list[int]:
        name, first = value.state.id, self._tables.model.parts[part].values[0].state
        owner = self._aliases.get(name, name).encode()
        return self._of_fields(owner, value.state, first, name) + [digest(owner, b"down")] * (not value.is_up)

    def _of_observer(self, part: int, value: Any) -> list[int]:
        held = self._tables.model.parts[part]
        return self._of_fields(held.name.encode(), value, held.values[0], None)

    def _of_variable(self, cell: Any, value: Any) -> list[int]:
        return self._of_field(self._write(cell, None), value, None)

    def _of_link(self, part: int, number: int) -> list[int]:
        messages = distinct_messages(self._tables.model.parts[part].values, number)
        return list(set(map(self._of_message, messages)))

    def _of_message(self, envelope: Envelope) -> int:
        if (fact := self._message_facts.get(envelope)) is None:
            fact = self._message_facts[envelope] = digest(self._write(envelope, envelope.to))
        return fact

    def _of_fields(self, owner: bytes, value: Any, first: Any, me: str | None) -> list[int]:
        facts = []
        for field in attrs.fields(type(value)):
            held = getattr(value, field.name)
            if field.eq and held != getattr(first, field.name, None):
                facts += self._of_field(b"%s.%s" % (owner, field.name.encode()), held, me)
        return facts

    def _of_field(self, label: bytes, value: Any, me: str | None) -> list[int]:
        members = (
            value.items() if isinstance(value, Mapping) else value if isinstance(value, frozenset) else ()
        )
        counts = Counter(self._write(member, me) for member in members)
        facts = [digest(label, member, b"%d" % count) for member, count in counts.items()]
        return facts or [digest(label, self._write(value, me))]

    def _write(self, value: Any, me: str | None) -> bytes:
        """Serialise a value, in which a name shows only its group and whether it is that of the owner."""
        if me not in self._writers:
            self._writers[me] = CachingSerializer(
                self._aliases if me is None else {**self._aliases, me: "self"}
            )
        return self._writers[me](value)
