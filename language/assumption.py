"""Fault assumptions: the faults that a protocol, or one of its promises, is not designed to tolerate."""

from __future__ import annotations

from attrs import frozen

from everyway.support.errors import UsageError, did_you_mean

from .faults import FAULT_KINDS, Faults


@frozen
class Assumption:
    """An upper bound on the number of faults of some kinds. Create one with ``assume``."""

    promises: tuple[str, ...]
    """The names of the promises that rely on this assumption; empty if all do."""
    at_most: tuple[tuple[str, int], ...]
    """Pairs of a kind of fault and the maximum number of such faults."""

    def allows(self, promise: str, faults: Faults) -> bool:
        """Return whether ``faults`` satisfies this assumption, or the named promise does not rely on it."""
        if self.promises and promise not in self.promises:
            return True
        budgets = dict(faults)
        return all(kind not in budgets or budgets[kind].count <= most for kind, most in self.at_most)


def assume(*promises: str, **at_most: int) -> Assumption:
    """Declare how many faults a protocol is designed to tolerate. List the result in ``Protocol.assumes``.

    >>> reliable_links = assume(losses=0)
    >>> somebody_decides = assume("non-blocking", crashes=0, partitions=0)

    Args:
        promises: the names of the promises that rely on the assumption; by default all do.
        at_most: the maximum number of faults of each kind: ``losses``, ``crashes`` or another field of ``Faults``.

    Raises ``UsageError`` if a kind of fault is unknown, or if none is given.
    """
    for kind in at_most:
        if kind not in FAULT_KINDS:
            raise UsageError(
                f"assume: there is no kind of fault '{kind}'.{did_you_mean(kind, FAULT_KINDS)} "
                f"Known: {', '.join(FAULT_KINDS)}."
            )
    if not at_most:
        raise UsageError(
            "assume(...) needs a limit for at least one kind of fault, such as assume(losses=0)."
        )
    return Assumption(promises, tuple(at_most.items()))
