"""The running timers of production code, on one clock for all nodes.

Steps and messages take no time. Time passes only while nothing else can happen, and never beyond a deadline. A client
may start at any time in between, so the remaining times form a *zone*: a set of bounds on their differences
(Dill, "Timing assumptions and verification of finite-state concurrent systems", 1989).
"""

import math
from collections.abc import Iterable, Iterator
from enum import Enum
from fractions import Fraction
from functools import lru_cache
from itertools import permutations, product

from attrs import evolve, frozen

from .message import NodeId

TICKS_PER_SECOND = 63_000_000
"""A multiple of 3, 7 and 9, so that three sleeps of a third of a second tie with one of a second."""
MAX_OUTLIVED = 100
"""A timer that outlives this many much shorter ones may then fire at any time, in order with other long timers.

Otherwise polling every millisecond under a one-hour timeout would take millions of steps.
"""
MIN_OUTLIVED = 8
"""When one timer reaches ``MAX_OUTLIVED``, those that have outlived this many count as long too."""
MUCH_SHORTER_RATIO = 8
"""A timer is much shorter than another if the other lasts at least this many times as long.

A loop repeats any other timer only a few times before the longer one fires. Counting those would keep apart states that
differ only in the order in which earlier timers have fired.
"""
ANY_TIME = -1
"""The trigger of a step that needs no timer and may come at any time, such as the start of a client."""


class Wait(Enum):
    """How a step that waits for time relates to the clock."""

    NONE = "none"
    """No time passes, so the step's timer must already have expired."""
    UNTIL_DUE = "until due"
    """Time passes first, but not beyond the deadline of any other timer."""
    IGNORED = "ignored"
    """The step ignores the clock, as a premature timeout does."""


@frozen
class PeerTimer:
    """A timer whose index is the node that it awaits, and not its position, so that it is renamed with that node."""

    peer: NodeId
    seconds: float | None
    """The duration of a new timer; None for an existing one."""


@frozen(eq=False)
class TimerUpdate:
    """The change that a step makes to its node's timers."""

    running: tuple[int | float | PeerTimer, ...] = ()
    """The timers after the step: an int is the index of an existing timer, a float the seconds of a new one."""
    trigger: int | NodeId | None = None
    """The index of the timer that fires, or ``ANY_TIME``; None for a step that does not wait for time."""
    wait: Wait = Wait.IGNORED

    @property
    def can_be_early(self) -> bool:
        """Whether the clock may forbid the step."""
        return self.trigger not in (None, ANY_TIME) and self.wait is not Wait.IGNORED

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, TimerUpdate)
            and (self.running, self.trigger, self.wait) == (other.running, other.trigger, other.wait)
            and list(map(type, self.running)) == list(map(type, other.running))  # index 1 is not 1.0 seconds
        )

    def __hash__(self) -> int:
        return hash((self.running, self.trigger, self.wait))


@frozen(cache_hash=True)
class Timer:
    """A running timer."""

    node: NodeId
    index: int | NodeId
    ticks: int
    """Its total duration."""
    outlived: int = 0
    """The number of much shorter timers that have fired since it was set, up to ``MAX_OUTLIVED``."""


Bounds = list[list[float]]


@frozen(cache_hash=True)
class Clock:
    """The running timers and the zone of their possible remaining times."""

    bounds: frozenset[tuple[Timer | None, Timer | None, int]] = frozenset()
    """Difference bounds: (a, b, n) means that a's remaining time exceeds b's by at most n ticks.

    None stands for the present. It is a set, so that renaming interchangeable nodes gives an equal clock.
    """

    def matrix(self) -> tuple[list[Timer], Bounds]:
        """Return the timers, and their bounds as a matrix whose row and column 0 are the present."""
        timers, bounds = _shared_matrix(self)
        return list(timers), [list(row) for row in bounds]

    def __str__(self) -> str:
        timers, bounds = self.matrix()
        ranges = [sorted({-bounds[0][i], bounds[i][0]}) for i in range(1, len(bounds))]
        return ", ".join(
            f"{timer.node} {' to '.join(f'{ticks / TICKS_PER_SECOND:g}' for ticks in left)} s"
            for timer, left in zip(timers, ranges, strict=True)
        )


