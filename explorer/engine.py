"""Chooses the engine for a check and runs it.

The table engine (``tables/``) explores protocols and shared-variable models. The reference explorer handles plain
transition systems, and any model with ``engine="reference"``. Both give the same counts, verdicts and traces. The
diagram engine (``diagrams/``) and the reduced search (``reduction/``) run on request, and when the table engine stops
at the default state limit.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol, cast

from everyway.invariants.property import Property, PropertyKind
from everyway.language.transition_system import has_parts
from everyway.support.errors import UsageError

from .check import Check
from .control.memory import reduced_gc
from .control.stop_reason import StopReason
from .growth import Growth
from .reference import Exploration
from .searching import Recalled
from .statistics import Statistics
from .time_limit import ProgressCallback, TimeLimit
from .verdict import Verdict

if TYPE_CHECKING:
    from .large.ranks import Ranks
    from .tables.checkpoints.checkpoint import Checkpoints


class Explored(Protocol):
    """The interface of a finished search, on any engine."""

    statistics: Statistics
    stopped_by: str
    time_limit: TimeLimit
    """The time limit, which also applies to the work after the search."""

    @property
    def is_complete(self) -> bool:
        """Whether every state under the bounds was visited and every step taken."""
        ...

    @property
    def limit_description(self) -> str:
        """A description of the limit that stopped the search, or "" if none did."""
        ...

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return the verdict on each property."""
        ...

    def recall(self, states: Sequence[Any], atoms: Sequence[Property]) -> Recalled:
        """Return whether the search has covered each of some states, for the audit.

        An engine that caches the truth of goals and atoms also returns that, with None where it has no value.
        """
        ...

    def growth(self) -> Growth | None:
        """Return the part of the state that kept growing."""
        ...


@reduced_gc()
def explore(
    check: Check,
    *,
    on_progress: ProgressCallback | None = None,
    checkpoints: Path | str | None = None,
    resumes: bool = False,
    request: Mapping[str, Any] | None = None,
    ranks: Ranks | None = None,
) -> Explored:
    """Search a system, and decide its properties.

    Args:
        check: the system, properties and search options.
        on_progress: progress callback, called several times a second.
        checkpoints: a folder in which to save the search, every few minutes and when it stops.
        resumes: continue from the checkpoint in that folder.
        request: the command that started the check; it is stored with the checkpoint.
        ranks: the ranks of an MPI search. Every rank calls this function. Only rank 0 returns; the others raise
            ``SystemExit`` when the search ends.

    Raises:
        UsageError: if this check does not support checkpoints or MPI, or a folder cannot be used.
        ModelError: if the model breaks a rule of the language.
    """
    system, properties = check.system, check.properties
    common: dict[str, Any] = {
        "limits": check.limits,
        "on_progress": on_progress,
        "stop_when_decided": check.stop_when_decided,
    }
    uses_tables = has_parts(system) and check.engine != "reference"
    if check.engine == "diagrams":
        if checkpoints is not None or ranks is not None:
            raise UsageError("checkpoints and MPI are for the table engine; leave out engine='diagrams'.")
        from .diagrams.selection import search_on_diagrams

        return cast(Explored, search_on_diagrams(check, on_progress, partial(_enumerate_states, common)))
    if check.reduce and (checkpoints is not None or ranks is not None):
        raise UsageError(
            "a search with reduce can neither use checkpoints nor run on MPI. Leave one of them out."
        )
    if ranks is not None:
        if not uses_tables or check.timing is not None or check.search != "bfs":
            raise UsageError(
                "MPI works only for breadth-first searches on the table engine, without time bounds."
            )
        if not ranks.is_first:
            from everyway.explorer.large.mpi_search import RankWorker

            RankWorker(ranks, check).serve()
            raise SystemExit(0)
    if check.timing is not None:
        if checkpoints is not None:
            raise UsageError("checkpoints are for checks without time bounds.")
        from .timed.search import TimedSearch

        return TimedSearch(system, check.timing, properties, **common).run()
    if checkpoints is not None and not uses_tables:
        raise UsageError("checkpoints are for protocols on the table engine.")
    common["search"] = check.search
    if not uses_tables:
        return Exploration(system, properties, **common).run()
    if check.reduce:
        from .reduction.selection import search_with_reductions

        return cast(Explored, search_with_reductions(check, on_progress, partial(_enumerate_states, common)))
    if checkpoints is None:
        tables = _search_on_tables(check, None, resumes=False, common=common, ranks=ranks)
        if ranks is None and tables.stopped_by == StopReason.MAX_STATES:
            return _go_beyond_state_limit(check, tables, on_progress)
        return tables
    from .tables.checkpoints.checkpoint import Checkpoints

    keeper = Checkpoints(Path(checkpoints), request=request or {})
    keeper.note_sources(system, properties)
    try:
        if not resumes:
            keeper.prepare()
        return _search_on_tables(check, keeper, resumes=resumes, common=common, ranks=ranks)
    finally:
        keeper.close()


