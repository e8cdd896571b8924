"""Proves the safety promises of a protocol for any number of nodes, or finds a run that breaks them."""

from __future__ import annotations

import sys
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from enum import Enum
from typing import Any

from attrs import evolve, frozen

from everyway.api.check import check
from everyway.api.report import Report
from everyway.api.signals import last_signal_time
from everyway.explorer import Limits, Outcome
from everyway.explorer.check import find_property
from everyway.invariants import Property
from everyway.language import FAULT_KINDS, ModelError, Protocol, System, Timeouts
from everyway.language.assumption import check_assumptions
from everyway.language.faults import FAULTS
from everyway.proofs.protocols.prover import Attempt, Promises, Settings, attempt, read, resized
from everyway.proofs.protocols.trusted.faults import COVERED, Coverage
from everyway.proofs.protocols.trusted.paths import Refusal
from everyway.proofs.protocols.trusted.promises import SAFETY
from everyway.proofs.protocols.trusted.start import ranges_of
from everyway.support.errors import UsageError, did_you_mean

Checks = Sequence[tuple[int, Mapping[str, int]]]
"""For each small check, a number to add to the parameters, and the budgets of faults."""
_ONE, _TWO = dict.fromkeys(COVERED, 1), dict.fromkeys(COVERED, 2)
_EACH: Sequence[Mapping[str, int]] = (
    {},
    {"duplicates": 1},
    {"crashes": 1, "restarts": 1},
    {"premature": 2},
    {"suspicions": 1},
)
_FIRST: Checks = ((0, {}), (-99, _TWO), (0, _ONE))
_FURTHER: Checks = (*((extra, one) for extra in (0, 1) for one in _EACH), (0, _TWO), (2, {}), (8, {}))
_FEW_STATES, _MORE_STATES, _MAX_CHECKED_PARAMETER = 2_000, 20_000, 64
_QUICK_WORK = 25_000
"""The limit on the work of reading a model for a suggestion: about half a second."""


class ProofOutcome(Enum):
    """The answer for one promise or for all. The first that applies to a promise applies to all."""

    VIOLATED = "violated"
    UNKNOWN = "unknown"
    PROVED = "proved"


@frozen
class PromiseProof:
    """The answer for one promise. ``violation`` is a check that breaks it, or one of its hints."""

    promise: Property
    coverage: Coverage
    attempt: Attempt = Attempt()
    violation: Report | None = None
    hints: tuple[str, ...] = ()

    @property
    def outcome(self) -> ProofOutcome:
        """Proved, violated, or unknown. A false hint leaves the promise unknown."""
        if self.violation is not None and self.violation.verdicts[0].property.name == self.promise.name:
            return ProofOutcome.VIOLATED
        return ProofOutcome.UNKNOWN if self.attempt.obstacle else ProofOutcome.PROVED


@frozen
class ProtocolProof:
    """The answers for the safety promises of a protocol."""

    protocol: Protocol
    promises: tuple[PromiseProof, ...]
    skipped: tuple[str, ...] = ()
    """The protocol's other promises, which are not about safety."""
    is_interrupted: bool = False
    unlisted: tuple[str, ...] = ()
    """If all promises were asked for: those that the protocol lists only for other parameters. They are unknown."""

    @property
    def outcome(self) -> ProofOutcome:
        """Violated if any promise is, and proved if all are."""
        found = [one.outcome for one in self.promises] + [ProofOutcome.UNKNOWN for _ in self.unlisted]
        return next(one for one in ProofOutcome if one in found)


def prove_protocol(
    protocol: Protocol,
    properties: Sequence[Property | str] = (),
    *,
    hints: Sequence[Property | str] = (),
    without: Collection[str] = (),
    saved: Mapping[str, Any] | None = None,
    settings: Settings | None = None,
    checks_first: bool = True,
) -> ProtocolProof:
    """Prove some safety promises, or all, for all values of the integer parameters, as ``assert_proved`` describes.

    ``saved`` has saved lemmas by promise. ``checks_first`` looks for counterexamples at small sizes; no proof depends
    on that. Ctrl-C leaves the remaining promises unknown. Raises ``ModelError`` or ``UsageError`` for bad input.
    """
    settings, listed = settings or Settings(), [x for x in protocol.promises() if isinstance(x, Property)]
    System(protocol)  # reports mistakes in the declarations
    check_assumptions(protocol)
    for kind in (kind for kind in without if kind not in COVERED):
        known = f"{did_you_mean(kind, COVERED)} Known: {', '.join(COVERED)}."
        raise UsageError(f"there are no faults called '{kind}'.{known}")
    for name in {*settings.fixed} - {one.name for one in protocol.parameters()}:
        raise UsageError(f"{protocol.title()} has no parameter '{name}' to keep fixed.")
    chosen, helpers = ([_resolve(one, listed, protocol) for one in own] for own in (properties, hints))
    skipped = () if chosen else tuple(one.name for one in listed if one.kind not in SAFETY)
    if not (chosen := chosen or [one for one in listed if one.kind in SAFETY]):
        raise UsageError(f"{protocol.title()} has no safety promise to prove. List an @always in promises().")
    found = [PromiseProof(one, Coverage.of(protocol, one.name, without)) for one in chosen]
    show, signalled = settings.on_progress, last_signal_time()

    def on_progress(words: str) -> None:
        if last_signal_time() != signalled:
            raise KeyboardInterrupt
        show(words)

    settings = evolve(settings, on_progress=on_progress)
    try:
        for k, result in enumerate(found):
            own = [result.promise, *(one for one in helpers if one.name != result.promise.name)]
            found[k] = _answer(protocol, own, result, settings, (saved or {}).get(own[0].name), checks_first)
    except KeyboardInterrupt:
        return ProtocolProof(protocol, tuple(found), skipped, is_interrupted=True)
    unlisted = dict.fromkeys(name for one in found if not properties for name in one.attempt.unlisted)
    return ProtocolProof(protocol, tuple(found), skipped, unlisted=tuple(unlisted))


