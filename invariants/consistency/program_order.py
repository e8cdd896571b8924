"""Sequential consistency: any total order that respects each client's program order."""

from collections.abc import Iterable, Sequence

from .depth_first import Taken
from .state_sets import IMPOSSIBLE, StateSets

Configuration = tuple[int, tuple[int, ...], int]
"""The number of completed operations that have taken effect, the count per client, and the object's state set."""


class ProgramOrder:
    """The search space for the sequential consistency of a history.

    Args:
        state_sets: the operations and their effects on the object.
        own: the indices of each client's operations.
    """

    def __init__(self, state_sets: StateSets, own: Iterable[Sequence[int]]) -> None:
        self.state_sets = state_sets
        self._own = [tuple(some) for some in own]
        self.end = sum(one.is_complete for one in state_sets.operations)

    def begin(self) -> Configuration:
        """Return the initial configuration."""
        return 0, (0,) * len(self._own), self.state_sets.begin

    @staticmethod
    def progress(configuration: Configuration) -> int:
        """Return the number of completed operations that have taken effect."""
        return configuration[0]

    def next_operations(self, configuration: Configuration) -> list[tuple[int, int]]:
        """Return each unfinished client with its next operation."""
        places = configuration[1]
        return [(c, some[places[c]]) for c, some in enumerate(self._own) if places[c] < len(some)]

    def successors(self, configuration: Configuration) -> list[tuple[Taken, Configuration]]:
        """Return the successors, one per client; only one if some client has an enabled read."""
        found: list[tuple[Taken, Configuration]] = []
        _, _, number = configuration
        for client, operation in self.next_operations(configuration):
            then = self.state_sets.after(number, operation)
            if then == IMPOSSIBLE or self.state_sets.changes_nothing(number, operation):
                continue
            step = ((operation,), self._after(configuration, client, operation, then))
            if self.state_sets.is_enabled_read(number, operation):
                return [step]
            found.append(step)
        # Real histories are nearly linearizable, so try the order of invocation first, and incomplete operations last.
        operations = self.state_sets.operations
        return sorted(found, key=lambda step: (not operations[step[0][0]].is_complete, step[0]))

    def _after(self, before: Configuration, client: int, operation: int, then: int) -> Configuration:
        count, places, _ = before
        ended = self.state_sets.operations[operation].is_complete
        return count + ended, (*places[:client], places[client] + 1, *places[client + 1 :]), then
