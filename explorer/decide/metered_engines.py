"""The engines for a caller that divides its work among many checks, and so runs one stage of a route at a time."""

from typing import NamedTuple

from everyway.explorer.check import Check
from everyway.explorer.control import prices
from everyway.explorer.engine import Explored, SearchEngine
from everyway.explorer.portfolio.adapters import decision_diagrams, reduced, zones
from everyway.explorer.portfolio.methods import Method
from everyway.language.semantics.time_mode import TimeMode

from .after_faults import AFTER_FAULTS


class MeteredEngine(NamedTuple):
    """An engine that obeys ``Allowance.max_work``."""

    engine: SearchEngine[Explored]
    work_per_operation: float


def engine_for_method(check: Check, method: Method) -> MeteredEngine | None:
    """Return the engine for a method; None for the table engine, whose tables the caller keeps between its checks."""
    if method is Method.AFTER_FAULTS:
        return MeteredEngine(AFTER_FAULTS, prices.REDUCED_OPERATION)
    if method is Method.REDUCED and check.time_mode is TimeMode.DURATIONS and zones.COVERING.obstacle(check):
        return MeteredEngine(reduced.CLOCKLESS, prices.REDUCED_OPERATION)
    if check.time_mode.is_timed:
        engine = zones.COVERING if method is Method.REDUCED else zones.ZONES
        return MeteredEngine(engine, prices.ZONE_TRANSITION)
    if method is Method.REDUCED:
        return MeteredEngine(reduced.REDUCED_WITH_REPEAT_LIMIT, prices.REDUCED_OPERATION)
    if method is Method.SYMBOLIC:
        return MeteredEngine(decision_diagrams.DIAGRAMS, 1 / prices.DIAGRAM_OPERATIONS_PER_WORK)
    return None
