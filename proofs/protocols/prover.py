"""One attempt to prove one promise: translate, search for lemmas, check them for any size, and audit."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any

from attrs import evolve, frozen

from everyway.invariants import Property
from everyway.language import Faults, Protocol, System, Timeouts
from everyway.support.errors import EverywayError

from .audit import Audit, Mismatch
from .saved import from_entry, to_entry
from .search.atoms import sign_lemmas
from .search.lemmas import Invariant, LemmaSearch, Stage, Stuck
from .search.witness import step_in
from .structure import Structure
from .trusted.cells import Action
from .trusted.faults import COVERED, Coverage
from .trusted.induction import Induction
from .trusted.paths import Refusal
from .trusted.smt import Solver
from .trusted.start import Range
from .trusted.statements import UNFORESEEN
from .trusted.terms import FALSE, Term
from .trusted.translation import Translation
from .wording import Wording

Promises = Sequence[Property]
STAGES = (Stage(3, 256, 700, 400_000), Stage(3, 1536, 2400, 2_000_000), Stage(4, 1024, 1200, 500_000))
_REACHABLE = "The prover's approximation of the model breaks it, but no small check found a real run."
_NO_LEMMA = "No lemma was found that keeps it true <step>."

_MAX_ACTIONS_AT_FIRST = 30
"""The short runs of the first stage do not get far in a larger system."""


@frozen
class Settings:
    """What is the same for all promises of a protocol."""

    fixed: Collection[str] = ()  # the integer parameters that keep their values
    effort: float = 1.0  # a factor on the limits on the search's work
    timeout: float = 60.0  # seconds for a query of the final check, which its work normally ends first
    on_progress: Callable[[str], None] = lambda _: None
    on_query: Callable[[tuple[str, str]], None] = lambda _: None  # gets a title and an SMT-LIB text
    work: int = 450_000  # the limit on the work of reading the model


@frozen
class Attempt:
    """The result for one promise. ``obstacle`` is empty if and only if it is proved."""

    obstacle: str = "interrupt"  # or "unreadable", "reachable", "no lemmas", "undecided", "audit"
    reason: str = "The proof was interrupted."
    source: str = ""  # the line that could not be read
    ranges: tuple[Range, ...] = ()
    rejects_parameters: bool = False
    unmodelled: tuple[str, ...] = ()  # what the translation replaced by arbitrary values
    unlisted: tuple[str, ...] = ()  # the safety promises that the protocol lists only for other parameters
    lemmas: tuple[str, ...] = ()
    entry: Any = None  # the lemmas as they are saved
    is_repeated: bool = False  # whether saved lemmas sufficed
    action: str = ""
    step: tuple[tuple[str, str, str], ...] = ()  # that was not excluded: each field, before and after
    parameters: tuple[tuple[str, int], ...] = ()  # in that step, if they deserve a check

    def sizes_to_check(self) -> list[dict[str, int]]:
        """Return the step's parameters. If a field exceeds them all, also those with one raised above that field."""
        own = dict(self.parameters)
        largest = max((int(x) for _, *values in self.step for x in values if x.isdecimal()), default=0)
        is_exceeded = all(value < largest for value in own.values())
        return [own] * bool(own) + [own | {name: largest + 1} for name in own if is_exceeded]


def read(protocol: Protocol, promises: Promises, coverage: Coverage, settings: Settings) -> Translation:
    """Translate a protocol. Raises ``Refusal`` if it cannot be read, or if nothing is left of the first promise."""
    names = [one.name if _is_listed(one, protocol) else one for one in promises]
    try:
        solver = Solver(settings.timeout)
        found = Translation(names, protocol, coverage, settings.fixed, solver, settings.work)
    except (*UNFORESEEN, RecursionError) as error:
        raise Refusal(f"this model, which gave a {type(error).__name__} in the translation", "") from error
    if found.system.goals[0] is FALSE and found.doubts:
        raise Refusal(f"the promise, which depends on {next(iter(found.doubts))}", "")
    return found


def _is_listed(promise: Property, protocol: Protocol) -> bool:
    """Return whether a protocol lists a promise. ``promises()`` may make a new closure at each call."""

    def code_of(one: Property) -> Any:
        function = one.predicate
        for wrapper in ("relation", "func", "__func__", "__code__"):
            function = getattr(function, wrapper, function)
        return one.name, one.kind, function

    return code_of(promise) in map(code_of, protocol.promises())


def resized(
    protocol: Protocol, promises: Promises, ranges: Collection[Range], values: Mapping[str, int], extra: int
) -> Iterator[tuple[Protocol, list[Property]]]:
    """Yield the protocol and its promises with a number added to the varying parameters, if it accepts them."""
    sizes = {x.name: max(x.least, values.get(x.name, getattr(protocol, x.name)) + extra) for x in ranges}
    try:
        other = evolve(protocol, **sizes | {x.name: min(sizes[x.name], x.most) for x in ranges if x.most})
        other.nodes()
    except (EverywayError, AssertionError, ValueError):
        return
    listed = {one.name: one for one in other.promises()}
    if all(one.name in listed or not _is_listed(one, protocol) for one in promises):
        yield other, [listed[one.name] if _is_listed(one, protocol) else one for one in promises]


def attempt(
    protocol: Protocol, promises: Promises, faults: Coverage, settings: Settings, saved: Any
) -> Attempt:
    """Try to prove a promise together with its hints."""
    settings.on_progress("reading the model")
    try:
        return _Prover(read(protocol, promises, faults, settings), promises, settings).run(saved)
    except Refusal as refusal:
        return Attempt("unreadable", f"The prover cannot read {refusal.args[0]}.", refusal.args[1])


