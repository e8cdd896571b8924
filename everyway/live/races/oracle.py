"""The oracle of ``--races``, which compares timestamps only where the clock cannot explain their difference."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence

from ..serial.observer import Observation
from ..serial.oracle import Oracle


class RaceOracle(Oracle):
    """See ``Oracle``."""

    def __init__(self, now: int, ignored: Collection[str] = ()) -> None:
        super().__init__(now, ignored)
        self._unmasked: set[str] = set()

    def unmask_timestamps(self, outcome: Observation, serial: Sequence[Observation]) -> None:
        """Until the next call, compare the columns in which a schedule has other timestamps than every serial order.

        The virtual clock stands still unless a request sleeps. All requests then read the same time in every schedule,
        so another timestamp was computed from other data, or from random numbers, which ``learn`` finds.
        """
        self._unmasked = set()
        if any(run.seconds for run in (outcome, *serial)):
            return
        expected = [self._timestamps(order) for order in serial]
        for column, found in self._timestamps(outcome).items():
            # Another number of timestamps shows through the mask.
            comparable = [order[column] for order in expected if order[column].total() == found.total()]
            if comparable and found not in comparable:
                self._unmasked.add(column)
        self._partly_masked -= self._unmasked

    def _timestamps(self, outcome: Observation) -> defaultdict[str, Counter[tuple[str, str]]]:
        """Return, by column, the written timestamps with the keys of their rows."""
        found: defaultdict[str, Counter[tuple[str, str]]] = defaultdict(Counter)
        for change in outcome.changes:
            for name, value in change.cells:
                for timestamp in self._time.finditer(value):
                    found[f"{change.table}.{name}"][change.key, timestamp[0]] += 1
        return found

    def _values(self, outcome: Observation) -> Iterator[tuple[str, str]]:
        yield from super()._values(outcome)
        timestamps = self._timestamps(outcome)
        for column in self._unmasked:
            yield from ((column, timestamp) for _, timestamp in timestamps[column].elements())

    def _mask(self, place: str, value: str) -> str:
        return value if place in self._unmasked - self._generated else super()._mask(place, value)
