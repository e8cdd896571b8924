"""Unconfirmed violations: results that may exist only because a copy of a message was withheld."""

import math
from collections import defaultdict
from collections.abc import Callable, Hashable

from attrs import evolve

from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import PropertyKind


def removes_doubt(verdict: Verdict, *, is_pruned: bool, is_audited: bool) -> bool:
    """Return whether a verdict of a search with more copies is a pass that outweighs an unconfirmed violation.

    A pass must not depend on the boundary, as the further copies may merely have moved the violation beyond it. For a
    progress promise the search says whether it does. For any other, each pruned state may hide the violation.
    """
    if verdict.outcome is not Outcome.HOLDS:
        return False
    if verdict.property.kind is PropertyKind.POSSIBLE:
        return True  # its witness is confirmed, whatever the rest of the search has missed
    if not is_audited:
        return False
    if verdict.property.kind in (PropertyKind.RECOVERABLE, PropertyKind.TEMPORAL):
        return not verdict.rests_on_boundary
    return not is_pruned


class Doubts[Setting: Hashable]:
    """The unconfirmed results of all searches of one command, and the passes that may outweigh them.

    Args:
        covers: returns whether the named promise, if it holds in the first setting, must hold in the second.
    """

    def __init__(self, covers: Callable[[str, Setting, Setting], bool]) -> None:
        self._covers = covers
        self._doubts: dict[str, dict[tuple[Setting, int, float], Verdict]] = defaultdict(dict)
        self._passes: dict[str, set[tuple[Setting, int, float]]] = defaultdict(set)
        self._reasons: dict[Setting, dict[str, str]] = defaultdict(dict)

    def add(self, verdict: Verdict, setting: Setting, copies: int, *, rises: float = math.inf) -> None:
        """Record a verdict, if it is undecided because of this bound on copies, or because a run has stalled.

        ``rises`` is the search's bound on growing parts. A pass under a lower bound does not outweigh a
        stall, because it may have pruned the state in which the stall begins.
        """
        if verdict.unconfirmed is not None and verdict.is_doubted:
            needed_rises = 0 if verdict.unconfirmed.verdict.stall is None else rises
            self._doubts[verdict.property.name].setdefault((setting, copies, needed_rises), verdict)
            self._reasons[setting][verdict.property.name] = verdict.why

    def add_pass(
        self,
        verdict: Verdict,
        setting: Setting,
        copies: int,
        *,
        is_pruned: bool,
        is_audited: bool,
        rises: float = math.inf,
    ) -> None:
        """Record a verdict, if it ``removes_doubt``. The order of doubts and passes does not matter."""
        if removes_doubt(verdict, is_pruned=is_pruned, is_audited=is_audited):
            self._passes[verdict.property.name].add((setting, copies, rises))

    def withdraw_passes(self) -> None:
        """Open all doubts again, because an audit has found that the engine is wrong."""
        self._passes.clear()

    def open(self, name: str) -> dict[tuple[Setting, int], Verdict]:
        """Return the doubts about a promise that no pass outweighs, by setting and bound; the oldest comes first."""
        found: dict[tuple[Setting, int], Verdict] = {}
        for (setting, copies, needed_rises), verdict in self._doubts[name].items():
            is_outweighed = any(
                bound > copies and rises >= needed_rises and self._covers(name, passed, setting)
                for passed, bound, rises in self._passes[name]
            )
            if not is_outweighed:
                found.setdefault((setting, copies), evolve(verdict, why=self._reasons[setting][name]))
        return found

    def reasons(self, setting: Setting) -> dict[str, str]:
        """Return why promises were in doubt in a setting, by name. A reason names the last bound that was tried."""
        return self._reasons[setting]