def _go_beyond_state_limit(check: Check, search: Explored, on_progress: ProgressCallback | None) -> Explored:
    """Try the other engines at the default state limit: first the diagrams, whose counts are exact."""
    from .diagrams.selection import attempt_on_diagrams, is_worth_an_attempt
    from .reduction.selection import attempt_reduced

    if is_worth_an_attempt(check, search):
        search = attempt_on_diagrams(check, search, on_progress)
    return cast(Explored, attempt_reduced(check, search, on_progress))


def _enumerate_states(common: Mapping[str, Any], check: Check, spent: float) -> Explored:
    """Decide the properties that another engine has left, with ``spent`` seconds of the time limit used up."""
    common = {**common, "limits": check.limits, "stop_when_decided": check.stop_when_decided}
    if has_parts(check.system):
        return _search_on_tables(check, None, resumes=False, common=common, spent=spent)
    return Exploration(check.system, check.properties, **common).run()


def _search_on_tables(
    check: Check,
    keeper: Checkpoints | None,
    *,
    resumes: bool,
    common: Mapping[str, Any],
    ranks: Ranks | None = None,
    spent: float = 0.0,
) -> Explored:
    """Search on the table engine. Start again without symmetry reduction if the model turns out not to be symmetric."""
    from .tables.search import TableSearch
    from .tables.symmetry.symmetry import NotSymmetricError, interchangeable

    kind: Callable[..., TableSearch] = partial(TableSearch, check.system, check.properties)
    symmetry, reason = check.symmetry, ""
    networks: Collection[object] = ()
    obstacle = ""
    if check.reduce:
        from .dead_messages.applicability import reducible_networks

        networks, obstacle = reducible_networks(check.system, check.properties)
    if networks:
        from .dead_messages.search import DeadMessageSearch

        kind = partial(DeadMessageSearch, check.system, check.properties)
        if symmetry and any(interchangeable(check.system)):
            reason = "it cannot be combined with the removal of dead messages"
        symmetry = False
    if ranks is not None:
        from everyway.explorer.large.mpi_search import MpiSearch

        kind = partial(MpiSearch, ranks, check)
    elif check.spill is not None:
        from .large.disk import Disk
        from .large.store import LargeStore

        kind = partial(
            kind, store=partial(LargeStore, disk=Disk(check.spill, keeper.folder if keeper else None))
        )
    if symmetry and any(prop.kind is PropertyKind.TEMPORAL for prop in check.properties):
        # Fairness refers to individual nodes, and a cycle in the symmetry-reduced graph need not be a real cycle.
        symmetry = False
        if any(interchangeable(check.system)):
            reason = "a liveness property refers to individual nodes"
    while True:
        begun = time.monotonic()
        try:
            searching = kind(checkpoints=keeper, symmetry=symmetry, **common)
            searching.statistics.asymmetry, searching.time_limit.spent = reason, spent
            searching.statistics.reduction_obstacle = obstacle
            # Other ranks, or the process before a resume, may not have evaluated the properties on whole orbits.
            is_partial = resumes or ranks is not None
            if keeper is not None and resumes:
                keeper.restore(searching)
                resumes = False  # a retry without symmetry cannot use this checkpoint
                if keeper.is_restarted:
                    continue  # with new tables: the outdated checkpoint was replayed into these
            elif keeper is not None:
                keeper.save(searching)  # so that even an immediate kill leaves a checkpoint
            if searching.symmetry is not None and is_partial:
                searching.symmetry.assume_for_properties()
            searching.run()
            searching.verdicts()  # raises if a property is not symmetric
        except NotSymmetricError as error:
            if not symmetry:
                raise
            symmetry, reason, spent = False, str(error), spent + time.monotonic() - begun
            continue
        searching.statistics.sample = searching.symmetry.sample if searching.symmetry is not None else ""
        searching.statistics.checkpoint_error = keeper.problem if keeper is not None else ""
        return searching
