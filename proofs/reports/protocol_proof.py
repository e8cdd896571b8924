"""The wording and the JSON report of a proof of a protocol. ``docs/json.md`` describes the schema."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import attrs

from everyway.language import Protocol, Timeouts
from everyway.language.faults import FAULTS
from everyway.proofs.api import PromiseProof, ProofOutcome, ProtocolProof, faults_in
from everyway.proofs.protocols.trusted.faults import COVERED, UNCOVERED
from everyway.reports.check_json import trace_as_json
from everyway.reports.exit_codes import exit_code_of
from everyway.support.naming import counted, enumerated, shown

SCHEMA = "everyway-prove-protocol/1"
_PREMISES = "The model is pure, and / does not round."
_PREMISES += " A run ends where a handler raises an exception; that none does is not proved."
_REASONS = ("a formatted value", "the method .join", "the order of a loop")
"""What is often not modelled, but seldom matters."""


def _faults(counts: Iterable[tuple[str, int]]) -> list[str]:
    return [counted(count, FAULTS[kind].singular, FAULTS[kind].plural) for kind, count in counts]


def _option(name: str, value: int) -> str:
    return f"--{name.replace('_', '-')} {value}"


def _fixed(protocol: Protocol, result: PromiseProof) -> dict[str, str]:
    varying, names = {one.name for one in result.attempt.ranges}, attrs.fields_dict(type(protocol))
    return {name: shown(getattr(protocol, name)) for name in names if name not in varying}


def headline(result: PromiseProof) -> str:
    """Return the answer for one promise in a few words."""
    if result.outcome is ProofOutcome.PROVED:
        number, noun = len(result.attempt.lemmas), "saved lemma" if result.attempt.is_repeated else "lemma"
        lemmas = f"with {counted(number, noun)}" if number else "without lemmas"
        sizes = enumerated([one.name for one in result.attempt.ranges if one.most is None])
        return f"proved for {f'every value of {sizes}' if sizes else 'runs of any length'}, {lemmas}"
    return reason(result) if result.outcome is ProofOutcome.VIOLATED else "not proved"


def reason(result: PromiseProof) -> str:
    """Return why a promise is not proved."""
    if (found := result.violation) is None:
        return result.attempt.reason
    faults = enumerated(_faults(faults_in(found).items()))
    words = f"violated {f'with {faults}' if faults else 'without faults'}"
    if result.outcome is ProofOutcome.VIOLATED:
        return f"{words}: {found.system.protocol}"
    return f"The hint '{found.verdicts[0].property.name}' is {words}."


def theorem(protocol: Protocol, result: PromiseProof) -> dict[str, str]:
    """Return the scope of a proved promise: its parameters, its faults, what it leaves out, and its premises."""
    ranges, coverage = result.attempt.ranges, result.coverage
    values = [
        f"{x.least} ≤ {x.name} ≤ {x.most}" if x.most is not None else f"{x.name} ≥ {x.least}" for x in ranges
    ]
    values += [f"{name} = {value}" for name, value in _fixed(protocol, result).items()]
    values += ["if the model accepts them"] * result.attempt.rejects_parameters
    kinds = {kind: FAULTS[kind].plural for kind in COVERED if kind != "premature"}
    faults = enumerated([words for kind, words in kinds.items() if coverage.has(kind)])
    away = enumerated([kinds[kind] for kind, most in coverage.limits if not most and kind in kinds])
    timing = "timeouts never fire" if coverage.timeouts is Timeouts.NEVER else "timeouts at any time"
    missing = [f"{away} (assumed away)"] * bool(away) + [FAULTS[kind].plural for kind in UNCOVERED]
    missing += [f"{x.name} = {k} (prove it with {_option(x.name, k)})" for x in ranges for k in x.excluded]
    return {
        "for": ", ".join(values) or "the model has no parameters",
        "under": f"any number of {faults}; " * bool(faults) + f"messages in any order; {timing}",
        "not for": "; ".join(missing),
        "premises": _PREMISES,
    }


def unlisted_reason(proof: ProtocolProof) -> str:
    """Return why the promises that depend on the parameters are not proved."""
    names = enumerated(list(map(repr, proof.unlisted)))
    return f"promises() lists {names} only for other parameters. Pass those, or name the promises to prove."


def advice(protocol: Protocol, result: PromiseProof) -> list[str]:
    """Return what the user can try about a promise that is violated or not proved."""
    attempt, coverage = result.attempt, result.coverage
    if result.violation is not None:
        words = "If it need not survive {0}, declare `assumes = (assume({1}=0),)`, or pass --without {1}."
        found = [words.format(FAULTS[k].plural, k) for k in faults_in(result.violation) if k != "restarts"]
        return found if result.outcome is ProofOutcome.VIOLATED else ["Correct the hint, or leave it out."]
    if attempt.obstacle == "unreadable":
        return ["`everyway learn proofs` lists the Python that it reads. `everyway check` reads all."]
    if attempt.obstacle in ("", "interrupt", "audit"):
        return []
    unmodelled = [why for why in attempt.unmodelled if not why.startswith(_REASONS)]
    found = [f"The prover does not model {why}, and allows any value there." for why in unmodelled[:2]]
    ignored = [f"at most {one}" for one in _faults(x for x in coverage.limits if x[1] and x[0] in COVERED)]
    ignored += ["the order of messages"] * any(one.is_ordered for one in coverage.networks)
    ignored += ["late timeouts"] * (coverage.timeouts is Timeouts.LATE and not coverage.has("premature"))
    ignored += ["within_boundary"] * hasattr(protocol, "within_boundary")
    found += [f"A proof cannot rely on {enumerated(ignored, 'or')}."] * bool(ignored)
    options = [" ".join(_option(*pair) for pair in one.items()) for one in attempt.sizes_to_check()]
    where = f"with {enumerated(options, 'or')}, and at larger sizes" if options else "at other sizes"
    where += ", with the model's other options as here" * bool(_fixed(protocol, result))
    found.append(f"The promise may be false. Try `everyway check --climb` {where}.")
    words = "The hints are not proved either. If you know more of" if result.hints else "If you know"
    words += " why the promise holds, write that as an @always and pass --hint NAME. Or raise --effort."
    return found + [words] * (attempt.obstacle != "reachable")


def as_json(proof: ProtocolProof) -> dict[str, Any]:
    """Return a proof as JSON values."""
    return {
        "schema": SCHEMA,
        "model": proof.protocol.title(),
        "outcome": proof.outcome.value,
        "exit_code": exit_code_of(proof.outcome, is_interrupted=proof.is_interrupted),
        "interrupted": proof.is_interrupted,
        "promises": [_promise(proof.protocol, one) for one in proof.promises],
        "skipped": list(proof.skipped),
        "unlisted": list(proof.unlisted),
    }


def _promise(protocol: Protocol, result: PromiseProof) -> dict[str, Any]:
    attempt, found = result.attempt, result.violation
    scope = {
        "ranges": [{"name": one.name, "least": one.least, "most": one.most} for one in attempt.ranges],
        "fixed": [{"name": name, "value": value} for name, value in _fixed(protocol, result).items()],
        "faults": [kind for kind in COVERED if result.coverage.has(kind)],
        "text": [f"{lead}: {words}" for lead, words in theorem(protocol, result).items()],
    }
    step = [{"name": name, "before": before, "after": after} for name, before, after in attempt.step]
    return {
        "name": result.promise.name,
        "outcome": result.outcome.value,
        "summary": headline(result),
        "theorem": scope if result.outcome is ProofOutcome.PROVED else None,
        "lemmas": list(attempt.lemmas),
        "hints": list(result.hints),
        "from_saved_lemmas": attempt.is_repeated,
        "reason": reason(result) if result.outcome is ProofOutcome.UNKNOWN else None,
        "advice": advice(protocol, result),
        "step": {"action": attempt.action or None, "values": step} if step and not found else None,
        "faults_taken": faults_in(found) if found else None,
        "counterexample": trace_as_json(found.trace(found.verdicts[0])) if found else None,
    }
