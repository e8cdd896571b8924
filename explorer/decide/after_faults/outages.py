"""The two guards against a bug that needs an outage to last beyond the bound, where the list of drained states ends.

A client that gives up after 100 retries has such a bug. Neither guard proves anything, but a pass needs both to finish.
"""

from collections.abc import Iterator

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.growth.doubling import narrowed_bound
from everyway.explorer.liveness.pending import Obligation
from everyway.explorer.safeguards.regions.region import OutOfWorkError
from everyway.explorer.safeguards.stalls.long_partitions import LongPartitions
from everyway.explorer.safeguards.stalls.waiting_runs import WaitingRun, WaitSemantics
from everyway.explorer.verdict import Path, Visit
from everyway.invariants.machinery.property import Property
from everyway.invariants.machinery.state_constraint import apply_boundary, without_boundary
from everyway.language.action import Kind, is_repair
from everyway.language.faults import NO_FAULTS
from everyway.language.semantics import fault_steps
from everyway.language.semantics.timeouts.due_timeouts import without_due
from everyway.language.system import System

OUTAGES = {Kind.PARTITION: ["partitions"], Kind.CUT: ["cuts"], Kind.CRASH: ["crashes", "restarts"]}
"""The step that begins each kind of outage, and the budgets that it needs."""
FIRST_STATES = 12
"""A sampled outage begins in each of this many states of one fair run."""


class LongOutages:
    """The first guard: holds each outage for thousands of steps, ends it, and looks for a stall."""

    def __init__(self, system: System, max_work: float) -> None:
        self._system, self._max_work = system, max_work
        self.work = 0.0

    def stalls(self, prop: Property) -> bool:
        """Return whether some run stalls. Raises ``OutOfWorkError``, or the ``ModelError`` of a run."""
        for obligation in Obligation.all_of(prop) or ():
            semantics = WaitSemantics(self._system, prop, obligation)
            trials = LongPartitions(semantics, is_repair, trial_work=self._max_work - self.work)
            try:
                stall = trials.find_stall(self._starts(semantics))
            finally:
                self.work += semantics.work
            if stall is not None:
                return True
            if trials.is_cut_short:
                raise OutOfWorkError
        return False

    def _starts(self, semantics: WaitSemantics) -> Iterator[Path]:
        """Yield runs whose last step begins an outage while the goal is owed."""
        trigger = semantics.obligation.trigger
        run = WaitingRun(semantics, next(self._system.initial()))
        path: Path = (Visit(None, run.state),)
        while len(path) <= FIRST_STATES:
            if trigger is None or Obligation(trigger, None).is_met(run.state):
                for action, after in fault_steps.faults(self._system, without_due(run.state)):
                    if action.kind in OUTAGES:
                        yield (*path, Visit(action, after))
            # The goal of an ``eventually`` is never owed again. Any other may be, as after the loss of a leader.
            options = run.options()
            if not (options := options if trigger is None else run.enabled):
                return
            run.take(step := run.most_delayed(options))
            path += (Visit(step.action, step.after),)


def checks_with_one_outage(check: Check) -> Iterator[Check]:
    """The second guard: yield an ordinary check for each kind of outage, within a bound that allows one increase.

    Such a check follows the waits from every state that leaves its bound, also with the outage still open.
    """
    system = check.system
    assert isinstance(system, System)
    for kinds in OUTAGES.values():
        if getattr(system.faults, kinds[0]):
            budgets = {kind: evolve(getattr(system.faults, kind), count=1) for kind in kinds}
            small = system.again().replace(
                faults=evolve(NO_FAULTS, **budgets), bound=narrowed_bound(system, 1)
            )
            promises = apply_boundary(map(without_boundary, check.properties), small)
            yield evolve(check, system=small, properties=promises)
