"""Proves invariants of a system with durations by the reduced search, without its clocks.

Each run under durations is a run of the system whose timeouts may fire at any time. That system withholds more copies
of a message, so it gets any number of duplicates: a copy that is withheld beside its original is the same as a
duplicate of that original. So a pass covers all durations and any number of copies.

Nothing else counts: no run of this search need fit the durations, and its handlers need not run under them.
"""

from collections import Counter
from collections.abc import Sequence
from typing import Any

from attrs import evolve

from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engines.reduction.conditions import SOUND_FAULTS, obstacle_for_system
from everyway.explorer.engines.reduction.search import ReducedSearch
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.action import Kind
from everyway.language.faults import UNLIMITED, Budget, Timeouts
from everyway.language.network import Network
from everyway.language.node import is_exempt
from everyway.language.system import System

PROVED_KINDS = (PropertyKind.ALWAYS, PropertyKind.NEVER)
"""A promise about steps could tell a withheld copy from a duplicate."""
OUTAGE_STEPS = (Kind.CRASH, Kind.RESTART, Kind.PARTITION, Kind.CUT, Kind.HEAL)
"""Only these steps are known to occur under the durations too."""
NEEDS_CLOCKS = "it needs the clocks"


def without_clocks(system: System) -> System:
    """Return the system whose runs include those of a system with durations."""
    faults = evolve(system.faults, duplicates=Budget(UNLIMITED))
    untimed = system.replace(timeouts=Timeouts.EARLY, time_bounds=None, faults=faults, copies=None)
    untimed.reuse_polls(system)
    return untimed


def obstacle_to_dropping_clocks(system: System) -> str:
    """Return why a search without clocks may miss a state of a system with durations; empty if it misses none."""
    if system.needs_clocks or system.timed_detectors or system.faults.other_than(SOUND_FAULTS):
        return "a deadline, a detector or a fault may have another meaning without clocks"
    if system.roster.observers:
        return "an observer could tell a withheld copy from a duplicate, or it measures a deadline"
    if system.networks != {Network.BAG}:
        return "a duplicate cannot stand for a withheld copy on this network"
    if any(is_exempt(kind, "duplicates") for kind in system.node_classes):
        return "the messages of some node are never duplicated"
    return obstacle_for_system(without_clocks(system))


class ClocklessSearch(ReducedSearch):
    """The reduced search of a system with durations. The arguments are those of ``ReducedSearch``."""

    def __init__(self, system: System, properties: Sequence[Property] = (), **options: Any) -> None:
        self._refusal = obstacle_to_dropping_clocks(system)
        super().__init__(system if self._refusal else without_clocks(system), properties, **options)

    def _search(self) -> None:
        if self._refusal:
            self.obstacle, self.stopped_by = self._refusal, StopReason.NOT_REDUCIBLE
        else:
            super()._search()

    def _violated(self) -> tuple[str, ...]:
        return ()

    def _finish(self) -> None:
        super()._finish()
        statistics = self.statistics
        statistics.premises, statistics.sent = Counter(), Counter()
        outages = (step for step in statistics.action_counts if step.kind in OUTAGE_STEPS)
        statistics.action_counts = Counter(outages)

    def steady_growth(self) -> None:
        """Return None: what grows here may do so only without clocks, or by the further duplicates."""

    def obstacle_to(self, prop: Property) -> str:
        """Return why this search cannot decide a property, however long it runs; otherwise ""."""
        if prop in self.found or prop.kind not in PROVED_KINDS:
            return NEEDS_CLOCKS
        return super().obstacle_to(prop)

    def _verdict(self, prop: Property) -> Verdict:
        why = self.obstacle_to(prop)
        return Verdict(prop, Outcome.UNKNOWN, why=why) if why else super()._verdict(prop)
