"""Targets: the configurations that the automatic search tries to decide completely, and what each is expected to cost.

In the order of their importance: no faults, each single fault, a crash with restart, the budgets that the
assumptions name, any number of each fault and of all together, each parameter one higher, and further levels of each
axis.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from enum import IntEnum

from attrs import define

from .axes import ANY
from .cached_checker import CheckResult
from .configurations import Configuration, ConfigurationSpace
from .work import work_of

GROWTH = 1.5
"""The least factor by which a raise of an axis is expected to increase the work."""
REMAINING_EXPONENT = 2
"""A search that has expanded a share ``p`` of the states it has found is expected to take ``p**-2`` times its work."""


class Tier(IntEnum):
    """The kinds of targets; the most important comes first."""

    DEFAULT = 0
    ONE_FAULT = 1
    ASSUMED = 2
    ANY_NUMBER = 3
    ANY_COMBINATION = 4
    ONE_HIGHER = 5
    FURTHER = 6
    BEYOND = 7
    """A level above those that are sampled."""
    GOAL = 8
    """A configuration that the caller has named."""


@define(eq=False)
class Target:
    """A configuration to decide, and the progress so far."""

    config: Configuration
    tier: Tier
    below: Target | None = None
    """A smaller configuration, which is decided first."""
    kind: str = ""
    """The axis that distinguishes it from that one."""
    names: frozenset[str] | None = None
    """The promises to check there; None for all."""
    work: float = 0.0
    """The work of its largest check so far, had no response of the model been cached."""
    beam_work: float = 0.0
    """The same for its first beam search."""
    expected: float = 0.0
    """The work that a complete check is expected to take, going by an unfinished one."""
    failures: int = 0
    """How many complete checks have hit their limit."""
    last_limit: float = 0.0
    is_repeated: bool = False
    """Whether a check has ended before the implicit promises were decided."""
    is_running: bool = False
    is_closed: bool = False
    """Whether it is decided, or cannot be."""

    @property
    def is_further(self) -> bool:
        """Whether it raises an axis that was raised before."""
        return self.tier in (Tier.FURTHER, Tier.BEYOND)

    @property
    def least_estimate(self) -> float:
        """The work that a complete check is expected to take at least."""
        if self.failures or self.below is None:
            return self.expected or self.work
        below, lower = self.below, self.below.below
        growth = GROWTH
        if self.is_further and lower is not None and lower.work:
            growth = max(growth, below.work / lower.work)
        return max(self.work, growth * (below.work if below.is_closed and below.work else below.estimate))

    @property
    def estimate(self) -> float:
        """The expected work of a complete check. It grows about as the square of that of a beam search."""
        below = self.below
        if self.failures or below is None or not below.beam_work:
            return self.least_estimate
        return max(self.least_estimate, below.work * (self.beam_work / below.beam_work) ** 2)

    def record_unfinished(self, result: CheckResult) -> None:
        """Record a complete check that has hit its limit."""
        share = 1 - result.waiting / max(1, result.states)
        self.failures, self.last_limit = self.failures + 1, result.max_work
        self.expected = work_of(result.effort) / max(0.1, share) ** REMAINING_EXPONENT


def standard_targets(space: ConfigurationSpace) -> Iterator[Target]:
    """Yield the targets of a search without goals, except those that combine unlimited faults."""
    yield (default := Target(space.default, Tier.DEFAULT))
    firsts: dict[str, Target] = {}
    for axis in space.axes:
        below = firsts.get("crashes", default) if axis.name == "restarts" and axis.is_fault else default
        tier = Tier.ONE_FAULT if axis.is_fault else Tier.ONE_HIGHER
        for level in range(axis.usual + 1, len(axis.values)) if axis.kind != "narrows" else ():
            yield (below := Target(space.alone(axis, level), tier, below, axis.name))
            firsts.setdefault(axis.name, below)
            tier = Tier.FURTHER
        # On the tables, any number of duplicates has infinitely many states. The reduced search decides that.
        if axis.is_fault and axis.name != "duplicates":
            yield Target(space.alone(axis, ANY), Tier.ANY_NUMBER, firsts.get(axis.name, default), axis.name)


def assumed_targets(space: ConfigurationSpace, default: Target) -> Iterator[Target]:
    """Yield the targets for the budgets that the protocol's assumptions name."""
    return (Target(config, Tier.ASSUMED, default) for config in space.assumed())


def beyond(space: ConfigurationSpace, last: Target, known: Container[Configuration]) -> Target | None:
    """Return a new target above the highest one of an axis; None if it is not the highest, or the model allows no more.

    A budget doubles, because a result holds for all smaller ones. A parameter rises by one.
    """
    axis = next(one for one in space.axes if one.name == last.kind)
    level = space.level(axis.name, last.config)
    if not len(axis.values) - 1 <= level < axis.highest:
        return None
    level += level - axis.usual if axis.is_fault else 1
    while space.alone(axis, level) in known:  # an assumption names it
        level += 1
    return Target(space.alone(axis, level), Tier.BEYOND, last, axis.name)


def combined(parts: Sequence[Target]) -> Target:
    """Return the target in which the unlimited faults of several others occur together."""
    config = tuple(map(max, zip(*(one.config for one in parts), strict=True)))
    largest = max(parts, key=lambda one: one.work)
    return Target(config, Tier.ANY_COMBINATION, largest)
