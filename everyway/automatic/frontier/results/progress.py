"""The read-only view of a running search that a progress callback gets."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from everyway.automatic.frontier.climb import Climb
from everyway.automatic.frontier.frontier import Frontier
from everyway.automatic.frontier.knowledge import bugs, doubted, implications, recording
from everyway.automatic.frontier.knowledge.bugs import has_found_bug
from everyway.automatic.frontier.knowledge.doubted import open_doubts
from everyway.automatic.frontier.knowledge.implications import is_held, stated_bound
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.explorer.shrinking.violations import SAFETY
from everyway.language.semantics.bound import Bound
from everyway.support.deprecation import warn

from .merging import frontier_of, preview_of
from .standings import first_doubt


class Progress:
    """How far a search has come. The attributes are copies of those of the search, its evidence and its plan."""

    def __init__(self, climb: Climb) -> None:
        self._climb = climb
        self.check, self.axes = climb.evidence.check, climb.evidence.axes
        self.checks, self.states = climb.evidence.checks, climb.evidence.states
        self.seconds, self.within = climb.limits.seconds, climb.limits.within
        self.stage, self.looks_for = climb.plan.stage, climb.plan.looks_for
        self.has_counterexample, self.has_final_table = climb.has_counterexample, climb.has_final_table
        self.has_stall_to_show = climb.has_stall_to_show
        self.is_quick = climb.plan.state.is_quick
        self.work = climb.budget.used
        self.stuck_call = climb.limits.stuck_call
        self.growing = [part.name for part in climb.evidence.bounding.parts]

    @property
    def has_found_bug(self) -> bool:
        """Whether a promise is violated within the model's assumptions."""
        return has_found_bug(self._climb.evidence)

    @property
    def stalled(self) -> list[str]:
        """The promises for which a run within the model's assumptions has made no progress far beyond the bound."""
        evidence, names = self._climb.evidence, []
        for name in evidence.properties:
            config = first_doubt(evidence, name)
            if config is not None and open_doubts(evidence, name)[config].has_stalled:
                names.append(name)
        return names

    @property
    def has_open_cells(self) -> bool:
        """Whether some promise is undecided without faults, or under a single fault."""
        return self._climb.plan.state.has_open_cells

    @property
    def safe_ahead_of_progress(self) -> list[str]:
        """The safety promises that hold in every cell of the table, while the table is not decided yet."""
        state, evidence = self._climb.plan.state, self._climb.evidence
        if not state.has_open_cells:
            return []
        return [
            name
            for name, prop in evidence.properties.items()
            if prop.kind in SAFETY and not is_implicit(prop) and not open_doubts(evidence, name)
            if all(is_held(evidence, name, config) for config in state.table)
        ]

    @property
    def bound(self) -> Bound:
        """The bound within which all passes so far are valid."""
        return self.check.bound | stated_bound(self._climb.evidence)

    def preview(self) -> Frontier:
        """Return the standings so far. Their runs cannot be replayed."""
        return preview_of(self._climb)

    def results(self) -> Frontier:
        """Return all results so far. This calls the model; see ``Climb.has_counterexample`` for when that is safe."""
        return frontier_of(self._climb)

    if not TYPE_CHECKING:

        def __getattr__(self, name):
            """Keep the callbacks of release 0.8 working, which got the search itself."""
            if name.startswith("_"):
                raise AttributeError(name)
            value = _former_member(self._climb, name)
            warn(f"'{name}' is internal to the search, and reading it is deprecated: use preview().")
            return value


def _former_member(climb: Climb, name: str) -> object:
    """Return what ``Climb`` had under a name in release 0.8, from the part that has it now."""
    for part in (climb, climb.limits, climb.dispatcher, climb.evidence):
        if hasattr(part, name):
            return getattr(part, name)
    if name == "has_confirmed_run":
        return bugs.has_confirmed_run(climb.evidence)
    for module in (bugs, doubted, implications, recording):
        if function := getattr(module, "needed_by_run" if name == "needed" else name, None):
            return partial(function, climb.evidence)
    raise AttributeError(f"'Progress' object has no attribute '{name}'")


def stop_after(checks: int, states: int, *, stop_at_first_bug: bool = False) -> Callable[[Progress], None]:
    """Return a progress callback that interrupts a search, at the same check on every machine.

    Args:
        checks: the number of checks after which it stops.
        states: the total number of states after which it stops.
        stop_at_first_bug: whether it also stops at the first bug, without minimising it.
    """

    def stop(so_far: Progress) -> None:
        if so_far.checks >= checks or so_far.states >= states or (stop_at_first_bug and so_far.has_found_bug):
            raise KeyboardInterrupt

    return stop
