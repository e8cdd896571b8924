"""The JSON report of the CAP theorem. ``docs/reference/json.md`` describes the schema."""

from typing import Any

import attrs

from everyway.proofs.synthesis import CapReport, TableAnswer
from everyway.proofs.synthesis.model import rows_of
from everyway.proofs.synthesis.strategy import name_of


def covered(report: CapReport) -> list[tuple[str, str]]:
    """Return the exact scope of the results, as pairs of heading and text."""
    rounds = ", ".join(
        str(answer.rounds) for answer in report.theorem if answer.is_cut and len(answer.demanded) == 2
    )
    family = report.tables[0].synthesis.family
    return [
        (
            "theorem",
            f"covers every deterministic strategy, with any memory and any messages. It therefore covers "
            f"nondeterministic strategies that must be correct on every run, but not probabilistic guarantees. The "
            f"scenario has one register, a write at N1 and a read at N2, with N1 partitioned from the start. Replies "
            f"were required within {rounds} rounds, and induction extends this to any number. A result of 'possible' "
            f"covers only the scenario's three runs; the state machines are checked on all runs.",
        ),
        (
            "tables",
            f"cover {family}: 10^{_exponent(family.size)} strategies, on every interleaving and every fair run. "
            f"N1's client writes once, and the other clients read repeatedly. A partition may start at any moment and "
            f"never heals. Each link holds at most one message; strategies that send a second are excluded.",
        ),
    ]


def _exponent(size: int) -> int:
    return len(str(size)) - 1


def cap_as_json(report: CapReport) -> dict[str, Any]:
    """Return a report as JSON values."""

    def strategy(answer: TableAnswer) -> Any:
        found = answer.synthesis.strategy
        if found is None:
            return None
        keys = ("state", "on", "next", "sends", "answers")
        return {
            name_of(replica): [
                dict(zip(keys, (*row[:3], dict(row[3]), row[4]), strict=True))
                for row in rows_of(found, replica)
            ]
            for replica in range(found.family.replicas)
        }

    return {
        "schema": "everyway-prove-cap/1",
        "replicas": report.replicas,
        "outcome": report.outcome,
        "exit_code": report.exit_code,
        "theorem": [attrs.asdict(answer) for answer in report.theorem],
        "induction": attrs.asdict(report.induction),
        "tables": [
            {
                "question": answer.question.name,
                "words": answer.question.words,
                "demands": [
                    {"promise": demand.promise.value, "partitions": demand.partitions}
                    for demand in answer.question.demands
                ],
                "family": attrs.asdict(answer.synthesis.family),
                "result": answer.synthesis.result.value,
                "why": answer.synthesis.why or None,
                "rounds": answer.synthesis.rounds,
                "seconds": round(answer.synthesis.seconds, 3),
                "strategy": strategy(answer),
                "rechecks": [
                    {"partitions": r.partitions, "states": r.states, "verdicts": dict(r.verdicts)}
                    for r in answer.rechecks
                ],
            }
            for answer in report.tables
        ],
        "covered": dict(covered(report)),
    }
