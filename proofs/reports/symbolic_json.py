"""The JSON report of ``everyway symbolic``."""

from typing import Any

from attrs import asdict

from everyway.proofs.symbolic import SymbolicVerdict
from everyway.reports.exit_codes import exit_code_of


def verdict_as_json(verdict: SymbolicVerdict) -> dict[str, Any]:
    """Return a verdict as JSON values."""
    return {
        "property": verdict.property.name,
        "outcome": verdict.outcome.value,
        "exit_code": exit_code_of(verdict.outcome),
        "depth": verdict.depth,
        "length": verdict.length,
        "steps": None if verdict.path is None else [str(visit.action) for visit in verdict.path[1:]],
        "k": verdict.k,
        "lemmas": list(verdict.lemmas),
        "why": verdict.why or None,
        "findings": [asdict(finding) for finding in verdict.findings],
        "values": verdict.values,
        "messages": verdict.messages,
        "clauses": verdict.clauses,
        "questions": verdict.questions,
        "seconds": round(verdict.seconds, 3),
    }
