"""Fault assumptions: the faults that a protocol, or one of its promises, is not designed to tolerate."""

from collections.abc import Iterator, Sequence
from typing import Any

from attrs import frozen

from everyway.inspection.places import about_member
from everyway.support.errors import ModelError, UsageError, did_you_mean
from everyway.support.spelling import normalize_name

from .faults import FAULT_KINDS, FAULTS, OUTAGE_EFFECTS, Faults


@frozen
class Assumption:
    """An upper bound on the number of faults of some kinds. Create one with ``assume``."""

    promises: tuple[str, ...]
    """The names of the promises that rely on this assumption; empty if all do."""
    at_most: tuple[tuple[str, int], ...]
    """Pairs of a kind of fault and the maximum number of such faults."""

    def __iter__(self) -> Iterator[Assumption]:
        """Yield the assumption itself, so that ``assumes`` needs no tuple around a single one."""
        yield self

    def applies_to(self, promise: str) -> bool:
        """Return whether the named promise relies on this assumption. Names match in any spelling, as with ``-p``."""
        return not self.promises or normalize_name(promise) in map(normalize_name, self.promises)

    def allows(self, promise: str, faults: Faults) -> bool:
        """Return whether ``faults`` satisfies this assumption, or the named promise does not rely on it."""
        if not self.applies_to(promise):
            return True
        budgets = dict(faults)
        return all(kind not in budgets or budgets[kind].count <= most for kind, most in self.at_most)

    def allows_outage_effects(self, promise: str, actions: Sequence[Any]) -> bool:
        """Like ``allows``, for the losses and false suspicions of a run, including those that an outage causes."""
        return not self.applies_to(promise) or all(
            sum(map(FAULTS[kind].occurs_in, actions)) <= most
            for kind, most in self.at_most
            if kind in OUTAGE_EFFECTS
        )


def assume(*promises: Any, **at_most: int) -> Assumption:
    """Declare how many faults a protocol is designed to tolerate. List the result in ``Protocol.assumes``.

    >>> reliable_links = assume(losses=0)
    >>> somebody_decides = assume("non-blocking", crashes=0, partitions=0)

    A message that a partition drops counts as a loss, and a suspicion that it causes as a false one. If all promises
    assume no losses, partitions only delay messages.

    Args:
        promises: the promises that rely on the assumption, or their names; by default all do.
        at_most: the maximum number of faults of each kind: ``losses``, ``crashes`` or another field of ``Faults``.

    Raises ``UsageError`` if a kind of fault is unknown, if none is given, or if an argument is invalid.
    """
    for kind in at_most:
        if kind not in FAULT_KINDS:
            raise UsageError(
                f"assume: there is no kind of fault '{kind}'.{did_you_mean(kind, FAULT_KINDS)} "
                f"Known: {', '.join(FAULT_KINDS)}."
            )
        is_count = isinstance(at_most[kind], (int, float)) and at_most[kind] >= 0
        if not is_count:
            raise UsageError(
                f"assume: {kind} must be the maximum number of such faults, not {at_most[kind]!r}."
            )
    if not at_most:
        raise UsageError(
            "assume(...) needs a limit for at least one kind of fault, such as assume(losses=0)."
        )
    names = tuple(one.name if hasattr(one, "predicate") else one for one in promises)
    for name in names:
        if not isinstance(name, str):
            raise UsageError(
                f"assume takes each promise, or its name, as an argument of its own, but was given {name!r}."
            )
    return Assumption(names, tuple(at_most.items()))


@about_member("assumes")
def check_assumptions(protocol: Any) -> None:
    """Raise ``ModelError`` unless a protocol's ``assumes`` holds nothing but results of ``assume``."""
    declared = protocol.assumes
    is_collection = isinstance(declared, (Assumption, tuple, list, set, frozenset))
    if not is_collection or not all(isinstance(one, Assumption) for one in declared):
        raise ModelError(
            f"{type(protocol).__name__}.assumes must be a class attribute that lists results of assume(...), such as "
            f"assumes = (assume(losses=0),), but it is {declared!r}."
        )
