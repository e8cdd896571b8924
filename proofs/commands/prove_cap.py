"""``everyway prove cap``: proves the CAP theorem, and synthesises registers that give up one property."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer
lazy from rich.table import Table
lazy from rich.text import Text

from everyway.cli.command import command
from everyway.cli.options import FormatOptions
from everyway.cli.terminal import console, print_json, say
from everyway.language import UsageError
from everyway.proofs.cli.interrupts import announcing_interrupt
from everyway.proofs.reports.cap_json import cap_as_json, covered
from everyway.proofs.synthesis import CapReport, TableAnswer, as_python
from everyway.proofs.synthesis import prove_cap as decide_cap
from everyway.proofs.synthesis.model import does_something
from everyway.proofs.synthesis.strategy import describe_reply, describe_trigger, format_sends, name_of
from everyway.support.naming import counted
from everyway.support.output_files import write_python

if TYPE_CHECKING:
    from rich.console import Console

_MARKS = {"proved": ("✓", "green"), "refuted": ("✗", "bold red"), "unknown": ("?", "yellow")}


@command(
    "prove-cap",
    hidden=True,
    notes=["Exit codes: 0 proved, 1 refuted, 2 bad input, 3 undecided (a limit was reached)."],
)
@announcing_interrupt()
def prove_cap(
    *,
    nodes: Annotated[int, typer.Option(help="Number of replicas: 2 or 3.")] = 2,
    states: Annotated[int, typer.Option(help="Number of states in each replica's state machine.")] = 2,
    messages: Annotated[int, typer.Option(help="Number of message types that a replica may send.")] = 1,
    max_rounds: Annotated[
        int, typer.Option(help="Maximum number of candidate strategies to try in each search.")
    ] = 5_000,
    max_seconds: Annotated[
        float | None, typer.Option(help="Time limit for each search.", show_default=False)
    ] = None,
    save: Annotated[
        Path | None,
        typer.Option(
            help="Save each strategy that is found as a model in this folder.",
            metavar="DIR",
            show_default=False,
        ),
    ] = None,
    output: FormatOptions,
) -> int:
    """Prove the CAP theorem for a register: no strategy is both consistent and available under network partitions."""
    if not 2 <= nodes <= 3:
        raise UsageError(
            f"--nodes must be 2 or 3, not {nodes}: more replicas have too many strategies to search."
        )
    if save is not None and not save.is_dir():
        raise UsageError(f"there is no folder {save} to save the strategies in.")
    report = decide_cap(nodes, states, messages=messages, max_rounds=max_rounds, max_seconds=max_seconds)
    saved = _save_strategies(report, save) if save is not None else []
    if output.json:
        print_json(cap_as_json(report), ascii_only=output.ascii)
    else:
        out = console(ascii_only=output.ascii)
        print_cap_report(report, out)
        for path in saved:
            say(out, f"saved {path}")
    return report.exit_code


def _save_strategies(report: CapReport, folder: Path) -> list[Path]:
    saved = []
    for answer in report.tables:
        if answer.synthesis.strategy is not None:
            path = folder / f"{answer.question.name.lower()}_register.py"
            words = f"A register that is {answer.question.words}."
            write_python(path, as_python(answer.synthesis.strategy, answer.question.name, words))
            saved.append(path)
    return saved


def print_cap_report(report: CapReport, out: Console) -> None:
    """Print the results, the table of each strategy found, and the scope of the results."""
    say(out, f"CAP for a register on {report.replicas} replicas", "bold")
    out.print()
    for lines in (_theorem(report), *(_tables(answer) for answer in report.tables)):
        for outcome, words in lines:
            mark, style = _MARKS[outcome]
            say(out, words, style, lead=f" {mark}", lead_style=style, column=3)
    for answer in report.tables:
        if answer.synthesis.strategy is not None:
            out.print()
            _print_strategy(answer, out)
    out.print()
    for lead, words in covered(report):
        say(out, words, lead=lead, lead_style="dim", column=10)


def _theorem(report: CapReport) -> list[tuple[str, str]]:
    asked = [answer for answer in report.theorem if answer.is_cut and len(answer.demanded) == 2]
    seconds = sum(answer.seconds for answer in asked) + report.induction.seconds
    if report.is_theorem_proved:
        first = (
            "proved",
            f"no strategy, even with unlimited memory, is consistent and available under a partition ({seconds:.2f} s)",
        )
    else:
        is_wrong = any(answer.result == "sat" for answer in asked)
        first = (
            "refuted" if is_wrong else "unknown",
            "consistent and available under a partition: "
            + ("z3 found a strategy for the three runs" if is_wrong else "z3 gave up"),
        )
    lines = [first]
    for answer in report.theorem:
        if answer in asked:
            continue
        what = " and ".join(answer.demanded)
        where = "under a partition" if answer.is_cut else "without a partition"
        only = "alone " if len(answer.demanded) == 1 else ""
        outcome = {"sat": "proved", "unsat": "refuted"}.get(answer.result, "unknown")
        found = {"sat": "possible", "unsat": "impossible"}.get(answer.result, "z3 gave up")
        lines.append((outcome, f"{what} {only}{where}: {found} ({answer.seconds:.2f} s)"))
    return lines


def _tables(answer: TableAnswer) -> list[tuple[str, str]]:
    synthesis = answer.synthesis
    size = f"{counted(synthesis.rounds, 'candidate')}, {synthesis.seconds:.1f} s"
    found = {
        "none": f"none exists ({size})",
        "found": f"found ({size})",
        "unknown": f"undecided: {synthesis.why} ({size})",
    }[synthesis.result.value]
    if synthesis.result.value == "unknown":
        outcome = "unknown"
    elif not answer.is_confirmed or (answer.question.name == "CAP" and synthesis.strategy is not None):
        outcome = "refuted"
    else:
        outcome = "proved"
    return [(outcome, f"state machines that are {answer.question.words}: {found}")]


def _print_strategy(answer: TableAnswer, out: Console) -> None:
    strategy = answer.synthesis.strategy
    assert strategy is not None
    say(out, f"{answer.question.name}: {answer.question.words}", "bold")
    table = Table(box=None, padding=(0, 2, 0, 1), header_style="dim", pad_edge=False)
    for heading in ("replica", "state", "on", "next", "sends", "answers"):
        table.add_column(heading)
    for cell in strategy.family.cells():
        move = strategy.moves[cell]
        if cell in answer.synthesis.used and does_something(cell, move):
            table.add_row(
                name_of(cell.replica),
                f"s{cell.state}",
                Text(describe_trigger(strategy.family, cell.trigger)),
                f"s{move.next}",
                Text(format_sends(strategy.family, cell, move)),
                Text(describe_reply(strategy.family, cell, move)),
            )
    out.print(table)
    for recheck in answer.rechecks:
        when = "with a partition" if recheck.partitions else "without a partition"
        words = ", ".join(
            f"{name} {recheck.outcome(name)}" for name in ("linearizable", "available", "valid", "convergent")
        )
        words = f"checked {when}, {counted(recheck.states, 'state')}: {words}"
        say(out, words, "dim", column=1)
