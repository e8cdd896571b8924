"""Decides an invariant symbolically: finds a violation by bounded model checking, or a proof by k-induction."""

import builtins
import math
import time
from collections.abc import Sequence
from functools import partial
from typing import Any

from attrs import frozen

from everyway.explorer import Outcome, Visit
from everyway.explorer.conclusion.admission import admit
from everyway.explorer.control.deadline import AbortedError, run_until
from everyway.invariants.machinery.property import Broken, Property
from everyway.language import System
from everyway.language.finding import Finding, reason_against_pass
from everyway.support.address_space import describe_lack_of_memory
from everyway.support.quantity import Count, Duration, parse_count, parse_duration

from .automata import Automata
from .bounded import BoundedChecker, search
from .claims import Claim, TooManyClausesError
from .frames import reject_repeated_sends
from .induction import Induction, describe_lemma
from .sat import SolverGaveUpError

DEPTH = 20
MAX_K = 3
FIRST_DEPTH = 8
"""Runs of up to this many steps are searched before a proof is tried, because most bugs appear early."""


@frozen
class SymbolicVerdict:
    """The result of symbolic checking for one property."""

    property: Property
    outcome: Outcome
    """``HOLDS`` requires both the base case and the inductive step. ``VIOLATED`` comes with a run."""
    depth: int
    """No run of up to this many steps violates the property; -1 if nothing is known."""
    path: tuple[Visit, ...] | None = None
    """A shortest counterexample, confirmed by the reference semantics."""
    broken: Broken | None = None
    k: int | None = None
    """The number of steps that the induction assumes."""
    lemmas: tuple[str, ...] = ()
    """The lemmas of the proof, as text. They are inductive on their own."""
    why: str = ""
    """If the outcome is unknown: why the proof failed or the search stopped."""
    seconds: float = 0.0
    values: int = 0
    """The total number of local states."""
    messages: int = 0
    clauses: int = 0
    """The number of clauses in the bounded search."""
    questions: int = 0
    """The number of handler calls."""
    findings: tuple[Finding, ...] = ()
    """The notices and assumptions from a small check, such as a slip in the property."""

    @builtins.property
    def length(self) -> int | None:
        """The number of steps of the counterexample; None if there is none."""
        return None if self.path is None else len(self.path) - 1


def decide(
    system: System,
    prop: Property,
    *,
    depth: Count = DEPTH,
    max_k: int = MAX_K,
    max_seconds: Duration | None = None,
    others: Sequence[Property] = (),
) -> SymbolicVerdict:
    """Search for a shortest violation of an invariant, and for a proof that there is none.

    Args:
        system: a protocol without faults and observers, on a bag or a set network.
        prop: an ``always`` or ``never`` property.
        depth: the maximum run length of the bounded search.
        max_k: the largest k for k-induction.
        max_seconds: the overall time limit.
        others: the promises that are checked beside it, so that no notice calls them unused.

    Raises:
        ModelError: if the model breaks a rule of the language.
        UsageError: if the system or the property is not supported.
    """
    max_seconds = parse_duration(max_seconds, "max_seconds")
    depth = parse_count(depth, "depth")
    started = time.monotonic()
    deadline = None if max_seconds is None else started + max_seconds
    # The solver keeps the deadline itself, but computing local states and clauses must be aborted.
    abort_at = deadline or math.inf
    automata = Automata(system)
    claim = Claim(prop, automata)
    findings = admit(system, prop, max_seconds, others=others)
    try:
        bounded = BoundedChecker(automata, claim)
    except MemoryError as error:
        return SymbolicVerdict(
            prop, Outcome.UNKNOWN, -1, why=describe_lack_of_memory(error), findings=findings
        )
    facts: dict[str, Any] = {}

    def verdict(outcome: Outcome, **more: Any) -> SymbolicVerdict:
        if outcome is Outcome.HOLDS and (why := reason_against_pass(prop.name, findings)):
            outcome, more = Outcome.UNKNOWN, {"why": why}
        return SymbolicVerdict(
            prop,
            outcome,
            **{"depth": facts.get("depth", -1), **more},
            seconds=time.monotonic() - started,
            values=automata.count,
            messages=len(automata.envelopes),
            clauses=bounded.solver.clauses,
            questions=automata.questions,
            findings=findings,
        )

    def search_to(until: int) -> SymbolicVerdict | None:
        """Search runs of up to ``until`` steps. Return a verdict if one is a violation or the search stopped early."""
        first = facts.get("depth", -1) + 1
        answer = search(bounded, until, deadline=deadline, first=first)
        facts["depth"] = answer.depth
        if answer.path is not None:
            violation = prop.judge(answer.path[-1].state)
            return verdict(Outcome.VIOLATED, path=answer.path, broken=violation)
        return verdict(Outcome.UNKNOWN, why=answer.why) if answer.why else None

    try:
        ended = search_to(min(depth, max(FIRST_DEPTH, max_k)))
        if ended is not None:
            return ended
        why = ""
        try:
            run_until(abort_at, automata.close)
            run_until(abort_at, partial(reject_repeated_sends, automata))
            induction = run_until(abort_at, partial(Induction, automata))
            for size in (2, 3):
                if size == 3 and (ended := search_to(depth)) is not None:
                    return ended
                run_until(abort_at, partial(induction.find_lemmas, size, deadline))
                for k in range(min(depth, max_k) + 1):
                    proof = run_until(abort_at, partial(induction.prove, claim, k, deadline))
                    if proof.is_proved and run_until(abort_at, partial(induction.check_lemmas, deadline)):
                        lemmas = tuple(describe_lemma(lemma) for lemma in induction.lemmas)
                        return verdict(Outcome.HOLDS, k=k, lemmas=lemmas)
                    why = proof.why
        except TooManyClausesError as error:
            why = str(error)
        except SolverGaveUpError, AbortedError:
            why = "the time limit was reached before a proof was found"
        except MemoryError as error:
            why = describe_lack_of_memory(error)
        ended = search_to(depth)
        if ended is not None:
            return ended
        return verdict(Outcome.UNKNOWN, why=f"no proof: {why}" if why else "no proof was found")
    except TooManyClausesError as error:
        return verdict(Outcome.UNKNOWN, why=str(error))
