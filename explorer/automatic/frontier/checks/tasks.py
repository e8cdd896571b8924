"""One check of the automatic search, as a task that can run in this process or in a worker."""

import gc
import math
import threading
import time
from collections import OrderedDict
from functools import partial
from typing import Any, NamedTuple

from attrs import evolve, field, frozen

from everyway.explorer.automatic.frontier.space.novelty_schedule import Attempt
from everyway.explorer.check import Check, refuse_without_durations
from everyway.explorer.control.check_limits import CheckLimits, limiting_cpu
from everyway.explorer.control.deadline import (
    AbortedError,
    abort_condition,
    run_until,
    seconds_left,
    try_until,
)
from everyway.explorer.control.interrupts import is_cancelled, raise_if_interrupted
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.memory import in_use, release_freed_memory
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.control.time_limit import ProgressCallback
from everyway.explorer.decide import AuditExtent
from everyway.explorer.engine import Allowance
from everyway.explorer.engines.tables.symmetry.symmetry import NotSymmetricError
from everyway.explorer.growth.probe import MAX_CPU_SECONDS, GrowthProbe, KnownParts
from everyway.explorer.portfolio.methods import Method
from everyway.inspection.inputs import recording_inputs
from everyway.inspection.places import forbid_exit
from everyway.language import EverywayError, Faults, System
from everyway.language.faults import OUTAGE_EFFECTS
from everyway.language.semantics.bound import NO_BOUND, Bound
from everyway.language.semantics.lasting_faults import with_fair_repairs
from everyway.language.semantics.time_mode import TimeMode
from everyway.support.errors import UndeclaredFieldError

from .cached_checker import CachedChecker
from .engine_checks import check_by_method
from .handler_errors import with_handler_promise
from .result import CheckResult
from .work import NO_CODE_LIMIT, CodeLimit

MAX_CACHED_CHECKERS = 12
"""How many combinations of parameters keep their transition tables in each process."""
WALK_WIDTH = 1
"""Under time bounds, a sample of this width consists of random walks."""
LONG_CHECK_WORK = 4.0
"""A check with this work limit may need much memory, so the tables of other larger instances are freed before it."""
MAX_GARBAGE_BYTES = 32 << 20
"""If there are no such tables, garbage is collected only once the process has grown by this much."""
ABORT_AFTER_SECONDS = 0.7
"""A check that is still running this long after its time limit is aborted, and its results are lost."""


@frozen
class CheckTemplate:
    """The properties and options that all checks of a search share, whatever the parameters and faults."""

    properties: tuple[Any, ...] | None
    """Properties, or names of promises; None for all."""
    options: tuple[tuple[str, Any], ...]
    """The other options of ``Check.of``, such as the kind of network."""
    excluded: frozenset[str] = frozenset()
    """The names of properties that are not checked, even if they are listed or implicit."""
    tests_purity: bool = True
    has_given_restarts: bool = False
    """Whether the caller has named the budget of restarts, even as 0. Fair restarts then do not raise it."""
    has_fair_repairs: bool = False
    """Whether crashed nodes restart and partitions heal, whatever the model declares."""
    outage_effects: frozenset[str] = OUTAGE_EFFECTS
    """See ``System``."""
    slow_choices: frozenset[str] = frozenset()
    """The choices that late timeouts do not wait for, although the model does not exempt them."""
    base: Check | None = field(default=None, eq=id)
    """A single check that supplies the system, the properties and the limit on states; see ``smaller_checks.py``."""

    def with_options(self, **options: object) -> CheckTemplate:
        """Return the template with other values of some options. None, and the empty bound, keep its own."""
        given = {name: value for name, value in options.items() if value}
        return evolve(self, options=tuple({**dict(self.options), **given}.items())) if given else self

    def check(self, model: Any, faults: Faults | None) -> Check:
        """Return the check of a model under fault budgets, which are None for a model without nodes.

        Raises ``EverywayError`` if the options, the model and the faults are incompatible.
        """
        options: Any = dict(self.options)
        if self.base is not None:
            assert faults is not None  # only a check of a protocol is a base
            system = self.base.system.replace(faults=faults, **options)
            return evolve(self.base, system=system, search="bfs", spill=None, stop_when_decided=True)
        check = Check.of(model, self.properties, faults=faults, stop_when_decided=True, **options)
        if check.time_mode is not TimeMode.DURATIONS:
            refuse_without_durations(check.system)
        check = with_handler_promise(check.with_implicit_promises())
        if self.outage_effects != OUTAGE_EFFECTS:
            assert isinstance(check.system, System)
            check = evolve(check, system=check.system.replace(outage_effects=self.outage_effects))
        if self.slow_choices:
            check = evolve(check, system=check.system.with_slow_choices(self.slow_choices))
        if self.has_fair_repairs:
            assert isinstance(check.system, System)
            check = evolve(
                check, system=check.system.replace(fairness=with_fair_repairs(check.system.fairness))
            )
        return evolve(check, properties=[one for one in check.properties if one.name not in self.excluded])


