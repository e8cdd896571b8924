"""The results that are unconfirmed, or that rest on runs which leave the bound."""

from everyway.explorer.automatic.frontier.space.configurations import (
    Configuration,
)
from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE
from everyway.explorer.verdict import UndecidedBy, Verdict, Waits
from everyway.invariants.machinery.property import PropertyKind

from .evidence import Evidence


def open_doubts(evidence: Evidence, name: str) -> dict[Configuration, Verdict]:
    """Return the unconfirmed violations of a promise that no pass with more copies outweighs."""
    if evidence.properties[name].kind is PropertyKind.POSSIBLE:
        return {}  # a witness in any configuration decides a goal
    return {evidence.space.with_copies(*place): doubt for place, doubt in evidence.doubts.open(name).items()}


def stalls_without_faults(evidence: Evidence) -> set[str]:
    """Return the promises for which a run makes no progress, if the search starts without faults and it has none."""
    if any(axis.is_fault and axis.usual for axis in evidence.axes):
        return set()
    doubts = {name: open_doubts(evidence, name).get(evidence.space.default) for name in evidence.properties}
    return {name for name, doubt in doubts.items() if doubt is not None and doubt.has_stalled}


def undoubted_passes(evidence: Evidence, name: str) -> set[Configuration]:
    """Return the configurations in which a promise holds, except those that allow the faults of an open doubt."""
    doubted = list(map(evidence.space.with_default_copies, open_doubts(evidence, name)))
    return {
        held
        for held in evidence.held[name]
        if not any(evidence.covers(name, held, config) for config in doubted)
    }


def rests_on_boundary(evidence: Evidence, name: str) -> bool:
    """Return whether some result for a promise needs the boundary. A mere repetition with more copies does not."""
    noted = evidence.boundary_notes.get(name, {})
    independent = evidence.held[name] - noted.keys()
    return not all(
        any(evidence.covers(name, held, evidence.space.with_default_copies(config)) for held in independent)
        for config in noted
    )


def unfollowed_promises(evidence: Evidence, config: Configuration) -> set[str]:
    """Return the promises of progress that are undecided only because their waits were too many to follow."""
    return {
        name
        for name, notes in evidence.boundary_notes.items()
        if config in notes and config not in evidence.held[name]
        if notes[config].waits is Waits.UNFOLLOWED and evidence.properties[name].kind in REPAIRABLE
    }


def with_too_many_waits(evidence: Evidence, config: Configuration) -> set[str]:
    """Return the promises whose waits were too many for the work of a check, even if its partial pass was counted."""
    return {
        name
        for name, notes in evidence.boundary_notes.items()
        if config in notes and notes[config].undecided_by is UndecidedBy.TOO_MANY_WAITS
    }
