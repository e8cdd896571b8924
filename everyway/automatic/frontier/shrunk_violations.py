"""Shrinks the violations that the automatic search has found by sampling, in their steps and in their bounds."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial
from itertools import accumulate, pairwise
from typing import Any

from attrs import evolve

from everyway.automatic.novelty.search import Sample
from everyway.explorer.check import Check
from everyway.explorer.control.deadline import try_until
from everyway.explorer.shrinking.bounds import (
    Counterexample,
    describe_lower_bounds,
    lower_bounds,
    model_and_faults,
    transfer,
)
from everyway.explorer.shrinking.steps import shrink_path
from everyway.explorer.shrinking.violations import ViolationTest
from everyway.explorer.verdict import Path, Visit
from everyway.invariants.property import PropertyKind
from everyway.language.faults import FAULT_KINDS, FAULTS, Faults

from .axes import ANY
from .cached_checker import Violation, normalize_path
from .configurations import Configuration, is_below
from .evidence import Evidence, LoweredViolation

OVERTIME_SECONDS = 0.3
"""Shrinking may exceed the time limit of the search by this much. It is aborted after twice as much."""


def add_sample(
    evidence: Evidence, config: Configuration, sample: Sample, deadline: float
) -> Configuration | None:
    """Replay, shrink and record a violation of the novelty search. Return its configuration, if it was recorded.

    It is dropped if it needs a parameter below its default, such as fewer retries.
    Raises ``ModelError`` if it cannot be replayed.
    """
    check = evidence.check_at(config)
    prop = next(one for one in check.properties if one.name == sample.property_name)
    found: Counterexample | None = Counterexample(check.system, prop, sample.replay(check.system, prop))
    if found is not None and evidence.space.is_lowered(config):
        found = transfer(found, evidence.check_at(evidence.space.restored(config)))
    return None if found is None else _add_shrunk(evidence, found, deadline)


def add_with_numbers(
    evidence: Evidence, config: Configuration, name: str, violation: Violation, deadline: float
) -> Configuration | None:
    """Shrink and record a violation under unlimited faults, with the budgets that its run uses.

    Return its configuration, if it was recorded.
    """
    if violation.path is None:
        return None
    worlds: list[Any] = [visit.state for visit in violation.path]
    levels, left = {}, [list(world.left) for world in worlds]
    for axis, level in zip(evidence.axes, config, strict=True):
        levels[axis.name] = level
        if level == ANY:
            spends = [FAULTS[axis.name].is_spent_by(visit.action) for visit in violation.path[1:]]
            if axis.name == "restarts":  # a wipe may use one too
                spends = [sum(after.up) > sum(before.up) for before, after in pairwise(worlds)]
            # As without a limit, each node that is down can restart.
            levels[axis.name] = max(axis.usual, levels["crashes"] if axis.name == "restarts" else sum(spends))
            for row, used in zip(left, accumulate(spends, initial=0), strict=True):
                row[FAULT_KINDS.index(axis.name)] = levels[axis.name] - used
    path = tuple(
        Visit(visit.action, evolve(world, left=tuple(row)))
        for visit, world, row in zip(violation.path, worlds, left, strict=True)
    )
    found = _counterexample(evidence, name, tuple(levels.values()), path)
    return _add_shrunk(evidence, found, deadline, violation.loop)


def shrink_violations(evidence: Evidence, deadline: float) -> None:
    """Shrink the minimal violations that beam searches have found."""
    for name, violations in evidence.violations.items():
        for config, violation in list(violations.items()):
            is_minimal = not any(
                other != config and is_below(other, config) and not evidence.space.is_lowered(other)
                for other in violations
            )
            if is_minimal and violation.path and not (violation.is_shortest or violation.is_shrunk):
                found = _counterexample(evidence, name, config, violation.path)
                _add_shrunk(evidence, found, deadline, violation.loop)


def lower_given_faults(evidence: Evidence, deadline: float) -> None:
    """If the search starts with faults, find for each new violation the budgets that its run needs.

    The run is replayed under the lower budgets, because a promise may read how many faults are left.
    """
    if not any(axis.is_fault and axis.usual for axis in evidence.axes):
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
                    and evidence.is_bug(name, config)
                    and not evidence.space.is_within_assumptions(name, needed)
                ):
                    needed, run = known[:2]  # a shorter run does not withdraw a bug
                evidence.lowered[name, config] = LoweredViolation(needed, run, violation)


def _lower_faults(
    evidence: Evidence, name: str, config: Configuration
) -> tuple[Configuration, Violation] | None:
    def check_of(model: Any, faults: Faults | None) -> Check:
        assert faults is not None
        restarts = evolve(faults.restarts, count=min(faults.restarts.count, faults.crashes.count))
        return evidence.template.check(model, evolve(faults, restarts=restarts))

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
    is_shortest = violation.is_shortest and len(lower.path) == len(found.path)
    return _configuration_of(evidence, lower), Violation(lower.path, loop, is_shortest, is_shrunk=True)


def _counterexample(evidence: Evidence, name: str, config: Configuration, path: Path) -> Counterexample:
    check = evidence.check_at(config)
    prop = next(one for one in check.properties if one.name == name)
    return Counterexample(check.system, prop, normalize_path(check.system, path))


def _add_shrunk(
    evidence: Evidence, found: Counterexample, deadline: float, loop: int | None = None
) -> Configuration | None:
    def should_stop() -> bool:
        return time.monotonic() > deadline + OVERTIME_SECONDS

    shrunk = (
        try_until(deadline + 2 * OVERTIME_SECONDS, lambda: _shrink(evidence, found, should_stop)) or found
    )
    if shrunk.property.kind is PropertyKind.TEMPORAL and shrunk.path is not found.path:
        loop = ViolationTest(shrunk.system, shrunk.property).find_loop(shrunk.path)
    config, violation = (
        _configuration_of(evidence, shrunk),
        Violation(shrunk.path, loop, False, is_shrunk=True),
    )
    if evidence.space.is_within_assumptions(shrunk.property.name, config):
        # The result stays relative to the default parameters, so smaller ones are only named.
        lowest = {axis.name: axis.value(axis.least) for axis in evidence.axes}
        remark = try_until(
            deadline + 2 * OVERTIME_SECONDS,
            lambda: describe_lower_bounds(shrunk, evidence.template.check, lowest, should_stop),
        )
        evidence.remarks[shrunk.property.name, config] = remark or ""
    violations = evidence.violations[shrunk.property.name]
    if config in violations and violation.length <= violations[config].length:
        violations[config] = violations[config] if violations[config].is_shortest else violation
        return config
    return config if evidence.add_violation(shrunk.property.name, config, violation) else None


def _shrink(evidence: Evidence, found: Counterexample, should_stop: Callable[[], bool]) -> Counterexample:
    path = shrink_path(found.system, found.property, found.path, should_stop)
    defaults = {axis.name: axis.value(axis.usual) for axis in evidence.axes}
    return lower_bounds(
        Counterexample(found.system, found.property, path), evidence.template.check, defaults, should_stop
    )


def _configuration_of(evidence: Evidence, found: Counterexample) -> Configuration:
    model, faults = model_and_faults(found.system)
    return tuple(
        getattr(faults, axis.name).count if axis.is_fault else axis.level_of(getattr(model, axis.name))
        for axis in evidence.axes
    )
