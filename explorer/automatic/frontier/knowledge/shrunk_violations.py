"""Shrinks the violations that the automatic search has found by sampling, in their steps and in their bounds."""

import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from attrs import evolve

from everyway.explorer.automatic.frontier.checks.cached_checker import normalize_path
from everyway.explorer.automatic.frontier.space.axes import ANY, Axis
from everyway.explorer.automatic.frontier.space.configurations import Configuration, is_below
from everyway.explorer.automatic.novelty.search import Sample
from everyway.explorer.check import Check, find_property
from everyway.explorer.control.deadline import try_until
from everyway.explorer.safeguards.copies import as_unconfirmed, has_reached_bound
from everyway.explorer.shrinking.bounds import (
    CheckFactory,
    Counterexample,
    describe_lower_bounds,
    lower_bounds,
    model_and_faults,
    transfer,
)
from everyway.explorer.shrinking.steps import shrink_path
from everyway.explorer.shrinking.violations import SAFETY, ViolationTest, explain_violation
from everyway.explorer.verdict import Outcome, Path, Verdict, Visit, as_path
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import EverywayError, ModelError, System
from everyway.language.action import is_fault
from everyway.language.arguments import argument_of
from everyway.language.faults import FAULTS, Faults
from everyway.language.semantics.runs import (
    Transition,
    follow,
    system_for_run,
)
from everyway.language.semantics.timeouts.livelocks import LookaheadLimitError
from everyway.language.time.timed_system import TimedSystem
from everyway.language.transition_system import bounded_lookahead

from .bugs import is_bug
from .evidence import Evidence, LoweredViolation
from .recording import add_violation
from .withheld_copies import is_real

OVERTIME_SECONDS = 0.3
"""Shrinking may exceed the time limit of the search by this much. It is aborted after twice as much."""
ENDLESS_LOOKAHEAD_EXPANSIONS = 500


def add_sample(
    evidence: Evidence, config: Configuration, sample: Sample, deadline: float
) -> Configuration | None:
    """Replay, shrink and record a violation of the novelty search. Return its configuration, if it was recorded.

    It is dropped if it needs a parameter below its default, such as fewer retries. One that may need a withheld copy
    is recorded as a doubt.
    Raises ``ModelError`` if it cannot be replayed.
    """
    check = evidence.check_at(config)
    prop = next(one for one in check.properties if one.name == sample.property_name)
    found: Counterexample | None = Counterexample(check.system, prop, sample.replay(check.system, prop))
    if found is not None and evidence.space.is_lowered(config):
        found = transfer(found, evidence.check_at(evidence.space.restored(config)))
    if found is None:
        return None
    if is_real(evidence, found):
        return _add_shrunk(evidence, found, deadline)
    doubt = as_unconfirmed(check.system, Verdict(prop, Outcome.VIOLATED, found.path, is_shortest=False))
    evidence.doubts.add(doubt, *evidence.space.split_copies(_configuration_of(evidence, found)))
    return None


def add_sampled_rounds(
    evidence: Evidence, config: Configuration, sample: Sample, deadline: float
) -> Configuration | None:
    """Like ``add_sample``, for a search by rounds. Its run is recorded with the faults that it has, or not at all."""
    used = _used_by(evidence, config, sample.actions)
    check = evidence.check_at(used)
    system, prop = check.system, find_property(sample.property_name, check.properties)
    try:
        found = Counterexample(system, prop, sample.replay(system, prop))
    except ModelError:
        sample.replay(evidence.check_at(config).system, prop)
        return None  # the run is real, so the promise reads how many faults are left
    if not ViolationTest(system, prop).is_violated(found.path):
        return None
    if has_reached_bound(system, system.applied_rules):  # only then does ``is_real`` test a trap
        evidence.withheld.add(evidence.space.parameters_of(used))
    if not try_until(deadline + 2 * OVERTIME_SECONDS, partial(is_real, evidence, found)):
        return None
    return _add_shrunk(evidence, found, deadline)


