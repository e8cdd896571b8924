"""The wording and the JSON report of a proof of a protocol. ``docs/reference/json.md`` describes the schema."""

import os
from collections.abc import Iterable
from typing import Any

import attrs

from everyway.explorer.conclusion.rules import fails_strict
from everyway.invariants.machinery.property import claim_of
from everyway.language import Protocol, Timeouts
from everyway.language.faults import FAULTS
from everyway.language.model import title_of
from everyway.proofs.api import PromiseProof, ProofOutcome, ProtocolProof, faults_in
from everyway.proofs.protocols.attempt import Attempt, Subject
from everyway.proofs.protocols.trusted.faults import COVERED, UNCOVERED
from everyway.proofs.protocols.trusted.paths import format_line
from everyway.proofs.protocols.trusted.translation.declarations import Range
from everyway.reports.check_json import trace_as_json
from everyway.reports.exit_codes import SUCCESS, VIOLATED, exit_code_of
from everyway.support.naming import counted, enumerated, shown

SCHEMA = "everyway-prove-protocol/1"
_HARMLESS = ("a formatted value", "the method .join", "the order of a loop")
"""What is often not modelled, but seldom matters."""
_MAX_SHOWN_UNMODELLED = 2


def _faults(counts: Iterable[tuple[str, int]]) -> list[str]:
    return [counted(count, FAULTS[kind].singular, FAULTS[kind].plural) for kind, count in counts]


def _option(name: str, value: int) -> str:
    return f"--{name.replace('_', '-')} {value}"


def _fixed(protocol: Protocol, result: PromiseProof) -> dict[str, str]:
    varying = {values.name for values in result.attempt.ranges}
    names = attrs.fields_dict(type(protocol))
    return {name: shown(getattr(protocol, name)) for name in names if name not in varying}


def _range(values: Range) -> str:
    if values.most is None:
        return f"{values.name} ≥ {values.least}"
    if values.most == values.least:
        return f"{values.name} = {values.least}"
    return f"{values.least} ≤ {values.name} ≤ {values.most}"


def _restrictions(attempt: Attempt) -> str:
    """Return the conditions on the parameters besides their ranges, as the end of a sentence."""
    conditions = [attempt.restriction] if attempt.restriction else []
    if attempt.rejects_parameters:
        conditions.append("nodes() succeeds")
    return f", where {' and '.join(conditions)}" if conditions else ""


def headline(result: PromiseProof) -> str:
    """Return the answer for one promise in a few words."""
    if result.outcome is not ProofOutcome.PROVED:
        return reason(result) if result.outcome is ProofOutcome.VIOLATED else "not proved"
    attempt = result.attempt
    sizes = enumerated([_range(values) for values in attempt.ranges]) + _restrictions(attempt)
    means = []
    if result.hints:
        means.append(counted(len(result.hints), "supplied hint" if result.are_hints_supplied else "hint"))
    if attempt.lemmas:
        means.append(counted(len(attempt.lemmas), "saved lemma" if attempt.is_repeated else "lemma"))
    support = f"with {enumerated(means)}" if means else "without lemmas"
    return f"proved for {sizes if attempt.ranges else 'runs of any length'}, {support}{_unless(attempt)}"


def _unless(attempt: Attempt) -> str:
    """Return the exceptions that a proof leaves open, as the end of its headline."""
    if not attempt.unchecked:
        return ""
    numbers: dict[str, list[str]] = {}
    for path, number in attempt.unchecked:
        numbers.setdefault(os.path.basename(path), []).append(str(number))
    clauses = [f"line {enumerated(own, 'or')} raises ({file})" for file, own in numbers.items()]
    return f", unless {' or '.join(clauses)}"


def reason(result: PromiseProof) -> str:
    """Return why a promise is not proved."""
    if (found := result.violation) is None:
        return result.attempt.reason
    faults = enumerated(_faults(faults_in(found).items()))
    words = f"violated with {faults}" if faults else "violated without faults"
    if result.outcome is ProofOutcome.VIOLATED:
        return f"{words}: {found.system.protocol}"
    return f"The hint '{claim_of(found.verdicts[0].property)}' is {words}."


