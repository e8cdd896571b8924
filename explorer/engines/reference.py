"""The reference explorer as an engine."""

from __future__ import annotations

from everyway.explorer.check import Check
from everyway.explorer.engine import Allowance, SearchEngine
from everyway.explorer.reference import Exploration


class ReferenceEngine(SearchEngine[Exploration]):
    """Runs the Python semantics state by state, without any shortcut."""

    name = "the reference explorer"

    def search(self, check: Check, allowance: Allowance) -> Exploration:
        """Search any untimed system."""
        search = Exploration(
            check.system,
            check.properties,
            search=check.search,
            limits=check.limits,
            on_progress=allowance.on_progress,
            stop_when_decided=check.stop_when_decided,
        )
        return search.run(allowance.spent_seconds, allowance.max_states_with_violation)


REFERENCE = ReferenceEngine()
