"""The refinement checks that ``everyway prove`` runs to confirm that a proof applies to the models."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from everyway.api.signals import interruptible
from everyway.cli.progress import progress
from everyway.cli.summary import COLUMN
from everyway.cli.terminal import say, supports_unicode
from everyway.explorer import Outcome
from everyway.explorer.stop_reason import StopReason
from everyway.proofs.bridge.refinement_check import Crossing, cross
from everyway.proofs.bridges import bridges_to
from everyway.proofs.language import Theory
from everyway.reports.exit_codes import exit_code_of

from .refinement_report import as_report, crossing_values, draw_first

if TYPE_CHECKING:
    from rich.console import Console

_MARKS = {Outcome.HOLDS: "✓", Outcome.VIOLATED: "✗", Outcome.UNKNOWN: "?"}
_ASCII_MARKS = {Outcome.HOLDS: "+", Outcome.VIOLATED: "x", Outcome.UNKNOWN: "?"}
_STYLES = {Outcome.HOLDS: "green", Outcome.VIOLATED: "bold red", Outcome.UNKNOWN: "yellow"}


def crossings(theory: type[Theory]) -> tuple[Crossing, ...]:
    """Run the refinement check of every bridge to a theory, on the bridge's default instance."""
    found = []
    for bridge in bridges_to(theory):
        with interruptible() as stop_on_signal, progress() as shower:
            found.append(cross(bridge(bridge.instance()), on_progress=stop_on_signal(shower)))
            if found[-1].search.stopped_by == StopReason.INTERRUPT:
                raise KeyboardInterrupt
    return tuple(found)


def print_crossings(found: Sequence[Crossing], console: Console, *, ascii_only: bool) -> None:
    """Print a line or two about each model."""
    ascii_only = ascii_only or not supports_unicode(console)
    marks = _ASCII_MARKS if ascii_only else _MARKS
    for number, crossing in enumerate(found):
        lead = "" if number else "explored"
        words = f"{marks[crossing.outcome]} {describe_crossing(crossing)}"
        say(
            console,
            words,
            _STYLES[crossing.outcome] if crossing.outcome is not Outcome.HOLDS else "",
            lead=lead,
            lead_style="dim",
            column=COLUMN,
            ascii_only=ascii_only,
        )
    for crossing in found:
        if crossing.outcome is Outcome.VIOLATED:
            draw_first(as_report(crossing), console, ascii_only=ascii_only)


def describe_crossing(crossing: Crossing) -> str:
    """Return a sentence that says whether the proof applies to the model."""
    model, statistics = crossing.bridge.protocol, crossing.search.statistics
    match crossing.outcome:
        case Outcome.HOLDS:
            return (
                f"{model}: each of the {statistics.transitions:,} transitions of the explored model is a step of the "
                f"theory or leaves its state unchanged, and the lemmas hold in all {statistics.states:,} states."
            )
        case Outcome.UNKNOWN:
            return (
                f"{model}: unknown, because the search stopped early ({crossing.search.limit_description})."
            )
    broken = [verdict.property.name for verdict in crossing.verdicts if verdict.outcome is Outcome.VIOLATED]
    return f"{model}: the explored model does not match the theory: {', '.join(broken)} violated."


def values(found: Sequence[Crossing]) -> list[dict[str, Any]]:
    """Return the results of the refinement checks as JSON values."""
    return [crossing_values(crossing) for crossing in found]


def exit_code(proof: int, found: Sequence[Crossing]) -> int:
    """Return the proof's exit code, or that of the refinement checks if the proof succeeded."""
    return proof or exit_code_of(Outcome.worst(crossing.outcome for crossing in found))
