"""The possible states of an object, numbered, with a cache of the transitions between them.

A search applies the same few operations to the same few states over and over, so caching pays (Knossos does the same).
As an object may be nondeterministic, sets of states are tracked.
"""

from collections.abc import Hashable, Sequence
from typing import Any

from .history import Operation
from .objects import HOPELESS, SequentialObject, normalize_for

States = frozenset[Hashable]
IMPOSSIBLE = -1
"""The number that stands for an impossible result."""


class StateSets:
    """Numbers the sets of an object's possible states, and computes the effect of operations on them.

    Args:
        kind: the object.
        operations: the operations; methods take their indices.
    """

    def __init__(self, kind: SequentialObject, operations: Sequence[Operation]) -> None:
        self.operations = [normalize_for(kind, one) for one in operations]
        self._kind = kind
        knows_clients: bool = getattr(kind, "knows_clients", True)
        is_reading = getattr(kind, "is_reading", lambda call, result: False)
        numbers: dict[Hashable, int] = {}
        self.classes: list[int] = []
        """The equivalence class of each operation: same call, same result."""
        self.reads: list[bool] = []
        """Whether each operation is complete and read-only."""
        for one in self.operations:
            call, client = one.call, one.call.client if knows_clients else None
            # 1 == True in Python, but an object may distinguish them.
            answer = (one.is_complete, type(one.result), one.result) if one.is_complete else False
            key: Any = (client, call.name, call.key, type(call.argument), call.argument, answer)
            self.classes.append(numbers.setdefault(_hashable(key), len(numbers)))
            self.reads.append(one.is_complete and is_reading(call, one.result))
        self._sets: list[States] = []
        self._numbers: dict[States, int] = {}
        self._after: dict[tuple[int, int], int] = {}
        self._foreseen = getattr(kind, "foreseen", None)
        self.begin = self._number(frozenset([kind.begin()]))

    def _number(self, states: States) -> int:
        number = self._numbers.setdefault(states, len(self._sets))
        if number == len(self._sets):
            self._sets.append(states)
        return number

    def after(self, number: int, operation: int) -> int:
        """Return the state set after an operation with its result; ``IMPOSSIBLE`` if that result is impossible."""
        key = (number, self.classes[operation])
        found = self._after.get(key)
        if found is None:
            found = self._after[key] = self._apply(self._sets[number], self.operations[operation])
        return found

    def _apply(self, states: States, operation: Operation) -> int:
        reached = frozenset(
            after
            for state in states
            for answer, after in self._kind.apply(state, operation.call)
            if not operation.is_complete or answer == operation.result
        )
        return self._number(reached) if reached else IMPOSSIBLE

    def is_enabled_read(self, number: int, operation: int) -> bool:
        """Return whether an operation is a read whose result matches every state in the set.

        Such a read can take effect at once, because delaying it enables no other order.
        """
        return self.reads[operation] and self.after(number, operation) == number

    def changes_nothing(self, number: int, operation: int) -> bool:
        """Return whether an incomplete operation would change nothing, so that it need not take effect."""
        return not self.operations[operation].is_complete and self.after(number, operation) == number

    def foreseen(self, number: int, operation: int, others: Sequence[int]) -> int:
        """Return a state set that is equivalent until an operation returns; ``IMPOSSIBLE`` if its result is impossible.

        Args:
            number: the current state set.
            operation: the operation that must still get its result.
            others: the operations that may take effect before it.
        """
        if self._foreseen is None:
            return number
        one, more = self.operations[operation], [self.operations[k] for k in others]
        left = (self._foreseen(state, one, more) for state in self._sets[number])
        good = frozenset(state for state in left if state is not HOPELESS)
        return self._number(good) if good else IMPOSSIBLE

    def answers(self, number: int, operation: int) -> list[object]:
        """Return the possible results of an operation."""
        call = self.operations[operation].call
        return [answer for state in self._sets[number] for answer, _ in self._kind.apply(state, call)]


def _hashable(key: Hashable) -> Hashable:
    """Return the key of an equivalence class; an unhashable one gets a class of its own."""
    try:
        hash(key)
    except TypeError:
        return object()
    return key
