"""A search on the table engine that removes dead messages from its states."""

import itertools
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, NoReturn

import numpy as np
from attrs import evolve

from everyway.explorer.control.statistics import Statistics
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.control.time_limit import UNDECIDED, SearchAborted
from everyway.explorer.engine import Recalled
from everyway.explorer.engines.tables.kernel import Mask, Numbers
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.engines.tables.symmetry.symmetry import NotSymmetricError
from everyway.explorer.engines.tables.verdicts import (
    NoRoomError,
    decide_temporal,
    find_lassos,
    violated_so_far,
)
from everyway.explorer.shrinking.violations import explain_violation
from everyway.explorer.verdict import Outcome, Path, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.action import Kind
from everyway.language.faults import FAULT_KINDS, FAULTS, Faults
from everyway.language.network import Network
from everyway.language.system import System
from everyway.language.world import Timer, World
from everyway.support.errors import EverywayError

from .applicability import reducible_networks
from .fairness import may_starve_timeouts, reduced_fairness
from .guesses import DeadMessages
from .renamings import Renamings
from .runs import RealRun, violation_along
from .shortest import ShortestRuns
from .validation import Validator
from .worker import ReducingWorker

FIRST_VALIDATION_STATES, VALIDATION_FACTOR = 500, 6
"""Guesses are also validated during the search, at this many states and at each such multiple, to fail early."""
MAX_EARLY_LASSO_STATES = 50_000
"""Larger reduced graphs are searched for lassos only at the end, unless a lasso could end the search."""
MAX_SHORTER_LASSO_STATES = 100_000
"""The full graph is given up at this size, if a counterexample from the reduced one has been replayed."""


class _RepeatError(Exception):
    """The search must be repeated."""


class _Unvalidated:
    """Wraps the order of a search that may lack steps, so that no state counts as expanded, and so none as trapped."""

    def __init__(self, order: Any) -> None:
        self._order = order

    def __getattr__(self, name: str) -> Any:
        return getattr(self._order, name)

    def is_expanded(self) -> Mask:
        return np.zeros(len(self._order.is_expanded()), np.bool_)


