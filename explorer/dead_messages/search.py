"""A search on the table engine that removes dead messages from its states."""

from __future__ import annotations

import itertools
from collections.abc import Container, Iterator, Sequence
from contextlib import suppress
from typing import Any

import numpy as np
from attrs import evolve

from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engine import Recalled
from everyway.explorer.shrinking.violations import explain_violation
from everyway.explorer.statistics import Statistics
from everyway.explorer.tables.kernel import Mask, Numbers, Rows
from everyway.explorer.tables.search import TableSearch
from everyway.explorer.tables.states import Successors
from everyway.explorer.tables.worker import Tally, Worker
from everyway.explorer.verdict import Path, Visit
from everyway.invariants.fair_runs import premises_of
from everyway.invariants.property import Property, PropertyKind
from everyway.language.action import Action, Kind
from everyway.language.faults import FAULT_KINDS, FAULTS, Faults
from everyway.language.network import Mailbox, Network
from everyway.language.system import System
from everyway.language.world import World
from everyway.support.errors import EverywayError

from .applicability import reducible_networks
from .guesses import DeadMessages
from .validation import Validator

FIRST_VALIDATION_STATES, VALIDATION_FACTOR = 500, 6
"""Guesses are also validated during the search, at this many states and at each such multiple, to fail early."""


class _WrongGuessError(Exception):
    """The search must be repeated."""


