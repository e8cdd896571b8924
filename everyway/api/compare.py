"""Comparing two protocols, often a variant with its original: where does one break a promise that the other keeps?

Both climb (``climbing.py``), and where one breaks, the other is checked under the same faults and parameters.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Unpack

from attrs import evolve, fields, frozen, has

from everyway.explorer import Limits, Outcome, Path
from everyway.explorer.check import Check, Properties
from everyway.explorer.limits import DEFAULT_WITHIN_SECONDS
from everyway.invariants.property import PropertyKind
from everyway.language import Action, EverywayError, Model, System, UsageError
from everyway.language.quantity import parse_duration

from .check import check
from .frontier import ClimbOptions, climb

if TYPE_CHECKING:
    from everyway.explorer.executors.pool import Place
    from everyway.explorer.frontier.climb import Climb
    from everyway.explorer.frontier.frontier import Break, Combination, Frontier

SEARCH_TIME_SHARE = 0.3
"""The share of the time that each of the two climbs has."""


@frozen
class Divergence:
    """Where a run of one protocol leaves what the other does."""

    step: int
    """The first step that the other does not take in this way."""
    instead: str
    """What the other does with the same message or at the same occasion; empty if it does nothing."""


@frozen
class Difference:
    """A promise that one of two protocols breaks, and the other keeps under the same faults and parameters."""

    broken: Break
    """What breaks it, with the shortest counterexample."""
    breaker: int
    """Which of the two breaks it: 0 the first, 1 the second."""
    states: int
    """In how many states the other keeps it, which are all it has."""
    parting: Divergence | None
    """Where the counterexample leaves what the other does; None if they are not variants of one protocol."""

    @property
    def promise(self) -> str:
        """The name of the promise."""
        return self.broken.verdict.property.name


@frozen
class Comparison:
    """How two protocols differ, as far as there was time to see."""

    frontiers: tuple[Frontier, Frontier]
    differences: tuple[Difference, ...]
    """What takes the fewest faults comes first, then the shortest."""
    alike: tuple[str, ...]
    """The promises that both make, and for which no difference was found."""
    undecided: tuple[str, ...]
    """Those of them that only one was seen to break, while there was no time to decide the other."""

    @property
    def names(self) -> tuple[str, str]:
        """What the two are called."""
        first, second = (frontier.check.system for frontier in self.frontiers)
        return (
            type(getattr(first, "protocol", first)).title(),
            type(getattr(second, "protocol", second)).title(),
        )

    @property
    def own(self) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """The promises that only the first makes, and those that only the second makes."""
        first, second = (
            [standing.property.name for standing in frontier.standings] for frontier in self.frontiers
        )
        return tuple(name for name in first if name not in second), tuple(
            name for name in second if name not in first
        )


def compare(
    first: Any,
    second: Any,
    properties: Properties = None,
    *,
    within: float | str = DEFAULT_WITHIN_SECONDS,
    workers: Place = None,
    on_progress: Callable[[Climb], None] | None = None,
    **options: Unpack[ClimbOptions],
) -> Comparison:
    """Find out under which faults one of two protocols breaks a promise that the other keeps.

    >>> from everyway.models.two_phase_commit import TwoPhaseCommit
    >>> from everyway.models.three_phase_commit import ThreePhaseCommit
    >>> found = compare(TwoPhaseCommit, ThreePhaseCommit, "non-blocking", within="20s", workers=1)
    >>> found.differences[0].breaker, str(found.differences[0].broken.combination)
    (0, '1 crash')

    Args:
        first: a protocol, or its class for the default parameters.
        second: another one, often a variant of the first; promises are compared by their names.
        properties: what to compare, by name; by default all that both promise.
        within: seconds, or a time such as ``"30s"``, after which it ends with what it knows.
        workers: where the single checks run, as for ``climb``.
        on_progress: called several times a second while one of the two climbs.
        options: what all checks have in common, as for ``climb``.

    Raises:
        ModelError: if a model breaks a rule of the language.
        UsageError: if the arguments make no sense together.
    """
    _refuse_strangers(first, second, properties)
    until = time.monotonic() + parse_duration(within, "within")
    share = SEARCH_TIME_SHARE * parse_duration(within, "within")
    common: Any = {"workers": workers, "on_progress": on_progress, **options}
    one = climb(first, properties, within=share, **common)
    another = climb(second, properties, within=0 if one.is_interrupted else share, **common)
    frontiers = one, another
    if one.is_interrupted or another.is_interrupted:
        until = time.monotonic()
    names = [{standing.property.name for standing in frontier.standings} for frontier in frontiers]
    both = [
        standing.property.name for standing in frontiers[0].standings if standing.property.name in names[1]
    ]
    breaks = [
        (found, breaker)
        for breaker, frontier in enumerate(frontiers)
        for name in both
        for found in frontier[name].breaks
    ]
    breaks.sort(key=lambda one: (one[0].combination.size, one[0].length))
    kinds = [
        type(getattr(frontier.check.system, "protocol", frontier.check.system)) for frontier in frontiers
    ]
    are_related = kinds[0].textbook() is kinds[1].textbook()
    differences, undecided = [], []
    for found, breaker in breaks:
        name, frontier = found.verdict.property.name, frontiers[1 - breaker]
        if any(_is_within(one.combination, found.combination) for one in frontier[name].breaks):
            continue  # it breaks there, too
        other = _under(frontier.check.system, found)
        outcome, states = _decided(name, other, max((until - time.monotonic()) / 2, 0.5))
        if outcome is Outcome.HOLDS:
            parting = _parting(found.verdict.path, other) if are_related else None
            differences.append(Difference(found, breaker, states, parting))
        elif outcome is Outcome.UNKNOWN:
            undecided.append(name)
    unlike = {one.promise for one in differences}
    open_ones = tuple(name for name in both if name in undecided and name not in unlike)
    alike = tuple(name for name in both if name not in unlike and name not in open_ones)
    return Comparison(frontiers, tuple(differences), alike, open_ones)


def _refuse_strangers(first: Any, second: Any, properties: Properties) -> None:
    """Raise ``UsageError`` if two models promise nothing of the same name."""
    models = [subject() if isinstance(subject, type) else subject for subject in (first, second)]
    names = [
        {
            prop.name
            for prop in Check.of(model, properties).properties
            if prop.kind is not PropertyKind.NO_DEADLOCK
        }
        for model in models
    ]
    if not names[0] & names[1]:
        raise UsageError("the two make no promise of the same name, so there is nothing to compare.")


def _is_within(one: Combination, other: Combination) -> bool:
    """Return whether a combination asks for no more than another; a restart may also save a run."""
    return (
        one.parameters == other.parameters
        and one.faults.get("restarts") == other.faults.get("restarts")
        and all(count <= other.faults.get(kind, 0) for kind, count in one.faults.items())
    )


def _decided(name: str, system: Any, left: float) -> tuple[Outcome, int]:
    """Return what a system does to a promise, and how many states it took to know."""
    try:
        report = check(system, name, deadlock=False, limits=Limits(max_seconds=left))
    except EverywayError:  # such faults or parameters make no sense there
        return Outcome.UNKNOWN, 0
    return report[name].outcome, report.statistics.states


def _under(system: Any, found: Break) -> Any:
    """Return another system with the faults and, as far as it has them, the parameters of a break."""
    model: Model = getattr(system, "protocol", system)
    known = {field.name for field in fields(type(model))} if has(type(model)) else set()
    parameters = {name: value for name, value in found.combination.parameters.items() if name in known}
    model = evolve(model, **parameters) if parameters else model
    if not isinstance(system, System):
        return model
    return System(
        model,  # type: ignore[arg-type]
        found.check.system.faults,
        timeouts=system.timeouts,
        network=system.network,
        fairness=system.fairness,
    )


def _parting(path: Path | None, other: Any) -> Divergence | None:
    """Return the first step of a run that another system does not take in the same way."""
    from everyway.counterexamples.story import told

    if path is None or not isinstance(other, System):
        return None
    here = next(iter(other.initial()))
    for number, visit in enumerate(path[1:], 1):
        asked = _occasion(visit.action)
        steps = [(action, after) for action, after in other.steps(here) if _occasion(action) == asked]
        same = [
            after for action, after in steps if _effect(action, after) == _effect(visit.action, visit.state)
        ]
        if not same:
            return Divergence(number, told(steps[0][0]) if steps else "")
        here = same[0]
    return None


def _occasion(action: Action) -> tuple[Any, ...]:
    """Return what happened, whatever the node made of it."""
    envelope = action.envelope
    message = None if envelope is None else (envelope.sender, envelope.to, str(envelope.message))
    return action.kind, action.node, message, action.about, action.sides, action.crashed


def _effect(action: Action, after: Any) -> tuple[Any, ...]:
    """Return what a node made of it: its state in words, and what it sent."""
    state = str(after[action.node]) if action.node is not None else ""
    return state, sorted((envelope.to, str(envelope.message)) for envelope in action.sent)
