"""Dividing a check between the diagram engine and the engines that enumerate states."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterable
from typing import Any

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.control.limits import DEFAULT_MAX_STATES
from everyway.explorer.control.memory import release_freed_memory
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.time_limit import ProgressCallback
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.property import Property, PropertyKind
from everyway.language.transition_system import has_parts
from everyway.support.naming import enumerated

from .adapter import UnsupportedError
from .search import DiagramSearch

MIN_ATTEMPT_SECONDS, MAX_ATTEMPT_SECONDS = 10.0, 60.0
"""At the default state limit, the diagrams get as much time as the table engine took, within these bounds."""

Enumerate = Callable[[Check, float], Any]
"""Runs a check state by state, given the seconds of its time limit that are used up."""


class CombinedSearch:
    """A finished search with the verdicts of two engines. All other attributes are those of one of them.

    Args:
        main: the search whose statistics are reported.
        properties: the properties of the check, in order.
        verdicts: at least one for each property; the last one counts.
    """

    def __init__(self, main: Any, properties: Iterable[Property], verdicts: Iterable[Verdict]) -> None:
        by_property = {verdict.property: verdict for verdict in verdicts}
        self._main, self._verdicts = main, tuple(by_property[prop] for prop in properties)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._main, name)

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return the verdict on each property."""
        return self._verdicts


def _is_temporal(prop: Property) -> bool:
    return prop.kind is PropertyKind.TEMPORAL


def _saturate(
    check: Check, on_progress: ProgressCallback | None, max_work: float = math.inf
) -> DiagramSearch:
    """Decide all properties except liveness. Raises ``UnsupportedError`` if the diagrams cannot."""
    if not has_parts(check.system):
        raise UnsupportedError("the states of a plain transition system have no parts")
    if check.limits.max_depth is not None:
        raise UnsupportedError("saturation does not keep track of depth")
    properties = [prop for prop in check.properties if not _is_temporal(prop)]
    if check.properties and not properties:
        raise UnsupportedError("they do not decide liveness")
    return DiagramSearch(
        check.system,
        properties,
        limits=check.limits,
        on_progress=on_progress,
        stop_when_decided=check.stop_when_decided,
        max_work=max_work,
    ).run()


def search_on_diagrams(
    check: Check, on_progress: ProgressCallback | None, enumerate_states: Enumerate
) -> Any:
    """Run a check with ``engine="diagrams"``. What these cannot decide is enumerated, and ``engine_note`` says so."""
    begun = time.monotonic()
    try:
        diagrams = _saturate(check, on_progress)
    except UnsupportedError as error:
        reason = str(error)
    else:
        return _with_liveness(check, diagrams, enumerate_states)
    release_freed_memory()
    search = enumerate_states(check, time.monotonic() - begun)
    search.statistics.engine_note = f"decision diagrams were not used: {reason}"
    return search


def _with_liveness(check: Check, diagrams: DiagramSearch, enumerate_states: Enumerate) -> Any:
    temporal = [prop for prop in check.properties if _is_temporal(prop)]
    if not temporal:
        return diagrams
    if diagrams.stopped_by not in ("", StopReason.DECIDED):
        unknown = [Verdict(prop, Outcome.UNKNOWN, why=diagrams.limit_description) for prop in temporal]
        return CombinedSearch(diagrams, check.properties, [*diagrams.verdicts(), *unknown])
    tables = enumerate_states(evolve(check, properties=temporal), diagrams.statistics.seconds)
    search = CombinedSearch(diagrams, check.properties, [*diagrams.verdicts(), *tables.verdicts()])
    statistics, names = diagrams.statistics, enumerated([f"'{prop.name}'" for prop in temporal])
    statistics.engine_note = f"decision diagrams do not decide liveness, so the table engine checked {names}"
    statistics.premises.update(tables.statistics.premises)
    statistics.seconds += tables.statistics.seconds
    diagrams.time_limit = tables.time_limit
    if tables.stopped_by == StopReason.INTERRUPT:
        diagrams.stopped_by = tables.stopped_by
    return search


def is_worth_an_attempt(check: Check, tables: Any) -> bool:
    """Return whether the table engine has left a property undecided only because of the default state limit."""
    return (
        tables.stopped_by == StopReason.MAX_STATES
        and check.limits.max_states == DEFAULT_MAX_STATES
        and any(
            one.outcome is Outcome.UNKNOWN and not _is_temporal(one.property) for one in tables.verdicts()
        )
    )


def attempt_on_diagrams(check: Check, tables: Any, on_progress: ProgressCallback | None) -> Any:
    """Give the diagrams a bounded time for a check that the table engine could not finish."""
    seconds = min(
        max(tables.statistics.seconds, MIN_ATTEMPT_SECONDS), MAX_ATTEMPT_SECONDS, tables.time_limit.left
    )
    if seconds <= 0:
        return tables
    try:
        diagrams = _saturate(evolve(check, limits=evolve(check.limits, max_seconds=seconds)), on_progress)
    except UnsupportedError as error:
        tables.statistics.engine_note = f"decision diagrams could not go further: {error}"
        return tables
    verdicts = [
        *tables.verdicts(),
        *(one for one in diagrams.verdicts() if one.outcome is not Outcome.UNKNOWN),
    ]
    # The table engine's paths are the shortest, but its count of trapped states is partial.
    verdicts += [one for one in tables.verdicts() if one.path is not None and not one.trapped]
    if diagrams.is_complete:
        main, note = diagrams, f"the table engine {tables.limit_description}; decision diagrams took over"
        diagrams.time_limit = tables.time_limit  # the attempt's own limit is not the user's
    else:
        main, note = tables, f"decision diagrams did not finish in {diagrams.statistics.seconds:.0f} s"
        if diagrams.stopped_by == StopReason.INTERRUPT:
            tables.stopped_by = tables.time_limit.reason = diagrams.stopped_by
        elif diagrams.stopped_by == StopReason.MAX_SECONDS:
            note += "; --engine diagrams goes on for longer"
        elif diagrams.stopped_by == StopReason.DECIDED:
            note = "decision diagrams decided the remaining properties"
    main.statistics.engine_note = note
    main.statistics.seconds = tables.statistics.seconds + diagrams.statistics.seconds
    return CombinedSearch(main, check.properties, verdicts)
