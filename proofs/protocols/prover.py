"""One attempt to prove one promise: translate, search for lemmas, check them for any size, and audit."""

import linecache
from collections.abc import Callable, Collection, Sequence
from typing import Any

from attrs import evolve, frozen

from everyway.explorer.control.memory import MemoryBudget, format_size, limiting_setting
from everyway.invariants import Property
from everyway.language import Protocol

from .attempt import Attempt, Obstacle, Subject
from .audit.campaign import Campaign, Uncompared, UnforeseenError
from .audit.encoding import Mismatch
from .saved import from_entry, to_entry
from .search.atoms import fixed_lengths
from .search.lemmas import Invariant, LemmaSearch, Stage, Stuck
from .search.witness import step_in
from .sizes import is_listed
from .structure import Structure
from .trusted.cells import Action
from .trusted.faults import Coverage
from .trusted.induction import Gap, Induction
from .trusted.interpreter.statements import UNFORESEEN
from .trusted.paths import NO_LINE, Refusal, Unchecked, format_line
from .trusted.smt import Solver
from .trusted.terms import FALSE, TRUE, Term, size, subterms
from .trusted.translation.translation import Translation
from .wording import Wording

Promises = Sequence[Property]

STAGES = (
    Stage(nodes=3, walks=256, turns=700, work=400_000),
    Stage(nodes=3, walks=1536, turns=2400, work=2_000_000),
    Stage(nodes=4, walks=1024, turns=1200, work=500_000),
)
"""The searches. One with more nodes follows only if the lemmas of a smaller one were false for other sizes."""
TIMEOUT_FACTOR = 6
"""A query about a protocol may take this many times the user's timeout, so that its limit on work comes first."""
_MAX_ACTIONS_AT_FIRST = 30
"""The short runs of the first stage do not get far in a larger system."""


@frozen
class Settings:
    """What is the same for all promises of a protocol."""

    fixed: Collection[str] = ()
    """The integer parameters that keep their values."""
    effort: float = 1.0
    """A factor on the limits on the search's work."""
    timeout: float = 60.0
    """Seconds for a query of the final check, which its work normally ends first."""
    on_progress: Callable[[str], None] = lambda _: None
    on_query: Callable[[tuple[str, str]], None] = lambda _: None
    """Gets the title and the SMT-LIB text of each query of a successful proof."""
    work: int = 450_000
    """The limit on the work of reading the model."""
    max_memory: int | None = None
    """The bytes that the process may use during a search; by default a share of what is available."""


def read(
    protocol: Protocol,
    promises: Promises,
    coverage: Coverage,
    settings: Settings,
    solver: Solver | None = None,
) -> Translation:
    """Translate a protocol. Raises ``Refusal`` if it cannot be read, or if nothing is left of the first promise."""
    names = [promise.name if is_listed(promise, protocol) else promise for promise in promises]
    try:
        solver = solver or Solver(settings.timeout)
        found = Translation(names, protocol, coverage, settings.fixed, solver, settings.work)
    except (*UNFORESEEN, RecursionError) as error:
        raise Refusal(f"this model, which gave a {type(error).__name__} in the translation", "") from error
    if found.system.goals[0] is FALSE and found.state.doubts:
        raise Refusal(f"the promise, which depends on {next(iter(found.state.doubts))}", "")
    return found


def attempt(
    protocol: Protocol, promises: Promises, faults: Coverage, settings: Settings, saved: Any
) -> Attempt:
    """Try to prove a promise together with its hints. ``saved`` is an entry of a file of lemmas, or None."""
    settings.on_progress("reading the model")
    solver = Solver(settings.timeout)
    try:
        result = _Prover(read(protocol, promises, faults, settings, solver), promises, settings).run(saved)
    except Refusal as refusal:
        what, source = refusal.args
        result = Attempt("unreadable", f"The prover cannot read {what}.", source)
    if result.obstacle and solver.has_timed_out:
        reason = f"z3 reached the timeout in a query, which may explain this: {result.reason}"
        return evolve(result, reason=reason, has_timed_out=True)
    return result


