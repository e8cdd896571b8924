"""The automatic search beside a long single check. It tries fewer faults, where a search gets much deeper.

It only proposes runs, which ``explorer/conclusion/fewer_faults.py`` replays under the budgets of the check. Its passes
are never used, so it needs no audit.
"""

import gc
import math
from collections.abc import Iterator
from functools import partial

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.conclusion.fewer_faults import REPAIRS, replay_error, replay_violation
from everyway.explorer.control.deadline import try_until
from everyway.explorer.control.interrupts import raise_if_interrupted
from everyway.explorer.control.memory import release_freed_memory
from everyway.explorer.engines.bounded_search import schedule_of_error
from everyway.explorer.growth.parts import SUGGESTED_RISES, Growth
from everyway.explorer.verdict import Verdict
from everyway.invariants.machinery.property import PropertyKind, claim_of
from everyway.language import EverywayError, Faults, ModelError, System

from .checks.tasks import CheckTemplate, clear_cache
from .climb import Climb
from .planning.plan import STAGES_BESIDE_A_CHECK
from .planning.requests import Request
from .planning.state import CELL_WORK, MIN_SLICE_WORK
from .space.axes import Axis
from .space.configurations import Configuration

MAX_TOTAL_WORK = 25.0
"""The budget of the search. It is below ``AMPLE_WORK``, so that no work goes into testing a bound."""


class SmallerChecks:
    """A search that runs one check at a time, whenever its caller has work to spare.

    Args:
        check: the long check, of a ``System`` without time bounds.
        seconds: the time that it has left.
    """

    def __init__(self, check: Check, seconds: float) -> None:
        promises = [one for one in check.properties if one.kind is not PropertyKind.POSSIBLE]
        # With another instance of the system, the long search keeps its own counts and applied rules.
        self._check = evolve(check, system=check.system.again(), properties=promises).with_implicit_promises()
        allowed = check.system.faults
        repairs = Faults(**{kind: getattr(allowed, kind) for kind in REPAIRS})
        self._search = Climb(
            check.system.protocol,
            CheckTemplate(None, (), tests_purity=False, has_given_restarts=True, base=self._check),
            repairs,
            axes=list(_single_faults(allowed, repairs)),
            within=seconds,
            work=MAX_TOTAL_WORK,
            is_quick=True,
            max_memory=check.limits.max_memory,
            on_progress=lambda _: raise_if_interrupted(),
        )
        self._search.plan.stages = STAGES_BESIDE_A_CHECK
        self._search.limits.start()
        self._requests = self._planned_requests()
        self._next = next(self._requests, None)
        self._replayed: set[tuple[str, Configuration]] = set()
        self.violations: dict[str, Verdict] = {}
        """By claim, the violations of the long check."""
        self.error: ModelError | None = None
        """An error of a handler, such as a failed ``assert``, in a run of the long check."""

    def add_growth(self, growth: Growth) -> None:
        """Give the further checks a bound on the parts that grow in the long check."""
        bounding = self._search.evidence.bounding
        if not bounding.parts:
            bounding.add_growth(self._search.evidence.space.default, bounding.bound(0), growth.parts)
            bounding.rises = SUGGESTED_RISES

    def run_next(self, total_work: float) -> bool:
        """Run the next check if its limit and the work so far fit into ``total_work``; return whether it has run.

        Raises ``KeyboardInterrupt`` after Ctrl-C.
        """
        search, request = self._search, self._next
        if request is None:
            return False
        max_work = max(MIN_SLICE_WORK, request.work)
        if search.budget.spent + max_work > total_work:
            return False
        try:
            search.dispatcher.run_now(request, max_work)
        except EverywayError as error:
            self._add_error(error, request.config)
        self._replay_new_violations()
        # After one check has run out of time or memory, the next would too.
        self._next = None if search.limits.stopped_by else next(self._requests, None)
        if (
            max_work > MIN_SLICE_WORK
        ):  # its tables and states would count against the memory of the long check
            clear_cache()
            gc.collect()
            release_freed_memory()
        return True

    def close(self) -> None:
        """End the search, and discard its tables."""
        self._next = None
        clear_cache()

    def as_run_of(self, check: Check, verdict: Verdict, origin: System | None = None) -> Verdict | None:
        """Replay a violation in a check; None if it violates nothing there. By default it is one of ``violations``."""
        replay = partial(
            replay_violation,
            check,
            verdict,
            origin or self._check.system,
            has_withheld_copy=bool(self._search.evidence.withheld),
        )
        return try_until(math.inf, replay)

    def _planned_requests(self) -> Iterator[Request]:
        """Yield the checks of the plan that are still needed. The limit of a first try bounds their memory."""
        history, waiting = self._search.history, self._search.agenda.waiting
        for batch in self._search.plan.batches():
            waiting.extend(batch)
            while waiting:  # a result may add to it
                request = waiting.popleft()
                if request.work <= CELL_WORK and history.promises_for(history.with_bound(request)):
                    yield request

    def _replay_new_violations(self) -> None:
        evidence = self._search.evidence
        for name, violations in evidence.violations.items():
            claim = claim_of(evidence.properties[name])
            for config, proposed in violations.items():
                if claim in self.violations or (name, config) in self._replayed or proposed.path is None:
                    continue
                self._replayed.add((name, config))
                verdict = self.as_run_of(self._check, proposed, evidence.check_at(config).system)
                if verdict is not None:
                    self.violations[claim] = verdict

    def _add_error(self, error: EverywayError, config: Configuration) -> None:
        if self.error is None and isinstance(error, ModelError) and (run := schedule_of_error(error)):
            origin = self._search.evidence.check_at(config).system
            self.error = try_until(math.inf, partial(replay_error, self._check, run, origin))


def _single_faults(allowed: Faults, repairs: Faults) -> Iterator[Axis]:
    """Yield an axis for one fault of each allowed kind, on its own targets, unless that is the long check itself."""
    for kind, budget in allowed:
        if budget and kind not in REPAIRS and evolve(repairs, **{kind: evolve(budget, count=1)}) != allowed:
            yield Axis(kind, range(2), highest=1, budget=budget)