def _used_by(evidence: Evidence, config: Configuration, actions: Sequence[Any]) -> Configuration:
    """Like ``_spent_by``, but no fault budget falls below the one with which the search started."""
    spent = zip(evidence.axes, _spent_by(evidence, config, actions), strict=True)
    return tuple(max(axis.usual, level) if axis.is_fault else level for axis, level in spent)


def _spent_by(evidence: Evidence, config: Configuration, actions: Sequence[Any]) -> Configuration:
    """Return a configuration with its fault budgets lowered to those that a run spends."""
    levels: dict[str, int] = {}
    for axis, level in zip(evidence.axes, config, strict=True):
        if axis.is_fault and axis.name == "restarts":  # the nodes that are still down may restart later
            level = min(level, levels["crashes"])
        elif axis.is_fault:
            level = sum(map(FAULTS[axis.name].is_spent_by, actions))
        levels[axis.name] = level
    return tuple(levels.values())


def add_with_numbers(
    evidence: Evidence, config: Configuration, name: str, violation: Verdict, deadline: float
) -> Configuration | None:
    """Shrink and record a violation under unlimited faults, with the budgets that its run uses.

    Return its configuration, if it was recorded.
    """
    if evidence.time_mode.is_timed:
        violation = _without_needless_faults(evidence.check_at(config), name, violation)
    if violation.path is None or name in evidence.reading_budgets:
        return None
    actions = [visit.action for visit in violation.path[1:]]
    levels: dict[str, int] = {}
    for axis, level in zip(evidence.axes, config, strict=True):
        if level != ANY:
            levels[axis.name] = level
        elif axis.name == "restarts":  # as without a limit, each node that is down can restart
            levels[axis.name] = max(axis.usual, levels["crashes"])
        else:
            levels[axis.name] = max(axis.usual, sum(map(FAULTS[axis.name].is_spent_by, actions)))
    numbered = tuple(levels.values())
    check = evidence.check_at(numbered)
    path = _replay_under_numbers(check.system, normalize_path(check.system, violation.path))
    if evidence.time_mode.is_timed:
        return numbered if add_violation(evidence, name, numbered, evolve(violation, path=path)) else None
    found = Counterexample(check.system, find_property(name, check.properties), path)
    return _add_shrunk(evidence, found, deadline, violation.loop)


def add_lowered_stall(
    evidence: Evidence, config: Configuration, verdict: Verdict, rises: float
) -> Configuration | None:
    """Record a run without progress also under the faults that it has, if its search allowed more.

    That search may have had a higher bound than the one with fewer faults, or luckier random runs. The run stalls with
    the lower budgets too, because it was followed without further faults.

    Return the configuration with these budgets; None if the verdict has no such run.
    """
    actions = _stalled_actions(evidence, verdict)
    if actions is None:
        return None
    lowered = _used_by(evidence, config, actions)
    if lowered != config and (replayed := _replay_stall(evidence, lowered, verdict)) is not None:
        evidence.doubts.add(replayed, *evidence.space.split_copies(lowered), rises=rises)
    return lowered


def is_refuted_stall(evidence: Evidence, config: Configuration, verdict: Verdict) -> bool:
    """Return whether a run without progress has only faults under which the promise holds without any bound.

    The run was followed without further faults, so that complete search has seen it reach its goal.
    """
    actions = _stalled_actions(evidence, verdict)
    if actions is None:
        return False
    name = verdict.property.name
    used = _used_by(evidence, config, actions)
    rests_on_boundary = used in evidence.boundary_notes.get(name, ())
    return used in evidence.bounding.finite and used in evidence.held.get(name, ()) and not rests_on_boundary