@lru_cache(maxsize=1 << 12)
def _shared_matrix(clock: Clock) -> tuple[list[Timer], Bounds]:
    timers = sorted({one for one, _, _ in clock.bounds if one}, key=lambda one: (one.node, one.index))
    places = {timer: place for place, timer in enumerate([None, *timers])}
    bounds: Bounds = [[0] * len(places) for _ in places]
    for one, other, most in clock.bounds:
        bounds[places[one]][places[other]] = most
    return timers, bounds


@lru_cache(maxsize=1 << 14)
def advance(clock: Clock, node: NodeId, update: TimerUpdate) -> Clock | None:
    """Return the clock after a step of a node; None if the step cannot happen at this time."""
    timers, bounds = clock.matrix()
    position = {timer.index: place for place, timer in enumerate(timers, 1) if timer.node == node}
    if update.trigger is not None and update.wait is not Wait.IGNORED:
        if update.wait is Wait.UNTIL_DUE:
            bounds[0] = [0] * len(bounds)
            _tighten(bounds)
        if update.trigger != ANY_TIME:
            fired = position[update.trigger]
            if bounds[0][fired] < 0:
                return None
            bounds[fired][0] = 0
            _tighten(bounds)
            timers = _age(timers, bounds, fired)
    # Each timer after the step is an existing timer, or the present plus a duration.
    kept = [(timer, place, 0) for place, timer in enumerate(timers, 1) if timer.node != node]
    for index, timer in _indexed(update.running):
        if isinstance(timer, float):
            ticks = max(1, round(Fraction(timer) * TICKS_PER_SECOND))
            kept.append((Timer(node, index, ticks), 0, ticks))
        else:
            kept.append((evolve(timers[position[timer] - 1], index=index), position[timer], 0))
    pairs = permutations([(None, 0, 0), *kept], 2)
    return Clock(
        frozenset(
            (one, other, int(bounds[i][j]) + ahead - behind) for (one, i, ahead), (other, j, behind) in pairs
        )
    )


def _indexed(
    running: Iterable[int | float | PeerTimer],
) -> Iterator[tuple[int | NodeId, int | NodeId | float]]:
    """Yield the new index of each running timer, with its former index or its duration."""
    for place, timer in enumerate(running):
        if isinstance(timer, PeerTimer):
            yield timer.peer, timer.peer if timer.seconds is None else timer.seconds
        else:
            yield place, timer


def _age(timers: list[Timer], bounds: Bounds, fired: int) -> list[Timer]:
    """Increment ``outlived`` of the much longer timers, and drop the bounds between long and short timers."""
    if timers[fired - 1].outlived == MAX_OUTLIVED:  # a long timer fired: the others' times are known again
        return [evolve(timer, outlived=0) for timer in timers]
    min_ticks = MUCH_SHORTER_RATIO * timers[fired - 1].ticks
    counts = [
        min(timer.outlived + 1, MAX_OUTLIVED) if timer.ticks >= min_ticks else timer.outlived
        for timer in timers
    ]
    counts[fired - 1] = 0
    if MAX_OUTLIVED in counts:
        counts = [MAX_OUTLIVED if count >= MIN_OUTLIVED else count for count in counts]
        long = [place for place, count in enumerate(counts, 1) if count == MAX_OUTLIVED]
        for one, other in product(long, set(range(len(bounds))) - set(long)):
            bounds[one][other] = bounds[other][one] = math.inf
        for one in long:
            bounds[one][0], bounds[0][one] = timers[one - 1].ticks, 0
        _tighten(bounds)
    return [evolve(timer, outlived=count) for timer, count in zip(timers, counts, strict=True)]


def _tighten(bounds: Bounds) -> None:
    """Put the bounds in canonical form (Floyd-Warshall), so that equal zones compare equal."""
    for via, from_via in enumerate(bounds):
        for row in bounds:
            to_via = row[via]
            for column, rest in enumerate(from_via):
                if to_via + rest < row[column]:
                    row[column] = to_via + rest