def theorem(protocol: Protocol, result: PromiseProof) -> dict[str, str]:
    """Return the scope of a proved promise: its parameters, its faults, what it leaves out, and its premises."""
    attempt, coverage = result.attempt, result.coverage
    parameters = [_range(values) for values in attempt.ranges]
    parameters += [f"{name} = {value}" for name, value in _fixed(protocol, result).items()]
    kinds = {kind: FAULTS[kind].plural for kind in COVERED if kind != "premature"}
    conditions = []
    if faults := [words for kind, words in kinds.items() if coverage.has(kind)]:
        conditions.append(f"any number of {enumerated(faults)}")
    conditions.append("messages in any order")
    conditions.append(
        "timeouts never fire" if coverage.timeouts is Timeouts.NEVER else "timeouts at any time"
    )
    missing = []
    if assumed_away := [kinds[kind] for kind, most in coverage.limits if not most and kind in kinds]:
        missing.append(f"{enumerated(assumed_away)} (assumed away)")
    missing += [FAULTS[kind].plural for kind in UNCOVERED]
    for values in attempt.ranges:
        missing += [f"{values.name} = {k} (prove it with {_option(values.name, k)})" for k in values.excluded]
    return {
        "for": ", ".join(parameters) + _restrictions(attempt) or "the model has no parameters",
        "under": "; ".join(conditions),
        "not for": "; ".join(missing),
        "premises": f"The model is pure, and / does not round. {_exceptions(attempt)}",
    }


def _exceptions(attempt: Attempt) -> str:
    """Return what the theorem says about exceptions."""
    if not attempt.unchecked:
        return "That no handler raises an exception is proved too."
    return (
        "The lines after 'unless' work on values that are too complex to follow, and may raise an exception. The "
        "promise holds whatever they return instead, and no other line of a handler raises one."
    )


def unlisted_reason(proof: ProtocolProof) -> str:
    """Return why the promises that depend on the parameters are not proved."""
    names = enumerated(list(map(repr, proof.unlisted)))
    return f"promises() lists {names} only for other parameters. Pass those, or name the promises to prove."


def advice(protocol: Protocol, result: PromiseProof) -> list[str]:
    """Return what the user can try about a promise that is violated or not proved."""
    if result.violation is not None:
        if result.outcome is not ProofOutcome.VIOLATED:
            return ["The hint is false. Correct it, or leave it out."]
        return []  # assuming the faults of the run away would prove any design
    if result.attempt.has_timed_out:
        return ["Raise --timeout. If that does not help, write why the promise holds as a --hint."]
    match result.attempt.obstacle:
        case "" | "interrupt" | "audit" | "vacuous":
            return []
        case "unreadable":
            return ["`everyway learn proofs` lists the Python that it reads. `everyway check` reads all."]
        case "memory":
            setting = result.attempt.memory_setting
            return [f"Raise {setting}, or shorten the search: write why the promise holds as a --hint."]
        case "uncompared":
            return ["Raise --effort, which tries more states. If the line can never run, remove it."]
        case "unchecked":
            return [
                "Rewrite the line with what the prover reads exactly; `everyway learn proofs` lists that. To see "
                "whether it raises, try `everyway check --climb`."
            ]
        case "raises":
            return ["If that state is reachable, the model has a bug. If not, exclude it with a --hint."]
    return [*_approximations(protocol, result), *_next_steps(protocol, result)]


def _approximations(protocol: Protocol, result: PromiseProof) -> list[str]:
    """Return what the translation allows although the model does not."""
    coverage = result.coverage
    unmodelled = [why for why in result.attempt.unmodelled if not why.startswith(_HARMLESS)]
    if not unmodelled and result.attempt.obstacle == "reachable":
        unmodelled = list(result.attempt.unmodelled)
    found = [
        f"The prover does not model {why}, and allows any value there."
        for why in unmodelled[:_MAX_SHOWN_UNMODELLED]
    ]
    limits = [(kind, most) for kind, most in coverage.limits if most and kind in COVERED]
    ignored = [f"at most {words}" for words in _faults(limits)]
    if any(network.is_ordered for network in coverage.networks):
        ignored.append("the order of messages")
    if coverage.timeouts.is_late and not coverage.has("premature"):
        ignored.append("late timeouts")
    if hasattr(protocol, "within_boundary"):
        ignored.append("within_boundary")
    if ignored and not result.attempt.is_initial:
        found.append(f"A proof cannot rely on {enumerated(ignored, 'or')}.")
    return found