@frozen
class PollSource:
    """Shares the slow analysis of polls between the planner and the checks that run in its process."""

    _system: object = None

    def share_with(self, system: object) -> None:
        """Give the analysis to a system, if that has the same parameters."""
        if isinstance(system, System) and isinstance(self._system, System):
            system.reuse_polls(self._system)

    def __reduce__(self) -> tuple[type, tuple[()]]:
        """Leave out the system, which cannot be pickled. A worker does its own analysis."""
        return PollSource, ()


@frozen
class Task:
    """One check of the automatic search."""

    template: CheckTemplate
    model: Any
    """The model with its parameters."""
    faults: Faults | None
    skipped: frozenset[str]
    """The names of the promises that need not be checked."""
    width: int
    """The maximum number of states expanded at each depth; see ``Beam``."""
    limits: Limits
    method: Method = field(default=Method.EXPLICIT, kw_only=True)
    max_work: float = field(default=math.inf, kw_only=True)
    """The work limit of a complete check."""
    known_moves: int = field(default=0, kw_only=True)
    """How many moves count as cached in that."""
    code_limit: CodeLimit = field(default=NO_CODE_LIMIT, kw_only=True)
    samples_predicates: bool = field(default=True, kw_only=True)
    """Whether the predicates are tested for purity."""
    counts_evaluations: bool = field(default=False, kw_only=True)
    """Whether the calls of predicates count as work."""
    symmetry: bool = field(default=False, kw_only=True)
    """Whether symmetry reduction is used."""
    is_default_model: bool = field(default=True, kw_only=True)
    """Whether the model has its default parameters, to which the plan returns often."""
    deadline: float = math.inf
    """When the whole search ends, by ``time.monotonic()``; infinite on another machine, which has its own clock."""
    max_cpu_seconds: float = field(default=math.inf, kw_only=True)
    """The safety limit; see ``SafetyLimits``."""
    records_inputs: bool = False
    """Whether the result lists the files and environment variables that the model read."""
    reduces: bool = False
    """Whether dead messages are removed."""
    bound: Bound = field(default=NO_BOUND, kw_only=True)
    """The bound that the plan has chosen."""
    known_parts: KnownParts | None = field(default=None, kw_only=True)
    """What the probes of other checks have found; None if this one does not look for growth."""
    finds_growth: bool = field(default=True, kw_only=True)
    """Whether an unfinished search names the part that has grown in it. That reads all its states again."""
    searches_waits: bool = field(default=True, kw_only=True)
    """See ``Allowance``."""
    is_first: bool = field(default=False, kw_only=True)
    """Whether it is the first check of the search."""
    polls: PollSource = field(factory=PollSource, kw_only=True, eq=False, repr=False)
    attempt: Attempt | None = None
    """If there is one, the task is this attempt of the novelty search instead of a beam search."""


@frozen
class TaskFailure:
    """The error that prevented or ended a check."""

    error: EverywayError
    is_undeclared: bool = False
    """Whether the only problem is that the model does not declare which fields survive a crash."""
    is_during_search: bool = False
    """Whether it was raised during the search, rather than by an invalid combination of parameters."""


class _Cached(NamedTuple):
    checker: CachedChecker
    is_default_model: bool


