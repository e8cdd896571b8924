"""Reasoning about fault budgets: under which of them a property holds, given the checks in which it held.

A larger budget allows every run of a smaller one, so a property that holds under it holds under the smaller one too.
Restarts are the exception for liveness properties and deadlocks, because a restart can also repair a run.
"""

import itertools
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence

from attrs import frozen

from everyway.language.faults import FAULTS

from .axes import ANY

Counts = Mapping[str, int]
"""A number for each kind of fault; a missing kind is 0. In a budget it may be ``ANY``."""

MAX_ANY = 3
"""The largest N in "survives any N faults"."""


@frozen
class CheckedBudget:
    """The fault budgets of a complete check."""

    counts: Counts
    occurred: Counts
    """How many faults of each kind are known to occur in one run; at most the budget."""
    unlimited: frozenset[str] = frozenset()
    """The kinds for which a larger budget gives the same runs, because no run needs more."""

    def with_at_most(self, kind: str, most: int) -> CheckedBudget:
        """Return these budgets with a number in place of "any" for one kind of fault."""
        if self.counts.get(kind, 0) < ANY:
            return self
        occurred = {**self.occurred, kind: min(most, self.occurred.get(kind, 0))}
        return CheckedBudget({**self.counts, kind: most}, occurred, self.unlimited - {kind})

    def covers(self, wanted: Counts, *, restarts_repair: bool) -> bool:
        """Return whether a property that holds here also holds under other budgets."""
        crashes, restarts = wanted.get("crashes", 0), self.counts.get("restarts", 0)
        needed = {**wanted, "restarts": min(wanted.get("restarts", 0), crashes)}
        if any(n > self.counts.get(kind, 0) and kind not in self.unlimited for kind, n in needed.items()):
            return False
        # More restarts than crashes are never used, so only the first ``crashes`` of them can repair a run.
        return not restarts_repair or min(restarts, crashes) <= needed["restarts"]


@frozen
class Survival:
    """The fault budgets under which one property holds, with one set of parameters."""

    checked: tuple[CheckedBudget, ...] = ()
    restarts_repair: bool = False
    """Whether fewer restarts can break the property."""
    max_down: int | None = None
    """How many nodes can crash, which bounds the crashes without restart in one run; None if that is unknown."""
    is_exact: bool = False
    """Whether the property reads the remaining budgets, so that a check counts only for its own numbers."""

    def holds(self, wanted: Counts) -> bool:
        """Return whether the property is known to hold under these budgets."""
        if self.is_exact:
            positive = {kind: count for kind, count in wanted.items() if count}
            return ANY not in positive.values() and any(check.counts == positive for check in self.checked)
        return any(one.covers(wanted, restarts_repair=self.restarts_repair) for one in self.checked)

    def holds_with_any_restarts(self, wanted: Counts) -> bool:
        """Return whether it holds however many of the crashed nodes may restart."""
        # Each check covers an interval of restarts. So the first gap is at 0, or just above the budget of a check.
        gaps = {0, *(one.counts.get("restarts", 0) + 1 for one in self.checked)}
        return all(self.holds({**wanted, "restarts": n}) for n in gaps if n <= wanted.get("crashes", 0))

    def survives(self, wanted: Counts) -> bool:
        """Return whether it holds under these budgets, and that many faults can occur."""
        return self.holds(wanted) and any(
            is_within(wanted, one.occurred) and _staying_down(wanted) <= max(_staying_down(one.occurred), 1)
            for one in self.checked
        )

    def most(self, kind: str) -> int:
        """Return how many faults of one kind it survives: ``ANY``, or 0 if none. Restarts come with as many crashes."""
        if self.is_exact:
            return next(count for count in itertools.count() if not self.holds(only(kind, count + 1)))
        numbers = (
            {ANY, *(one.counts.get(kind, 0) for one in self.checked)} if self.most_occurred(kind) else ()
        )
        return max((number for number in numbers if self.holds(only(kind, number))), default=0)

    def unlimited(self) -> list[tuple[str, ...]]:
        """Return the largest sets of faults that occur, of which it survives any number together."""
        found = []
        for one in self.checked:
            kinds = {kind for kind, count in one.counts.items() if count == ANY} | one.unlimited
            kinds = set(filter(self.most_occurred, kinds if "crashes" in kinds else kinds - {"restarts"}))
            if kinds and self.holds(dict.fromkeys(kinds, ANY)):
                found.append(kinds)
        largest = sorted(
            (one for one in found if not any(one < other for other in found)), key=len, reverse=True
        )
        return list(dict.fromkeys(tuple(kind for kind in FAULTS if kind in one) for one in largest))

    def most_occurred(self, kind: str) -> int:
        """Return the largest number of faults of a kind that occurred in one run."""
        return max((one.occurred.get(kind, 0) for one in self.checked), default=0)

    def largest(self) -> list[Counts]:
        """Return the largest budgets that it survives, each reduced to the faults that occurred."""
        found = _distinct(one.occurred for one in self.checked if self.holds(one.occurred))
        return [one for one in found if not any(other != one and is_within(one, other) for other in found)]

    def any_of(self, kinds: Sequence[str]) -> tuple[int, tuple[str, ...]]:
        """Return the largest number of faults, and their kinds, of which it survives every combination.

        A restart is not counted as a fault: each crashed node may restart or stay down.

        Args:
            kinds: the kinds of faults that can occur without any other.
        """
        alone = [
            kind
            for kind in kinds
            if kind != "restarts" and self.survives({kind: 1}) and self.holds_with_any_restarts({kind: 1})
        ]
        if not alone:
            return 0, ()
        most = min(MAX_ANY, max(sum(one.occurred.get(kind, 0) for kind in alone) for one in self.checked))
        number = 1
        while number < most and all(map(self.holds_with_any_restarts, _combinations(alone, number + 1))):
            number += 1
        return number, tuple(alone)


def only(kind: str, count: int) -> Counts:
    """Return the budgets for a number of faults of one kind. Restarts come with as many crashes."""
    return {"crashes": count, kind: count} if kind == "restarts" else {kind: count}


def is_within(one: Counts, other: Counts) -> bool:
    """Return whether no count in ``one`` exceeds that in ``other``."""
    return all(count <= other.get(kind, 0) for kind, count in one.items())


def _staying_down(counts: Counts) -> int:
    return counts.get("crashes", 0) - counts.get("restarts", 0)


def _combinations(kinds: Sequence[str], number: int) -> Iterator[Counts]:
    return map(Counter, itertools.combinations_with_replacement(kinds, number))


def _distinct(budgets: Iterable[Counts]) -> list[Counts]:
    return list({frozenset(one.items()): one for one in budgets}.values())
