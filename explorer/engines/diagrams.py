"""Decision diagrams as an engine."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from everyway.explorer.check import Check
from everyway.explorer.engine import Allowance, SearchEngine
from everyway.invariants.machinery.property import Property

from .reference import refutes_quickly

if TYPE_CHECKING:
    from everyway.explorer.diagrams.search import DiagramSearch

OPERATIONS_PER_WORK = 3_000_000


class DiagramEngine(SearchEngine["DiagramSearch"]):
    """Finds sets of states by saturation. The limit on states does not apply."""

    name = "the diagram engine"

    def obstacle(self, check: Check, prop: Property | None = None) -> str:
        """Return why saturation does not apply."""
        from everyway.explorer.diagrams.search import obstacle_for

        return obstacle_for(check.system, [] if prop is None else [prop], check.limits)

    def search(self, check: Check, allowance: Allowance) -> DiagramSearch:
        """Search by saturation. If the model turns out to be unsupported, the search has no results."""
        from everyway.explorer.diagrams.adapter import UnsupportedError
        from everyway.explorer.diagrams.search import DiagramSearch

        search = DiagramSearch(
            check.system,
            check.properties,
            limits=check.limits,
            on_progress=allowance.on_progress,
            stop_when_decided=check.stop_when_decided,
            max_work=allowance.max_work * OPERATIONS_PER_WORK,
        )
        search.end_when_all_violated(
            allowance,
            lambda search: search.operations / OPERATIONS_PER_WORK,
            partial(refutes_quickly, check.system),
        )
        try:
            return search.run(allowance.spent_seconds)
        except UnsupportedError as error:
            obstacle = str(error)
        search.abandon(obstacle)  # outside the handler, whose traceback keeps the diagrams alive
        return search


DIAGRAMS = DiagramEngine()