def _resolve(given: Property | str, listed: list[Property], protocol: Protocol) -> Property:
    """Return a safety promise. A name may also be that of another promise in the model's file."""
    modules = filter(None, (sys.modules.get(one.__module__) for one in type(protocol).__mro__))
    others = [one for module in modules for one in vars(module).values() if isinstance(one, Property)]
    named = {one.name: one for one in reversed([*listed, *others])}
    found = find_property(given, [*named.values()][::-1]) if isinstance(given, str) else given
    if found.kind not in SAFETY:
        raise UsageError(f"'{found.name}' is not a safety promise: an always, a never or an every_step.")
    if found not in listed and found.name in [one.name for one in listed]:
        raise UsageError(f"the protocol lists another promise called '{found.name}'. Pass its name.")
    return found


def is_readable(protocol: Any) -> bool:
    """Return whether a protocol has a size, and the prover can read all of it that its first safety promise needs."""
    promises = protocol.promises() if isinstance(protocol, Protocol) and ranges_of(protocol, ()) else ()
    with suppress(Refusal):
        for one in (one for one in promises if one.kind in SAFETY):
            return bool(read(protocol, [one], Coverage.of(protocol, one.name), Settings(work=_QUICK_WORK)))
    return False


def _answer(
    protocol: Protocol, promises: Promises, result: PromiseProof, given: Settings, entry: Any, checks: bool
) -> PromiseProof:
    """Check a promise and its hints on a small size, try to prove them, and else check more sizes."""
    name, result = promises[0].name, evolve(result, hints=tuple(one.name for one in promises[1:]))
    settings = evolve(given, on_progress=lambda words: given.on_progress(f"{name}: {words}"))

    def violation(own: Checks, states: int, values: Any = ()) -> Report | None:
        own = own if checks else ()
        return find_violation(protocol, promises, result.coverage, settings, own, states, dict(values))

    if entry is None and (found := violation([(0, _ONE)], _FEW_STATES)):
        return evolve(result, violation=found)
    if not (made := attempt(protocol, promises, result.coverage, settings, entry)).obstacle:
        return evolve(result, attempt=made)
    found, states = violation(_FIRST, _MORE_STATES), max(int(_MORE_STATES * settings.effort), _FEW_STATES)
    for values in (one for one in made.sizes_to_check() if max(one.values()) <= _MAX_CHECKED_PARAMETER):
        found = found or violation([*((0, one) for one in _EACH), (0, _ONE), (1, {})], states // 4, values)
    if not found and made.obstacle in ("reachable", "undecided"):
        found = violation(_FURTHER, states)
    return evolve(result, attempt=made, violation=found)


def find_violation(
    protocol: Protocol,
    promises: Promises,
    coverage: Coverage,
    settings: Settings,
    checks: Checks = _FIRST,
    states: int = _MORE_STATES,
    values: Mapping[str, int] | None = None,
) -> Report | None:
    """Return a small check that breaks one of the promises under covered faults, of as few kinds as possible."""
    is_late, ranges = coverage.timeouts is Timeouts.LATE, ranges_of(protocol, settings.fixed).values()
    useful = {"cuts": False, "premature": is_late, "partitions": is_late and not coverage.has("premature")}
    for extra, wanted in checks:
        kinds = [kind for kind in wanted if coverage.has(kind) and useful.get(kind, True)]
        budgets = {kind: min(wanted[kind], dict(coverage.limits).get(kind, 2)) for kind in kinds}
        for small, own in resized(protocol, promises, ranges, values or {}, extra):
            settings.on_progress(f"checking {small}")
            for found in filter(None, (_check(small, one, budgets, states) for one in own)):
                for kind in reversed(budgets):
                    taken, promise = faults_in(found), found.verdicts[0].property
                    fewer = {one: budgets[one] for one in taken if one != kind and one in budgets}
                    found = (kind in taken and _check(small, promise, fewer, _MORE_STATES)) or found
                return found
    return None


def _check(protocol: Protocol, promise: Property, budgets: Any, states: int) -> Report | None:
    try:
        found = check(protocol, [promise], deadlock=False, limits=Limits(max_states=states), **budgets)
    except ModelError as error:
        faults = "".join(f" --{kind} {count}" for kind, count in budgets.items() if count)
        words = f"{error}\nThe prover met this in a check of {protocol}{faults}."
        raise ModelError(words, code=error.code) from error
    if found.stopped_by == "interrupt":
        raise KeyboardInterrupt
    return found if found.verdicts[0].outcome is Outcome.VIOLATED else None


def faults_in(report: Report) -> dict[str, int]:
    """Return how many faults of each kind the counterexample of a check takes."""
    actions = [visit.action for visit in report.verdicts[0].path or () if visit.action is not None]
    counts = {kind: sum(map(FAULTS[kind].is_spent_by, actions)) for kind in FAULT_KINDS if kind != "heals"}
    return {kind: count for kind, count in counts.items() if count}