def needed_by_stall(
    evidence: Evidence, config: Configuration, verdict: Verdict
) -> tuple[Configuration, Verdict]:
    """For an undecided verdict, return the configuration that its run without progress needs, and the verdict there.

    If the search starts with faults, every run is recorded under those, whether it has them or not.
    """
    actions = _stalled_actions(evidence, verdict) if _starts_with_faults(evidence) else None
    needed = config if actions is None else _spent_by(evidence, config, actions)
    replayed = None if needed == config else _replay_stall(evidence, needed, verdict)
    return (config, verdict) if replayed is None else (needed, replayed)


def _starts_with_faults(evidence: Evidence) -> bool:
    return any(axis.is_fault and axis.usual for axis in evidence.axes)


def _stalled_actions(evidence: Evidence, verdict: Verdict) -> list[Any] | None:
    """Return the steps of a verdict's run without progress; None if it has none that is valid under lower budgets."""
    doubt = verdict.unconfirmed if verdict.is_doubted else None
    if doubt is None or doubt.verdict.stall is None or doubt.verdict.path is None:
        return None
    if verdict.property.name in evidence.reading_budgets:
        return None
    return [visit.action for visit in doubt.verdict.path[1:]]


def _replay_stall(evidence: Evidence, config: Configuration, verdict: Verdict) -> Verdict | None:
    """Return an undecided verdict with its run replayed under the budgets of a configuration, if they allow it."""
    doubt = verdict.unconfirmed
    if doubt is None or doubt.verdict.path is None:
        return None
    system = evidence.check_at(config).system
    # With any number of duplicates, copies merge, so the run may have no counterpart.
    with suppress(EverywayError, LookaheadLimitError), bounded_lookahead(system):
        path = _replay_under_numbers(system, normalize_path(system, doubt.verdict.path))
        doubt = evolve(doubt, verdict=evolve(doubt.verdict, path=path))
        return evolve(verdict, property=evidence.properties[verdict.property.name], unconfirmed=doubt)
    return None


def _replay_under_numbers(system: System, path: Path) -> Path:
    """Return the run of a system that takes the steps of a run with other fault budgets.

    Raises ``EverywayError`` if the system has no such run.
    """

    def matches(step: Transition, wanted: Visit) -> bool:
        action, world = step
        original: Any = wanted.state
        return bool(action == wanted.action and evolve(original, left=world.left) == world)

    system = system_for_run(system, (visit.action for visit in path))
    start = next((world for world in system.initial() if matches((None, world), path[0])), None)
    run = [] if start is None else follow(system, start, path[1:], matches)
    if len(run) < len(path):
        raise EverywayError(
            f"internal error: '{path[len(run)].action}' cannot be replayed under {system.fault_bounds}."
        )
    return as_path(run)


def add_with_default_parameters(
    evidence: Evidence, config: Configuration, name: str, violation: Verdict
) -> None:
    """Record a violation under time bounds and lowered parameters for the default ones, if they allow the same run."""
    restored = evidence.space.restored(config)
    if violation.path is not None and violation.times is not None:
        same = _timed_replay(evidence.check_at(restored), name, violation, range(1, len(violation.path)))
        if same is not None:
            add_violation(evidence, name, restored, same)


def _without_needless_faults(check: Check, name: str, violation: Verdict) -> Verdict:
    """Remove the faults that a run under time bounds can do without. Covering prefers to duplicate every message."""
    for number in reversed(range(1, len(violation.path or ()))):
        assert violation.path is not None
        if is_fault(violation.path[number].action):
            others = [other for other in range(1, len(violation.path)) if other != number]
            if (shorter := _timed_replay(check, name, violation, others)) is not None:
                violation = shorter
    return violation


def _timed_replay(check: Check, name: str, violation: Verdict, kept: Sequence[int]) -> Verdict | None:
    """Take the steps with some numbers at their old times; return the violation, if that is one in a check."""
    prop = next((prop for prop in check.properties if prop.name == name and prop.kind in SAFETY), None)
    if prop is None or check.timing is None or violation.path is None or violation.times is None:
        return None
    timed = TimedSystem(check.system, check.timing)
    times = tuple(violation.times[number] for number in (0, *kept))
    ticks = [seconds / timed.bounds.tick for seconds in times]
    if any(tick.denominator != 1 for tick in ticks):
        return None
    actions = [violation.path[number].action for number in kept]
    for start in check.system.initial():
        run = follow(check.system, start, actions)
        path = as_path(run)
        is_violation = len(run) > len(actions) and explain_violation(prop, path) is not None
        if is_violation and not timed.rejects(run, list(map(int, ticks))):
            return Verdict(prop, Outcome.VIOLATED, path, is_shortest=False, times=times)
    return None


