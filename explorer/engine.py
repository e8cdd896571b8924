"""Engines: which explorer a check runs on.

The table engine (``tables/``) explores protocols; whatever else has ``initial()`` and ``steps(state)``, and whoever
asks for it, gets the reference explorer. Both give the same counts, verdicts and traces.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

from everyway.invariants.property import PropertyKind
from everyway.language.errors import UsageError
from everyway.language.shared import Shared
from everyway.language.system import System

from .check import Check
from .growth import Growth
from .memory import reduced_gc
from .reference import Exploration
from .statistics import Statistics
from .time_limit import ProgressCallback, TimeLimit
from .verdict import Verdict

if TYPE_CHECKING:
    from .large.ranks import Ranks
    from .tables.checkpoint import Checkpoints


class Explored(Protocol):
    """A search that has ended, whichever engine did it."""

    statistics: Statistics
    stopped_by: str
    time_limit: TimeLimit
    """What ended it, or will end what is left to do."""

    @property
    def is_complete(self) -> bool:
        """Whether every state under the bounds was visited and every step taken."""
        ...

    @property
    def limit_description(self) -> str:
        """What stopped the search, in words; empty if nothing did."""
        ...

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return what is known about each property."""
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
        check: what is asked, and how to search.
        on_progress: called several times a second.
        checkpoints: a folder in which the search is kept, every few minutes and when it is stopped.
        resumes: go on from the checkpoint in that folder.
        request: stored with the checkpoint: how the check was asked for.
        ranks: the processes of an MPI program that search together. Each calls this; all but the first work for
            that one, and raise ``SystemExit`` when it ends.

    Raises:
        UsageError: if checkpoints cannot be had, or states cannot be kept on disk.
        ModelError: if the model breaks a rule of the language.
    """
    system, properties = check.system, check.properties
    common: dict[str, Any] = {
        "limits": check.limits,
        "on_progress": on_progress,
        "stop_when_decided": check.stop_when_decided,
    }
    uses_tables = isinstance(system, (System, Shared)) and check.engine != "reference"
    if ranks is not None:
        if not uses_tables or check.timing is not None or check.search != "bfs":
            raise UsageError(
                "several processes share breadth-first searches of protocols without time bounds."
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
    if checkpoints is None:
        return _searched(check, None, resumes=False, common=common, ranks=ranks)
    from .tables.checkpoint import Checkpoints

    keeper = Checkpoints(Path(checkpoints), request=request or {})
    keeper.note_sources(system, properties)
    try:
        if not resumes:
            keeper.prepare()
        return _searched(check, keeper, resumes=resumes, common=common, ranks=ranks)
    finally:
        keeper.close()


def _searched(
    check: Check,
    keeper: Checkpoints | None,
    *,
    resumes: bool,
    common: Mapping[str, Any],
    ranks: Ranks | None = None,
) -> Explored:
    """Search on tables; without symmetry if nodes turn out not to be interchangeable."""
    from .tables.search import TableSearch
    from .tables.symmetry import NotSymmetricError, interchangeable

    kind: Callable[..., TableSearch] = partial(TableSearch, check.system, check.properties)
    if ranks is not None:
        from everyway.explorer.large.mpi_search import MpiSearch

        kind = partial(MpiSearch, ranks, check)
    elif check.spill is not None:
        from .large.disk import Disk
        from .large.store import LargeStore

        kind = partial(
            kind, store=partial(LargeStore, disk=Disk(check.spill, keeper.folder if keeper else None))
        )
    symmetry, reason = check.symmetry, ""
    if symmetry and any(prop.kind is PropertyKind.TEMPORAL for prop in check.properties):
        # Fairness is about single nodes, and a loop through names that were swapped need not come round.
        symmetry = False
        if any(interchangeable(check.system)):
            reason = "a promise over time is about single nodes"
    spent = 0.0
    while True:
        begun = time.monotonic()
        try:
            searching = kind(checkpoints=keeper, symmetry=symmetry, **common)
            searching.statistics.asymmetry, searching.time_limit.spent = reason, spent
            # Whether other processes, or the one before a resume, evaluated properties on whole orbits is not known.
            is_partial = resumes or ranks is not None
            if keeper is not None and resumes:
                keeper.restore(searching)
                resumes = False  # what was found with symmetry is of no use without
                if keeper.is_restarted:
                    continue  # with new tables: the outdated checkpoint was replayed into these
            elif keeper is not None:
                keeper.save(searching)  # so that there is something to go on with from the first moment on
            if searching.symmetry is not None and is_partial:
                searching.symmetry.assume_for_properties()
            searching.run()
            searching.verdicts()  # only now are the properties known not to tell nodes apart
        except NotSymmetricError as error:
            if not symmetry:
                raise
            symmetry, reason, spent = False, str(error), time.monotonic() - begun
            continue
        searching.statistics.sample = searching.symmetry.sample if searching.symmetry is not None else ""
        searching.statistics.checkpoint_error = keeper.problem if keeper is not None else ""
        return searching
