"""Explains a violation: which faults it needs, and which other steps would have avoided it.

This uses the explored state graph, and one further check for each fault that is removed. These are limited by counts,
so the result does not depend on the machine's speed; what exceeds them is reported as unknown. The clock matters only
under the user's time limit, or if a model hangs. The causes need only the run, and are in ``counterexamples/causes/``.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

from attrs import evolve

from everyway.counterexamples.causes.divergence import base_system
from everyway.counterexamples.explaining.explanation import Explanation, Need
from everyway.counterexamples.explaining.headline import describe_variant
from everyway.counterexamples.trace import Trace
from everyway.counterexamples.wording.sentences import told
from everyway.explorer import Check, Limits, Outcome, Statistics, Verdict
from everyway.explorer.control.deadline import try_until
from everyway.explorer.engines.distance import ABORT_AFTER_SECONDS, NEVER, UNKNOWN, ViolationDistances
from everyway.explorer.shrinking.violations import is_broken_by
from everyway.language import FAULT_KINDS, Action, Kind, Model, System, Timeouts
from everyway.language.action import is_fault
from everyway.language.faults import FAULTS, UNLIMITED
from everyway.language.semantics.timeouts.livelocks import LookaheadLimitError
from everyway.language.transition_system import (
    TransitionSystem,
    bounded_lookahead,
    model_of,
)

from .follow_up import MAX_STATES, decide_further, skipping_unfit_checks

if TYPE_CHECKING:
    from everyway.explorer.engines.timed.zone_search import ZoneSearch


def explain(
    check: Check, verdict: Verdict, trace: Trace, distances: ViolationDistances, limits: Limits
) -> Explanation:
    """Return the explanation of a counterexample.

    Args:
        check: the check that found it.
        verdict: the violation.
        trace: the replayed counterexample.
        distances: each state's distance to a violation; see ``everyway.explorer.engines.distance``.
        limits: see ``further_limits``. The further checks share its time.
    """
    _, is_wrong = describe_variant(model_of(check.system))
    if not trace.is_violation:
        return Explanation(trace.variant, is_wrong)
    needs = tuple(_needs(check, verdict, trace, limits))
    if not check.time_mode.is_timed:
        ways_out = _ways_out(check, verdict, trace, distances, limits)
    else:
        ways_out = try_until(
            _deadline(limits), lambda: _timed_ways_out(check, verdict, distances.search, limits)
        )
    return Explanation(trace.variant, is_wrong, needs, ways_out)


def _deadline(limits: Limits) -> float:
    """Return the ``time.monotonic()`` value at which work that starts now is aborted."""
    seconds = math.inf if limits.max_seconds is None else limits.max_seconds
    return time.monotonic() + seconds + ABORT_AFTER_SECONDS


def _decide(check: Check, limits: Limits, deadline: float) -> tuple[tuple[Verdict, ...], Statistics] | None:
    """Return the verdicts of a further check and its statistics; None if it had to be aborted."""

    def run() -> tuple[tuple[Verdict, ...], Statistics]:
        decision = decide_further(check, limits)
        return decision.verdicts, decision.search.statistics

    return try_until(deadline, run)


def _ways_out(
    check: Check, verdict: Verdict, trace: Trace, distances: ViolationDistances, limits: Limits
) -> tuple[tuple[str, ...], ...] | None:
    """Return, for each step of a run, the alternatives after which no violation is reachable; None if unknown."""
    if trace.loop is not None or UNKNOWN in distances.of(verdict, trace.states):
        return None
    found, deadline = [], _deadline(limits)
    for before, after in zip(trace.states, trace.states[1:], strict=False):
        # Expanding even one state can take long, because late timeouts need a search for livelocks.
        steps = try_until(deadline, partial(_steps, check.system, before))
        if steps is None:
            return None
        others = [
            (action, state)
            for action, state in steps
            if state not in (before, after)
            and not _only_consumes_a_fault(action)
            and not is_broken_by(verdict.property, before, action, state)
        ]
        found_distances = distances.of(verdict, [state for _, state in others])
        if UNKNOWN in found_distances:
            return None
        saving = [
            action for (action, _), distance in zip(others, found_distances, strict=True) if distance == NEVER
        ]
        found.append(tuple(dict.fromkeys(told(action, check.system, before=before) for action in saving)))
    return tuple(found)


def _steps(system: TransitionSystem, state: Any) -> list[tuple[Any, Any]] | None:
    """Return the steps of a state; None if its late timeouts need too long a look-ahead."""
    with suppress(LookaheadLimitError), bounded_lookahead(system):
        return list(system.steps(state))
    return None


def _timed_ways_out(
    check: Check, verdict: Verdict, search: ZoneSearch | None, limits: Limits
) -> tuple[tuple[str, ...], ...] | None:
    """Return the ways out in a timed check, where the safety of a state depends on its clocks."""
    from everyway.explorer.engines.timed.ways_out import ways_out

    # The automatic search keeps no zones, so its ways out are unknown.
    found = None if search is None else ways_out(search, verdict.property, limits.max_states or MAX_STATES)
    if found is None:
        return None
    return tuple(tuple(dict.fromkeys(told(action, check.system) for action in ways)) for ways in found)


def _only_consumes_a_fault(action: Any) -> bool:
    """Return whether a step is a fault or a delivery to a crashed node, which can help only by being used up."""
    is_discarded = isinstance(action, Action) and action.kind.effects.discards
    return is_discarded or is_fault(action)


def _needs(check: Check, verdict: Verdict, trace: Trace, limits: Limits) -> Iterator[Need]:
    """Yield the outcome without each fault of the run, without early timeouts, and without the variant's change."""
    deadline = _deadline(limits)
    for what, without, make_check in _experiments(check, verdict, trace):
        with skipping_unfit_checks():  # the original protocol may lack the property
            found = _decide(evolve(make_check(), stop_when_decided=True), limits, deadline)
            if found is None:
                yield Need(what, without, Outcome.UNKNOWN.value, 0, None)
            else:
                (decided,), statistics = found
                outcome = decided.outcome.value
                yield Need(what, without, outcome, statistics.states, decided.length, statistics.is_reduced)


