"""The JSON report of a refinement check between a model and a theory."""

from typing import Any

from everyway.explorer import Outcome
from everyway.proofs.bridge.refinement_check import RefinementResult


def refinement_as_json(comparison: RefinementResult) -> dict[str, Any]:
    """Return the result of a refinement check as JSON values."""
    statistics = comparison.search.statistics
    return {
        "theory": comparison.bridge.theory.__name__,
        "model": str(comparison.bridge.protocol),
        "bounds": comparison.search.system.bounds,
        "outcome": comparison.outcome.value,
        "states": statistics.states,
        "transitions": statistics.transitions,
        "steps": comparison.steps,
        "theory_states": comparison.structures,
        "theory_steps": comparison.pairs,
        "taken": [{"actions": list(names), "steps": count} for names, count in comparison.taken.items()],
        "broken": [
            {"property": verdict.property.name, "reason": verdict.broken.reason if verdict.broken else ""}
            for verdict in comparison.verdicts
            if verdict.outcome is Outcome.VIOLATED
        ],
        "seconds": round(comparison.seconds, 3),
    }
