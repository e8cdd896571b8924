"""``everyway check`` without bounds: the climb, and when a command asks for it."""

from __future__ import annotations

import math
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer
from attrs import evolve, frozen

from everyway.explorer import Limits, Outcome
from everyway.explorer.deadline import overtime
from everyway.explorer.limits import DEFAULT_WITHIN_SECONDS
from everyway.explorer.stop_reason import StopReason
from everyway.language import Protocol, UsageError
from everyway.language.quantity import parse_duration

from .options import ModelOptions, ReportOptions
from .pictures import save_as_page
from .preparation import WORDS, memory_of, request_of, words_of

if TYPE_CHECKING:
    from everyway.explorer.frontier.climb import Climb
    from everyway.explorer.frontier.frontier import Frontier

CLIMBING = 0.75
"""The share of the time that goes into the climb; the rest shows what its promises are worth."""
BASE_CHECK = 0.3
"""The largest share that goes into the base check, which the JSON reports as a single check."""
OVERTIME_SHARE = 0.05
"""Counterexamples are still replayed and drawn until the time is exceeded by this share."""
_PANEL = "Without bounds"
WithinOption = Annotated[
    str,
    typer.Option(
        help=f"How long to climb, e.g. 10s (default {DEFAULT_WITHIN_SECONDS:g}s).",
        metavar="TIME",
        show_default=False,
        rich_help_panel=_PANEL,
    ),
]
OnOption = Annotated[
    str,
    typer.Option(
        help="Where its checks run, instead of on all cores: a number of processes, dask://host:port, or mpi. "
        "A single check may run on several processes: mpi:4.",
        metavar="PLACE",
        show_default=False,
        rich_help_panel=_PANEL,
    ),
]


@frozen
class ClimbOptions:
    """How long to climb, and where."""

    within: WithinOption = ""
    on: OnOption = ""


ClimbOption = Annotated[
    bool,
    typer.Option("--climb", help="Climb although bounds are given, from there.", rich_help_panel=_PANEL),
]
NO_BOUNDS = {
    "checkpoint",
    "model",
    "variant",
    "property",
    "within",
    "climb",
    "on",
    "page",
    "json",
    "brief",
    "ascii",
    "quiet",
    "theme",
    "debug",
    "strict",
}
"""The options that say nothing of bounds, nor of how to search; with any other a check is a single one."""
SHARED = NO_BOUNDS | {
    "param",
    "memory",
    "losses",
    "duplicates",
    "crashes",
    "restarts",
    "partitions",
    "heals",
    "suspicions",
    "premature",
    "timeouts",
    "network",
    "fairness",
    "deadlock",
}
"""The options that make sense for all checks of a climb."""


def wants_automatic_search(context: typer.Context, subject: Any, *, is_asked: bool) -> bool:
    """Return whether a command leaves it to us to choose the bounds of a model.

    Raises ``UsageError`` if it asks for a climb, and for something that only a single check can do.
    """
    sources = {name: context.get_parameter_source(name) for name in context.params}
    given = {name for name, source in sources.items() if source is not None and source.name == "COMMANDLINE"}
    if is_asked:
        if others := sorted(given - SHARED):
            option = others[0].replace("_", "-")
            raise UsageError(f"--{option} is for a single check; leave it out, or --climb and --within.")
        return True
    return not (given - NO_BOUNDS or context.args) and isinstance(subject, Protocol)


