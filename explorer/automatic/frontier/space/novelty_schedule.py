"""Divides the work of the novelty search among configurations and strategies.

The unit is an attempt: one search with a fixed amount of work. Its result depends on nothing but its fields, so it can
run in any process.
"""

from collections import deque
from collections.abc import Callable, Mapping

from attrs import define, field, frozen

from everyway.explorer.automatic.novelty.strategy import Strategy

from .novelty_bounds import Bounds

FIRST_WORK, WORK_GROWTH, MAX_WORK = 4.5, 1.2, 15.0
"""The work of a configuration's first attempt, the factor for each further one, and the limit."""

STRATEGIES = (
    Strategy(
        skips_removals=True, restarts_at_once=True, max_initiators=2, skips_listeners=True, drops_ignored=True
    ),
    Strategy(skips_removals=True, restarts_at_once=True, max_initiators=3, skips_listeners=True),
    Strategy(skips_removals=True, max_initiators=2),
    Strategy(skips_removals=True, restarts_at_once=True, drops_ignored=True),
    Strategy(),
)
"""The attempts of one configuration use these in turn."""


@frozen
class ByRounds:
    """The strategy of an attempt that is a ``RoundSearch``."""

    base_work: float


@frozen
class Attempt:
    """One novelty search, or one search by rounds."""

    bounds: Bounds
    strategy: Strategy | ByRounds
    seed: int
    work: float
    """When it stops, in the unit of ``NoveltySearch.work``."""


@define
class _Account:
    """The attempts of one configuration so far."""

    share: float
    attempts: int = 0
    work: float = 0
    """The work that they have done, or are allowed to do if they are still running."""
    strategies: deque[Strategy] = field(factory=lambda: deque(STRATEGIES))


class Schedule:
    """Chooses one attempt after the other, so that each configuration gets its share of the work.

    Args:
        shares: the configurations with their shares, as ``choose_bounds`` returns them.
        seed: the attempts' seeds are derived from it.
        first_work: the work of a configuration's first attempt.
    """

    def __init__(self, shares: Mapping[Bounds, float], seed: int = 0, first_work: float = FIRST_WORK) -> None:
        self._first_work = first_work
        self._accounts = {bounds: _Account(share) for bounds, share in shares.items()}
        self._next_seed = seed << 32

    @property
    def is_finished(self) -> bool:
        """Whether no configuration is left."""
        return not self._accounts

    def next(
        self, max_work: float = MAX_WORK, is_decided: Callable[[Bounds], bool] = lambda _: False
    ) -> Attempt | None:
        """Return the next attempt; None if every configuration is finished, or too little work is left.

        Args:
            max_work: the most work that it may do.
            is_decided: whether the properties of a configuration have been decided by another search.
        """
        while self._accounts and max_work >= self._first_work:
            bounds, account = min(
                self._accounts.items(), key=lambda item: (item[1].work + self._first_work / 2) / item[1].share
            )
            if not account.strategies or is_decided(bounds):
                self.discard(bounds)
                continue
            work = min(self._first_work * WORK_GROWTH**account.attempts, MAX_WORK, max_work)
            attempt = Attempt(bounds, account.strategies[0], self._next_seed, work)
            account.strategies.rotate(-1)
            account.attempts, account.work = account.attempts + 1, account.work + work
            self._next_seed += 1
            return attempt
        return None

    def record_exhausted(self, attempt: Attempt, strategy: Strategy, work: float) -> None:
        """Record that an attempt ran out of states, so that no strategy is tried there that skips as much.

        Args:
            attempt: the attempt.
            strategy: the restrictions that had an effect.
            work: the work that it did.
        """
        if (account := self._accounts.get(attempt.bounds)) is not None:
            account.work -= attempt.work - work
            account.strategies = deque(one for one in account.strategies if not strategy.covers(one))

    def discard(self, bounds: Bounds) -> None:
        """Make no further attempt for a configuration."""
        self._accounts.pop(bounds, None)
