"""The JSON report of an inferred invariant. ``docs/reference/json.md`` describes the schema."""

from collections import Counter
from typing import Any

from everyway.proofs.houdini.invariant import Invariant, Stage
from everyway.proofs.induction.prover import Outcome
from everyway.proofs.language import Conjunct, Theory, format_formula
from everyway.reports.exit_codes import exit_code_of

SCHEMA = "everyway-invariant/1"


def invariant_as_json(name: str, theory: type[Theory], found: Invariant, outcome: Outcome) -> dict[str, Any]:
    """Return the result of the inference as JSON values."""

    def values(conjunct: Conjunct) -> dict[str, Any]:
        return {"name": conjunct.name, "formula": format_formula(conjunct.formula)}

    stages = Counter(one.stage for one in found.dropped)
    return {
        "schema": SCHEMA,
        "theorem": name,
        "variant": theory.variant or None,
        "outcome": outcome.value,
        "exit_code": exit_code_of(outcome),
        "goals": {goal: result.value for goal, result in found.goals.items()},
        "kept": [values(one) for one in found.kept],
        "needed": [values(one) for one in found.needed],
        "dropped": {stage.value: stages[stage] for stage in Stage},
        "dropped_candidates": [
            {
                **values(one.conjunct),
                "stage": one.stage.value,
                "action": one.action.name if one.action else None,
                "why": one.why or None,
            }
            for one in found.dropped
            if not one.conjunct.name.startswith("clause-")
        ],
        "trivial": found.trivial,
        "silent": list(found.silent),
        "candidates": found.candidates,
        "structures": found.structures,
        "queries": found.queries,
        "seconds": round(found.seconds, 3),
    }
