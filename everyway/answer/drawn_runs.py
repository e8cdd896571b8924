"""Which runs of an automatic search are worth drawing, during the search and after it."""

from typing import TYPE_CHECKING

from .case import case_of
from .shown_breaks import (
    break_to_show,
    breaks_despite_repairs,
    breaks_to_show,
    bugs_to_show,
    is_confirmed,
    needs_lasting_fault,
    only_lacks_majority,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from everyway.explorer.automatic.frontier.frontier import Break, Frontier


def first_run_to_draw(frontier: Frontier, *, is_final: bool) -> Break | None:
    """Return the run that opens a report, without replaying it; None if there is none, or if it is too early."""
    if not is_final and _may_be_superseded(break_to_show(frontier)):
        return None
    return next(filter(is_instructive, breaks_to_show(frontier)), None)


def is_superseded(frontier: Frontier, drawn: Break) -> bool:
    """Return whether a bug was found after a stall or a known limit had been drawn, and must be drawn too."""
    bugs = [bug for bug in bugs_to_show(frontier) if bug.verdict.path]
    if drawn.verdict.has_stalled:  # it still leads the report if every bug needs a fault that lasts
        return not all(map(needs_lasting_fault, bugs))
    return bool(bugs) and not drawn.is_mistake


def _may_be_superseded(found: Break | None) -> bool:
    """Return whether a later check may refute a run, or is likely to find one that says more."""
    if found is None or (found.verdict.has_stalled and not found.combination.size):
        return False  # a stall without faults is printed at once
    if not found.is_mistake:
        return case_of(found).variant_note.is_wrong
    return not is_confirmed(found) or needs_lasting_fault(found)


def breaks_to_draw(frontier: Frontier, *, is_verbose: bool) -> list[Break]:
    """Return the first bug, unconfirmed run or known limit that shows something.

    If verbose, return each bug that has its own run, or else one run for each promise.
    """
    drawn: dict[object, Break] = {}
    for found in breaks_to_show(frontier):
        is_wanted = is_verbose or (not drawn and is_instructive(found))
        if is_wanted and case_of(found).run() is not None:
            is_bug = found.is_mistake and is_confirmed(found)
            drawn.setdefault(_steps_of(found) if is_bug else found.verdict.property.name, found)
    return list(drawn.values())


def is_instructive(found: Break) -> bool:
    """Return whether a run is news. Authors know the limits that they declare, but readers of the library do not."""
    return found.is_mistake or (found.check.is_of_library_model and not only_lacks_majority(found))


def hidden_breaks(frontier: Frontier, drawn: Sequence[Break]) -> list[Break]:
    """Return the violation that a known limit or a stall without a repair would hide."""
    breaks = [found for found in breaks_despite_repairs(frontier) if case_of(found).run() is not None]
    # A trap may need no further step to be one with restarts too.
    return [found for found in breaks if _steps_of(found) not in map(_steps_of, drawn)]


def _steps_of(found: Break) -> tuple[str, tuple[object, ...]]:
    return found.verdict.property.name, tuple(visit.action for visit in found.verdict.path or ())