def shrink_violations(evidence: Evidence, deadline: float) -> None:
    """Shrink the minimal violations that beam searches have found."""
    if evidence.time_mode.is_timed:
        return  # shrinking does not keep to time bounds
    for name, violations in evidence.violations.items():
        for config, violation in list(violations.items()):
            is_minimal = not any(
                other != config and is_below(other, config) and not evidence.space.is_lowered(other)
                for other in violations
            )
            if is_minimal and violation.path and not (violation.is_shortest or violation in evidence.shrunk):
                found = _counterexample(evidence, name, config, violation.path)
                _add_shrunk(evidence, found, deadline, violation.loop)


def lower_given_faults(evidence: Evidence, deadline: float) -> None:
    """If the search starts with faults, find for each new violation the budgets that its run needs.

    The run is replayed under the lower budgets, because a promise may read how many faults are left.
    """
    if evidence.time_mode.is_timed or not _starts_with_faults(evidence):
        return
    for name, violations in evidence.violations.items():
        for config, violation in violations.items():
            known = evidence.lowered.get((name, config))
            if known is None or known.original is not violation:
                lower = partial(_lower_faults, evidence, name, config)
                new = try_until(max(deadline, time.monotonic()) + 2 * OVERTIME_SECONDS, lower)
                needed, run = new or (config, violation)
                if (
                    known
                    and is_bug(evidence, name, config)
                    and not evidence.space.is_within_assumptions(name, needed)
                ):
                    needed, run = known[:2]  # a shorter run does not withdraw a bug
                evidence.lowered[name, config] = LoweredViolation(needed, run, violation)


def _lower_faults(
    evidence: Evidence, name: str, config: Configuration
) -> tuple[Configuration, Verdict] | None:
    def check_of(model: Any, faults: Faults | None) -> Check:
        assert faults is not None
        restarts = evolve(faults.restarts, count=min(faults.restarts.count, faults.crashes.count))
        return _check_factory(evidence, found)(model, evolve(faults, restarts=restarts))

    violation = evidence.violations[name][config]
    if violation.path is None:
        return None
    found = _counterexample(evidence, name, config, violation.path)
    # ``lower_bounds`` would also lower a parameter that has the name of a fault.
    parameters = {one.name for one in type(evidence.model).parameters()}
    kinds = [axis.name for axis in evidence.axes if axis.is_fault and axis.name not in parameters]
    lower = lower_bounds(found, check_of, dict.fromkeys(kinds, 0))
    if lower is found:
        return None
    is_temporal = lower.property.kind is PropertyKind.TEMPORAL
    loop = ViolationTest(lower.system, lower.property).find_loop(lower.path) if is_temporal else None
    if not is_real(evidence, lower, loop):
        return None
    is_shortest = violation.is_shortest and len(lower.path) == len(found.path)
    lowered = evolve(violation, path=lower.path, loop=loop, is_shortest=is_shortest)
    return _configuration_of(evidence, lower), lowered


def _counterexample(evidence: Evidence, name: str, config: Configuration, path: Path) -> Counterexample:
    check = evidence.check_at(config)
    prop = next(one for one in check.properties if one.name == name)
    return Counterexample(check.system, prop, normalize_path(check.system, path))


