"""Random walks as an engine."""

from __future__ import annotations

from typing import TYPE_CHECKING

from attrs import frozen

from everyway.explorer.check import Check
from everyway.explorer.engine import Allowance, SearchEngine
lazy from everyway.explorer.engines.simulation.engine import walk

if TYPE_CHECKING:
    from everyway.explorer.engines.simulation.walks import Walks


@frozen
class WalkEngine(SearchEngine["Walks"]):
    """Finds violations and witnesses, and proves nothing. The fields are as for ``Walks``."""

    name = "random walks"

    walks: int
    seed: int
    fault_rate: float

    def search(self, check: Check, allowance: Allowance) -> Walks:
        """Take walks up to the limit on depth."""
        seconds = check.limits.max_seconds
        return walk(
            check.system,
            check.properties,
            engine=check.engine,
            walks=self.walks,
            steps=check.limits.max_depth,
            seed=self.seed,
            fault_rate=self.fault_rate,
            max_seconds=None if seconds is None else max(seconds - allowance.spent_seconds, 0),
            on_progress=allowance.on_progress,
        )
