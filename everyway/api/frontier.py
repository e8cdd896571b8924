"""Climbing: finding out by itself which faults and sizes a model stands."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypedDict, Unpack

import attrs

from everyway.explorer import Statistics
from everyway.explorer.check import Properties, as_system
from everyway.explorer.deadline import try_until
from everyway.explorer.limits import DEFAULT_WITHIN_SECONDS
from everyway.language import Fairness, Faults, Model, Network, Timeouts, UsageError
from everyway.language.errors import forbid_exit
from everyway.language.quantity import Duration, Size, parse_count, parse_duration, parse_size

from .signals import interruptible

if TYPE_CHECKING:
    from everyway.counterexamples.trace import Trace
    from everyway.explorer.executors.pool import Place
    from everyway.explorer.frontier.climb import Climb
    from everyway.explorer.frontier.frontier import Break, Frontier
    from everyway.explorer.frontier.tasks import CheckTemplate
    from everyway.explorer.mutation.strength import MutationRun, Strength


class ClimbOptions(TypedDict, total=False):
    """The keywords of ``climb`` that say what all of its checks have in common; None is the default of each."""

    faults: Faults | None
    """What may fail at least; the climb begins there."""
    timeouts: Timeouts | str | None
    network: Network | str | None
    fairness: Fairness | str | None
    deadlock: bool | None


@forbid_exit()
def climb(
    subject: Any,
    properties: Properties = None,
    *,
    within: Duration = DEFAULT_WITHIN_SECONDS,
    workers: Place = None,
    on_progress: Callable[[Climb], None] | None = None,
    checkpoints: Path | str | None = None,
    resumes: bool = False,
    request: Mapping[str, Any] | None = None,
    max_memory: Size | None = None,
    strict: bool = False,
    **options: Unpack[ClimbOptions],
) -> Frontier:
    """Find out which faults and sizes a model stands, without being told any bounds.

    >>> from everyway.models.two_phase_commit import TwoPhaseCommit
    >>> found = climb(TwoPhaseCommit(participants=1), "non-blocking", within="2s", workers=1)
    >>> str(found["non-blocking"].breaks[0].combination)
    '1 crash'

    Args:
        subject: a protocol, or a model with shared variables; or its class, for the default parameters.
        properties: what to decide, as properties or by name; by default what it promises.
        within: seconds, or a time such as ``"30s"``, after which it ends with what it knows.
        workers: where the single checks run: a number of processes, by default one for each core; any executor; or a
            cluster, such as ``"dask://host:8786"`` or ``"mpi"``. What is found does not depend on it, only how much
            there is time for.
        on_progress: called several times a second.
        checkpoints: a folder in which the results are kept, so that another climb can go on with them.
        resumes: go on with the climb that is kept in that folder.
        request: stored there: how the climb was asked for.
        max_memory: the memory limit of all its processes on this machine together, in bytes or as ``"4G"``; by
            default most of what is free.
        strict: whether a notice makes the outcome "violated".
        options: what all checks have in common.

    Raises:
        ModelError: if the model breaks a rule of the language.
        UsageError: if the arguments make no sense together.
    """
    from everyway.explorer.frontier.climb import Climb
    from everyway.explorer.frontier.frontier import frontier_of
    from everyway.explorer.frontier.journal import Journal

    started = time.monotonic()
    with _prepared(subject, properties, options, within, workers, on_progress, max_memory) as (
        asked,
        settings,
    ):
        search = Climb(*asked, **settings)
        if checkpoints is not None:
            search.journal = Journal(Path(checkpoints), search.check, resumes, request or {})
        search.run()
    return attrs.evolve(frontier_of(search), seconds=time.monotonic() - started, is_strict=strict)


@forbid_exit()
def strength(
    subject: Any,
    properties: Properties = None,
    *,
    within: Duration = DEFAULT_WITHIN_SECONDS,
    workers: Place = None,
    on_progress: Callable[[MutationRun], None] | None = None,
    frontier: Frontier | None = None,
    max_memory: Size | None = None,
    **options: Unpack[ClimbOptions],
) -> Strength:
    """Find out which mistakes in a model's code its promises would notice.

    Each of its mutants has one small mistake, such as a field that is not written or a condition that is not checked.
    Those that break no promise show where the promises are weak.

    >>> from everyway.models.duel import Duel
    >>> found = strength(Duel(), within="1s", workers=1)
    >>> len(found.noticed) + len(found.unnoticed) <= len(found.attempts)
    True

    The arguments are those of ``climb``, and its result, if that is known: without it this takes a little longer, as
    promises that are broken anyway are not asked.

    Raises:
        ModelError: if the model breaks a rule of the language.
        UsageError: if the arguments make no sense together.
    """
    from everyway.explorer.mutation.strength import MutationRun

    started = time.monotonic()
    broken = None if frontier is None else {one.verdict.property.name: None for one in frontier.mistakes}
    with _prepared(subject, properties, options, within, workers, on_progress, max_memory) as (
        asked,
        settings,
    ):
        found = MutationRun(*asked, broken=None if broken is None else list(broken), **settings).run()
    return attrs.evolve(found, seconds=time.monotonic() - started)


def survival(
    subject: Any,
    properties: Properties,
    max_faults: Faults,
    within: Duration,
    **options: Unpack[ClimbOptions],
) -> Frontier:
    """Return which combinations of faults, up to some, a model stands with its parameters; ``is_done`` tells whether
    that is known of all. It runs in this process, as tests often do so beside others."""
    from everyway.explorer.frontier.axes import fault_axes, highest_configurations
    from everyway.explorer.frontier.climb import Climb
    from everyway.explorer.frontier.extent import Extent
    from everyway.explorer.frontier.frontier import frontier_of

    with _prepared(subject, properties, options, within, 1, None, None) as ((model, template, _), settings):
        axes = fault_axes(as_system(model), max_faults)
        least, goals = Faults(heals=max_faults.heals), highest_configurations(axes)
        search = Climb(model, template, least, axes=axes, max_raises=math.inf, goals=goals, **settings)
        search.run()
    found = frontier_of(search, [kind for kind, budget in max_faults if budget])
    extent = Extent(search, found.impossible)
    return attrs.evolve(
        found, is_done=all(extent.holds(name, top) for name in search.properties for top in goals)
    )


def trace_of(found: Break, must_abort: Callable[[], bool] | None = None) -> Trace | None:
    """Return the counterexample of a break, run again by the plain semantics.

    None for something that never happens, or if ``must_abort`` ended the first replay.
    """
    if not found.replays:
        found.replays.append(try_until(math.inf, lambda: _replay(found), must_abort))
    trace: Trace | None = found.replays[0]
    return trace


def _replay(found: Break) -> Trace | None:
    from everyway.counterexamples.replay import replayed

    verdict = found.verdict
    if verdict.path is None:
        return None
    return replayed(
        found.check.system,
        verdict.property,
        [(visit.action, visit.state) for visit in verdict.path],
        is_shortest=verdict.is_shortest,
        loop=verdict.loop,
    )


@contextmanager
def _prepared(
    subject: Any,
    properties: Properties,
    options: ClimbOptions,
    within: Duration,
    workers: Place,
    on_progress: Callable[[Any], None] | None,
    max_memory: Size | None,
) -> Iterator[tuple[tuple[Model, CheckTemplate, Faults | None], dict[str, Any]]]:
    """Yield what is asked of which model and under which faults at least; and until when, where, and who is told.

    At the end all that was kept from check to check is let go.
    """
    from everyway.explorer.executors.pool import executor_at, plan_workers
    from everyway.explorer.frontier.tasks import CheckTemplate, clear_cache

    model = subject() if isinstance(subject, type) else subject
    if not isinstance(model, Model):
        raise UsageError(
            f"{type(model).__name__} has neither parameters nor faults that could be raised; check it instead."
        )
    several = isinstance(properties, Iterable) and not isinstance(properties, str)
    asked: Any = properties if several or properties is None else [properties]
    others = {name: value for name, value in options.items() if name != "faults" and value is not None}
    template = CheckTemplate(None if asked is None else tuple(asked), tuple(others.items()))
    deadline = time.monotonic() + parse_duration(within, "within")
    if isinstance(workers, float) or (isinstance(workers, str) and workers.strip()[:1].isdigit()):
        workers = parse_count(workers, "workers")
    workers, memory = plan_workers(workers, parse_size(max_memory, "max_memory"))
    try:
        with _with_interrupt(on_progress) as watch, executor_at(workers, (model, template)) as executor:
            left = deadline - time.monotonic()
            yield (
                (model, template, options.get("faults")),
                {"within": left, "max_memory": memory, "executor": executor, "on_progress": watch},
            )
    finally:
        clear_cache()


@contextmanager
def _with_interrupt(on_progress: Callable[[Any], None] | None) -> Iterator[Callable[[Any], None]]:
    """Yield a progress callback that also ends what it reports on, once Ctrl-C was pressed."""
    with interruptible() as stop_on_signal:
        check_interrupt = stop_on_signal(None)

        def watch(climb: Any) -> None:
            if on_progress is not None:
                on_progress(climb)
            if check_interrupt is not None:
                check_interrupt(Statistics(), 0)

        yield watch