def run_automatic_search(
    context: typer.Context,
    subject: Any,
    model: ModelOptions,
    options: dict[str, Any],
    climbing: ClimbOptions,
    checkpoint: Path | None,
    page: Path | None,
    report: ReportOptions,
) -> int:
    """Climb, and print the frontier; return the exit code.

    Args:
        context: the context of the command.
        subject: the model with its parameters.
        model: how it was named.
        options: what is asked of it, as ``climbing.climb`` takes it.
        climbing: how long, and where.
        checkpoint: the folder in which it is kept.
        page: where the page of the frontier is saved.
        report: how to print it.
    """
    from everyway.api.frontier import climb, strength
    from everyway.reports.frontier_json import exit_code

    from .frontier_summary import print_frontier, timing_condition

    begun, limit = time.monotonic(), parse_duration(climbing.within or DEFAULT_WITHIN_SECONDS, "--within")
    deadline = begun + limit
    options["max_memory"] = memory_of(context.params.get("memory") or "")
    base = _base_check(subject, options, BASE_CHECK * limit) if report.json and not report.brief else {}
    is_interrupted = base.get("stopped_by") == StopReason.INTERRUPT
    seconds = _seconds_until(begun + CLIMBING * limit)
    # A traceback does not come out of another process.
    options["workers"] = 1 if context.params.get("debug") else parse_workers(climbing.on)
    with climb_status(is_wanted=not report.quiet) as show:
        found = climb(
            subject,
            within=0 if is_interrupted else max(seconds, (CLIMBING - BASE_CHECK) * limit),
            on_progress=show,
            checkpoints=checkpoint,
            resumes=context.obj is not None,
            request=request_of(context),
            strict=bool(context.params.get("strict")),
            **options,
        )
    found = evolve(found, is_interrupted=found.is_interrupted or is_interrupted)
    is_over = overtime(deadline + OVERTIME_SHARE * limit)
    _replay_breaks(found, is_over)
    runs = None
    if page is not None:
        from everyway.reports.frontier_page import draw_runs

        runs = draw_runs(found, is_over)
    times = timing_condition(found, _seconds_until(deadline) / 2)
    worth = None
    # That they hold says little if they are weak.
    if found.outcome is Outcome.HOLDS and not found.is_interrupted:
        with status(is_wanted=not report.quiet) as say_so:
            if say_so is not None:
                say_so("trying which mistakes in its code the promises would notice")
            worth = strength(subject, within=_seconds_until(deadline), frontier=found, **options)
    found = evolve(found, seconds=time.monotonic() - begun)
    print_frontier(found, report, words_of(context, model), worth, times, base)
    if page is not None:
        from everyway.reports.frontier_page import frontier_page

        save_as_page(
            lambda command: frontier_page(found, command=command, runs=runs),
            page,
            context.meta.get(WORDS, []),
            silent=report.json or report.quiet,
        )
    return exit_code(found)


def _seconds_until(deadline: float) -> float:
    return max(0.0, deadline - time.monotonic())


def _base_check(subject: Any, options: dict[str, Any], seconds: float) -> dict[str, Any]:
    """Run the single check at which the climb begins; return the fields that it contributes to the JSON."""
    from everyway.api.check import check
    from everyway.reports.frontier_json import base_check_as_json

    shared = {name: value for name, value in options.items() if name != "max_memory"}
    limits = Limits(max_seconds=None if seconds == math.inf else seconds, max_memory=options["max_memory"])
    return base_check_as_json(check(subject, limits=limits, **shared))


def _replay_breaks(found: Frontier, must_abort: Callable[[], bool]) -> None:
    """Replay the counterexamples, the most important first. Those for which there is no time are not shown."""
    from everyway.api.frontier import trace_of

    for one in (*found.mistakes, *(one for standing in found.standings for one in standing.breaks)):
        trace_of(one, must_abort)


def parse_workers(on: str) -> str | int | None:
    """Return where checks run, as ``climb`` takes it."""
    return int(on) if on.isdecimal() and int(on) else on or None


@contextmanager
def status(*, is_wanted: bool) -> Iterator[Callable[[str], None] | None]:
    """Yield what shows a line of words until something is done, on a terminal; None where nobody would see it."""
    if not is_wanted or not sys.stderr.isatty():
        yield None
        return
    from rich.console import Console
    from rich.status import Status
    from rich.text import Text

    with Status("checking", console=Console(stderr=True)) as shown:
        yield lambda words: shown.update(Text(words, no_wrap=True, overflow="ellipsis"))


@contextmanager
def climb_status(*, is_wanted: bool) -> Iterator[Callable[[Climb], None] | None]:
    """Yield what shows where a climb is; None where nobody would see it."""
    from everyway.explorer.frontier.frontier import combination

    with status(is_wanted=is_wanted) as say_so:
        if say_so is None:
            yield None
            return

        def show(climb: Climb) -> None:
            broken = [
                name
                for name, violations in climb.violations.items()
                if any(climb.is_within_assumptions(name, one) for one in violations)
            ]
            words = f"{climb.checks:,} checks · {max(0, climb.within - climb.seconds):.0f} s left"
            words += f" · {combination(climb, climb.current)}"
            say_so(words + (f" · broken: {', '.join(broken)}" if broken else ""))

        yield show
