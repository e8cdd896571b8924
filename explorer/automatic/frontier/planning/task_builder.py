"""Turns a request into a task, with the reductions, probes and tests that are worth their cost in it."""

from collections.abc import Hashable

from everyway.explorer.automatic.frontier.checks.result import CheckResult
from everyway.explorer.automatic.frontier.checks.tasks import PollSource, Task
from everyway.explorer.automatic.frontier.knowledge.implications import has_many_states
from everyway.explorer.automatic.frontier.space.configurations import Configuration, is_below
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.growth.probe import HINT_RECORDS, KnownParts
from everyway.explorer.portfolio.methods import Method
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import EverywayError
from everyway.language.arguments import with_parameters

from .requests import MAX_DEPTH, SAMPLE_WIDTH, Request
from .state import PlanState


class TaskBuilder:
    """Builds the tasks of one search. ``max_memory`` is the limit of each process, in bytes."""

    def __init__(self, state: PlanState, max_memory: int | None) -> None:
        self._state, self._evidence, self._space = state, state.evidence, state.space
        self._max_memory = max_memory
        self.removes_dead_messages = self._uses_symmetry = True
        """Each is switched off when a check has found that it does not apply."""
        self._pure: set[Hashable] = set()
        """The ``_purity_key`` of each check that has tested the predicates."""

    def record(self, request: Request, result: CheckResult) -> None:
        """Note what later tasks need not try or test again."""
        self.removes_dead_messages &= not result.lacks_dead_messages
        self._uses_symmetry &= not result.lacks_symmetry
        is_whole = result.stopped_by in ("", StopReason.DECIDED) and not request.omits_progress
        if result.effort.purity_cases and is_whole:
            self._pure.add(self._purity_key(request.config))

    def build(self, request: Request, names: set[str], seconds: float) -> Task | None:
        """Return the task that checks some promises; None if the model rejects its configuration."""
        config = request.config
        parameters, faults = self._space.subject(config)
        if self._evidence.undeclared is not None and faults is not None and faults.crashes:
            return None
        try:
            model = with_parameters(self._evidence.model, parameters)
        except EverywayError, ValueError, AssertionError:  # from a bound or a validator
            return None
        max_states = request.width * MAX_DEPTH if request.is_sample else None
        if (base := self._evidence.template.base) is not None and base.limits.max_states is not None:
            max_states = min(base.limits.max_states, max_states or base.limits.max_states)
        known_moves = self._state.budget.known_moves(self._space.parameters_of(config))
        is_wide = request.width > SAMPLE_WIDTH
        bounding = self._evidence.bounding
        # Each new value of such a counter would be compared with each message, to see whether that is dead.
        has_free_counter = bounding.has_counter and bounding.is_endless(config) and not request.bound
        is_short_sample = request.is_sample and not (request.is_deep or request.bound)
        return Task(
            self._evidence.template_at(config),
            model,
            faults,
            frozenset(self._evidence.properties.keys() - names) | self._evidence.template.excluded,
            request.width,
            Limits(None, max_states, seconds, self._max_memory),
            method=request.method,
            attempt=request.attempt,
            polls=PollSource(self._evidence.check.system),
            is_default_model=not parameters,
            max_work=self._state.sample_limits.limit_of(request) if request.is_sample else request.work,
            known_moves=known_moves,
            bound=request.bound,
            is_first=not self._state.history.started,
            known_parts=self._known_parts(request),
            finds_growth=not (is_short_sample and bounding.is_endless(config)),
            searches_waits=not (self._state.is_quick and self._has_too_many_waits(request, names)),
            counts_evaluations=is_wide or not known_moves,
            samples_predicates=self._needs_purity_test(request),
            # In a small check, these cost more than they save.
            reduces=is_wide and self.removes_dead_messages and not has_free_counter,
            symmetry=self._uses_symmetry
            and not request.is_sample
            and has_many_states(self._evidence, config),
        )

    def _has_too_many_waits(self, request: Request, names: set[str]) -> bool:
        """Return whether the waits of all temporal promises were too many to follow in an earlier check."""
        temporal = [name for name in names if self._evidence.properties[name].kind is PropertyKind.TEMPORAL]
        return bool(temporal) and all(self._was_too_many(name, request) for name in temporal)

    def _was_too_many(self, name: str, request: Request) -> bool:
        bounding = self._evidence.bounding
        for config, note in self._evidence.boundary_notes.get(name, {}).items():
            if not note.is_partial:
                continue
            level = bounding.level(name, config)
            is_repeat = config == request.config and level < request.rises
            # A search that has reached a wider bound has not run out of work, and may find a stall under more faults.
            adds_faults = (
                config != request.config and is_below(config, request.config) and not note.followed_to
            )
            is_last_resort = request.rises < bounding.rises
            if is_repeat or adds_faults or is_last_resort:
                return True
        return False

    def _known_parts(self, request: Request) -> KnownParts | None:
        """Return ``Task.known_parts``. A search does not look for growth that is known, unless it has a bound."""
        bounding, config = self._evidence.bounding, request.config
        is_known = bounding.is_endless(config) and not request.bound
        is_explicit = request.method is Method.EXPLICIT and request.attempt is None
        if is_known or not (is_explicit and bounding.may_probe(config)):
            return None
        duplicates = self._space.level("duplicates", config)
        added_duplicates = duplicates - self._space.level("duplicates", self._space.default)
        if added_duplicates > HINT_RECORDS and not bounding.parts:
            return None  # the copies would look like growth, and the searches with fewer have found none
        return bounding.known_parts(request.bound)

    def _needs_purity_test(self, request: Request) -> bool:
        """Return whether a check tests the predicates. In the cases left out, that takes longer than the check."""
        config = request.config
        if request.method is Method.REDUCED and not self._space.has_default_parameters(config):
            return False
        return not (self._space.is_lowered(config) or self._purity_key(config) in self._pure)

    def _purity_key(self, config: Configuration) -> Hashable:
        """Return a key for the checks that share a purity test. Many conditions are evaluated only after a crash."""
        parameters = self._space.parameters_of(self._space.with_default_copies(config))
        return parameters, self._space.level("crashes", config) > 0
