"""The command ``everyway exercises``."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from everyway.api.views.captions import MARKS, describe_verdict
from everyway.claims.exercise_grader import Exercise, Grade, exercise, exercises, judge
from everyway.cli.command import command
from everyway.cli.summary import STYLES, print_run
from everyway.cli.terminal import console, say
from everyway.language import UsageError
from everyway.support.naming import all_of
from everyway.support.output_files import write_file

if TYPE_CHECKING:
    from rich.console import Console

_NAMES = 20
"""Columns for the name of an exercise."""


@command(
    "exercises",
    examples=["everyway exercises", "everyway exercises two-generals", "everyway exercises check"],
    notes=["Exit codes: 0 done or solved, 1 not solved yet, 2 bad input."],
)
def exercises_command(
    *,
    words: Annotated[
        list[str] | None,
        typer.Argument(
            help="An exercise to start; or `check` and the exercises to grade (default: all in this folder).",
            metavar="[NAME | check [NAME]...]",
            show_default=False,
        ),
    ] = None,
    ascii: Annotated[bool, typer.Option("--ascii", help="Print ASCII characters only.")] = False,
) -> int:
    """Learn by doing: fill the gap in a small protocol, and see the first schedule that breaks it.

    Without a name it lists the exercises. With one it writes that exercise into the current folder, as a file with
    instructions. `everyway exercises check` grades your solution.
    """
    out = console(ascii_only=ascii)
    if not words:
        _list(out)
        return 0
    if words[0] == "check":
        return _check([exercise(name) for name in words[1:]], out)
    if len(words) > 1:
        raise UsageError("start one exercise at a time: give a single name, or `check` followed by several.")
    _begin(exercise(words[0]), out)
    return 0


def _list(out: Console) -> None:
    for each in exercises().values():
        is_here = Path(each.file).exists()
        say(out, each.title, lead=each.name, lead_style="bold" if is_here else "", column=_NAMES)
    say(out, "")
    say(out, "`everyway exercises two-generals` puts the first one into this folder.")


def _begin(asked: Exercise, out: Console) -> None:
    if os.path.lexists(asked.file):
        raise UsageError(
            f"{asked.file} already exists and was not overwritten. Run `everyway exercises check` to grade it, or move "
            f"it away to start again."
        )
    write_file(Path(asked.file), asked.text)
    say(
        out,
        f"{asked.file} describes the task and marks the gap to fill in. `everyway exercises check` grades it.",
    )


def _check(asked: list[Exercise], out: Console) -> int:
    """Grade the exercises in this folder, up to the first unsolved one, and return the exit code."""
    every = list(exercises().values())
    chosen = asked or [each for each in every if Path(each.file).exists()] or every[:1]
    for each in chosen:
        if not Path(each.file).exists():
            raise UsageError(
                f"there is no file {each.file} here. Begin with `everyway exercises {each.name}`."
            )
    for each in chosen:
        judged = judge(each, Path(each.file))
        outcome = judged.report.outcome
        words = "not yet"
        if judged.is_solved:
            words = f"solved: every promise holds in {all_of(judged.report.statistics.states, 'state')}"
        mark = f" {MARKS[outcome]}"
        say(out, f"{each.name}  {words}", "bold", lead=mark, lead_style=STYLES[outcome], column=3)
        if not judged.is_solved:
            _show(judged, out)
            return 1
    say(out, chosen[-1].lesson, column=3)
    following = [each for each in every[every.index(chosen[-1]) + 1 :] if not Path(each.file).exists()]
    if following:
        say(out, "")
        say(out, f"everyway exercises {following[0].name}", lead="next", lead_style="dim", column=6)
    return 0


def _show(judged: Grade, out: Console) -> None:
    """Show the shortest run that breaks a promise, and a hint."""
    report = judged.report
    verdict = report[judged.broken[0]] if judged.broken else report.verdicts[0]
    if verdict.path is None:
        name, words = verdict.property.name, describe_verdict(report, verdict)
        say(out, f"{name}: {words}. {verdict.property.promise}", column=3)
    else:
        trace = report.trace(verdict)
        say(out, "")
        print_run(out, trace, report.explanation(verdict, trace))
    say(out, "")
    say(out, judged.hint, lead="hint", lead_style="yellow", column=6)
