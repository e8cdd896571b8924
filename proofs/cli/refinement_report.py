"""The report of a refinement check for the terminal."""

from __future__ import annotations

from typing import TYPE_CHECKING

from everyway.answer.answer import answer_of
from everyway.api.report import Report
from everyway.cli.check_summary import printing_report
from everyway.cli.options import FormatOptions, ReportOptions
from everyway.cli.terminal import console, print_json
from everyway.counterexamples.terminal import TerminalDiagram
from everyway.explorer import Check, Finding, Limits, Outcome
from everyway.explorer.control.stop_reason import StopReason
from everyway.proofs.bridge.refinement_check import RefinementResult
from everyway.proofs.reports.refinement_json import refinement_as_json
from everyway.reports.check_json import as_json

if TYPE_CHECKING:
    from rich.console import Console


def as_report(comparison: RefinementResult, limits: Limits | None = None) -> Report:
    """Convert a refinement check to an ordinary report, which can be printed, drawn and replayed."""
    search = comparison.search
    findings = [
        Finding(
            "action-never-taken", f"{name}: no step of the model corresponds to this action of the theory"
        )
        for name in comparison.never_taken
        if comparison.taken
    ]
    return Report(
        Check(
            search.system, [verdict.property for verdict in comparison.verdicts], limits=limits or Limits()
        ),
        comparison.verdicts,
        search.statistics,
        search.is_complete,
        search.limit_description,
        search.stopped_by or (StopReason.MAX_DEPTH if search.statistics.cut else ""),
        tuple(findings),
    )


def print_refinement(
    comparison: RefinementResult, report: Report, output: FormatOptions, *, quiet: bool
) -> None:
    """Print the result of a refinement check, as text or as JSON."""
    if output.json:
        print_json({**as_json(report), "bridge": refinement_as_json(comparison)}, ascii_only=output.ascii)
        return
    out = console(ascii_only=output.ascii)
    options = ReportOptions(ascii=output.ascii, quiet=True)
    with printing_report(
        report, options, advice={"theory": describe_size(comparison), "next": answer_of(report).advice()}
    ):
        if not quiet:
            draw_first(report, out)


def draw_first(report: Report, console: Console) -> None:
    """Print the first counterexample: a refinement violation if there is one, otherwise a violated lemma or goal."""
    for verdict in report.verdicts:
        if verdict.outcome is Outcome.VIOLATED:
            console.print()
            console.rule(style="dim")
            console.print(TerminalDiagram(report.trace(verdict)))
            return


def describe_size(comparison: RefinementResult) -> list[str]:
    """Return lines that say how many of the theory's states, steps and actions the model covers."""
    counts = {" and ".join(names): count for names, count in comparison.taken.items() if count}
    listed = ", ".join(f"{name} {count:,}" for name, count in counts.items())
    stutters = comparison.search.statistics.transitions - comparison.steps
    lines = [
        f"{comparison.structures:,} distinct states of the theory, {comparison.pairs:,} distinct steps",
        f"{comparison.steps:,} transitions of the model are such steps, {stutters:,} leave the "
        "theory's state unchanged",
    ]
    return [*lines, listed] if listed else lines
