"""Tests the probe's guess that a counter is endless, before any bound is chosen. It may only have a high limit."""

from collections.abc import Sequence

from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import open_promises
from everyway.explorer.automatic.frontier.planning.requests import Batches, History, Request
from everyway.explorer.automatic.frontier.space.configurations import Configuration

FIRST_WORK = 1.0
"""The work of the search without faults and without a bound."""
NARROW_STATES_PER_DEPTH, NARROW_WIDTH = 4, 8
"""A model with at most this many states at each depth gets a continued sample of this width instead. That is limited
by states, and expands many depths at once, which a search with a work limit cannot do."""


def search_without_bound(
    evidence: Evidence, history: History, cells: Sequence[Configuration], cell_work: float
) -> Batches:
    """If the search without faults ends, keep the bound only for the cells whose searches do not."""
    bounding, default = evidence.bounding, evidence.space.default
    if not (bounding.has_counter and bounding.is_endless(default)) or default in evidence.complete:
        return
    if _is_narrow(evidence, history):
        yield [Request(default, FIRST_WORK, width=NARROW_WIDTH, is_continued=True, is_deep=True)]
    else:
        yield [Request(default, FIRST_WORK, is_deep=True)]
    if default not in history.finite:
        return
    # The search with fair repairs may start after any of the next checks, and must not bound the default either.
    bounding.finite.add(default)
    bounding.restrict_to(cells)
    yield from ([Request(cell, cell_work, is_deep=True)] for cell in cells)
    bounding.restrict_to(
        [cell for cell in cells if cell not in history.finite and open_promises(evidence, cell)]
    )


def _is_narrow(evidence: Evidence, history: History) -> bool:
    """Return whether the first sample had few states at each depth. A growing collection needs a work limit."""
    sample = history.stopped_samples.get(evidence.space.default)
    if sample is None or any(part.is_length for part in evidence.bounding.parts):
        return False
    return sample.states <= NARROW_STATES_PER_DEPTH * sample.effort.levels
