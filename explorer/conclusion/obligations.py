"""The obligations of a result: the searches of a changed system that it needs besides the first one, and their budget.

A single check has the first two (``single_check.py``), because it keeps to the faults that the user has named. The
automatic search has all of them (``frontier/further.py``). Both then pass their results to ``conclude``, which probes
for dead parts and for promises that saw nothing.
"""

from collections.abc import Iterable
from enum import Enum

from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import Property
from everyway.support.naming import enumerated

SHARES = 4
"""All further searches of one result together may take this multiple of the usual limit of one."""


class Obligation(Enum):
    """A further search. The value is the reason why a pass is withheld if that search does not finish."""

    TWO_COPIES = (
        "holds with 1 copy of a retry in flight, but the search with 2 did not finish; complete it with --copies 2, or "
        "accept that limit with --copies 1"
    )
    """A retry may be in flight beside its original. For the passes whose search has withheld a copy."""
    SLOW_CHOICES = (
        "holds if timeouts wait for {}, but the search in which they fire first did not finish; give each timer "
        "awaiting= or after=, or a bound if a counter keeps growing"
    )
    """A late timeout may fire before a choice that its timer does not await. For the passes of safety."""
    ONE_CUT = "the search with one cut link did not finish; run it with --cuts 1, or declare assume(cuts=0)"
    """One link is cut. For the passes of safety under a partition."""
    ASSUMED_OUTAGES = "it is not decided under {} that cause only the faults that it assumes"
    """An outage causes no losses or false suspicions. For the promises that assume these away and fail by them: the
    first search keeps one run for each configuration, so that known limit may hide a bug that needs only delays."""
    FAIR_REPAIRS = ""
    """Crashed nodes restart and partitions heal. For the promises that fail while such a fault lasts, as that run says
    nothing about recovery. Each of its runs is one of the first search too, so it withholds no pass."""

    def reason(self, subjects: Iterable[str] = ()) -> str:
        """Return why a pass is withheld. ``subjects`` are the slow choices, or the kinds of outages."""
        names = sorted(subjects)
        return self.value.format(enumerated(names)) if names else self.value

    def unmet(self, promise: Property, subjects: Iterable[str] = ()) -> Verdict:
        """Return the verdict that replaces the pass of a promise if the search has not decided it."""
        return Verdict(promise, Outcome.UNKNOWN, why=self.reason(subjects))


def work_left(share: float, spent: float) -> float:
    """Return the rest of the budget, given the usual limit of one further search and the work of those so far."""
    return max(0.0, SHARES * share - spent)