class _Prover:
    def __init__(self, translation: Translation, promises: Promises, settings: Settings) -> None:
        self._translation, self._promises, self._settings = translation, promises, settings
        self._system = translation.system
        self._wording = Wording(translation)
        self._queries: list[tuple[str, str]] = []
        self._gap_of_hints: Attempt | None = None
        """Why the promise and its hints are not inductive by themselves."""
        self._induction = Induction(self._system, translation.solver, self._on_query, settings.effort)
        restriction = translation.declarations.restriction
        self._scope = Attempt(
            obstacle="",
            reason="",
            ranges=tuple(translation.declarations.ranges.values()),
            restriction="" if restriction is TRUE else self._wording.formula(restriction),
            rejects_parameters=translation.declarations.may_reject,
            unmodelled=tuple(translation.state.doubts),
            hints_read_history=translation.messages.hints_read_history,
            unlisted=tuple(translation.promises.unlisted),
        )

    def _on_query(self, title: str, text: str) -> None:
        self._queries.append((title, text))
        self._settings.on_progress(f"checking the lemmas for any size: {len(self._queries)} queries")

    def _failure(self, invariant: Invariant) -> Gap | None:
        has_hints = len(self._promises) > 1
        return self._induction.failure(invariant, self._system.goals[0] if has_hints else None)

    def run(self, saved: Any) -> Attempt:
        """Check the saved lemmas, and then those from ever more expensive searches."""
        old = from_entry(saved, self._translation)
        if old is not None and self._failure(old) is None:
            return evolve(self._audited(old), is_repeated=True)
        is_constant = not self._system.actions  # nothing that the goals read ever changes
        if is_constant or len(self._promises) > 1:  # hints may leave nothing to search for
            # First try each goal without assuming the goals that contain `count`, which make a query hard.
            plain = [
                goal for goal in self._system.goals if all(term.op != "count" for term in subterms(goal))
            ]
            goals: Invariant = dict.fromkeys(self._system.goals, plain)
            if (gap := self._failure(goals)) is None:
                return self._audited(goals)
            if is_constant:
                return self._undecided(*gap)
            self._gap_of_hints = self._undecided(*gap)
        suggested = list(old or ())
        if self._translation.hazards:  # these often show that an index is in range
            suggested += fixed_lengths(self._system)
        return self._search(suggested)

    def _search(self, suggested: list[Term]) -> Attempt:
        reason = "The search for lemmas reached its limit on work."
        result = evolve(self._gap_of_hints or evolve(self._scope, reason=reason), obstacle="no lemmas")
        is_large = len(self._system.actions) > _MAX_ACTIONS_AT_FIRST
        memory = MemoryBudget(self._settings.max_memory)
        for stage in STAGES[1:] if is_large and len(STAGES) > 1 else STAGES:
            was_undecided = result.obstacle == "undecided"
            if stage.nodes > STAGES[0].nodes and not was_undecided:
                break
            search = self._lemma_search(stage, was_undecided, memory)
            try:
                found = search.run(suggested)
            except MemoryError:
                reason = f"The search for lemmas reached the memory limit of {format_size(memory.limit)}."
                setting = limiting_setting(self._settings.max_memory)
                return evolve(self._scope, obstacle="memory", reason=reason, memory_setting=setting)
            if not isinstance(found, Stuck):
                invariant, gap = self._with_bounds(
                    {goal: [] for goal in self._system.goals} | found, search.granted()
                )
                if gap is None:
                    return self._audited(invariant)
                result = self._undecided(*gap)
            elif found.is_reached or (found.states and found.action is None):  # no lemma can help
                return self._stuck(found)
            elif found.states and not was_undecided:
                result = self._stuck(found)
        return result

    def _lemma_search(self, stage: Stage, was_undecided: bool, memory: MemoryBudget) -> LemmaSearch:
        effort, protocol = self._settings.effort, self._translation.protocol
        limited = evolve(
            stage,
            turns=max(int(stage.turns * min(effort, 2)), STAGES[0].turns),
            work=stage.work * effort,
            assumes_goals=not was_undecided,
        )

        def on_progress(words: str) -> None:
            if memory.left < 0:
                raise MemoryError
            self._settings.on_progress(f"search {STAGES.index(stage) + 1} of {len(STAGES)}: {words}")

        defaults = {values.term.name: getattr(protocol, values.name) for values in self._scope.ranges}
        return LemmaSearch(self._system, defaults, limited, on_progress)

    def _with_bounds(self, invariant: Invariant, bounds: list[Term]) -> tuple[Invariant, Gap | None]:
        """Check an invariant; if it fails, with as many of some lower bounds on numbers as possible."""
        whole = invariant
        while (gap := self._failure(whole)) is not None:
            has_bounds = whole is not invariant
            if has_bounds and gap[0] in invariant:
                break
            bounds = [bound for bound in bounds if bound is not gap[0]]
            whole = {
                formula: [*invariant.get(formula, invariant), *bounds] for formula in (*bounds, *invariant)
            }
        return {formula: whole[formula] for formula in invariant | whole}, gap

    def _audited(self, invariant: Invariant) -> Attempt:
        """Return the proof by an invariant that has passed the final check, if the translation passes the audit."""
        assert all(goal in invariant for goal in self._system.goals)
        settings = self._settings
        obstacles, open_lines = self._translation.reachable_unchecked(list(invariant))
        if obstacles:
            return self._may_raise(obstacles[0])
        campaign = Campaign(self._translation, self._promises[0], invariant, settings.on_progress, open_lines)
        try:
            lines = campaign.run(settings.effort)
        except Mismatch as mismatch:
            reason = f"The translation differs from the real code: {mismatch}. Please report this fault of everyway."
            return evolve(self._scope, obstacle="audit", reason=reason)
        except UnforeseenError as error:
            reason = f"The lemmas allow a state in which the model fails: {error}"
            return evolve(self._scope, obstacle="raises", reason=reason, subject=Subject.EXCEPTION)
        except Uncompared as gap:
            reason = (
                f"The translation is proved, but it could not be compared with the real code, because no test "
                f"state got past {format_line(gap.line)}."
            )
            if gap.error is not None:
                reason += f" In one, {gap.error}"
            source = linecache.getline(*gap.line).strip()
            return evolve(self._scope, obstacle="uncompared", reason=reason, source=source)
        for title, text in self._queries:
            settings.on_query((f"{self._promises[0].name} {title}", text))
        lemmas = [self._wording.lemma(formula) for formula in invariant if formula not in self._system.goals]
        entry = to_entry(invariant, self._translation)
        return evolve(
            self._scope, lemmas=tuple(lemmas), entry=entry, compared_lines=lines, unchecked=tuple(open_lines)
        )

    def _may_raise(self, operation: Unchecked) -> Attempt:
        reason = (
            f"The promise holds unless an exception is raised, but the prover cannot show that none is: it does not "
            f"model an operation in {format_line(operation.line)}."
        )
        if operation.reasons:
            reason += f" An operand may have any value, because of {operation.reasons[0]}."
        source = linecache.getline(*operation.line).strip()
        return evolve(
            self._scope, obstacle="unchecked", reason=reason, source=source, subject=Subject.EXCEPTION
        )

    def _describe(self, formula: Term | None) -> tuple[Subject, str]:
        """Return what a formula stands for, and the statement that it holds."""
        promised = self._system.goals[: len(self._promises)]
        if formula is None or formula is promised[0]:
            return Subject.PROMISE, "the promise holds"
        if formula in promised:
            return Subject.HINT, f"the hint '{self._promises[promised.index(formula)].name}' holds"
        if (hazard := self._translation.hazards.get(formula)) is not None:
            place = "" if hazard.line == NO_LINE else f" ({format_line(hazard.line)})"
            return Subject.EXCEPTION, f"{hazard.step} cannot raise {hazard.exception}{place}"
        return Subject.LEMMA, f"the prover's own lemma `{self._wording.lemma(formula)}` holds"

    def _stuck(self, found: Stuck) -> Attempt:
        subject, statement = self._describe(found.goal)
        obstacle: Obstacle
        if found.is_reached:
            obstacle = "reachable"
            reason = (
                f"The prover cannot show that {statement}, because its approximation of the model has a "
                f"counterexample. No small check found a real one."
            )
        elif found.action is None:
            obstacle = "undecided"
            reason = f"The prover could not show that {statement} at the start."
        else:
            obstacle = "no lemmas"
            reason = f"No lemma was found that shows that {statement} {_when(found.action)}."
        return self._with_step(
            evolve(self._scope, obstacle=obstacle, reason=reason, subject=subject), found.action, found.states
        )

    def _undecided(self, formula: Term, action: Action | None) -> Attempt:
        subject, statement = self._describe(formula)
        reason = f"z3 could not show for all sizes that {statement} {_when(action)}."
        states = step_in(self._induction.satisfied, action, self._translation)
        return self._with_step(
            evolve(self._scope, obstacle="undecided", reason=reason, subject=subject), action, states
        )

    def _with_step(self, result: Attempt, action: Action | None, states: list[Structure]) -> Attempt:
        """Add the step that was not excluded: its first state, and its second if it has an action."""
        result = evolve(result, action=action.name if action else "")
        if not states:
            return result
        before, after = self._wording.rows(states[0]), self._wording.rows(states[-1])
        known = [values for values in result.ranges if values.term.name in self._system.symbols]
        sizes = tuple((values.name, states[0].value(values.term, {})) for values in known)
        step = [(name, str(value), str(value)) for name, value in sizes]
        step += [(name, before.get(name, "-"), after.get(name, "-")) for name in before | after]
        return evolve(
            result,
            step=tuple(step),
            is_initial=action is None and result.obstacle != "reachable",
            omits_nodes=any(_omits_nodes(states[0], sort) for sort in self._translation.nodes.families),
            parameters=() if result.obstacle == "no lemmas" else sizes,
        )


def _omits_nodes(state: Structure, sort: str) -> bool:
    count = size(sort)
    return count.name in state.tables and state.value(count, {}) > len(state.domains[sort])


def _when(action: Action | None) -> str:
    return f"after {action.name}" if action else "at the start"
