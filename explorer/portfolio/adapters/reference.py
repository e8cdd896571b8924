"""The reference explorer as an engine."""

from collections.abc import Sequence

from everyway.explorer.check import Check
from everyway.explorer.control import prices
from everyway.explorer.control.limits import Limits
from everyway.explorer.engine import Allowance, SearchEngine
from everyway.explorer.engines.reference.exploration import Exploration
from everyway.explorer.verdict import Outcome
from everyway.invariants.machinery.property import Property
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem
from everyway.support.errors import ModelError

QUICK_STATES = 2_000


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
        search.pile_up_watch = allowance.pile_up_watch
        search.end_when_all_violated(allowance, _work_of)
        return search.run(allowance.spent_seconds, allowance.max_states_with_violation)


def refutes_quickly(system: TransitionSystem, promises: Sequence[Property], seconds: float) -> bool:
    """Return whether a small breadth-first search violates all of some promises."""
    own = system.again() if isinstance(system, System) else system  # another search is using its caches
    limits = Limits(max_states=QUICK_STATES, max_seconds=seconds)
    try:
        search = Exploration(own, promises, limits=limits, stop_when_decided=True).run()
        return all(verdict.outcome is Outcome.VIOLATED for verdict in search.verdicts())
    except ModelError:
        return False  # the caller's own search decides whether that is reported


def _work_of(search: Exploration) -> float:
    """Estimate the work so far. Each level of a deep protocol has new values, for which its handlers must run."""
    if not isinstance(search.system, System):
        return prices.REFERENCE_TRANSITION * search.operations
    return (
        prices.REFERENCE_PROTOCOL_TRANSITION * search.operations
        + prices.SEARCH_DEPTH * search.statistics.depth
    )


REFERENCE = ReferenceEngine()