_checkers: OrderedDict[tuple[int, CheckTemplate, Any, Faults | None], _Cached] = OrderedDict()
"""The key is the whole system but the numbers of faults, because a worker may outlive a search. It starts with the
thread, because a check changes its tables."""


def run(task: Task, on_progress: ProgressCallback | None = None) -> CheckResult | TaskFailure:
    """Run one check. ``on_progress`` is called several times a second and may raise ``KeyboardInterrupt``."""
    seconds = seconds_left(task.limits.max_seconds, task.deadline)
    if seconds <= 0 or is_cancelled():
        return CheckResult.aborted(StopReason.MAX_SECONDS)
    task = evolve(task, limits=evolve(task.limits, max_seconds=seconds))
    deadline, must_abort = time.monotonic() + seconds, abort_condition(task.limits.max_memory)
    has_lacked_memory = False

    def lacks_memory() -> bool:  # nobody reads the result of a cancelled task
        nonlocal has_lacked_memory
        has_lacked_memory = has_lacked_memory or must_abort()
        return has_lacked_memory

    try:
        with limiting_cpu(task.max_cpu_seconds):
            work = partial(_run, task, on_progress or raise_if_interrupted)
            result = run_until(deadline + ABORT_AFTER_SECONDS, work, lacks_memory)
    except AbortedError:
        clear_cache()  # the tables may be inconsistent
        result = CheckResult.aborted(StopReason.MAX_MEMORY if has_lacked_memory else StopReason.MAX_SECONDS)
    except MemoryError:
        result = CheckResult.aborted(StopReason.MAX_MEMORY)
    if isinstance(result, CheckResult) and result.stopped_by == StopReason.MAX_MEMORY:
        clear_cache()
        release_freed_memory()
    return result


def _run(task: Task, on_progress: ProgressCallback) -> CheckResult | TaskFailure:
    checker, started = None, time.process_time()
    try:
        with (
            CheckLimits(task.limits.max_memory).applied(),
            forbid_exit(),
            recording_inputs(enabled=task.records_inputs) as inputs,
        ):
            checker = _checker(task)
            if task.attempt is not None:
                attempt = evolve(task.attempt, work=min(task.attempt.work, task.max_work))
                result = checker.run_attempt(attempt, task.faults or Faults(), task.limits, on_progress)
            elif task.method is Method.EXPLICIT and not checker.time_mode.is_timed:
                result = _run_search(checker, task, on_progress)
            else:
                result = _run_method(checker, task, on_progress)
            if _needs_probe(checker, task, result):
                result = _with_probe(checker, task, result)
        return evolve(result, inputs=inputs, cpu_seconds=time.process_time() - started)
    except EverywayError as error:
        return TaskFailure(error, isinstance(error, UndeclaredFieldError), checker is not None)


def _needs_probe(checker: CachedChecker, task: Task, result: CheckResult) -> bool:
    """Return whether to probe after an unfinished search: the first, a long one, or one that has seen some growth."""
    if task.known_parts is None or not result.is_cut or result.broken or result.growing_parts:
        return False
    if checker.time_mode.is_timed and result.stopped_by == StopReason.MAX_WORK:
        return result.growth is not None  # a probe ignores the clocks, so the zones must have grown too
    if result.stopped_by not in ("", StopReason.MAX_STATES):
        return False  # there is no time or memory for it
    if task.is_first:
        return not result.largest_sizes
    return result.max_work > 0 and (result.growth is not None or task.max_work >= LONG_CHECK_WORK)


def _with_probe(checker: CachedChecker, task: Task, result: CheckResult) -> CheckResult:
    system = checker.check_under(task.faults or Faults()).system
    probe = GrowthProbe(system, seed=round(task.max_work), known=task.known_parts or KnownParts())
    # A handler may block in a state that the search has not reached.
    deadline = time.monotonic() + (task.limits.max_seconds or math.inf)
    growth = try_until(deadline, probe.find, cpu_seconds=MAX_CPU_SECONDS)
    if growth is None:
        effort = evolve(result.effort, overhead=result.effort.overhead + probe.work)
        return evolve(result, largest_sizes=probe.largest, effort=effort)
    return evolve(result, growth=growth, effort=result.effort.with_extra_work(probe.work))