def _add_shrunk(
    evidence: Evidence, found: Counterexample, deadline: float, loop: int | None = None
) -> Configuration | None:
    def should_stop() -> bool:
        return time.monotonic() > deadline + OVERTIME_SECONDS

    def shrink() -> tuple[Counterexample, int | None] | None:
        with suppress(LookaheadLimitError), bounded_lookahead(found.system):
            _limit_lookahead(evidence, found.system)
            return _shrink(evidence, found, loop, should_stop)
        return None

    smaller = try_until(deadline + 2 * OVERTIME_SECONDS, shrink)
    shrunk, loop = smaller or (found, loop)
    config = _configuration_of(evidence, shrunk)
    violation = Verdict(shrunk.property, Outcome.VIOLATED, shrunk.path, is_shortest=False, loop=loop)
    evidence.shrunk.append(violation)
    if evidence.space.is_within_assumptions(shrunk.property.name, config):
        # The result stays relative to the default parameters, so smaller ones are only named.
        lowest = {axis.name: axis.value(axis.least) for axis in evidence.axes}
        if smaller is not None and all(axis.least == axis.usual for axis in evidence.axes):
            lowest = {}  # shrinking has just tried every value down to the defaults
        remark = None
        with suppress(LookaheadLimitError):
            remark = try_until(
                deadline + 2 * OVERTIME_SECONDS,
                lambda: describe_lower_bounds(shrunk, _limited_checks(evidence, shrunk), lowest, should_stop),
            )
        evidence.remarks[shrunk.property.name, config] = remark or ""
    violations = evidence.violations[shrunk.property.name]
    if config in violations and len(shrunk.path) <= len(violations[config].path or ()):
        violations[config] = violations[config] if violations[config].is_shortest else violation
        return config
    return config if add_violation(evidence, shrunk.property.name, config, violation) else None


def _shrink(
    evidence: Evidence, found: Counterexample, loop: int | None, should_stop: Callable[[], bool]
) -> tuple[Counterexample, int | None] | None:
    """Return a shrunk run and the start of its loop; None if it needs a withheld copy."""
    path = shrink_path(found.system, found.property, found.path, should_stop)
    defaults = {axis.name: axis.value(axis.usual) for axis in evidence.axes}
    shrunk = lower_bounds(evolve(found, path=path), _limited_checks(evidence, found), defaults, should_stop)
    if shrunk.property.kind is PropertyKind.TEMPORAL and shrunk.path is not found.path:
        loop = ViolationTest(shrunk.system, shrunk.property).find_loop(shrunk.path)
    return (shrunk, loop) if is_real(evidence, shrunk, loop) else None


def _check_factory(evidence: Evidence, found: Counterexample) -> CheckFactory:
    """Return a factory of checks with the bound on copies that a run belongs to."""
    template = evidence.template_at(_configuration_of(evidence, found))

    def check_of(model: Any, faults: Faults | None) -> Check:
        check = template.check(model, faults)
        if isinstance(found.system, System):
            check.system.reuse_polls(found.system)
        return check

    return check_of


def _limited_checks(evidence: Evidence, found: Counterexample) -> CheckFactory:
    """Like ``_check_factory``, for systems that are only tried out. Their look-ahead may raise its error."""

    def check_of(model: Any, faults: Faults | None) -> Check:
        check = _check_factory(evidence, found)(model, faults)
        _limit_lookahead(evidence, check.system)
        return check

    return check_of


def _limit_lookahead(evidence: Evidence, system: object) -> None:
    """Shorten the look-ahead where a log grows without end, because each further step then takes longer."""
    if isinstance(system, System) and any(part.is_length for part in evidence.bounding.parts):
        system.bottom_components.expansions_left = ENDLESS_LOOKAHEAD_EXPANSIONS


def _configuration_of(evidence: Evidence, found: Counterexample) -> Configuration:
    model, faults = model_and_faults(found.system)

    def value(axis: Axis) -> Any:
        if axis.is_parameter:
            return argument_of(model, axis.name)
        assert isinstance(found.system, System)
        return getattr(faults, axis.name).count if axis.is_fault else found.system.copy_bound

    return tuple(axis.level_of(value(axis)) for axis in evidence.axes)
