"""Runs the cases of claims and compares each result with the expected one."""

import time
from collections.abc import Iterator, Sequence
from concurrent.futures import Future
from typing import Any

from attrs import frozen

from everyway.api.check import check
from everyway.api.report import Report
from everyway.claims import CLAIMS, Calculation, Case, Claim, Expected
from everyway.explorer import Outcome, Verdict
from everyway.explorer.check import as_system
from everyway.explorer.control.interrupts import propagating_interrupts
from everyway.explorer.executors.cluster import connect
from everyway.explorer.executors.local import default_workers, processes
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language import Protocol, System
from everyway.language.fairness import describe_fairness
from everyway.language.transition_system import TransitionSystem
from everyway.support.naming import spaced
lazy from everyway.counterexamples.drawing.svg import to_svg

from .statement import describe_model, statement

_complete_check = propagating_interrupts()(check)
"""Raises ``KeyboardInterrupt`` instead of returning a partial report, which would make a true claim look wrong."""


@frozen
class Decision:
    """The result of one case. It holds only plain values, so that a worker process can return it."""

    statement: str
    """The result as a sentence, such as "2PC keeps agreement under 1 crash"."""
    words: str
    """The case's note, or the description of the computed quantity."""
    subject: str
    """The model with its variant and parameters."""
    property: str
    """The name of the property; empty for a calculation."""
    bounds: str
    """Faults, timeouts, network, and fairness where it matters; empty where there are none."""
    expected: str
    """The expected result: "holds", "violated", "reachable", "unreachable", or a formula's value."""
    found: str
    """The actual result in the same terms, or "unknown"."""
    is_met: bool
    """Whether the result is the expected one, including the number of steps if the case specifies it."""
    seconds: float
    states: int = 0
    transitions: int = 0
    depth: int = 0
    steps: int | None = None
    """The length of the counterexample or the witness; None if there is none."""
    sentence: str = ""
    """A description of its final state."""
    picture: str = ""
    """Its diagram as SVG, if pictures were requested."""
    loop: int | None = None
    """For a liveness property: the number of steps before the cycle that repeats forever."""
    expected_steps: int | None = None
    conditions: str = ""
    """The same as ``bounds``, with timeouts and network described in plain words."""


@frozen
class Judgement:
    """A claim with the results of its cases."""

    claim: Claim
    decisions: tuple[Decision, ...]

    @property
    def is_met(self) -> bool:
        """Whether every case had the expected result."""
        return all(decision.is_met for decision in self.decisions)

    @property
    def states(self) -> int:
        """Total number of states visited for all cases."""
        return sum(decision.states for decision in self.decisions)

    @property
    def seconds(self) -> float:
        """The sum of the cases' running times."""
        return sum(decision.seconds for decision in self.decisions)


def check_case(case: Case) -> Report:
    """Search until the property of a case is decided."""
    return _complete_check(
        _system(case), case.property, deadlock=False, stop_when_decided=True, reduce=case.reduce
    )


def decide(case: Case | Calculation, *, pictures: bool = False) -> Decision:
    """Run one case or calculation, and compare its result with the expected one."""
    started = time.perf_counter()
    if isinstance(case, Calculation):
        found = case.compute(case.subject, _complete_check)
        text = format_value(found)
        return Decision(
            f"{describe_model(case.subject)}, {case.words}: {text}",
            case.words,
            _name(case.subject),
            "",
            "",
            format_value(case.formula),
            text,
            found == case.formula,
            time.perf_counter() - started,
        )
    report = check_case(case)
    system = report.system
    verdict = report.verdicts[0]
    found = _result_text(verdict)
    trace = report.trace(verdict) if verdict.path is not None else None
    picture = ""
    if pictures and trace is not None:
        picture = to_svg(trace, "auto")
    return Decision(
        statement(case, found),
        case.when,
        _name(case.subject),
        case.property.name,
        _bounds(system, case.property),
        case.expected.value,
        found,
        found == case.expected.value and case.length in (None, verdict.length),
        time.perf_counter() - started,
        report.statistics.states,
        report.statistics.transitions,
        report.statistics.depth,
        verdict.length,
        trace.sentence if trace is not None else "",
        picture,
        verdict.loop,
        case.length,
        _bounds(system, case.property, plain=True),
    )


def judge(
    claims: Sequence[Claim] = CLAIMS,
    *,
    quick: bool = False,
    pictures: bool = False,
    workers: int | str | None = None,
) -> Iterator[Judgement]:
    """Decide claims, and yield their judgements in the given order as they become complete.

    Args:
        claims: the claims to decide; all by default.
        quick: skip the slow cases.
        pictures: draw every counterexample and every witness.
        workers: the number of processes, by default one per core, or a cluster such as
            ``"dask://scheduler:8786"`` or ``"mpi"``. With 1, the cases run in this process. That is the
            default if it has other threads.
    """
    selected = {claim.id: _selected_cases(claim, quick=quick) for claim in claims}
    if not isinstance(workers, str):
        workers = min(workers or default_workers(), sum(map(len, selected.values())))
    with connect(workers) if isinstance(workers, str) else processes(workers, [None]) as pool:
        if pool is None:
            for claim in claims:
                cases = [claim.cases[number] for number in selected[claim.id]]
                yield Judgement(claim, tuple(decide(case, pictures=pictures) for case in cases))
            return
        # Cases hold functions, which cannot be pickled, so send their indices instead.
        running: dict[str, list[Future[Decision]]] = {
            name: [pool.submit(_decide_numbered, name, number, pictures) for number in numbers]
            for name, numbers in selected.items()
        }
        for claim in claims:
            yield Judgement(claim, tuple(future.result() for future in running[claim.id]))


def _decide_numbered(claim: str, number: int, pictures: bool) -> Decision:
    cases = next(known.cases for known in CLAIMS if known.id == claim)
    return decide(cases[number], pictures=pictures)


def _selected_cases(claim: Claim, *, quick: bool) -> list[int]:
    return [number for number, case in enumerate(claim.cases) if not (quick and case.is_slow)]


def _system(case: Case) -> Any:
    """Return the system to check: the case's protocol with its bounds, or its plain transition system."""
    if not isinstance(as_system(case.subject), System):
        return case.subject
    return as_system(
        case.subject,
        faults=case.faults,
        timeouts=case.timeouts,
        network=case.network,
        fairness=case.fairness,
    )


def _result_text(verdict: Verdict) -> str:
    if verdict.outcome is Outcome.UNKNOWN:
        return "unknown"
    holds = verdict.outcome is Outcome.HOLDS
    words = (Expected.HOLDS, Expected.VIOLATED)
    if verdict.property.kind is PropertyKind.POSSIBLE:
        words = (Expected.REACHABLE, Expected.UNREACHABLE)
    return str(words[0 if holds else 1].value)


def _name(subject: Any) -> str:
    return str(subject) if isinstance(subject, Protocol) else spaced(type(subject).__name__)


def _bounds(system: TransitionSystem, prop: Property, *, plain: bool = False) -> str:
    if not isinstance(system, System):
        return ""
    parts = [system.conditions if plain else system.bounds]
    if prop.kind is PropertyKind.TEMPORAL:
        parts.append(describe_fairness(system))
    return "; ".join(parts)


def format_value(value: Any) -> str:
    """Format the result of a calculation."""
    if isinstance(value, set):
        return f"{{{', '.join(sorted(map(format_value, value)))}}}" if value else "none"
    if isinstance(value, list | tuple):
        return ", ".join(format_value(one) for one in value) or "none"
    return f"{value:g}" if isinstance(value, float) else str(value)
