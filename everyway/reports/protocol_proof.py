"""The wording and the JSON report of a proof of a protocol. ``docs/json.md`` describes the schema."""

from __future__ import annotations

from typing import Any

import attrs

from everyway.api.prove import PromiseProof, ProofOutcome, ProtocolProof, faults_in
from everyway.language import Protocol, Timeouts
from everyway.language.faults import FAULTS
from everyway.proofs.protocols.prover import Attempt
from everyway.proofs.protocols.trusted.faults import COVERED, UNCOVERED
from everyway.support.naming import counted, enumerated, shown

from .check_json import trace_as_json
from .exit_codes import exit_code_of

SCHEMA = "everyway-prove-protocol/1"


def exit_code(proof: ProtocolProof) -> int:
    """Return the exit code for a proof."""
    return exit_code_of(proof.outcome, is_interrupted=proof.is_interrupted)


def headline(result: PromiseProof) -> str:
    """Return the answer for one promise in a few words."""
    if result.outcome is ProofOutcome.PROVED and result.attempt:
        lemmas = counted(len(result.attempt.lemmas), "saved lemma" if result.attempt.is_repeated else "lemma")
        sizes = enumerated([one.name for one in result.attempt.ranges if one.most is None])
        return f"proved for {f'every value of {sizes}' if sizes else 'runs of any length'}, with {lemmas}"
    if result.outcome is ProofOutcome.VIOLATED and result.violation:
        return f"violated {_under(result)}: {result.violation.system.protocol}"
    return "not proved"


def _under(result: PromiseProof) -> str:
    taken = faults_in(result.violation) if result.violation else {}
    words = [counted(count, FAULTS[kind].singular, FAULTS[kind].plural) for kind, count in taken.items()]
    return f"with {enumerated(words)}" if words else "without faults"


def _fixed(protocol: Protocol, attempt: Attempt) -> dict[str, Any]:
    varying = {one.name for one in attempt.ranges}
    return {
        one.name: getattr(protocol, one.name)
        for one in attrs.fields(type(protocol))
        if one.name not in varying
    }


def theorem(protocol: Protocol, result: PromiseProof) -> dict[str, str]:
    """Return the scope of a proved promise: its parameters, its faults, what it leaves out, and its premises."""
    attempt, coverage = result.attempt or Attempt(), result.coverage
    bounds = [
        f"{one.name} ≥ {one.least}" if one.most is None else f"{one.least} ≤ {one.name} ≤ {one.most}"
        for one in attempt.ranges
    ]
    values = ", ".join(
        [*bounds, *(f"{name} = {shown(value)}" for name, value in _fixed(protocol, attempt).items())]
    )
    faults = enumerated(
        [FAULTS[kind].plural for kind in COVERED if coverage.has(kind) and kind != "premature"]
    )
    timing = "timeouts never fire" if coverage.timeouts is Timeouts.NEVER else "timeouts at any time"
    away = [
        FAULTS[kind].plural
        for kind, most in coverage.limits
        if not most and kind in COVERED and kind != "premature"
    ]
    missing = [f"{enumerated(away)} (assumed away)"] * bool(away) + [
        FAULTS[kind].plural for kind in UNCOVERED
    ]
    missing += [
        f"{one.name} = {k} (prove it with --{one.name.replace('_', '-')} {k})"
        for one in attempt.ranges
        for k in range(one.declared_least, one.least)
    ]
    return {
        "for": (values or "the model has no parameters")
        + ", if the model accepts them" * attempt.rejects_parameters,
        "under": f"any number of {faults}; " * bool(faults) + f"messages in any order; {timing}",
        "not for": "; ".join(missing),
        "premises": "The model is pure. A run ends where a handler raises an exception; that none does is not proved.",
    }


def reason(result: PromiseProof) -> str:
    """Return why a promise is not proved."""
    attempt = result.attempt
    if result.violation is not None:
        return f"The hint '{result.violation.verdicts[0].property.name}' is violated {_under(result)}."
    if attempt is None:
        return "The proof was interrupted."
    step = f"after {attempt.action}" if attempt.action else "at the start"
    return {
        "unreadable": f"The prover cannot read {attempt.reason}.",
        "reachable": "A run of the translation breaks it, but no small check found a real one.",
        "no lemmas": f"No lemma was found that keeps it true {step}."
        if attempt.step
        else "The search reached its limit.",
        "undecided": f"Lemmas were found for small sizes, but z3 could not show for all sizes that "
        f"{attempt.reason} holds {step}.",
        "audit": f"The translation differs from the explorer: {attempt.reason}. Please report this fault of everyway.",
    }[attempt.obstacle]


