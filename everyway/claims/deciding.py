"""Deciding the claims of the study notes: every case of every claim is checked, and compared with what is expected.

The claims themselves are data, in the other files of this folder.
"""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import Executor, Future, ProcessPoolExecutor
from contextlib import contextmanager
from multiprocessing import active_children, get_context
from typing import Any

from attrs import frozen

from everyway.api.check import check
from everyway.claims import CLAIMS, Calculation, Case, Claim, Expected
from everyway.explorer import Outcome, Verdict
from everyway.explorer.check import as_system
from everyway.explorer.executors.cluster import connect
from everyway.explorer.executors.local import cores, exit_with_parent
from everyway.invariants.property import Property, PropertyKind
from everyway.language import Protocol, System
from everyway.language.fairness import describe_fairness
from everyway.language.naming import spaced

from .statement import describe_model, statement


@frozen
class Decision:
    """What came out of one case of a claim. It holds plain values only, so that it can come from another process."""

    statement: str
    """What was found, as a sentence: "2PC keeps agreement under 1 crash"."""
    words: str
    """What is special about the case, or what was calculated."""
    subject: str
    """The model with its variant and parameters."""
    property: str
    """The name of the property; empty for a calculation."""
    bounds: str
    """Faults, timeouts, network, and fairness where it matters; empty where there are none."""
    expected: str
    """What was to be found: "holds", "violated", "reachable", "unreachable", or a formula's value."""
    found: str
    """What was found: the same, or "unknown"."""
    is_met: bool
    """Whether that is as expected, in as many steps where that is said."""
    seconds: float
    states: int = 0
    transitions: int = 0
    depth: int = 0
    steps: int | None = None
    """The length of the counterexample or the witness; None if there is none."""
    sentence: str = ""
    """What happens at the end of it, in words."""
    picture: str = ""
    """Its diagram as SVG, if that was asked for."""
    loop: int | None = None
    """For a promise over time: after how many steps the rest of the run repeats for ever."""
    expected_steps: int | None = None


@frozen
class Judgement:
    """A claim, and what its cases came out as."""

    claim: Claim
    decisions: tuple[Decision, ...]

    @property
    def is_met(self) -> bool:
        """Whether every case came out as expected."""
        return all(decision.is_met for decision in self.decisions)

    @property
    def states(self) -> int:
        """How many states were visited for all cases together."""
        return sum(decision.states for decision in self.decisions)

    @property
    def seconds(self) -> float:
        """How long all cases took together, one after the other."""
        return sum(decision.seconds for decision in self.decisions)


def decide(case: Case | Calculation, *, pictures: bool = False) -> Decision:
    """Check one case, or do one calculation, and compare it with what is expected of it."""
    started = time.perf_counter()
    if isinstance(case, Calculation):
        found = case.compute(case.subject, check)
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
    system = _system(case)
    report = check(
        system,
        case.property,
        deadlock=False,
        stop_when_decided=True,
    )
    verdict = report.verdicts[0]
    found = _found(verdict)
    trace = report.trace(verdict) if verdict.path is not None else None
    picture = ""
    if pictures and trace is not None:
        from everyway.counterexamples.svg import to_svg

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
    )


def judge(
    claims: Sequence[Claim] = CLAIMS,
    *,
    quick: bool = False,
    pictures: bool = False,
    workers: int | str | None = None,
) -> Iterator[Judgement]:
    """Decide claims, and yield each, in the order given, when all of its cases are decided.

    Args:
        claims: which; by default all.
        quick: leave out the cases that take more than a moment.
        pictures: draw every counterexample and every witness.
        workers: on how many processes to work, by default one for each core; with one, nothing is started. Or a
            cluster, such as ``"dask://scheduler:8786"`` or ``"mpi"``.
    """
    asked = {claim.id: _asked(claim, quick=quick) for claim in claims}
    if not isinstance(workers, str):
        workers = min(workers or cores(), sum(map(len, asked.values())))
    if workers in (0, 1):
        for claim in claims:
            cases = [claim.cases[number] for number in asked[claim.id]]
            yield Judgement(claim, tuple(decide(case, pictures=pictures) for case in cases))
        return
    with connect(workers) if isinstance(workers, str) else _processes(workers) as pool:
        # Cases hold functions, which cannot be sent to another process; their numbers can.
        running: dict[str, list[Future[Decision]]] = {
            name: [pool.submit(_decide_numbered, name, number, pictures) for number in numbers]
            for name, numbers in asked.items()
        }
        for claim in claims:
            yield Judgement(claim, tuple(future.result() for future in running[claim.id]))


@contextmanager
def _processes(number: int) -> Iterator[Executor]:
    others = set(active_children())
    pool = ProcessPoolExecutor(
        number, mp_context=get_context("spawn"), initializer=_ends_silently, initargs=(os.getpid(),)
    )
    try:
        yield pool
    except BaseException:
        for process in set(active_children()) - others:
            process.terminate()
        raise
    finally:
        # Without waiting, the interpreter may end at the moment at which the pool's own thread does, and complain.
        pool.shutdown(wait=True, cancel_futures=True)


def _ends_silently(parent: int) -> None:
    """Let Ctrl-C end a process without a traceback; the one that started it tells the user."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    exit_with_parent(parent)


def _decide_numbered(claim: str, number: int, pictures: bool) -> Decision:
    cases = next(known.cases for known in CLAIMS if known.id == claim)
    return decide(cases[number], pictures=pictures)


def _asked(claim: Claim, *, quick: bool) -> list[int]:
    return [number for number, case in enumerate(claim.cases) if not (quick and case.is_slow)]


def _system(case: Case) -> Any:
    """Return what is checked: the case's protocol under its bounds, or its plain system."""
    if not isinstance(as_system(case.subject), System):
        return case.subject
    return as_system(
        case.subject,
        faults=case.faults,
        timeouts=case.timeouts,
        network=case.network,
        fairness=case.fairness,
    )


def _found(verdict: Verdict) -> str:
    if verdict.outcome is Outcome.UNKNOWN:
        return "unknown"
    holds = verdict.outcome is Outcome.HOLDS
    words = (Expected.HOLDS, Expected.VIOLATED)
    if verdict.property.kind is PropertyKind.POSSIBLE:
        words = (Expected.REACHABLE, Expected.UNREACHABLE)
    return str(words[0 if holds else 1].value)


def name_of(case: Case | Calculation) -> str:
    """Return a case's model with its variant and parameters, or the class of a plain system."""
    return _name(case.subject)


def bounds_of(case: Case) -> str:
    """Return a case's bounds in words; empty for a plain system."""
    return _bounds(_system(case), case.property)


def _name(subject: Any) -> str:
    return str(subject) if isinstance(subject, Protocol) else spaced(type(subject).__name__)


def _bounds(system: Any, prop: Property) -> str:
    if not isinstance(system, System):
        return ""
    parts = [system.bounds]
    if prop.kind is PropertyKind.TEMPORAL:
        parts.append(describe_fairness(system))
    return "; ".join(parts)


def format_value(value: Any) -> str:
    """Return what was calculated in words."""
    if isinstance(value, set):
        return f"{{{', '.join(sorted(map(format_value, value)))}}}" if value else "none"
    if isinstance(value, list | tuple):
        return ", ".join(format_value(one) for one in value) or "none"
    return f"{value:g}" if isinstance(value, float) else str(value)
