"""The refinement checks that ``everyway prove`` runs to confirm that a proof applies to the models."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from everyway.api.views.captions import MARKS
from everyway.cli.progress import progress
from everyway.cli.summary import COLUMN, STYLES
from everyway.cli.terminal import say
from everyway.explorer import Outcome
from everyway.proofs.bridge.refinement_check import RefinementResult, check_refinement
from everyway.proofs.bridges import bridges_to
from everyway.proofs.language import Theory
from everyway.proofs.reports.refinement_json import refinement_as_json
from everyway.reports.exit_codes import exit_code_of

from .refinement_report import as_report, draw_first

if TYPE_CHECKING:
    from rich.console import Console


def check_bridges(theory: type[Theory]) -> tuple[RefinementResult, ...]:
    """Run the refinement check of every bridge to a theory, on the bridge's default instance."""
    found = []
    for bridge in bridges_to(theory):
        with progress() as show:
            found.append(check_refinement(bridge(bridge.instance()), on_progress=show))
    return tuple(found)


def print_bridge_results(found: Sequence[RefinementResult], console: Console) -> None:
    """Print a line or two about each model."""
    for number, comparison in enumerate(found):
        lead = "" if number else "explored"
        words = f"{MARKS[comparison.outcome]} {describe_refinement(comparison)}"
        say(
            console,
            words,
            STYLES[comparison.outcome] if comparison.outcome is not Outcome.HOLDS else "",
            lead=lead,
            lead_style="dim",
            column=COLUMN,
        )
    for comparison in found:
        if comparison.outcome is Outcome.VIOLATED:
            draw_first(as_report(comparison), console)


def describe_refinement(comparison: RefinementResult) -> str:
    """Return a sentence that says whether the proof applies to the model."""
    model, statistics = comparison.bridge.protocol, comparison.search.statistics
    match comparison.outcome:
        case Outcome.HOLDS:
            return (
                f"{model}: each of the {statistics.transitions:,} transitions of the explored model is a step of the "
                f"theory or leaves its state unchanged, and the lemmas hold in all {statistics.states:,} states."
            )
        case Outcome.UNKNOWN:
            return f"{model}: undecided, because the search stopped early ({comparison.search.limit_description})."
    broken = [verdict.property.name for verdict in comparison.verdicts if verdict.outcome is Outcome.VIOLATED]
    return f"{model}: the explored model does not match the theory: {', '.join(broken)} violated."


def values(found: Sequence[RefinementResult]) -> list[dict[str, Any]]:
    """Return the results of the refinement checks as JSON values."""
    return [refinement_as_json(comparison) for comparison in found]


def exit_code(proof: int, found: Sequence[RefinementResult]) -> int:
    """Return the proof's exit code, or that of the refinement checks if the proof succeeded."""
    return proof or exit_code_of(Outcome.worst(comparison.outcome for comparison in found))
