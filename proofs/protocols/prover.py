"""One attempt to prove one promise: translate, audit, search for lemmas, and check them for any size."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from typing import Any

import attrs
from attrs import evolve, frozen

from everyway.invariants import Property
from everyway.language import Faults, Protocol, System, Timeouts
from everyway.support.errors import EverywayError

from .audit import Audit, Mismatch
from .saved import from_entry, to_entry
from .search.atoms import sign_lemmas
from .search.bounded import Counterexample
from .search.lemmas import Invariant, LemmaSearch, Stage, Stuck
from .search.witness import parameters_in, small_model, step_in
from .trusted.faults import COVERED, Coverage
from .trusted.induction import Failure, Induction
from .trusted.paths import MAX_WORK
from .trusted.smt import Solver
from .trusted.start import Range
from .trusted.statements import UNFORESEEN
from .trusted.terms import FALSE
from .trusted.translation import Translation
from .trusted.values import Refusal
from .wording import Wording

STAGES = (Stage(3, 256, 300, 400_000), Stage(3, 1536, 2400, 2_000_000), Stage(4, 1024, 1200, 500_000))
_MAX_ACTIONS_AT_FIRST = 30
"""The short runs of the first stage do not get far in a larger system."""
AUDITED_STEPS = 120
"""For each of two sizes."""


@frozen
class Settings:
    """What is the same for all promises of a protocol."""

    fixed: Collection[str] = ()
    """The integer parameters that keep their values."""
    effort: float = 1.0
    """A factor on the limits on the search's work."""
    timeout: float = 60.0
    """Seconds for one query of the final check. Its limit on work normally ends it first."""
    work: int = MAX_WORK
    """The limit on the work of reading the model."""
    on_progress: Callable[[str], None] = lambda _: None
    on_query: Callable[[str, str], None] = lambda *_: None
    """Gets the title and the SMT-LIB text of each query of a successful proof."""


@frozen
class Attempt:
    """The result for one promise. ``obstacle`` is empty if and only if it is proved."""

    obstacle: str = ""
    """One of "unreadable", "reachable", "no lemmas", "undecided" and "audit"."""
    reason: str = ""
    source: str = ""
    """The line that could not be read."""
    ranges: tuple[Range, ...] = ()
    rejects_parameters: bool = False
    lemmas: tuple[str, ...] = ()
    entry: Any = None
    """The lemmas as they are saved."""
    is_repeated: bool = False
    """Whether saved lemmas sufficed."""
    action: str = ""
    step: tuple[tuple[str, str, str], ...] = ()
    """The step that could not be excluded: each field or message, with its value before and after."""
    parameters: tuple[tuple[str, int], ...] = ()
    """The values of the parameters in that step, if z3 chose them."""
    unmodelled: tuple[str, ...] = ()
    """What the translation replaced by arbitrary values."""
    other_promises: tuple[str, ...] = ()
    """The safety promises that the protocol lists only for other parameters."""


def read(
    protocol: Protocol, promises: Sequence[Property], coverage: Coverage, settings: Settings
) -> Translation:
    """Translate a protocol. Raises ``Refusal`` if it cannot be read, or if nothing is left of the first promise."""
    names = [one.name if _is_listed(one, protocol) else one for one in promises]
    try:
        translation = Translation(
            protocol, names, coverage, settings.fixed, Solver(settings.timeout), settings.work
        )
    except UNFORESEEN as error:
        raise Refusal(f"this model, which gave a {type(error).__name__} in the translation") from error
    except RecursionError:
        raise Refusal("code or values that are nested too deeply") from None
    if translation.system.goals[0] is FALSE and translation.guesses:
        raise Refusal(f"the promise, which depends on {translation.guesses[0]}")
    return translation


def _is_listed(promise: Property, protocol: Protocol) -> bool:
    """Return whether a protocol lists a promise. ``promises()`` may make a new closure at each call."""

    def code_of(one: Property) -> Any:
        function = one.predicate
        for wrapper in ("relation", "func", "__func__", "__code__"):
            function = getattr(function, wrapper, function)
        return one.name, one.kind, function

    return code_of(promise) in [code_of(one) for one in protocol.promises()]


def counterpart(promise: Property, protocol: Protocol, other: Protocol) -> Property | None:
    """Return what a promise of a protocol is at other parameters; None if it is not listed there."""
    if not _is_listed(promise, protocol):
        return promise
    return next((one for one in other.promises() if one.name == promise.name), None)


def attempt(
    protocol: Protocol,
    promises: Sequence[Property],
    coverage: Coverage,
    settings: Settings,
    *,
    required: int = 1,
    saved: Any = None,
) -> Attempt:
    """Try to prove the first ``required`` promises together. The others are used as lemmas if they help."""
    settings.on_progress("reading the model")
    try:
        translation = read(protocol, promises, coverage, settings)
    except Refusal as refusal:
        return Attempt("unreadable", str(refusal), refusal.source)
    system, wording, queries = translation.system, Wording(translation), list[tuple[str, str]]()

    def on_query(title: str, text: str) -> None:
        queries.append((title, text))
        settings.on_progress(f"checking the lemmas for any size: {len(queries)} queries")

    induction, goals = Induction(system, translation.solver, on_query), system.goals[:required]
    guesses = [*translation.guesses, *(why for one in system.actions for why in one.guesses)]
    result = Attempt(
        ranges=tuple(translation.ranges.values()),
        rejects_parameters=translation.rejects_parameters,
        unmodelled=tuple(dict.fromkeys(guesses)),
        other_promises=tuple(translation.other_promises),
    )
    old = None if saved is None else from_entry(saved, translation)
    failed = evolve(result, obstacle="no lemmas")
    for invariant in _candidates(translation, required, old, settings):
        if isinstance(invariant, Stuck):
            if invariant.is_reached or failed.obstacle != "undecided":
                obstacle = "reachable" if invariant.is_reached else "no lemmas"
                failed = _with_step(evolve(result, obstacle=obstacle), invariant.counterexample, wording)
            continue
        is_old = invariant is old
        invariant = {goal: [] for goal in goals} | invariant
        failure = induction.failure(invariant)
        if failure is not None and not is_old:
            invariant, failure = _with_signs(invariant, sign_lemmas(system), induction)
        if failure is not None:
            failed = failed if is_old else _undecided(result, failure, promises, translation)
            continue
        settings.on_progress("comparing the translation with the explorer")
        try:
            audit(translation, promises)
        except Mismatch as mismatch:
            return evolve(result, obstacle="audit", reason=str(mismatch))
        for query in queries:
            settings.on_query(*query)
        entry = to_entry(invariant, translation, [one.name for one in promises[1:]])
        lemmas = tuple(one["text"] for one in entry["lemmas"])
        return evolve(result, lemmas=lemmas, entry=entry, is_repeated=is_old)
    return failed