class _Prover:
    def __init__(self, translation: Translation, promises: Promises, settings: Settings) -> None:
        self._translation, self._system, self._wording = translation, translation.system, Wording(translation)
        self._promises, self._settings, self._queries = promises, settings, list[tuple[str, str]]()
        self._induction = Induction(self._system, translation.solver, self._on_query, settings.effort)
        scope = Attempt("", "", "", tuple(translation.ranges.values()), translation.rejects_parameters)
        self._scope = evolve(scope, unmodelled=(*translation.doubts,), unlisted=(*translation.unlisted,))

    def _on_query(self, title: str, text: str) -> None:
        self._queries.append((title, text))
        self._settings.on_progress(f"checking the lemmas for any size: {len(self._queries)} queries")

    def _on_lemmas(self, count: int) -> None:
        self._settings.on_progress(f"searching for lemmas: {count} so far")

    def run(self, saved: Any) -> Attempt:
        """Check the saved lemmas, and then those from ever more expensive searches."""
        if (old := from_entry(saved, self._translation)) and not self._induction.failure(old):
            return evolve(self._proved(old), is_repeated=True)
        defaults = {x.term.name: getattr(self._translation.protocol, x.name) for x in self._scope.ranges}
        result = self._stopped("no lemmas", "The search reached its limit.", None, [])
        is_large = len(self._system.actions) > _MAX_ACTIONS_AT_FIRST
        for stage in STAGES[is_large and len(STAGES) > 1 :]:
            if stage.nodes > STAGES[0].nodes and result.obstacle != "undecided":
                break
            turns = max(int(stage.turns * min(effort := self._settings.effort, 2)), STAGES[0].turns)
            limited = Stage(
                stage.nodes, stage.walks, turns, stage.work * effort, result.obstacle != "undecided"
            )
            search = LemmaSearch(self._system, defaults, limited, self._on_lemmas)
            if not isinstance(found := search.run(list(old or ())), Stuck):
                whole, failure = self._with_signs({goal: [] for goal in self._system.goals} | found)
                if failure is None:
                    return self._proved(whole)
                result = self._undecided(*failure)
            elif found.is_reached:
                return self._stopped("reachable", _REACHABLE, found.action, found.states)
            elif found.states and result.obstacle != "undecided":
                result = self._stopped("no lemmas", _NO_LEMMA, found.action, found.states)
        return result

    def _with_signs(self, invariant: Invariant) -> tuple[Invariant, tuple[Term, Action | None] | None]:
        """Check an invariant; if it fails, with as many lemmas as possible that numbers are not negative."""
        whole, signs = invariant, list(sign_lemmas(self._system))
        while failure := self._induction.failure(whole):
            if whole is not invariant and failure[0] in invariant:
                break
            signs = [one for one in signs if one is not failure[0]]
            whole = {one: [*invariant.get(one, invariant), *signs] for one in (*signs, *invariant)}
        return {one: whole[one] for one in invariant | whole}, failure

    def _proved(self, invariant: Invariant) -> Attempt:
        assert all(goal in invariant for goal in self._system.goals)
        self._settings.on_progress("comparing the translation with the explorer")
        try:
            audit(self._translation, self._promises)
        except Mismatch as mismatch:
            reason = f"The translation differs from the explorer: {mismatch}. Please report this fault of everyway."
            return evolve(self._scope, obstacle="audit", reason=reason)
        for title, text in self._queries:
            self._settings.on_query((f"{self._promises[0].name} {title}", text))
        entry = to_entry(invariant, self._translation)
        return evolve(self._scope, lemmas=tuple(one["text"] for one in entry["lemmas"]), entry=entry)

    def _undecided(self, formula: Term, action: Action | None) -> Attempt:
        goals = self._system.goals
        if formula not in goals:
            what = f"the lemma `{self._wording.lemma(formula)}`"
        else:
            what = f"the hint '{self._promises[k].name}'" if (k := goals.index(formula)) else "the promise"
        reason = f"Lemmas were found for small sizes, but z3 could not show for all sizes that {what} holds <step>."
        states = step_in(self._induction.satisfied, action, self._translation)
        return self._stopped("undecided", reason, action, states)

    def _stopped(self, obstacle: str, reason: str, action: Action | None, states: list[Structure]) -> Attempt:
        before, after = (self._wording.rows(states[k]) if states else {} for k in (0, -1))
        known = [x for x in self._scope.ranges if states and x.term.name in self._system.symbols]
        sizes = tuple((x.name, states[0].value(x.term, {})) for x in known)
        step = [(name, str(k), str(k)) for name, k in sizes]
        step += [(name, before.get(name, "-"), after.get(name, "-")) for name in before | after]
        reason = reason.replace("<step>", f"after {action.name}" if action else "at the start")
        found = evolve(self._scope, obstacle=obstacle, reason=reason, action=action.name if action else "")
        return evolve(found, step=tuple(step), parameters=() if obstacle == "no lemmas" else sizes)


def audit(translation: Translation, promises: Promises) -> None:
    """Compare a translation with the reference semantics at two sizes. Raises ``Mismatch`` if they differ."""
    coverage, ranges = translation.coverage, translation.ranges.values()
    budgets: Any = {kind: {"cuts": 1, "partitions": 0}.get(kind, 2) for kind in COVERED if coverage.has(kind)}
    timeouts = Timeouts.NEVER if coverage.timeouts is Timeouts.NEVER else Timeouts.EARLY
    if not (sizes := [one for k in (0, 1) for one in resized(translation.protocol, promises, ranges, {}, k)]):
        raise Mismatch("no small instance could be built")
    for protocol, own in sizes[: 1 + bool(ranges)]:
        system = System(protocol, Faults(**budgets | {"premature": 0}), timeouts=timeouts)
        Audit(translation, own, system).run()
