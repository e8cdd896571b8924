"""Novelty search: a best-first search that expands the states with the rarest pair of facts first.

A state's rank is the logarithm of how often its rarest pair was seen before. Rank 0 is novelty of width 2 (Lipovetzky
& Geffner, "Width and serialization of classical planning problems", 2012); the higher ranks keep the search going.
A state has a rank for each of its two sets of facts, and its priority is a weighted sum of both.
"""

import heapq
from collections import defaultdict
from collections.abc import Sequence
from contextlib import nullcontext
from typing import Any, Self

import numpy as np
from attrs import frozen

from everyway.explorer.automatic.link_work import LinkWork
from everyway.explorer.control import prices
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.time_limit import ProgressCallback
from everyway.explorer.engines.bounded_search import BoundedSearch, add_schedule_to_error
from everyway.explorer.engines.tables import kernel
from everyway.explorer.engines.tables.arrays import NONE, GrowingArray
from everyway.explorer.engines.tables.kernel import Mask, Numbers
from everyway.explorer.engines.tables.layout import RowOverflowError
from everyway.explorer.engines.tables.properties import FOUND, PropertyTables
from everyway.explorer.engines.tables.steps import Steps
from everyway.explorer.engines.tables.worker import Worker
from everyway.explorer.shrinking.violations import SAFETY, explain_violation
from everyway.explorer.verdict import Path, Visit, as_path
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.semantics.runs import (
    follow,
)
from everyway.language.shared import Shared
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem
from everyway.support.errors import ModelError

from .facts import Facts
from .strategy import StepFilter, Strategy

PAIR_COUNTERS = 1 << 22
"""Size of each hash table that counts pairs of facts, in bytes."""
RANK_WEIGHTS = (1, 2)
"""The weights of the ranks by field facts and by node facts."""
MIN_BATCH, MAX_BATCH, BATCH_DIVISOR = 32, 1024, 50
"""A batch has 1/50 of the states expanded so far, within these limits. A larger one is faster but less selective."""
TIE_BREAKERS = 8
"""States of one rank are divided at random among this many queues."""


@frozen
class Sample:
    """A run that violates a property, and has not been replayed yet."""

    property_name: str
    start: int
    """The position of its first state among the initial states."""
    actions: tuple[Any, ...]

    def replay(self, system: TransitionSystem, prop: Property) -> Path:
        """Return the run in the reference semantics.

        Raises ``ModelError`` unless it violates the property there, or if a handler that it calls is impure.
        """
        path = as_path(follow(system, list(system.initial())[self.start], self.actions))
        if isinstance(system, System):
            system.confirm()
        if len(path) <= len(self.actions) or explain_violation(prop, path) is None:
            raise ModelError(
                f"a run that violated '{prop.name}' ends differently when it is replayed.\n"
                f"Either the model is not a function of its state, or this is a bug in everyway: please report it."
            )
        return path


class _BucketQueue:
    """A priority queue of state numbers with small keys. Of equal keys, the batch that was added last comes first."""

    def __init__(self) -> None:
        self._buckets: dict[int, list[Numbers]] = defaultdict(list)
        self._keys: list[int] = []

    def add(self, keys: Numbers, numbers: Numbers) -> None:
        ordered = numbers.take(np.argsort(keys.astype(np.uint16), kind="stable"))  # a radix sort
        sizes = np.bincount(keys)
        begin = 0
        for key in np.flatnonzero(sizes).tolist():
            if not self._buckets[key]:
                heapq.heappush(self._keys, key)
            end = begin + sizes.item(key)
            self._buckets[key].append(ordered[begin:end].copy())  # a view would keep all of them in memory
            begin = end

    def take(self, count: int) -> Numbers:
        taken = [np.zeros(0, np.int64)]
        while count and self._keys:
            bucket = self._buckets[self._keys[0]]
            numbers = bucket.pop()
            if len(numbers) > count:
                bucket.append(numbers[count:])
            elif not bucket:
                heapq.heappop(self._keys)
            taken.append(numbers[:count])
            count -= len(taken[-1])
        return np.concatenate(taken)


