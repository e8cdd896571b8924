"""Just-in-time linearization: an operation takes effect only when its return, or another's, requires it.

Lowe, "Testing for linearizability" (CCPE 2017), section 4, after Wing & Gong (JPDC 1993). Returns are processed in
order; the returning operation must have taken effect by then, possibly after other pending ones. Further pruning:

- reads take effect as soon as their result fits;
- of identical operations, the first to return takes effect first;
- incomplete operations take effect only if they change the object;
- configurations that cannot explain the next read are dropped.
"""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from heapq import heappop, heappush

from attrs import frozen

from .depth_first import Taken, check_deadline
from .history import Operation
from .state_sets import IMPOSSIBLE, StateSets

Configuration = tuple[int, int, int]
"""The number of returns processed, a bit mask of the pending operations that have taken effect, and the number of the
object's state set."""

LOOKAHEAD = 8
"""Number of upcoming reads among which the next unexplained one is searched."""


@frozen
class Pending:
    """An operation that is pending when another one returns."""

    operation: int
    bit: int
    after: int
    """The bit of its client's previous operation if that is still pending, as when it returns at the same moment."""
    class_number: int
    """The number of its equivalence class; negative if it has none."""


@frozen
class End:
    """The return of an operation, with the operations pending then in order of return, itself first."""

    bit: int
    pending: tuple[Pending, ...]


class JustInTime:
    """The search space for the linearizability of a history.

    Args:
        state_sets: the operations, ordered by invocation, and their effects on the object.
        deadline: the value of ``time.monotonic()`` at which to raise ``TimeoutError``.
    """

    def __init__(self, state_sets: StateSets, deadline: float = math.inf) -> None:
        self.state_sets = state_sets
        self.ends = _ends(state_sets.operations, state_sets.classes, deadline)
        reads = state_sets.reads
        self._reading_places = [k for k, end in enumerate(self.ends) if reads[end.pending[0].operation]]
        self._readings = [self.ends[k].pending[0].operation for k in self._reading_places]
        self._begins = [one.invoked for one in state_sets.operations]
        self._known: dict[tuple[int, int, int], int] = {}
        self._others: dict[tuple[int, int], Sequence[int]] = {}

    def begin(self) -> Configuration:
        """Return the initial configuration."""
        return self._skip_returns(0, 0, self.state_sets.begin)

    def _skip_returns(self, place: int, done: int, number: int) -> Configuration:
        """Skip the returns of operations that have taken effect."""
        while place < len(self.ends) and done & self.ends[place].bit:
            done ^= self.ends[place].bit
            place += 1
        return place, done, number

    @staticmethod
    def progress(configuration: Configuration) -> int:
        """Return the number of returns processed."""
        return configuration[0]

    def successors(self, configuration: Configuration) -> list[tuple[Taken, Configuration]]:
        """Return one step with all enabled reads, or else one step for each pending operation."""
        place, done, number = configuration
        after, is_enabled_read, changes_nothing = (
            self.state_sets.after,
            self.state_sets.is_enabled_read,
            self.state_sets.changes_nothing,
        )
        candidates = [one for one in self.ends[place].pending if not done & one.bit and not one.after & ~done]
        reads = [one for one in candidates if is_enabled_read(number, one.operation)]
        if reads:
            for one in reads:
                done |= one.bit
            return [(tuple(one.operation for one in reads), self._skip_returns(place, done, number))]
        found: list[tuple[Taken, Configuration]] = []
        tried_classes: set[int] = set()
        for one in candidates:
            if one.class_number in tried_classes:
                continue
            if one.class_number >= 0:
                tried_classes.add(one.class_number)
            then = after(number, one.operation)
            if then == IMPOSSIBLE or changes_nothing(number, one.operation):
                continue
            then = self._foreseen(place, done | one.bit, then)
            if then != IMPOSSIBLE:
                found.append(((one.operation,), self._skip_returns(place, done | one.bit, then)))
        return found

    def _foreseen(self, place: int, done: int, number: int) -> int:
        """Return a state set that is equivalent until the next read returns; ``IMPOSSIBLE`` if that read must fail.

        A wrong order often shows only at the next read. Without this lookahead the search would try all orders of the
        pending operations before it.
        """
        bits = {one.operation: one.bit for one in self.ends[place].pending}
        first = bisect_left(self._reading_places, place)
        for at in range(first, min(first + LOOKAHEAD, len(self._readings))):
            reading = self._readings[at]
            if done & bits.get(reading, 0):
                continue
            key = (place, reading, number)
            found = self._known.get(key)
            if found is None:
                found = self.state_sets.foreseen(number, reading, self._between(place, reading))
                self._known[key] = found
            return found
        return number

    def _between(self, place: int, reading: int) -> Sequence[int]:
        """Return the operations that may still take effect before a read."""
        found = self._others.get((place, reading))
        if found is None:
            pending = [one.operation for one in self.ends[place].pending]
            last = self.state_sets.operations[reading].returned
            assert last is not None
            later = range(max(pending) + 1, bisect_right(self._begins, last))
            found = self._others[place, reading] = [k for k in (*pending, *later) if k != reading]
        return found


def _ends(operations: Sequence[Operation], classes: Sequence[int], deadline: float) -> list[End]:
    """Return the response events of the operations, in order."""
    begins = [(one.invoked, 0, k) for k, one in enumerate(operations)]
    returns = [(one.returned, 1, k) for k, one in enumerate(operations) if one.returned is not None]
    order = {k: position for position, (_, _, k) in enumerate(sorted(returns))}
    last: dict[str, int] = {}
    before: dict[int, int] = {}
    """The client's previous operation, for operations invoked at the moment when that one returned."""
    for k, one in enumerate(operations):
        own = last.get(one.call.client)
        if own is not None and operations[own].returned == one.invoked:
            before[k] = own
        last[one.call.client] = k
    touching = set(before) | set(before.values())
    bits: dict[int, int] = {}
    """Bits of the pending operations."""
    free: list[int] = []
    bit_count = 0
    ends = []
    for _, is_end, k in sorted([*begins, *returns]):
        if not is_end:
            if free:
                bits[k] = heappop(free)
            else:
                bits[k] = 1 << bit_count
                bit_count += 1
            continue
        check_deadline(deadline)
        pending = sorted(bits, key=lambda one: (order.get(one, len(order)), one))
        ends.append(
            End(
                bits[k],
                tuple(
                    Pending(
                        one,
                        bits[one],
                        bits.get(before.get(one, -1), 0),
                        -1 if one in touching else classes[one],
                    )
                    for one in pending
                ),
            )
        )
        heappush(free, bits.pop(k))
    return ends