def _experiments(
    check: Check, verdict: Verdict, trace: Trace
) -> Iterator[tuple[str, str, Callable[[], Check]]]:
    """Yield each thing that can be removed: its name, the phrase for its absence, and a function that returns the check
    without it.
    """
    system, prop = check.system, verdict.property

    def checked(**others: Any) -> Check:
        return evolve(check, system=system.replace(**others), properties=(prop,))

    if isinstance(system, System):
        spent = zip(FAULT_KINDS, trace.states[0].left, trace.states[-1].left, strict=True)
        for kind, first, last in spent:
            budget = getattr(system.faults, kind)
            is_spent_by = FAULTS[kind].is_spent_by
            used = (
                sum(is_spent_by(step.action) for step in trace.steps) if first == UNLIMITED else first - last
            )
            if kind != "heals" and used:
                fewer = evolve(system.faults, **{kind: evolve(budget, count=used - 1)})
                without = "without one" if used == 1 else "with one fewer"
                yield FAULTS[kind].indefinite, without, partial(checked, faults=fewer)
        fired = any(step.kind is Kind.TIMEOUT for step in trace.steps)
        if fired and system.timeouts is Timeouts.EARLY and not check.time_mode.is_timed:
            yield (
                "a timeout that can fire at any time",
                "if timeouts fire only when nothing else can happen,",
                lambda: checked(timeouts=Timeouts.LATE),
            )
    model = model_of(system)
    if isinstance(model, Model) and type(model).variant:
        yield (
            "this variant's change",
            "in the original protocol",
            lambda: Check.of(
                base_system(system), check.word_for(prop.name), timing=check.timing, deadlock=False
            ),
        )
