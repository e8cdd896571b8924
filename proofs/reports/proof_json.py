"""The JSON report of a proof by induction. ``docs/reference/json.md`` describes the schema."""

from typing import Any

from everyway.proofs.induction.counterexample import CounterexampleToInduction
from everyway.proofs.induction.fragment import leaves_fragment
from everyway.proofs.induction.prover import Obligation, Proof
from everyway.proofs.language import Conjunct, Structure, Theory, format_formula
from everyway.proofs.reports.wording import covers, title
from everyway.reports.exit_codes import exit_code_of

SCHEMA = "everyway-prove/1"


def as_json(name: str, theory: type[Theory], proof: Proof) -> dict[str, Any]:
    """Return a proof as JSON values. ``name`` is the theorem's name as the user gave it."""
    specification = proof.specification
    cycle = leaves_fragment(specification)
    return {
        "schema": SCHEMA,
        "kind": "induction",
        "theorem": name,
        "variant": theory.variant or None,
        "title": title(theory),
        "sentence": theory.about(),
        "covers": covers(proof),
        "note": theory.note or None,
        "outcome": proof.outcome.value,
        "exit_code": exit_code_of(proof.outcome),
        "seconds": round(proof.seconds, 3),
        "goals": [_conjunct(goal) for goal in specification.goals],
        "lemmas": [_conjunct(lemma) for lemma in specification.lemmas],
        "axioms": [_conjunct(axiom) for axiom in specification.axioms],
        "obligations": [_obligation(obligation) for obligation in proof.obligations],
        "actions": [
            {"name": firing.action.name, "can_be_taken": firing.can, "seconds": round(firing.seconds, 4)}
            for firing in proof.firings
        ],
        "leaves_decidable_fragment": str(cycle) if cycle is not None else None,
        "notices": list(proof.vacuities),
    }


def _conjunct(conjunct: Conjunct) -> dict[str, Any]:
    return {
        "name": conjunct.name,
        "sentence": conjunct.about or None,
        "formula": format_formula(conjunct.formula),
    }


def _obligation(obligation: Obligation) -> dict[str, Any]:
    return {
        "part": obligation.part.value,
        "conjunct": obligation.conjunct.name,
        "action": obligation.action.name if obligation.action else None,
        "outcome": obligation.outcome.value,
        "seconds": round(obligation.seconds, 4),
        "why": obligation.why or None,
        "counterexample": _counterexample(obligation.counterexample) if obligation.counterexample else None,
    }


def _counterexample(counterexample: CounterexampleToInduction) -> dict[str, Any]:
    return {
        "before": _structure(counterexample.before),
        "action": counterexample.action.name if counterexample.action else None,
        "parameters": dict(counterexample.values),
        "after": _structure(counterexample.after) if counterexample.after else None,
        "broken": counterexample.conjunct.name,
        "fails_for": dict(counterexample.instance),
    }


def _structure(structure: Structure) -> dict[str, Any]:
    return {
        "elements": {kind.word(): list(elements) for kind, elements in structure.elements.items()},
        "relations": {name: sorted(map(list, tuples)) for name, tuples in structure.relations.items()},
        "functions": {
            name: [[*arguments, value] for arguments, value in sorted(values.items())]
            for name, values in structure.functions.items()
        },
    }