def _run_search(checker: CachedChecker, task: Task, on_progress: ProgressCallback) -> CheckResult:
    try:
        return checker.run(
            task.faults or Faults(),
            task.skipped,
            task.width,
            task.limits,
            on_progress,
            reduces=task.reduces,
            symmetry=task.symmetry,
            counts_evaluations=task.counts_evaluations,
            samples_predicates=task.samples_predicates,
            max_work=task.max_work,
            known_moves=task.known_moves,
            code_limit=task.code_limit,
            known_parts=task.known_parts,
            finds_growth=task.finds_growth,
            searches_waits=task.searches_waits,
        )
    except NotSymmetricError:
        if not task.symmetry:
            raise
        return evolve(_run_search(checker, evolve(task, symmetry=False), on_progress), lacks_symmetry=True)


def _run_method(checker: CachedChecker, task: Task, on_progress: ProgressCallback) -> CheckResult:
    if task.method is Method.SYMBOLIC:
        check = task.template.check(task.model, task.faults)
    else:
        check = checker.check_under(task.faults or Faults())
    properties = [prop for prop in check.properties if prop.name not in task.skipped]
    check = evolve(check, properties=properties, limits=task.limits)
    allowance = Allowance(
        task.max_work,
        on_progress=on_progress,
        is_one_of_many=not task.is_first,
        only_walks=task.width == WALK_WIDTH,
    )
    sampled = checker.sampled if checker.time_mode.is_timed else None
    return check_by_method(check, task.method, allowance, _audit_extent(task), sampled)


def _audit_extent(task: Task) -> AuditExtent:
    if not task.template.tests_purity:
        return AuditExtent.NONE
    return AuditExtent.FULL_IF_COMPLETE if task.samples_predicates else AuditExtent.SMALL


def _checker(task: Task) -> CachedChecker:
    template = task.template
    if template.has_fair_repairs:  # the steps are the same, so it uses the tables of the first search
        template = evolve(template, has_fair_repairs=False, excluded=frozenset())
    key = threading.get_ident(), template, task.model, _without_counts(task.faults)
    cached = _checkers.pop(key, None)
    is_new = cached is None
    if LONG_CHECK_WORK <= task.max_work < math.inf and not task.is_default_model:
        _free_larger_instances()
    if cached is None:
        check = template.check(task.model, task.faults)
        task.polls.share_with(check.system)
        cached = _Cached(CachedChecker(check, tests_purity=task.template.tests_purity), task.is_default_model)
    if not (is_new and task.attempt):  # a novelty search fills large tables, which few later checks use
        _checkers[key] = cached
    if len(_checkers) > MAX_CACHED_CHECKERS:
        _checkers.popitem(last=False)
    checker = cached.checker
    checker.allow(task.faults or Faults())
    checker.set_bound(task.bound)
    checker.set_fair_repairs(are_fair=task.template.has_fair_repairs)
    return checker


class _Collector:
    """Runs full garbage collections. Each scans the live tables too, which can take a second."""

    def __init__(self) -> None:
        self._bytes_after_last = 0

    def collect(self, *, has_freed_tables: bool) -> None:
        if has_freed_tables or in_use() > self._bytes_after_last + MAX_GARBAGE_BYTES:
            gc.collect()  # tables have cycles
            release_freed_memory()
            self._bytes_after_last = in_use()


_collector = _Collector()


def _free_larger_instances() -> None:
    larger = [key for key, cached in list(_checkers.items()) if not cached.is_default_model]
    for key in larger:
        _checkers.pop(key, None)  # another thread may have cleared the cache
    _collector.collect(has_freed_tables=bool(larger))


def _without_counts(faults: Faults | None) -> Faults | None:
    """Return what checks must have in common to share tables: where faults may strike, and the limit on heals."""
    if faults is None:
        return None
    return evolve(faults, **{kind: evolve(budget, count=0) for kind, budget in faults if kind != "heals"})


def clear_cache() -> None:
    """Discard the cached transition tables of this process."""
    _checkers.clear()