class NoveltySearch(BoundedSearch):
    """Searches for a violation of a safety property, in slices of work. Finding none proves nothing.

    The order of the search depends only on the system, the strategy and the seed: not on what the tables hold already,
    nor on how the work is sliced.

    Args:
        system: a protocol under its faults, or a model with shared variables.
        properties: what to look for; only those of the kinds in ``SAFETY`` are evaluated.
        strategy: which steps to skip.
        seed: breaks ties.
        starts: the initial states; by default those of the system.
        known: the worker of another search of the same system, whose tables are shared.
        limits: the limits on time and memory.
        on_progress: called several times a second.
    """

    def __init__(
        self,
        system: System | Shared,
        properties: Sequence[Property],
        strategy: Strategy = Strategy(),  # noqa: B008  immutable
        seed: int = 0,
        *,
        starts: Sequence[Any] | None = None,
        known: Worker | None = None,
        limits: Limits | None = None,
        on_progress: ProgressCallback | None = None,
    ) -> None:
        super().__init__([prop for prop in properties if prop.kind in SAFETY], limits, on_progress)
        self.worker = Worker(system, self.properties, self.time_limit, known=known)
        self.worker.property_tables = PropertyTables(
            self.worker.tables
        )  # so that all evaluations are counted
        self.sample: Sample | None = None
        """The violation, once one is found."""
        self._search_work = 0.0
        self.expanded = 0
        """The number of states expanded so far."""
        self._tables, self._model = self.worker.tables, self.worker.model
        self._facts, self._filter = Facts(self._tables), StepFilter(self._tables, strategy)
        self._is_misled = False
        """Whether the lack of a dropped message has caused a violation or an error that no real run has."""
        self._random = np.random.default_rng(seed)
        self._pair_counts = np.zeros((len(RANK_WEIGHTS), PAIR_COUNTERS), np.uint8)
        self._was_offered = GrowingArray(np.bool_)
        """For each move, whether this search has seen it."""
        self._budget = 0.0
        self._starts: list[Any] = list(system.initial() if starts is None else starts)
        numbers = [self._tables.numbers_of(state) for state in self._starts]
        self._model.change_layout(self._model.wider())
        self._seen, self._queue = self._model.row_set(), _BucketQueue()
        _, first = self._seen.add(self._model.layout.packed(numbers))
        seen = self._seen  # a closure of ``self`` would be a cycle, which keeps the search in memory
        self._link_work = LinkWork(self._model, self._tables.channels, lambda some: seen.rows[some])
        self._origins = GrowingArray(np.int64, 2)
        """For each state its parent and the move from there; for an initial state ``NONE`` and its position."""
        self._origins.add(np.stack([np.full(len(first), NONE), first], 1))
        self._queue.add(np.zeros(len(first), np.int64), self._random.permutation(len(first)))

    @property
    def work(self) -> float:
        """The work done so far."""
        evaluations = self.worker.property_tables.evaluations
        return (
            self._search_work
            + prices.NOVELTY_EVALUATION * evaluations
            + self._link_work.up_to(self._seen.count)
        )

    @property
    def is_exhausted(self) -> bool:
        """Whether every state that the strategy can reach has been expanded, or the strategy is of no use here."""
        return self._is_misled or self.expanded == self._seen.count

    @property
    def effective_strategy(self) -> Strategy:
        """The strategy without the restrictions that have not skipped any step so far."""
        return self._filter.effective_strategy

    def advance(self, work: float) -> Self:
        """Continue until a violation is found, no state is left, a limit is reached, or this much more work is done.

        A search that a limit has stopped cannot continue. Raises ``ModelError`` if the model fails.
        """
        self._budget += work
        self._tables.time_limit, self._model.memory = self.time_limit, self.memory
        system = self._tables.system
        # Repeating handler calls to test their purity would double the time. A violation is replayed instead.
        with system.behaviour.postponed_confirmation() if isinstance(system, System) else nullcontext():
            return self.run()

    def _search(self) -> None:
        while self.sample is None and self.work < self._budget and not self.is_exhausted:
            if self._must_stop(self._seen.count - self.expanded):
                return
            batch = self._queue.take(min(MIN_BATCH + self.expanded // BATCH_DIVISOR, MAX_BATCH))
            self.sample = self._search_batch(batch)
            self.statistics.states = self._seen.count

    def _search_batch(self, batch: Numbers) -> Sample | None:
        """Evaluate and expand some states; return a violation, if one is found."""
        try:
            # Predicates are Python code, so only the states that are expanded are evaluated.
            sample = self._evaluate_states(batch) or self._expand(batch)
        except ModelError as error:
            if self._add_schedule(error, batch) or not self.effective_strategy.drops_ignored:
                raise
            self._is_misled = True
            return None
        if sample is not None and self.effective_strategy.drops_ignored:
            self._is_misled = not self._is_real(sample)
        return None if self._is_misled else sample

    def _is_real(self, sample: Sample) -> bool:
        """Return whether a violation also occurs with the dropped messages in flight."""
        prop = next(one for one in self.properties if one.name == sample.property_name)
        path = as_path(follow(self._tables.system, self._starts[sample.start], sample.actions))
        return len(path) > len(sample.actions) and explain_violation(prop, path) is not None

    def _expand(self, batch: Numbers) -> Sample | None:
        """Queue the successors of some states; return a violation of a step property, if one is found."""
        while True:
            try:
                steps = self.worker.expander.steps(self._filter.reduce(self._seen.rows[batch]))
                break
            except RowOverflowError:
                self._model.change_layout(self._model.wider())
        steps.at = batch.take(steps.at)
        is_allowed, first_uses = self._filter.allowed(steps, self.expanded), self._first_uses(steps.moves)
        self.expanded += len(batch)
        self._search_work += (
            prices.NOVELTY_BATCH + prices.NOVELTY_STATE * len(batch) + prices.NOVELTY_STEP * len(steps)
        )
        self._search_work += prices.NOVELTY_MOVE * len(first_uses)
        # A step to a known state may violate a property too. Each move is evaluated once for that.
        sample = self._evaluate_steps(steps.only(first_uses))
        self._queue_successors(steps, is_allowed)
        return sample

    def _add_schedule(self, error: ModelError, batch: Numbers) -> bool:
        """Add to an error of a handler the steps that lead to it; return whether one of some states causes it."""
        system = self._tables.system
        for number in batch.tolist():
            if add_schedule_to_error(
                error, system, (Visit(None, self._tables.world(self._seen.rows[number])),)
            ):
                start, actions = self._trace_back(number)
                add_schedule_to_error(error, system, as_path(follow(system, self._starts[start], actions)))
                return True
        return False

    def _first_uses(self, moves: Numbers) -> Numbers:
        """Return the position of the first occurrence of each move that this search has not seen before."""
        self._was_offered.add(np.zeros(len(self._model.actions) - self._was_offered.count, np.bool_))
        unseen = np.flatnonzero(~self._was_offered.read(moves))
        self._was_offered.write(moves[unseen], True)
        return np.sort(unseen[np.unique(moves[unseen], return_index=True)[1]])

    def _queue_successors(self, steps: Steps, is_allowed: Mask) -> None:
        steps = steps.only(self._random.permutation(np.flatnonzero(is_allowed)))
        steps = steps.only(self._seen.add(steps.rows)[1])
        if not len(steps):
            return
        self._origins.add(np.stack([steps.at, steps.moves], 1))
        keys, values_before = self._random.integers(TIE_BREAKERS, size=len(steps)), self._facts.value_count
        for weight, facts, counts in zip(
            RANK_WEIGHTS, self._facts.of(steps.rows), self._pair_counts, strict=True
        ):
            self._search_work += prices.NOVELTY_PAIR * int((np.count_nonzero(facts, 0) ** 2).sum() // 2)
            keys += TIE_BREAKERS * weight * np.frexp(1 + kernel.count_pairs(facts, counts))[1]
        self._search_work += prices.NOVELTY_VALUE * (self._facts.value_count - values_before)
        self._queue.add(keys, np.arange(self._seen.count - len(steps), self._seen.count))

    def _evaluate_states(self, batch: Numbers) -> Sample | None:
        """Return a violation in one of some states, or in the step that first led to it."""
        rows = self._seen.rows[batch]
        for prop in self.properties:
            if prop.kind is not PropertyKind.EVERY_STEP:
                for number in batch[self.worker.property_tables.of_states(prop, rows) & FOUND > 0][:1]:
                    return Sample(prop.name, *self._trace_back(number))
        parents, moves = self._origins.read(batch).T
        return self._evaluate_steps(Steps(parents, rows, moves, moves).only(np.flatnonzero(parents != NONE)))

    def _evaluate_steps(self, steps: Steps) -> Sample | None:
        """Return a violation in one of some steps, whose ``at`` holds the numbers of the states before them."""
        for prop in self.properties if len(steps) else ():
            if prop.kind is PropertyKind.EVERY_STEP:
                for at in np.flatnonzero(
                    self.worker.property_tables.of_steps(prop, self._seen.rows, steps) & FOUND
                )[:1]:
                    return Sample(
                        prop.name, *self._trace_back(steps.at[at], self._model.actions[steps.moves[at]])
                    )
        return None

    def _trace_back(self, number: int, *last: Any) -> tuple[int, tuple[Any, ...]]:
        """Return the initial state and the actions that first led to a state, followed by ``last``."""
        actions = list(last)
        parent, move = self._origins.items[number].tolist()
        while parent != NONE:
            actions.append(self._model.actions[move])
            parent, move = self._origins.items[parent].tolist()
        return move, tuple(reversed(actions))