def _with_step(result: Attempt, found: Counterexample | None, wording: Wording) -> Attempt:
    if found is None:
        return result
    return evolve(result, action=found.action.name if found.action else "", step=tuple(wording.step(found)))


def _undecided(
    result: Attempt, failure: Failure, promises: Sequence[Property], translation: Translation
) -> Attempt:
    """Return the result of an attempt whose final check failed."""
    system, wording = translation.system, Wording(translation)
    if failure.formula in system.goals:
        number = system.goals.index(failure.formula)
        what = f"the hint '{promises[number].name}'" if number else "the promise"
    else:
        what = f"the lemma `{wording.lemma(failure.formula)}`"
    result = evolve(
        result, obstacle="undecided", reason=what, action=failure.action.name if failure.action else ""
    )
    if (model := small_model(failure.query)) is None:
        return result
    found = step_in(model, failure.action, system, list(translation.families))
    return _with_step(evolve(result, parameters=tuple(parameters_in(model).items())), found, wording)


def _candidates(
    translation: Translation, required: int, old: Invariant | None, settings: Settings
) -> Iterator[Invariant | Stuck]:
    """Yield invariants that may be inductive for any size, from ever more expensive searches."""
    if old is not None:
        yield old
    system = evolve(translation.system, goals=translation.system.goals[:required])
    defaults = {
        one.term.name: getattr(translation.protocol, name) for name, one in translation.ranges.items()
    }
    suggested = [*translation.system.goals[required:], *(old or ())]
    is_inductive_when_small = False
    for number, stage in enumerate(STAGES, 1):
        if number == 1 < len(STAGES) and len(system.actions) > _MAX_ACTIONS_AT_FIRST:
            continue
        if stage.nodes > STAGES[0].nodes and not is_inductive_when_small:
            return

        def show(lemmas: int, number: int = number) -> None:
            settings.on_progress(f"searching for lemmas, round {number}: {lemmas} so far")

        stage = evolve(stage, work=int(stage.work * settings.effort))
        found = LemmaSearch(system, list(translation.families), defaults, stage, show).run(suggested)
        yield found
        if isinstance(found, Stuck) and found.is_reached:
            return
        is_inductive_when_small |= not isinstance(found, Stuck)


def _with_signs(
    invariant: Invariant, signs: list[Any], induction: Induction
) -> tuple[Invariant, Failure | None]:
    """Add as many of the lemmas that numbers are not negative as are inductive with the invariant."""
    while True:
        extended = {one: [*invariant.get(one, invariant), *signs] for one in (*signs, *invariant)}
        failure = induction.failure(extended)
        if failure is None or failure.formula in invariant:
            return {one: extended[one] for one in (*invariant, *signs)}, failure
        signs = [one for one in signs if one is not failure.formula]


def instances(protocol: Protocol, ranges: Sequence[Range], extras: Sequence[int]) -> Iterator[Protocol]:
    """Yield the protocol with each of some numbers added to all its varying parameters, within their ranges."""
    seen = []
    for extra in extras:
        values = {one.name: max(one.least, getattr(protocol, one.name) + extra) for one in ranges}
        values |= {
            one.name: one.most for one in ranges if one.most is not None and values[one.name] > one.most
        }
        if values not in seen:
            seen.append(values)
            try:
                changed = attrs.evolve(protocol, **values)
                changed.nodes()
            except (EverywayError, AssertionError, ValueError):  # the model rejects these parameters
                continue
            yield changed


def audit(translation: Translation, promises: Sequence[Property]) -> None:
    """Compare a translation with the reference semantics. Raises ``Mismatch`` if they differ."""
    coverage = translation.coverage
    budgets: Any = {kind: 2 for kind in COVERED if coverage.has(kind) and kind != "premature"}
    timeouts = Timeouts.NEVER if coverage.timeouts is Timeouts.NEVER else Timeouts.EARLY
    protocols = list(instances(translation.protocol, list(translation.ranges.values()), (0, 1)))
    if not protocols:
        raise Mismatch("no small instance could be built")
    for protocol in protocols:
        system = System(
            protocol,
            Faults(**budgets | {"partitions": 0, "cuts": min(budgets.get("cuts", 0), 1)}),
            timeouts=timeouts,
        )
        own = [counterpart(one, translation.protocol, protocol) for one in promises]
        if None in own:
            raise Mismatch(f"{protocol} does not list the promise")
        Audit(translation, [one for one in own if one is not None], system).run(AUDITED_STEPS)
