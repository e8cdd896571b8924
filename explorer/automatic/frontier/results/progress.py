"""The read-only view of a running search that a progress callback gets."""

from collections.abc import Callable

from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.frontier import Frontier
from everyway.explorer.automatic.frontier.knowledge.bugs import has_found_bug
from everyway.explorer.automatic.frontier.knowledge.doubted import open_doubts
from everyway.explorer.automatic.frontier.knowledge.implications import stated_bound
from everyway.language.semantics.bound import Bound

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
        self.work = climb.budget.spent
        self.stuck_call = climb.limits.stuck_call
        self.needs_bound = bool(climb.evidence.bounding.parts)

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
    def bound(self) -> Bound:
        """The bound within which all passes so far are valid."""
        return self.check.bound | stated_bound(self._climb.evidence)

    def preview(self) -> Frontier:
        """Return the standings so far. Their runs cannot be replayed."""
        return preview_of(self._climb)

    def results(self) -> Frontier:
        """Return all results so far. This calls the model; see ``Climb.has_counterexample`` for when that is safe."""
        return frontier_of(self._climb)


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