def unlisted_reason(proof: ProtocolProof) -> str:
    """Return why the promises that depend on the parameters are not proved."""
    return (
        f"promises() lists {enumerated([repr(name) for name in proof.unlisted])} only for other parameters. "
        f"Pass such parameters, or name the promises to prove."
    )


def advice(protocol: Protocol, result: PromiseProof) -> list[str]:
    """Return what the user can try about a promise that is violated or not proved."""
    attempt, coverage = result.attempt, result.coverage
    if result.violation is not None:
        kinds = [kind for kind in faults_in(result.violation) if kind != "restarts"]
        if result.outcome is not ProofOutcome.VIOLATED:
            return ["Correct the hint, or leave it out."]
        words = "If it need not survive {}, declare `assumes = (assume({}=0),)` in the protocol, or pass --without {}."
        return [words.format(FAULTS[kind].plural, kind, kind) for kind in kinds]
    if attempt is None or attempt.obstacle == "audit":
        return []
    if attempt.obstacle == "unreadable":
        return [
            "`everyway learn proofs` lists the Python that the prover reads. `everyway check` has no such limits."
        ]
    found = [
        f"The prover does not model {why}, and allows any value there." for why in attempt.unmodelled[:2]
    ]
    limits = dict(coverage.limits)
    ignored = [
        f"at most {counted(most, FAULTS[kind].singular, FAULTS[kind].plural)}"
        for kind, most in limits.items()
        if most and kind in COVERED
    ]
    ignored += ["the order of messages"] * any(one.is_ordered for one in coverage.networks)
    ignored += ["late timeouts"] * (coverage.timeouts is Timeouts.LATE and not coverage.has("premature"))
    ignored += ["within_boundary"] * hasattr(protocol, "within_boundary")
    found += [f"A proof cannot rely on {enumerated(ignored, 'or')}."] * bool(ignored)
    options = " ".join(f"--{name.replace('_', '-')} {value}" for name, value in attempt.parameters)
    check = f"`everyway check` with {options} --climb" if options else "`everyway check` at larger sizes"
    found.append(f"The promise may be false: {check} looks for a counterexample.")
    if attempt.obstacle != "reachable":
        more = "The hints are not proved either. If you know more of" if result.hints else "If you know"
        found.append(
            f"{more} why the promise holds, write that as an @always and pass --hint NAME. Or raise --effort."
        )
    return found


def as_json(proof: ProtocolProof) -> dict[str, Any]:
    """Return a proof as JSON values."""
    return {
        "schema": SCHEMA,
        "model": proof.protocol.title(),
        "outcome": proof.outcome.value,
        "exit_code": exit_code(proof),
        "interrupted": proof.is_interrupted,
        "promises": [_promise(proof.protocol, one) for one in proof.promises],
        "skipped": list(proof.skipped),
        "unlisted": list(proof.unlisted),
    }


def _promise(protocol: Protocol, result: PromiseProof) -> dict[str, Any]:
    attempt, found, is_proved = (
        result.attempt or Attempt(),
        result.violation,
        result.outcome is ProofOutcome.PROVED,
    )
    scope = {
        "ranges": [{"name": one.name, "least": one.least, "most": one.most} for one in attempt.ranges],
        "fixed": [{"name": name, "value": shown(value)} for name, value in _fixed(protocol, attempt).items()],
        "faults": [kind for kind in COVERED if result.coverage.has(kind)],
        "text": [f"{lead}: {words}" for lead, words in theorem(protocol, result).items()],
    }
    step = [{"name": name, "before": before, "after": after} for name, before, after in attempt.step]
    return {
        "name": result.promise.name,
        "outcome": result.outcome.value,
        "summary": headline(result),
        "theorem": scope if is_proved else None,
        "lemmas": list(attempt.lemmas),
        "hints": list(result.hints),
        "from_saved_lemmas": attempt.is_repeated,
        "reason": reason(result) if result.outcome is ProofOutcome.UNKNOWN else None,
        "advice": [] if is_proved else advice(protocol, result),
        "step": {"action": attempt.action or None, "values": step} if step and not found else None,
        "faults_taken": faults_in(found) if found else None,
        "counterexample": trace_as_json(found.trace(found.verdicts[0])) if found else None,
    }
