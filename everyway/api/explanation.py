"""Explains a violation: which faults it needs, and which other steps would have avoided it.

This uses the explored state graph, and one further check for each fault that is removed. All of it has a time limit;
results that were not computed in time are reported as unknown. The blamed steps need only the run, and are in
``counterexamples/causes/``.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

import attrs
from attrs import evolve

from everyway.counterexamples.explanation import Explanation, Need
from everyway.counterexamples.story import capitalized, told
from everyway.counterexamples.trace import Trace
from everyway.explorer import Check, Limits, Outcome, Statistics, Verdict, explore
from everyway.explorer.control.deadline import try_until
from everyway.explorer.distance import ABORT_AFTER_SECONDS, NEVER, UNKNOWN, ViolationDistances
from everyway.explorer.shrinking.violations import is_broken_by
from everyway.explorer.vacuity import faults_that_never_struck
from everyway.invariants.property import PropertyKind
from everyway.language import FAULT_KINDS, Action, EverywayError, Kind, Model, Protocol, System, Timeouts
from everyway.language.action import is_fault
from everyway.language.faults import FAULTS, UNLIMITED
from everyway.language.transition_system import TransitionSystem, model_of

if TYPE_CHECKING:
    from everyway.explorer.timed.search import TimedSearch

MAX_STATES = 2_000_000
UNLIMITED_SLACK_SECONDS = 10.0
"""By how much a part of an explanation may exceed its time if the check has no time limit."""
_MARGIN_FAULTS = ("losses", "crashes", "duplicates", "partitions")
"""The kinds of fault for which ``fault_margins`` always raises the budget by one, in this order."""


def explain(
    check: Check, verdict: Verdict, trace: Trace, distances: ViolationDistances, seconds: float
) -> Explanation:
    """Return the explanation of a counterexample.

    Args:
        check: the check that found it.
        verdict: the violation.
        trace: the replayed counterexample.
        distances: each state's distance to a violation; see ``everyway.explorer.distance``.
        seconds: the time budget for the further checks.
    """
    mistake, is_wrong = _describe_variant(model_of(check.system))
    if not trace.is_violation:
        return Explanation(mistake, is_wrong)
    return Explanation(
        mistake,
        is_wrong,
        tuple(_needs(check, verdict, trace, seconds)),
        _ways_out(check, verdict, trace, distances, seconds)
        if check.timing is None
        else try_until(
            _deadline(check, 2 * seconds),
            lambda: _timed_ways_out(check, verdict, distances.search, 2 * seconds),
        ),
    )


def _deadline(check: Check, seconds: float) -> float:
    """Return the ``time.monotonic()`` value at which work with a budget of ``seconds`` is aborted."""
    slack = UNLIMITED_SLACK_SECONDS if check.limits.max_seconds is None else ABORT_AFTER_SECONDS
    return time.monotonic() + seconds + slack


def _decide(check: Check, seconds: float) -> tuple[tuple[Verdict, ...], Statistics] | None:
    """Return the verdicts of a further check and its statistics; None if it had to be aborted."""

    def run() -> tuple[tuple[Verdict, ...], Statistics]:
        search = explore(evolve(check, limits=_limits(check, seconds), spill=None))
        return tuple(search.verdicts()), search.statistics

    return try_until(_deadline(check, seconds), run)


def _describe_variant(model: Any) -> tuple[str, bool]:
    """Return how a variant differs from its protocol, and whether it is known to be wrong."""
    if not isinstance(model, Model) or not type(model).variant:
        return "", False
    words = " ".join((type(model).__doc__ or "").split("\n\n")[0].replace("``", "").split())
    wrong = re.match(r"Wrong(?: \([^)]*\))?[:,]? ", words)
    return capitalized(words[wrong.end() :] if wrong else words), wrong is not None


def _ways_out(
    check: Check, verdict: Verdict, trace: Trace, distances: ViolationDistances, seconds: float
) -> tuple[tuple[str, ...], ...] | None:
    """Return, for each step of a run, the alternatives after which no violation is reachable; None if unknown."""
    if trace.loop is not None or UNKNOWN in distances.of(verdict, trace.states):
        return None
    found, deadline = [], _deadline(check, seconds)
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
        found.append(tuple(dict.fromkeys(told(action, check.system) for action in saving)))
    return tuple(found)


def _steps(system: TransitionSystem, state: Any) -> list[tuple[Any, Any]]:
    return list(system.steps(state))


def _timed_ways_out(
    check: Check, verdict: Verdict, search: TimedSearch | None, seconds: float
) -> tuple[tuple[str, ...], ...] | None:
    """Return the ways out in a timed check, where the safety of a state depends on its clocks."""
    from everyway.explorer.timed.ways_out import ways_out

    # The automatic search keeps no zones, so its ways out are unknown.
    found = None if search is None else ways_out(search, verdict.property, seconds)
    if found is None:
        return None
    return tuple(tuple(dict.fromkeys(told(action, check.system) for action in ways)) for ways in found)


def _only_consumes_a_fault(action: Any) -> bool:
    """Return whether a step is a fault or a delivery to a crashed node, which can help only by being used up."""
    is_discarded = isinstance(action, Action) and action.kind.effects.discards
    return is_discarded or is_fault(action)


def _limits(check: Check, seconds: float) -> Limits:
    """Return the limits for a further check."""
    return Limits(max_states=MAX_STATES, max_seconds=seconds, max_memory=check.limits.max_memory)


def _needs(check: Check, verdict: Verdict, trace: Trace, seconds: float) -> Iterator[Need]:
    """Yield the outcome without each fault of the run, without early timeouts, and without the variant's change."""
    experiments = list(_experiments(check, verdict, trace))
    until, overtime = time.monotonic() + seconds, _deadline(check, seconds)
    for number, (what, without, make_check) in enumerate(experiments):
        left = max((until - time.monotonic()) / (len(experiments) - number), 0.05)
        is_late = time.monotonic() > overtime
        try:
            found = (
                None
                if is_late
                else _decide(evolve(make_check(), limits=check.limits, stop_when_decided=True), left)
            )
        except (
            EverywayError
        ):  # the original protocol may lack the property, or the property may require the removed fault
            continue
        if found is None:
            yield Need(what, without, Outcome.UNKNOWN.value, 0, None)
        else:
            (decided,), statistics = found
            outcome = decided.outcome.value
            yield Need(what, without, outcome, statistics.states, decided.length, statistics.is_reduced)