def _next_steps(protocol: Protocol, result: PromiseProof) -> list[str]:
    """Return what the failure says about the model, and what may help."""
    attempt = result.attempt
    sizes = [" ".join(_option(*pair) for pair in values.items()) for values in attempt.sizes_to_check()]
    where = f"with {enumerated(sizes, 'or')}, and at larger sizes" if sizes else "at other sizes"
    if _fixed(protocol, result):
        where += ", with the model's other options as here"
    why = "why this step cannot raise" if attempt.subject is Subject.EXCEPTION else "why the promise holds"
    hint = f"If you know {why}, write that as an @always and pass --hint NAME. Or raise --effort."
    if attempt.subject is Subject.LEMMA:
        return ["The lemma was a guess from small sizes, so this says nothing against the promise.", hint]
    if attempt.obstacle == "reachable" and attempt.subject is Subject.HINT:
        return ["No lemma can help. Weaken the hint, or leave it out."]
    if attempt.obstacle == "reachable":
        return [f"No lemma can help. To look for a real run, try `everyway check --climb` {where}."]
    found = ["The promise is proved only together with its hints."] if attempt.subject is Subject.HINT else []
    if attempt.is_initial:
        return [*found, f"No lemma can help. To look for such a start, try `everyway check` {where}."]
    if not attempt.ranges:
        found.append("No size varies, so `everyway check` alone may decide this for any number of faults.")
    if attempt.obstacle == "undecided" and attempt.step:
        found.append(f"If that state is reachable, `everyway check --climb` may find it {where}.")
    return [*found, hint]


def exit_code(proof: ProtocolProof, *, is_strict: bool) -> int:
    """Return the exit code. A notice or a conditional proof fails a strict run."""
    code = exit_code_of(proof.outcome, is_interrupted=proof.is_interrupted)
    is_conditional = code == SUCCESS and proof.is_conditional
    has_notices = fails_strict(proof.notices, is_interrupted=proof.is_interrupted)
    return VIOLATED if is_strict and (is_conditional or has_notices) else code


def as_json(proof: ProtocolProof, *, is_strict: bool = False) -> dict[str, Any]:
    """Return a proof as JSON values."""
    return {
        "schema": SCHEMA,
        "model": title_of(proof.protocol),
        "outcome": proof.outcome.value,
        "exit_code": exit_code(proof, is_strict=is_strict),
        "conditional": proof.is_conditional,
        "strict": is_strict,
        "interrupted": proof.is_interrupted,
        "promises": [_promise(proof.protocol, result) for result in proof.promises],
        "skipped": list(proof.skipped),
        "unlisted": list(proof.unlisted),
    }


def _promise(protocol: Protocol, result: PromiseProof) -> dict[str, Any]:
    attempt, found = result.attempt, result.violation
    scope = {
        "ranges": [{"name": each.name, "least": each.least, "most": each.most} for each in attempt.ranges],
        "fixed": [{"name": name, "value": value} for name, value in _fixed(protocol, result).items()],
        "restriction": _restrictions(attempt).removeprefix(", where ") or None,
        "faults": [kind for kind in COVERED if result.coverage.has(kind)],
        "may_raise": [format_line(line) for line in attempt.unchecked],
        "compared_lines": attempt.compared_lines,
        "text": [f"{lead}: {words}" for lead, words in theorem(protocol, result).items()],
    }
    step = [{"name": name, "before": before, "after": after} for name, before, after in attempt.step]
    return {
        "name": result.promise.name,
        "outcome": result.outcome.value,
        "summary": headline(result),
        "theorem": scope if result.outcome is ProofOutcome.PROVED else None,
        "findings": [attrs.asdict(finding) for finding in result.findings],
        "lemmas": list(attempt.lemmas),
        "hints": list(result.hints),
        "hints_supplied": result.are_hints_supplied,
        "from_saved_lemmas": attempt.is_repeated,
        "reason": reason(result) if result.outcome is ProofOutcome.UNKNOWN else None,
        "failed": attempt.subject.value if attempt.action or attempt.step else None,
        "advice": advice(protocol, result),
        "step": {"action": attempt.action or None, "values": step} if step and found is None else None,
        "faults_taken": None if found is None else faults_in(found),
        "counterexample": None if found is None else trace_as_json(found.trace(found.verdicts[0])),
    }
