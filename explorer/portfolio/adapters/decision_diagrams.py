"""Decision diagrams as an engine."""

from contextlib import suppress
from functools import partial

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.control import prices
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engine import Allowance, SearchEngine
from everyway.invariants.machinery.property import Property
from everyway.language.system import System
from everyway.support.errors import ModelError
lazy from everyway.explorer.engines.decision_diagrams.search import DiagramSearch, obstacle_for

from .reference import refutes_quickly
from .tables import TABLES

INSPECTED_STATES = 20_000
"""The size of the table search that looks for a pile-up of undeliverable messages."""


class DiagramEngine(SearchEngine["DiagramSearch"]):
    """Finds sets of states by saturation. The limit on states does not apply."""

    name = "the diagram engine"

    def obstacle(self, check: Check, prop: Property | None = None) -> str:
        """Return why saturation does not apply."""
        return obstacle_for(check.system, [] if prop is None else [prop], check.limits)

    def search(self, check: Check, allowance: Allowance) -> DiagramSearch:
        """Search by saturation. If the model turns out to be unsupported, the search has no results."""
        from everyway.explorer.engines.decision_diagrams.adapter import UnsupportedError

        if check.engine == "diagrams" and allowance.pile_up_watch is not None:
            allowance = evolve(
                allowance, spent_seconds=allowance.spent_seconds + _inspect_runs(check, allowance)
            )
        search = DiagramSearch(
            check.system,
            check.properties,
            limits=check.limits,
            on_progress=allowance.on_progress,
            stop_when_decided=check.stop_when_decided,
            max_work=allowance.max_work * prices.DIAGRAM_OPERATIONS_PER_WORK,
        )
        search.end_when_all_violated(
            allowance,
            lambda search: search.operations / prices.DIAGRAM_OPERATIONS_PER_WORK,
            partial(refutes_quickly, check.system),
        )
        try:
            return search.run(allowance.spent_seconds)
        except UnsupportedError as error:
            obstacle = str(error)
        search.abandon(obstacle)  # outside the handler, whose traceback keeps the diagrams alive
        return search


def _inspect_runs(check: Check, allowance: Allowance) -> float:
    """Show ``Allowance.pile_up_watch`` a small table search, as saturation has no runs. Return the seconds taken."""
    assert isinstance(check.system, System)
    small = Check(check.system.again(), (), limits=evolve(check.limits, max_states=INSPECTED_STATES))
    with suppress(ModelError):  # saturation reports it
        search = TABLES.search(small, evolve(allowance, on_progress=None))
        if search.stopped_by == StopReason.INTERRUPT:
            raise KeyboardInterrupt
        return search.statistics.seconds
    return 0.0


DIAGRAMS = DiagramEngine()
