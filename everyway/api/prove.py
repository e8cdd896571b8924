"""Proves the safety promises of a protocol for any number of nodes, or finds a run that breaks them."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from enum import Enum
from typing import Any

from attrs import evolve, frozen

from everyway.explorer import Limits, Outcome
from everyway.explorer.check import find_property
from everyway.invariants import Property
from everyway.language import FAULT_KINDS, Protocol, System, Timeouts
from everyway.language.assumption import check_assumptions
from everyway.language.faults import FAULTS
from everyway.proofs.protocols.prover import Attempt, Settings, attempt, counterpart, instances, read
from everyway.proofs.protocols.trusted.faults import COVERED, Coverage
from everyway.proofs.protocols.trusted.promises import SAFETY
from everyway.proofs.protocols.trusted.start import ranges_of
from everyway.proofs.protocols.trusted.values import Refusal
from everyway.support.errors import UsageError, did_you_mean

from .check import check
from .report import Report

Sizes = Sequence[tuple[int, int]]
"""For each small check, a number to add to the parameters, and the budget for each kind of fault."""
_SIZES: Sizes = ((0, 0), (-99, 2), (0, 1), (1, 0), (1, 1), (0, 2), (2, 0))
_SIZES_FROM_Z3: Sizes = ((0, 0), (0, 1), (1, 0))
"""The same for the checks around the parameters at which z3 could not exclude a step."""
_FIRST_STATES, _LATER_STATES = 2_000, 20_000
"""The limits of the small checks before a proof is tried, and after it has failed."""
_MAX_CHECKED_PARAMETER = 64
_WORK_FOR_A_SUGGESTION = 10_000
"""A few tenths of a second."""


class ProofOutcome(Enum):
    """The answer for one promise or for all."""

    PROVED = "proved"
    VIOLATED = "violated"
    UNKNOWN = "unknown"


@frozen
class PromiseProof:
    """The answer for one promise."""

    promise: Property
    coverage: Coverage
    attempt: Attempt | None = None
    """None if a small check settled the question first."""
    violation: Report | None = None
    """The check that found a counterexample to the promise or to one of its hints."""
    hints: tuple[str, ...] = ()

    @property
    def outcome(self) -> ProofOutcome:
        """Proved, violated, or unknown. A false hint leaves the promise unknown."""
        if self.violation is not None and self.violation.verdicts[0].property.name == self.promise.name:
            return ProofOutcome.VIOLATED
        return ProofOutcome.PROVED if self.attempt and not self.attempt.obstacle else ProofOutcome.UNKNOWN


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
        return next(
            one for one in (ProofOutcome.VIOLATED, ProofOutcome.UNKNOWN, ProofOutcome.PROVED) if one in found
        )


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
    """Prove safety promises for all values of the integer parameters. Ctrl-C leaves the remaining ones unknown.

    Args:
        protocol: the protocol. Its parameters are the first size to be checked.
        properties: promises or their names; by default all its safety promises.
        hints: further ``always`` promises, which are proved together with each promise.
        without: kinds of fault to assume away, besides those in ``protocol.assumes``.
        saved: saved lemmas, by promise.
        settings: limits and callbacks.
        checks_first: whether to look for counterexamples at small sizes. No proof depends on that.

    Raises:
        ModelError: if the model breaks a rule of the language.
        UsageError: if there is no such promise or fault, or no safety promise.
    """
    settings = settings or Settings()
    System(protocol)  # reports mistakes in the declarations
    check_assumptions(protocol)
    for kind in (kind for kind in without if kind not in COVERED):
        raise UsageError(
            f"there are no faults called '{kind}'.{did_you_mean(kind, COVERED)} Known: {', '.join(COVERED)}."
        )
    for name in (name for name in settings.fixed if name not in [one.name for one in protocol.parameters()]):
        raise UsageError(f"{protocol.title()} has no parameter '{name}' to keep fixed.")
    listed = [one for one in protocol.promises() if isinstance(one, Property)]
    chosen, helpers = (
        [find_property(one, listed) if isinstance(one, str) else one for one in given]
        for given in (properties, hints)
    )
    for one in (one for one in (*chosen, *helpers) if one.kind not in SAFETY):
        raise UsageError(
            f"'{one.name}' is not a safety promise. Only always, never and every_step can be proved."
        )
    for one in (*chosen, *helpers):
        if one not in listed and one.name in [other.name for other in listed]:
            raise UsageError(
                f"the protocol lists another promise called '{one.name}'. Pass that name, or rename yours."
            )
    skipped = () if chosen else tuple(one.name for one in listed if one.kind not in SAFETY)
    chosen = chosen or [one for one in listed if one.kind in SAFETY]
    if not chosen:
        raise UsageError(
            f"{protocol.title()} has no safety promise to prove. List an @always or a @never in promises()."
        )
    found = [PromiseProof(one, Coverage.of(protocol, one.name, without)) for one in chosen]
    prover = _Prover(protocol, [*listed, *chosen], helpers, saved or {}, settings, checks_first)
    try:
        for k, result in enumerate(found):
            found[k] = prover.answer(result)
        for k, result in enumerate(found):
            found[k] = prover.with_others(result, found)
    except KeyboardInterrupt:
        return ProtocolProof(protocol, tuple(found), skipped, is_interrupted=True)
    others = [name for one in found if one.attempt and not properties for name in one.attempt.other_promises]
    return ProtocolProof(protocol, tuple(found), skipped, unlisted=tuple(dict.fromkeys(others)))


def is_readable(protocol: Any) -> bool:
    """Return whether a protocol has a size, and the prover can read all of it that its first safety promise needs."""
    if not isinstance(protocol, Protocol) or not ranges_of(protocol, ()):
        return False
    try:
        first = [one for one in protocol.promises() if one.kind in SAFETY][:1]
        return bool(
            first
            and read(
                protocol, first, Coverage.of(protocol, first[0].name), Settings(work=_WORK_FOR_A_SUGGESTION)
            )
        )
    except Refusal:
        return False


@frozen
class _Prover:
    protocol: Protocol
    known: list[Property]
    hints: list[Property]
    saved: Mapping[str, Any]
    settings: Settings
    checks: bool

    def _settings(self, promise: Property) -> Settings:
        return evolve(
            self.settings,
            on_progress=lambda words: self.settings.on_progress(f"{promise.name}: {words}"),
            on_query=lambda title, text: self.settings.on_query(f"{promise.name} {title}", text),
        )

    def answer(self, result: PromiseProof) -> PromiseProof:
        """Check a promise and its hints on a small size, try to prove them, and else check more sizes."""
        promise, entry = result.promise, self.saved.get(result.promise.name)
        required = [promise, *(one for one in self.hints if one.name != promise.name)]
        names = entry.get("hints") if isinstance(entry, dict) else None
        others = {
            one.name: one
            for one in self.known
            if isinstance(names, list) and one.name in names and one.kind in SAFETY
        }
        promises = required + [
            one for name, one in others.items() if name not in [it.name for it in required]
        ]
        result = evolve(result, hints=tuple(one.name for one in promises[1:]))
        if entry is None and (found := self._violation(required, result.coverage, [(0, 1)], _FIRST_STATES)):
            return evolve(result, violation=found)
        made = attempt(
            self.protocol,
            promises,
            result.coverage,
            self._settings(promise),
            required=len(required),
            saved=entry,
        )
        if not made.obstacle:
            return evolve(result, attempt=made)
        sizes = _SIZES if made.obstacle in ("reachable", "undecided") else _SIZES[:3]
        found = self._violation(required, result.coverage, sizes, _LATER_STATES)
        values = {name: value for name, value in made.parameters if value <= _MAX_CHECKED_PARAMETER}
        ranges = [
            evolve(one, least=values[one.name], most=values[one.name])
            for one in made.ranges
            if one.name in values
        ]
        for large in instances(self.protocol, ranges, [0]) if ranges and not found else ():  # z3's size
            own = [it for one in required if (it := counterpart(one, self.protocol, large)) is not None]
            found = evolve(self, protocol=large)._violation(
                own, result.coverage, _SIZES_FROM_Z3, _FIRST_STATES
            )
        return evolve(result, attempt=made, violation=found)

    def with_others(self, result: PromiseProof, results: Sequence[PromiseProof]) -> PromiseProof:
        """Try once more to prove a promise for which no lemmas were found, with the other promises as lemmas."""
        open_ones = ("", "no lemmas", "undecided")
        usable = [
            one for one in results if one.attempt and one.attempt.obstacle in open_ones and not one.violation
        ]
        others = [one.promise for one in usable if one is not result and one.promise.kind is not SAFETY[-1]]
        if not others or all(one is not result for one in usable) or result.outcome is ProofOutcome.PROVED:
            return result
        promises = [result.promise, *self.hints, *others]
        made = attempt(
            self.protocol,
            promises,
            result.coverage,
            self._settings(result.promise),
            required=1 + len(self.hints),
        )
        return (
            result
            if made.obstacle
            else evolve(result, attempt=made, hints=tuple(one.name for one in promises[1:]))
        )

    def _violation(
        self, promises: list[Property], coverage: Coverage, sizes: Sizes, states: int
    ) -> Report | None:
        if not self.checks or not promises:
            return None
        return find_violation(self.protocol, promises, coverage, self.settings, sizes, states)


def find_violation(
    protocol: Protocol,
    promises: Sequence[Property],
    coverage: Coverage,
    settings: Settings,
    sizes: Sizes = _SIZES[:3],
    states: int = _LATER_STATES,
) -> Report | None:
    """Return a small check that breaks one of the promises under covered faults, of as few kinds as possible."""
    for extra, count in sizes:
        for small in instances(protocol, list(ranges_of(protocol, settings.fixed).values()), [extra]):
            settings.on_progress(f"{promises[0].name}: checking {small}")
            budgets = {kind: min(count, dict(coverage.limits).get(kind, count)) for kind in _kinds(coverage)}
            for promise in (counterpart(one, protocol, small) for one in promises):
                if promise is None or (found := _check(small, promise, budgets, states)) is None:
                    continue
                for kind in reversed(budgets):
                    taken = faults_in(found)
                    fewer = {one: budgets[one] for one in taken if one != kind and one in budgets}
                    found = (kind in taken and _check(small, promise, fewer, states)) or found
                return found
    return None


def _kinds(coverage: Coverage) -> Iterator[str]:
    """Yield the covered faults that can make a difference in a small check. Late timeouts may detect a partition."""
    is_late = coverage.timeouts is Timeouts.LATE
    for kind in COVERED:
        is_redundant = kind == "cuts" or (kind == "partitions" and (not is_late or coverage.has("premature")))
        if coverage.has(kind) and not is_redundant and (kind != "premature" or is_late):
            yield kind


def _check(protocol: Protocol, promise: Property, budgets: Any, states: int) -> Report | None:
    found = check(protocol, [promise], deadlock=False, limits=Limits(max_states=states), **budgets)
    if found.stopped_by == "interrupt":
        raise KeyboardInterrupt
    return found if found.verdicts[0].outcome is Outcome.VIOLATED else None


def faults_in(report: Report) -> dict[str, int]:
    """Return how many faults of each kind the counterexample of a check takes."""
    actions = [visit.action for visit in report.verdicts[0].path or () if visit.action is not None]
    counts = {kind: sum(map(FAULTS[kind].is_spent_by, actions)) for kind in FAULT_KINDS if kind != "heals"}
    return {kind: count for kind, count in counts.items() if count}
