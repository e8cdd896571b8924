"""The engines for a caller that divides its work among many checks, and so runs one stage of a route at a time."""

from __future__ import annotations

from enum import Enum, auto
from typing import NamedTuple

from everyway.explorer.check import Check
from everyway.explorer.control import prices
from everyway.explorer.engine import Explored, SearchEngine
from everyway.explorer.portfolio.adapters import decision_diagrams, reduced, zones


class Method(Enum):
    """What the caller wants from a search."""

    EXPLICIT = auto()
    """Visit the states one by one, which decides every kind of promise and shows which faults occur."""
    REDUCED = auto()
    """Decide safety with as few states as possible."""
    SYMBOLIC = auto()
    """Decide a check that is too large for an explicit search."""


class MeteredEngine(NamedTuple):
    """An engine that obeys ``Allowance.max_work``."""

    engine: SearchEngine[Explored]
    work_per_operation: float


def engine_for_method(check: Check, method: Method) -> MeteredEngine | None:
    """Return the engine for a method; None for the table engine, whose tables the caller keeps between its checks."""
    if check.time_mode.is_timed:
        engine = zones.COVERING if method is Method.REDUCED else zones.ZONES
        return MeteredEngine(engine, prices.ZONE_TRANSITION)
    if method is Method.REDUCED:
        return MeteredEngine(reduced.REDUCED_WITH_REPEAT_LIMIT, prices.REDUCED_OPERATION)
    if method is Method.SYMBOLIC:
        return MeteredEngine(decision_diagrams.DIAGRAMS, 1 / prices.DIAGRAM_OPERATIONS_PER_WORK)
    return None
