"""The assertion that a protocol or a theory is proved. Import it from ``everyway.testing``."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, overload

from everyway.invariants.property import Property
from everyway.language import EverywayError, Protocol, UsageError
from everyway.support.quantity import Duration, parse_duration
from everyway.testing import CounterexampleFound

if TYPE_CHECKING:
    from everyway.proofs.api import ProtocolProof
    from everyway.proofs.induction.prover import Proof
    from everyway.proofs.language import Theory


@overload
def assert_proved(theory: type[Theory], *, timeout: Duration = 10.0) -> Proof: ...
@overload
def assert_proved(
    theory: Protocol | type[Protocol],
    *properties: Property | str,
    timeout: Duration = 10.0,
    hints: Sequence[Property | str] = (),
    without: Collection[str] = (),
    fixed: Collection[str] = (),
    lemmas: Path | str | None = None,
) -> ProtocolProof: ...
def assert_proved(
    theory: Any,
    *properties: Property | str,
    timeout: Duration = 10.0,
    hints: Sequence[Property | str] = (),
    without: Collection[str] = (),
    fixed: Collection[str] = (),
    lemmas: Path | str | None = None,
) -> Proof | ProtocolProof:
    """Assert that a protocol's safety promises, or a theory's goals, hold at every size, and return the proof.

    >>> from everyway.proofs.theories.fencing import Fencing
    >>> len(assert_proved(Fencing).obligations)
    11

    Args:
        theory: a protocol or its class, or a theory.
        properties: the protocol's promises or their names; by default all its safety promises.
        timeout: seconds that z3 may take for one query; six times as many for a protocol, whose limit is on work.
        hints: ``always`` promises that are proved with the others, and serve as lemmas.
        without: kinds of fault to assume away, besides those in the protocol's ``assumes``.
        fixed: the integer parameters that keep their values. The others range over all values.
        lemmas: a file that ``everyway prove --save-lemmas`` wrote. There is no search if its lemmas suffice.

    Raises:
        CounterexampleFound: if something is not proved. It has a trace only if a run of a protocol breaks a promise.
        EverywayError: if the protocol or the theory is wrong.
    """
    __tracebackhide__ = True
    if issubclass(theory if isinstance(theory, type) else type(theory), Protocol):
        protocol = theory() if isinstance(theory, type) else theory
        return _assert_protocol_proved(
            protocol, properties, timeout, fixed, lemmas, hints=hints, without=without
        )
    if not isinstance(theory, type) or not hasattr(theory, "specification"):
        raise UsageError(
            f"assert_proved takes a protocol with nodes and messages, or a theory, not {theory!r}."
        )
    if properties or hints or without or fixed or lemmas:
        raise UsageError(
            "promises, hints, without, fixed and lemmas are for protocols, but this is a theory."
        )
    from everyway.proofs.induction.prover import Outcome, prove
    from everyway.proofs.reports.wording import headline, title
    from everyway.proofs.solver import SolverLimits

    try:
        proof = prove(theory.specification(), SolverLimits(parse_duration(timeout, "timeout")))
    except EverywayError as error:
        raise error.with_traceback(None)  # noqa: B904
    if proof.outcome is Outcome.PROVED:
        return proof
    first = next(one for one in proof.obligations if one.outcome is proof.outcome)
    if proof.refuted:
        first = proof.refuted[0]
    found = first.counterexample
    how = f"{first.name} fails"
    if found is not None and found.step:
        how = f"{found.step} breaks {first.conjunct.name}"
    elif first.why:
        how = f"{first.name}: {first.why}"
    raise CounterexampleFound(f"{title(theory)} {headline(proof)}; {how}")


def _assert_protocol_proved(
    protocol: Protocol,
    properties: Sequence[Property | str],
    timeout: Duration,
    fixed: Collection[str],
    lemmas: Path | str | None,
    **options: Any,
) -> ProtocolProof:
    __tracebackhide__ = True
    from everyway.proofs.api import ProofOutcome, prove_protocol
    from everyway.proofs.protocols.prover import Settings
    from everyway.proofs.protocols.saved import read_lemmas
    from everyway.proofs.reports.protocol_proof import advice, headline, reason, unlisted_reason

    options = {name: [one] if isinstance(one, str) else one for name, one in options.items()}
    settings = Settings(
        [fixed] if isinstance(fixed, str) else fixed, timeout=6 * parse_duration(timeout, "timeout")
    )
    saved = None if lemmas is None else read_lemmas(Path(lemmas))
    proof = prove_protocol(protocol, properties, saved=saved, settings=settings, **options)
    if proof.is_interrupted:
        raise KeyboardInterrupt
    for one in proof.promises:
        if one.outcome is proof.outcome is not ProofOutcome.PROVED:
            lines = [f"'{one.promise.name}' is {headline(one)}."]
            lines += [reason(one)] * (one.outcome is ProofOutcome.UNKNOWN) + advice(protocol, one)
            if (report := one.violation) is None:
                raise CounterexampleFound("\n".join(lines))
            trace = report.trace(report.verdicts[0])
            raise CounterexampleFound(
                "\n".join(lines), trace, partial(report.explanation, report.verdicts[0], trace)
            )
    if proof.unlisted:
        raise CounterexampleFound(unlisted_reason(proof))
    return proof