class DeadMessageSearch(TableSearch):
    """A ``TableSearch`` with the same verdicts and fewer states. Its paths are runs of the full system.

    The reduced graph can only prove a liveness promise (``fairness.py``). If it has a lasso, the promise is *suspect*,
    and the search is repeated with fewer reductions. Once each suspect has a real counterexample, the search returns
    to the reductions for the other promises. It does not support checkpoints.

    Args:
        system: the protocol under its faults.
        properties: the properties to decide.
        faults: the fault budgets that the search starts with, if they are lower than those of the system.
        options: as for ``TableSearch``.
    """

    worker: ReducingWorker

    def __init__(
        self,
        system: System,
        properties: Sequence[Property] = (),
        *,
        faults: Faults | None = None,
        **options: Any,
    ) -> None:
        self.lassos = {}
        super().__init__(system, properties, **options)
        faults = system.faults if faults is None else faults
        networks, self._obstacle = reducible_networks(system, faults)
        self._dead = DeadMessages(self.tables, networks, faults)
        self.worker = ReducingWorker(self.worker, self._dead)
        self._validator = Validator(self, self._dead)
        self._next_validation = FIRST_VALIDATION_STATES
        self._is_valid = False
        self._suspended_networks: set[Network] = set()
        self._suspects: list[Property] = []
        self._replayed_violations: dict[Property, Verdict] = {}
        """Real counterexamples to suspects, from the reduced graph. The full graph may have shorter ones."""
        self._why_unproved = UNDECIDED
        """Empty once the final reduced graph is known to have no lasso."""
        self._lengthened_paths: list[Path] = []
        """The runs that have more steps than their reduced paths. Any other is shortest if its reduced path is."""
        self.discarded = Statistics()
        """The sums of the states, transitions and depths of the searches other than the final one."""

    def _search(self) -> None:
        while True:
            try:
                super()._search()
                if self.time_limit.reason or self.stopped_by in (StopReason.MAX_MEMORY, StopReason.MAX_DISK):
                    return
                if self._validate():
                    self._why_unproved = self._rule_out_lassos()
                    self._give_up_suspects()
                    self._is_valid = True
                    return
            except _RepeatError:
                pass
            except EverywayError:  # the cause may be a state that lacks a message
                if self._validate(evaluates_promises=False):
                    raise
            self._start_over()

    def _start_over(self) -> None:
        self._count_as_discarded(self)
        self.stopped_by = ""
        self._dead.start_over()
        self.worker = ReducingWorker(self.worker, self._dead)
        self._reset()

    def _reset(self) -> None:
        """Discard the states, but no verdict on a suspect: the repetitions end because each is settled only once."""
        settled = self.lassos
        super()._reset()
        self.lassos = settled

    def _count_as_discarded(self, search: TableSearch) -> None:
        self.discarded.states += search.store.count
        self.discarded.transitions += search.tally.transitions
        self.discarded.depth += search.order.depth

    def _expand_batch(self, numbers: Numbers) -> None:
        super()._expand_batch(numbers)
        if self.store.count >= self._next_validation and not self.stopped_by:
            self._next_validation = self.store.count * VALIDATION_FACTOR
            if not self._validate():
                raise _RepeatError
            if self._stop_when_decided or self.store.count < MAX_EARLY_LASSO_STATES:
                self._rule_out_lassos()
            self._confirm_suspects()

    def _expand_narrow_levels(self) -> bool:
        # The scout would predict states with their dead messages, and its batches would postpone the validation.
        return not self._is_graph_reduced and super()._expand_narrow_levels()

    def _validate(self, *, evaluates_promises: bool = True) -> bool:
        """Return whether the guesses so far are right."""
        if not self._dead.networks:
            return True
        return self._validator.validate(self.worker.expander, evaluates_promises=evaluates_promises)

    # Liveness.

    @property
    def _is_graph_reduced(self) -> bool:
        return bool(self._dead.removed_at) or self.symmetry is not None

    def _rule_out_lassos(self) -> str:
        """Raise ``_RepeatError`` if the reduced graph has a lasso. Return why that is unknown; empty if it has none."""
        promises = [
            prop for prop in self.properties if prop.kind is PropertyKind.TEMPORAL and prop not in self.lassos
        ]
        if not promises or not self._is_graph_reduced:
            return ""
        fairness = self.system.fairness
        may_starve = may_starve_timeouts(
            fairness,
            has_livelocks=len(self.worker.expander.livelocks) > 0,
            has_due_timeouts=any(self._due_sets),
        )
        class_of = reduced_fairness(
            fairness,
            Renamings(self.tables, self.symmetry),
            are_timeouts_fair=not (may_starve and self._dead.removed_at),
        )
        try:
            found = find_lassos(self, promises, class_of)
        except NoRoomError as error:
            return str(error)
        if not found:
            return ""
        self._suspects = list(found)
        for prop, lasso in found.items():
            if not lasso.loop and (verdict := violation_along(self, prop, lasso.stem)) is not None:
                self._replayed_violations[prop] = verdict
        # A loop may be fair only because symmetry weakens fairness, so that it is enough to give up symmetry.
        if self.symmetry is None or not all(lasso.loop for lasso in found.values()):
            self._suspended_networks, self._dead.networks = self._dead.networks, set()
        self.worker.uses_symmetry = False
        self._next_validation = FIRST_VALIDATION_STATES
        raise _RepeatError

    def _confirm_suspects(self) -> None:
        """Look for real lassos in the full graph. Raise ``_RepeatError`` if the reductions can then be used again."""
        if not self._suspects or self._is_graph_reduced:
            return
        for prop in self._suspects:
            verdict = violated_so_far(self, prop)
            if verdict is None and self.store.count >= MAX_SHORTER_LASSO_STATES:
                verdict = self._replayed_violations.get(prop)
            if verdict is None:
                return
            self.lassos[prop] = verdict
        self._update_statistics()
        if not (self._stop_when_decided and self._is_decided()):
            self._resume_reductions()

    def _give_up_suspects(self) -> None:
        """Raise ``_RepeatError`` if the suspects need too many states, so that the other promises are still decided."""
        has_others = len({*self._suspects, *self.lassos}) < len(self.properties)
        if (
            self._suspects
            and has_others
            and self.stopped_by == StopReason.MAX_STATES
            and not self._stop_when_decided
        ):
            for prop in self._suspects:
                self.lassos[prop] = decide_temporal(self, prop)
            self._resume_reductions()

    def _resume_reductions(self) -> NoReturn:
        self._suspects = []
        self._dead.networks |= self._suspended_networks
        self._suspended_networks = set()
        self.worker.uses_symmetry = True
        self._next_validation = FIRST_VALIDATION_STATES
        raise _RepeatError

    def _search_for_lassos(self) -> None:
        if not self._is_graph_reduced:
            super()._search_for_lassos()

    def known_liveness(self, prop: Property) -> Verdict | None:
        """Return the verdict on a temporal property, unless the graph is the full one and has yet to decide it."""
        if prop in self.lassos or not self._is_graph_reduced:
            return super().known_liveness(prop)
        why = self.limit_description or self._why_unproved
        return self.undecided(prop, why) if why else Verdict(prop, Outcome.HOLDS)

    # Results.

    def _finish(self) -> None:
        if not self._is_valid:
            self._is_valid = bool(self.time_limit.try_call(self._validate_without_correction))
        if not self._is_valid:
            self._keep_certain_results()
        super()._finish()
        self._count_removed_messages()
        statistics = self.statistics
        suspicion = f"'{self._suspects[0].name}' could not be proved that way" if self._suspects else ""
        statistics.is_reduced = bool(self._dead.networks)
        if not statistics.is_reduced:
            statistics.reduction_obstacle = self._obstacle or self._validator.obstacle or suspicion
        if self.symmetry is not self.tables.symmetry:
            statistics.asymmetry = suspicion

    def _validate_without_correction(self) -> bool:
        """Validate the guesses of a search that cannot be repeated. Paths need the guesses as they were."""
        with self._dead.restoring_guesses(), suppress(MemoryError):
            return self._validate()
        return False

    def _keep_certain_results(self) -> None:
        """Discard the results that depend on guesses which are wrong, or which there was no time to validate."""
        self.order = _Unvalidated(self.order)  # type: ignore[assignment]
        for position, (number, is_step) in list(self.tally.found.items()):
            prop, is_real = self.properties[position], False
            # Either error means that the path is no run of the full system, which a wrong guess explains.
            with suppress(EverywayError, NotSymmetricError):
                is_false = (
                    explain_violation(prop, self.path_to(number, prop if is_step else None)) is not None
                )
                is_real = is_false is not (prop.kind is PropertyKind.POSSIBLE)
            if not is_real or prop.kind is PropertyKind.NO_DEADLOCK:
                del self.tally.found[position]

    def _count_removed_messages(self) -> None:
        """Count the steps that consume dead messages in the full system, so that no notice says they cannot happen."""
        for envelope, values in self._dead.removed_at.items():
            for action, _ in self._dead.omitted_steps(envelope, values):
                if action.kind is not Kind.DROP:
                    self.statistics.count(action)

    def recall(self, worlds: Sequence[Any], atoms: Sequence[Property]) -> Recalled:
        """Like ``TableSearch.recall``. A world may be covered by a state that allows more steps.

        Unlike the search, its run may have spent faults on dead messages, or cleared the due timeouts because of them.
        """
        is_stored, truths = super().recall(worlds, atoms)
        others = [
            (at, evolve(other, due_timeouts=due))
            for at, world in enumerate(worlds)
            if not is_stored[at]
            for other in self._with_more_message_faults(world)
            for due in ([world.due_timeouts] if world.due_timeouts else self._due_sets)
        ]
        numbers = self.numbers_of([other for _, other in others]) if others else []
        found = {at for (at, _), number in zip(others, numbers, strict=True) if number >= 0}
        return [is_known or at in found for at, is_known in enumerate(is_stored)], truths

    @property
    def _due_sets(self) -> Sequence[frozenset[Timer]]:
        """The values of ``World.due_timeouts`` so far."""
        return [frozenset()] if self.tables.due is None else self.model.parts[self.tables.due].values

    def _with_more_message_faults(self, world: World) -> Iterator[World]:
        """Yield a world with every remaining budget of message faults that a run to it has passed through."""
        ranges = [
            range(left, first + 1) if FAULTS[kind].target == "message" and left < first else [left]
            for kind, left, first in zip(FAULT_KINDS, world.left, self.starts[0].left, strict=True)
        ]
        return (evolve(world, left=left) for left in itertools.product(*ranges))

    # Runs.

    def path_to(self, number: int, prop: Property | None = None) -> Path:
        """Return a run of the full system to a state. With ``prop``, append a step that violates it."""
        if not self._dead.removed_at:
            return super().path_to(number, prop)
        is_deadlock = prop is None and any(
            self.properties[position].kind is PropertyKind.NO_DEADLOCK and found == number
            for position, (found, _) in self.tally.found.items()
        )
        numbers = []
        while number >= len(self.starts):
            numbers.append(number)
            number = self.store.read("parents", np.array([number])).item()
        run = RealRun(self, self.starts[number])
        for target in reversed(numbers):
            run.step_to(self.world(target))
        while is_deadlock and run.consume_dead_message():
            pass
        reduced_steps = len(numbers)
        if prop is not None:
            run.step_to_violation(prop)
            reduced_steps += 1
        path = tuple(run.visits)
        if len(path) - 1 > reduced_steps:
            self._lengthened_paths.append(path)
        return path

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return the verdict on each property."""
        if self._verdicts is None:
            verdicts = super().verdicts()
            with self.time_limit.extended():
                self._verdicts = self._with_shortest_runs(verdicts)
        return self._verdicts

    def _with_shortest_runs(self, verdicts: Sequence[Verdict]) -> tuple[Verdict, ...]:
        """Replace each run that is shortest only without its dead messages, or else say that it may not be shortest."""
        if not self._is_valid:
            return tuple(evolve(verdict, is_shortest=False) for verdict in verdicts)
        doubtful = [
            verdict for verdict in verdicts if verdict.is_shortest and verdict.path in self._lengthened_paths
        ]
        revised = {verdict.property: evolve(verdict, is_shortest=False) for verdict in doubtful}
        if doubtful and not self.time_limit.reason:
            with suppress(SearchAborted, MemoryError):
                search = ShortestRuns(self, doubtful)
                for verdict in search.shortened(self.max_trap_states):
                    revised[verdict.property] = verdict
                self._count_as_discarded(search)
        return tuple(revised.get(verdict.property, verdict) for verdict in verdicts)