def fault_margins(check: Check, verdicts: Sequence[Verdict], seconds: float) -> dict[str, list[Need]]:
    """For each property that holds, return its outcome with one more fault of each kind, by property name.

    Outcomes that were not computed within ``seconds`` are left out.
    """
    system = check.system
    kept = tuple(verdict.property for verdict in verdicts if verdict.outcome is Outcome.HOLDS)
    kept = tuple(prop for prop in kept if prop.kind is not PropertyKind.POSSIBLE)
    found: dict[str, list[Need]] = {prop.name: [] for prop in kept}
    if not kept or check.timing is not None or not isinstance(system, System):
        return found
    until = time.monotonic() + seconds
    asked = [kind for kind, budget in system.faults if budget and FAULTS[kind].is_on_request]
    kinds = [kind for kind in (*_MARGIN_FAULTS, *asked) if kind not in system.faults.unlimited]
    for number, kind in enumerate(kinds):
        left = (until - time.monotonic()) / (len(kinds) - number)
        if left <= 0:
            break
        budget = getattr(system.faults, kind)
        harder = _vary(system, faults=evolve(system.faults, **{kind: evolve(budget, count=budget.count + 1)}))
        try:
            decided = _decide(evolve(check, system=harder, properties=kept), left)
        except EverywayError:  # the model may not support this kind of fault
            continue
        if decided is None:
            continue
        verdicts, statistics = decided
        # A fault that did not happen was not survived.
        has_struck = statistics.spent[kind] and kind not in faults_that_never_struck(harder, statistics)
        without = "with one more" if budget.count else "with one"
        for verdict in verdicts:
            if verdict.outcome is Outcome.VIOLATED or (verdict.outcome is Outcome.HOLDS and has_struck):
                need = Need(
                    FAULTS[kind].indefinite, without, verdict.outcome.value, statistics.states, verdict.length
                )
                found[verdict.property.name].append(need)
    return found


def _vary(system: System, **changes: Any) -> System:
    """Return a system that differs in some arguments of its constructor."""
    names = ("protocol", "faults", "timeouts", "network", "fairness")
    return System(**{name: getattr(system, name) for name in names} | changes)


def _experiments(
    check: Check, verdict: Verdict, trace: Trace
) -> Iterator[tuple[str, str, Callable[[], Check]]]:
    """Yield each thing that can be removed: its name, the phrase for its absence, and a function that returns the check
    without it.
    """
    system, prop = check.system, verdict.property

    def checked(**others: Any) -> Check:
        return evolve(check, system=_vary(system, **others), properties=(prop,))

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
        if fired and system.timeouts is Timeouts.EARLY and check.timing is None:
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
            lambda: _check_of_original(check, model, prop.name),
        )


def _check_of_original(check: Check, model: Model, name: str) -> Check:
    """Return the same check for the protocol that ``model`` is a variant of, with the same size parameters."""
    kind = type(model).textbook()
    own = {field.name: field.default for field in attrs.fields(type(model))}
    values = {
        parameter.name: getattr(model, parameter.name)
        for parameter in kind.parameters()
        if parameter.name in own
    }
    textbook = kind(**{k: v for k, v in values.items() if type(v) is int or v != own[k]})
    system: Model | System = textbook
    if isinstance(check.system, System) and isinstance(textbook, Protocol):
        system = _vary(check.system, protocol=textbook)
    return Check.of(system, name, timing=check.timing, deadlock=False)
