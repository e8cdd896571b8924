"""The command ``everyway exercises``."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from everyway.cli.command import command
from everyway.cli.exercise_grader import Exercise, Grade, exercise, exercises, judge
from everyway.cli.summary import ASCII_MARKS, MARKS, STYLES
from everyway.cli.terminal import console, say, supports_unicode
from everyway.language import UsageError
from everyway.language.naming import counted
from everyway.reports.wording import describe_verdict

if TYPE_CHECKING:
    from rich.console import Console

_NAMES = 20
"""Columns for the name of an exercise."""


def _completed(incomplete: str) -> list[str]:
    return [name for name in ("check", *exercises()) if name.startswith(incomplete)]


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
            help="An exercise to begin; or check, and which ones to judge, by default all in this folder.",
            metavar="[NAME | check [NAME]...]",
            autocompletion=_completed,
            show_default=False,
        ),
    ] = None,
    ascii: Annotated[
        bool, typer.Option("--ascii", help="Write and draw with ASCII characters only.")
    ] = False,
) -> int:
    """Learn by doing: fill the gap in a small protocol, and see the first schedule that breaks it.

    Without a name it lists the exercises. With one it writes that exercise into the current folder, as a file that
    tells what to do. `everyway exercises check` judges what you made of it.
    """
    out = console()
    ascii = ascii or not supports_unicode(out)
    tell = partial(say, out, ascii_only=ascii)
    if not words:
        _list(tell)
        return 0
    if words[0] == "check":
        return _check([exercise(name) for name in words[1:]], out, tell, ascii)
    if len(words) > 1:
        raise UsageError("one exercise after the other: give a single name, or `check` before several.")
    _begin(exercise(words[0]), tell)
    return 0


def _list(tell: Callable[..., None]) -> None:
    for each in exercises().values():
        is_here = Path(each.file).exists()
        tell(each.title, lead=each.name, lead_style="bold" if is_here else "", column=_NAMES)
    tell("")
    tell("`everyway exercises two-generals` puts the first one into this folder.")


def _begin(asked: Exercise, tell: Callable[..., None]) -> None:
    try:
        with open(asked.file, "x", encoding="utf-8") as file:
            file.write(asked.text)
    except FileExistsError:
        raise UsageError(
            f"{asked.file} is here already, and stays as it is. `everyway exercises check` judges it; move it away to "
            f"begin anew."
        ) from None
    tell(
        f"{asked.file} tells the story, and marks what is yours to write. `everyway exercises check` judges it."
    )


def _check(asked: list[Exercise], out: Console, tell: Callable[..., None], ascii_only: bool) -> int:
    """Judge the exercises in this folder, up to the first one that is not solved; return the exit code."""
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
            words = f"solved: every promise holds in all {counted(judged.report.statistics.states, 'state')}"
        mark = f" {(ASCII_MARKS if ascii_only else MARKS)[outcome]}"
        tell(f"{each.name}  {words}", "bold", lead=mark, lead_style=STYLES[outcome], column=3)
        if not judged.is_solved:
            _show(judged, out, tell, ascii_only)
            return 1
    tell(chosen[-1].lesson, column=3)
    following = [each for each in every[every.index(chosen[-1]) + 1 :] if not Path(each.file).exists()]
    if following:
        tell("")
        tell(f"everyway exercises {following[0].name}", lead="next", lead_style="dim", column=6)
    return 0


def _show(judged: Grade, out: Console, tell: Callable[..., None], ascii_only: bool) -> None:
    """Show the shortest run that breaks a promise, and a hint."""
    from everyway.counterexamples.terminal import to_terminal

    report = judged.report
    verdict = report[judged.broken[0]] if judged.broken else report.verdicts[0]
    if verdict.path is None:
        name, words = verdict.property.name, describe_verdict(report, verdict)
        tell(f"{name}: {words}. {verdict.property.promise}", column=3)
    else:
        trace = report.trace(verdict)
        tell("")
        out.print(to_terminal(trace, ascii_only=ascii_only, explanation=report.explanation(verdict, trace)))
    tell("")
    tell(judged.hint, lead="hint", lead_style="yellow", column=6)
