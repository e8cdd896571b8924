"""The stage that confirms progress in the cells that are too large for an explicit search."""

from everyway.explorer.automatic.frontier.knowledge.bugs import has_found_bug
from everyway.explorer.automatic.frontier.knowledge.doubted import unfollowed_promises
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import open_promises
from everyway.explorer.automatic.frontier.planning.requests import Batches, Request
from everyway.explorer.automatic.frontier.planning.state import PlanState
from everyway.explorer.automatic.frontier.space.configurations import Configuration
from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE, free_faults
from everyway.explorer.portfolio.methods import Method

AFTER_FAULTS_WORK = 8.0
"""The limit of each search of the method."""


def confirm_after_faults(state: PlanState) -> Batches:
    """Try any number of all faults at once, and then each open cell by itself."""
    evidence, space = state.evidence, state.space
    free = free_faults(evidence.check.system)
    for cell in sorted(state.asked, key=sum):
        together = [] if state.goals else state.with_all_faults(space.default)
        with_free = space.with_any(free, cell)
        for config in (*together, with_free, cell):
            request = Request(config, state.scale * AFTER_FAULTS_WORK, Method.AFTER_FAULTS)
            if _lacks_progress(evidence, cell) and not has_found_bug(evidence):
                yield [request]
            if config == with_free and state.history.is_too_large(state.history.with_bound(request)):
                break  # without the free faults, the list of states would be no shorter


def _lacks_progress(evidence: Evidence, cell: Configuration) -> bool:
    names = open_promises(evidence, cell) | unfollowed_promises(evidence, cell)
    return any(evidence.properties[name].kind in REPAIRABLE for name in names)