class _ReducingWorker(Worker):
    """A worker whose canonical rows have no dead messages."""

    dead: DeadMessages

    def canonical(self, rows: Rows) -> Rows:
        return self.dead.reduce(rows)

    def expand(
        self, numbers: Numbers, rows: Rows, found_by: Numbers | None, decided: Container[int]
    ) -> tuple[Tally, Successors]:
        # Sleep sets assume that a state is the result of the step that led to it.
        return super().expand(numbers, rows, None, decided)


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

    It uses neither symmetry reduction nor checkpoints.

    Args:
        system: the protocol under its faults.
        properties: the properties to decide.
        faults: the fault budgets that the search starts with, if they are lower than those of the system.
        options: as for ``TableSearch``.
    """

    def __init__(
        self,
        system: System,
        properties: Sequence[Property] = (),
        *,
        faults: Faults | None = None,
        **options: Any,
    ) -> None:
        super().__init__(system, properties, **options)
        faults = system.faults if faults is None else faults
        networks, self._obstacle = reducible_networks(system, self.properties, faults)
        self._dead = DeadMessages(self.tables, networks, faults)
        worker = _ReducingWorker(system, self.properties, self.time_limit, known=self.worker)
        worker.dead, self.worker = self._dead, worker
        finds_deadlocks = any(prop.kind is PropertyKind.NO_DEADLOCK for prop in self.properties)
        self._validator = Validator(self._dead, finds_deadlocks=finds_deadlocks)
        self._next_validation = FIRST_VALIDATION_STATES
        self._is_valid = False
        self._has_lengthened_path = False
        self.discarded = Statistics()
        """The sums of the states, transitions and depths of the searches that had to be repeated."""

    def _search(self) -> None:
        while True:
            try:
                super()._search()
                if self.time_limit.reason or self.stopped_by in (StopReason.MAX_MEMORY, StopReason.MAX_DISK):
                    return
                if self._validate():
                    self._is_valid = True
                    return
            except _WrongGuessError:
                pass
            except EverywayError:  # a property may have failed on a state that lacks a message
                if self._validate(evaluates_goals=False):
                    raise
            self.discarded.states += self.store.count
            self.discarded.transitions += self.tally.transitions
            self.discarded.depth += self.order.depth
            self.stopped_by = ""
            self._dead.start_over()
            self._reset()

    def _expand_batch(self, numbers: Numbers) -> None:
        super()._expand_batch(numbers)
        if self.store.count >= self._next_validation and not self.stopped_by:
            self._next_validation = self.store.count * VALIDATION_FACTOR
            if not self._validate():
                raise _WrongGuessError

    def _validate(self, *, evaluates_goals: bool = True) -> bool:
        """Return whether the guesses so far are right."""
        if not self._dead.networks:
            return True
        asked = list(self.properties)
        for prop in self.properties:
            if prop.kind is PropertyKind.RECOVERABLE:
                asked += premises_of(prop)
                for one in (prop, *premises_of(prop)) if evaluates_goals else ():
                    self.marked(one)  # otherwise they would first read something after the search
        tables = self.worker.property_tables
        reads = [
            read for prop in (*asked, tables.boundary) if prop is not None for read in tables.reads_of(prop)
        ]
        moves = [self.model.move_list[move] for move in np.flatnonzero(self.tally.moves).tolist()]
        return self._validator.validate(moves, reads)

    def _finish(self) -> None:
        if not self._is_valid:
            self._is_valid = bool(self.time_limit.try_call(self._validate_without_correction))
        if not self._is_valid:
            self._keep_certain_results()
        super()._finish()
        self._count_removed_messages()
        reason = self._obstacle or "a property reads the messages in flight"
        self.statistics.is_reduced = bool(self._dead.networks)
        self.statistics.reduction_obstacle = "" if self._dead.networks else reason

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
            with suppress(EverywayError):
                is_false = (
                    explain_violation(prop, self.path_to(number, prop if is_step else None)) is not None
                )
                is_real = is_false is not (prop.kind is PropertyKind.POSSIBLE)
            if not is_real or prop.kind is PropertyKind.NO_DEADLOCK:
                del self.tally.found[position]

    def _count_removed_messages(self) -> None:
        """Count the steps that consume dead messages in the full system, so that no notice says they cannot happen."""
        faults = self._dead.faults
        for envelope, values in self._dead.removed_at.items():
            if self.system.is_kept(envelope):
                continue
            if any(self._dead.node_value(envelope, value).is_up for value in values):
                self.statistics.count(Action(Kind.DELIVERY, node=envelope.to, envelope=envelope))
            for kind, fault in ((Kind.LOSS, "losses"), (Kind.DUPLICATION, "duplicates")):
                if getattr(faults, fault) and self.system.may_strike(fault, envelope):
                    self.statistics.count(Action(kind, envelope=envelope))

    def recall(self, worlds: Sequence[Any], atoms: Sequence[Property]) -> Recalled:
        """Like ``TableSearch.recall``. A world may have spent faults on dead messages, which the search did not."""
        is_stored, truths = super().recall(worlds, atoms)
        others = [
            (at, other)
            for at, world in enumerate(worlds)
            if not is_stored[at]
            for other in self._with_more_message_faults(world)
        ]
        numbers = self.numbers_of([other for _, other in others]) if others else []
        found = {at for (at, _), number in zip(others, numbers, strict=True) if number >= 0}
        return [is_known or at in found for at, is_known in enumerate(is_stored)], truths

    def _with_more_message_faults(self, world: World) -> Iterator[World]:
        """Yield a world with every remaining budget of message faults that a run to it has passed through."""
        ranges = [
            range(left, first + 1) if FAULTS[kind].target == "message" and left < first else [left]
            for kind, left, first in zip(FAULT_KINDS, world.left, self.starts[0].left, strict=True)
        ]
        return (evolve(world, left=left) for left in itertools.product(*ranges))

    # Paths.

    @property
    def has_exact_lengths(self) -> bool:
        """Whether the paths returned so far are as long as in the reduced graph, so that no real one is shorter.

        In a bag, dead messages must be consumed before a late timeout or a deadlock.
        """
        return self._is_valid and not self._has_lengthened_path

    @property
    def finds_shortest(self) -> bool:
        """Whether the paths returned so far are shortest."""
        return self.has_exact_lengths and super().finds_shortest

    def path_to(self, number: int, prop: Property | None = None) -> Path:
        """Return a run of the full system to a state. With ``prop``, append a step that violates it."""
        is_deadlock = any(
            self.properties[position].kind is PropertyKind.NO_DEADLOCK and found == number
            for position, (found, _) in self.tally.found.items()
        )
        numbers = []
        while number >= len(self.starts):
            numbers.append(number)
            number = self.store.read("parents", np.array([number])).item()
        path = [Visit(None, self.starts[number])]
        for target in reversed(numbers):
            self._extend(path, target)
        if is_deadlock:
            while self._consume_dead_message(path, numbers[0] if numbers else number):
                pass
        if prop is not None:
            path.append(self._breaking(prop, path[-1].state))
        return tuple(path)

    def _extend(self, path: list[Visit], target: int) -> None:
        """Add the step that leads to a state of the search, after consuming the dead messages that delay it."""
        source, wanted = self.store.read("parents", np.array([target])).item(), self.world(target)
        while True:
            before: Any = path[-1].state
            for action, after in self.steps_from(before):
                if self._reduces_to(after, wanted, target):
                    path.append(Visit(action, after))
                    return
            if not self._consume_dead_message(path, source):
                raise EverywayError(
                    f"internal error: the reduced search has a step from {before} to {wanted}, but the model "
                    f"does not."
                )

    def _consume_dead_message(self, path: list[Visit], number: int) -> bool:
        """Add a step that only removes a dead message from a state of the search; return whether there is one."""
        before: Any = path[-1].state
        wanted = self.world(number)
        for action, after in self.steps_from(before):
            is_consumed = action.kind in (Kind.DELIVERY, Kind.DROP) and not action.handler and after != before
            if is_consumed and self._reduces_to(after, wanted, number):
                path.append(Visit(action, after))
                self._has_lengthened_path = True
                return True
        return False

    def _reduces_to(self, world: World, wanted: World, number: int) -> bool:
        """Return whether removing the dead messages from a world gives ``wanted``, the state of this number."""
        if evolve(world, mailboxes=wanted.mailboxes) != wanted:
            return False
        row, mailboxes = self.store.read("rows", np.array([number])), []
        for name, part, mailbox in zip(self.tables.names, self.tables.nodes, world.mailboxes, strict=True):
            value, reduced = int(self.model.layout.column(row, part)[0]), Mailbox()
            for sender, link in mailbox.links:
                network: Network = self.system.network_between(sender, name)
                reduced = reduced.with_link(sender, self._dead.reduce_link(link, value), network)
            mailboxes.append(reduced)
        return tuple(mailboxes) == wanted.mailboxes
