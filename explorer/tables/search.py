"""Searching all states of a protocol, a block at a time.

In each round some states are chosen that were not expanded yet, breadth-first the oldest ones; all their steps are
found at once, and the states that are new are added and judged. Between two rounds everything that is known is
consistent: so there a search ends, and there it is kept.
"""

from __future__ import annotations

import heapq
import itertools
import math
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Protocol

import numpy as np

from everyway.explorer.growth import Growth, growing_part
from everyway.explorer.limits import Limits
from everyway.explorer.memory import DiskFullError, release_freed_memory
from everyway.explorer.stop_reason import StopReason
from everyway.explorer.time_limit import ProgressCallback, SearchAborted
from everyway.explorer.verdict import Verdict
from everyway.invariants.property import Property, PropertyKind
from everyway.language.rounds import MAX_LOOKAHEAD_WORLDS
from everyway.language.system import System

from .arrays import NONE, distinct, slices
from .expansion import Expander
from .explored import ExploredStates
from .kernel import Numbers
from .order import Beam, BreadthFirst, DepthFirst
from .states import MemoryStore, Store, Successors
from .symmetry import NotSymmetricError
from .verdicts import verdicts, violated_so_far
from .worker import PRUNED, Tally, Worker

FIRST_BLOCK, MAX_BLOCK = 1 << 8, 1 << 13
"""Number of states expanded at once: as many as were before, within these bounds."""
MIN_BLOCK = 32
"""Where there is no room for the steps of a block, fewer states are tried, down to these."""
FIRST_LASSO_SEARCH, LASSO_SEARCH_FACTOR = 1_000, 8
"""Loops are looked for at this number of states, and again whenever there are this many times as many."""
MAX_STATES_BEYOND_DEPTH = 5_000
"""Number of states at and beyond a limit on depth among which rounds are looked for."""


class CheckpointWriter(Protocol):
    """What a search needs of ``Checkpoints``."""

    folder: Path

    @property
    def is_due(self) -> bool:
        """Whether it is time for the next checkpoint."""

    def save(self, search: TableSearch) -> None:
        """Write a checkpoint."""


class TableSearch(ExploredStates):
    """One search of one system.

    Args:
        system: the protocol under its faults.
        properties: what to decide.
        search: ``"bfs"`` for shortest counterexamples, ``"dfs"`` for deep ones first.
        width: expand at most so many states of each level; see ``Beam``.
        limits: when to stop although states are left.
        on_progress: called several times a second.
        stop_when_decided: stop as soon as every property is decided.
        block: how many states to expand at once; by default as many as is quick.
        symmetry: count states that differ only in the names of interchangeable nodes as one.
        store: makes the place where states are kept; it takes the arguments of ``MemoryStore``.
        checkpoints: keeps the search on disk now and then.
        known: the worker of an earlier search of the same system, so that nothing is asked again.

    Raises ``NotSymmetricError`` as soon as nodes turn out not to be as interchangeable as the protocol says.
    """

    def __init__(
        self,
        system: System,
        properties: Sequence[Property] = (),
        *,
        search: str = "bfs",
        width: int | None = None,
        limits: Limits | None = None,
        on_progress: ProgressCallback | None = None,
        stop_when_decided: bool = False,
        block: int | None = None,
        symmetry: bool = False,
        store: Callable[..., Store] = MemoryStore,
        checkpoints: CheckpointWriter | None = None,
        known: Worker | None = None,
    ) -> None:
        super().__init__(properties, limits, on_progress, stop_when_decided=stop_when_decided)
        self.system = system
        # Up to a depth both orders find the same states, and breadth-first each only once.
        self.is_shortest = search == "bfs" or self.limits.max_depth is not None
        self.worker = worker = Worker(
            system, self.properties, self.time_limit, symmetry=symmetry, known=known
        )
        self.tables, self.model, self.symmetry = worker.tables, worker.model, worker.symmetry
        self._width, self._block, self._new_store, self._checkpoints = width, block, store, checkpoints
        self.model.memory = self.memory
        self._fits = math.inf
        """How many states there is thought to be memory to expand at once."""
        self._verdicts: tuple[Verdict, ...] | None = None
        self._reset()

    def _reset(self) -> None:
        """Be as before the first state."""
        self.store = self._new_store(self.model.layout.words, self.memory, has_onward=bool(self.tables.late))
        self.order = (
            Beam(self._width) if self._width else BreadthFirst() if self.is_shortest else DepthFirst()
        )
        self.starts = []
        self.judged = 0
        """How many of the states were judged; fewer than all only if there was no time for more."""
        self.tally = Tally()
        self.found: dict[Property, tuple[int, bool]] = {}
        self.lassos = {}
        self.statistics.cut, self._looked_from = 0, FIRST_LASSO_SEARCH

    # The search.

    def _search(self) -> None:
        while True:
            try:
                if not self.starts:
                    self.begin(self.limits.max_states)
                self._commit_new_states()
                while not self._must_stop() and len(numbers := self.order.next(self._block_size)):
                    self._expand_batch(numbers)
                if self.stopped_by or not self._finds_new_livelocks():
                    return
            except (SearchAborted, MemoryError) as error:  # the round is dropped
                self._stop_for(error)
                self._must_stop()
                return
            self._reset()  # begun anew, so that the ways to all states are the shortest again

    def begin(self, most: int | None = None) -> None:
        """Find the states at the start, or as many of them as there may be."""
        starts = list(dict.fromkeys(self._initial()))
        if most is not None and len(starts) > most:
            self.stopped_by = StopReason.MAX_STATES
            del starts[int(most) :]
        rows = self._retry_with_wider_rows(partial(self._rows_of, starts))
        numbers, first = distinct(rows)
        for position, prop in enumerate(self.properties):
            if prop.refines is not None and (wrong := self._wrong_starts(prop, starts, numbers.tolist())):
                self.tally.found[position] = wrong[0], False
        nothing = np.zeros(len(rows), np.uint16)
        self.store.add(Successors(rows, np.full(len(rows), NONE), nothing, nothing > 0))
        self.store.flush()
        self.starts = [starts[at] for at in first.tolist()]

    def _initial(self) -> Iterator[Any]:
        """Yield the worlds at the start."""
        yield from self.system.initial()

    def _wrong_starts(self, prop: Property, starts: Sequence[Any], numbers: Sequence[int]) -> list[int]:
        """Return the starts that a specification lacks; it must not tell those apart that stand for each other."""
        is_wrong: dict[int, bool] = {}
        for start, number in zip(starts, numbers, strict=True):
            with self.time_limit:
                is_broken = prop.judge_start(start) is not None
            if is_wrong.setdefault(number, is_broken) is not is_broken:
                raise NotSymmetricError(f"'{prop.name}' tells starts apart that differ only in names")
        return [number for number in is_wrong if is_wrong[number]]

    @property
    def _block_size(self) -> int:
        return self._block or min(FIRST_BLOCK + self.order.passed, MAX_BLOCK)

    @property
    def _judged_at_once(self) -> int:
        return 4 * max(self._block_size, MAX_BLOCK)

    def _expand_batch(self, numbers: Numbers) -> None:
        """Expand some states, and take over what they lead to: all of it, or if there is no time or room, nothing."""
        if isinstance(self.order, BreadthFirst) and self.order.level >= self._max_depth:
            self._close_last_level(self.order)
            return
        most = math.inf if self.limits.max_states is None else self.limits.max_states
        numbers, self._fits = numbers[: int(min(self._fits, len(numbers)))], 1.1 * self._fits
        try:
            has_room = self._try_expand(numbers, most - self.store.count - self.store.gathered)
        except MemoryError:
            if len(numbers) <= MIN_BLOCK:
                raise
            self._fits = len(numbers) // 4
            self._commit_new_states()
            release_freed_memory()
            return
        if not has_room:
            self._commit_new_states()
            self._expand_up_to_limit(numbers[:MAX_BLOCK], max(0, int(most) - self.store.count))
        if self.order.is_waiting or self.store.gathered >= self.store.flush_size:
            self._commit_new_states()
            self._search_for_lassos()

    def _try_expand(self, numbers: Numbers, room: float = math.inf) -> bool:
        """Expand the next states, unless they may lead to more new ones than there is room for; return whether so."""
        tally = self._retry_with_wider_rows(partial(self._expand, numbers, room), numbers)
        if tally is not None:
            self.tally.add(tally)
            self.statistics.cut += self.order.done(numbers)
        return tally is not None

    def _expand(self, numbers: Numbers, room: float) -> Tally | None:
        """Add to the store what some states lead to, if there is room; return what was counted."""
        found_by = self.store.read("found_by", numbers) if self.order.is_by_number else None
        tally, successors = self.worker.expand(
            numbers, self.store.read("rows", numbers), found_by, self.tally.found
        )
        if len(successors.rows) > room:
            return None
        self.store.add(successors)
        return tally

    def _commit_new_states(self) -> None:
        """Number the states that are new, and judge them, as far as there is time."""
        self.store.flush()
        self.order.add(self.store)
        self.model.visited = self.store.count
        try:
            for some in slices(self.store.count, self._judged_at_once, self.judged):
                self.tally.add(self._judge(some))
                self.judged = some.stop
        except SearchAborted as error:
            self._stop_for(error)

    def _judge(self, some: slice) -> Tally:
        return self.worker.judge(
            np.arange(some.start, some.stop), self.store.read("rows", some), self.tally.found
        )

    # Limits.

    def _expand_up_to_limit(self, numbers: Numbers, room: int) -> None:
        """Expand some states until there are so many new ones, and end the search if there would be more.

        A search with a greater limit goes on before the state out of which a step finds no room, so it is kept there.
        Only then that state is expanded in part.
        """
        rows, steps, reached = self._steps(numbers)
        unknown = np.flatnonzero(self.store.find(reached) == NONE)
        refused = unknown[distinct(reached[unknown])[1]][room:]
        full = steps.at[refused[0]] if len(refused) else len(numbers)
        if full:
            self._try_expand(numbers[:full])
            self._commit_new_states()
        if self.stopped_by or not len(refused):
            return
        self._save_checkpoint()
        taken = refused[0] - np.searchsorted(steps.at, full)
        rows, steps, _ = self._steps(last := numbers[full : full + 1])
        steps = steps.only(np.arange(taken))
        tally = self.worker.count(last, rows, steps, self.tally.found)
        self.store.add(self.worker.successors(last, rows, steps))
        self.tally.add(tally)
        self.stopped_by = StopReason.MAX_STATES

    @property
    def _max_depth(self) -> float:
        return math.inf if self.limits.max_depth is None else self.limits.max_depth

    def _close_last_level(self, order: BreadthFirst) -> None:
        """Expand those states at the depth limit that lead to nothing new; count the others as cut."""

        def expand(numbers: Numbers) -> None:
            tally, successors = self.worker.expand(
                numbers, self.store.read("rows", numbers), None, self.tally.found
            )
            self.store.add(successors.only(np.flatnonzero(successors.is_onward)))
            self.tally.add(tally)

        left = slices(self.store.count, self._block or MAX_BLOCK, order.passed)
        for block, before, after, _ in self.edges_of(np.arange(some.start, some.stop) for some in left):
            closed = np.delete(block, before[after == NONE] - block[0])
            self._retry_with_wider_rows(partial(expand, closed))
            self.statistics.cut += order.pass_over(closed, int(block[-1]) + 1)
            if order.is_waiting or self.store.gathered >= self.store.flush_size:
                self.store.flush()
            if self._must_stop():
                return

    def _stop_for(self, error: SearchAborted | MemoryError) -> None:
        if isinstance(error, SearchAborted):
            self.stopped_by = self.stopped_by or self.time_limit.reason or StopReason.MAX_SECONDS
        else:
            self.stopped_by = (
                StopReason.MAX_DISK if isinstance(error, DiskFullError) else StopReason.MAX_MEMORY
            )

    def _must_stop(self, frontier: int = 0) -> bool:
        """Return whether to stop here; keep the search on disk if it is time."""
        self._update_statistics()
        super()._must_stop(self.store.count - self.order.passed)
        if self.stopped_by or (self._checkpoints is not None and self._checkpoints.is_due):
            self._commit_new_states()
            if self.stopped_by != StopReason.MAX_STATES:  # see ``_fill``
                self._save_checkpoint()
        return bool(self.stopped_by)

    def _save_checkpoint(self) -> None:
        """Write a checkpoint, if there are to be any."""
        if self._checkpoints is not None:
            self._checkpoints.save(self)

    # Late timeouts and loops.

    def _finds_new_livelocks(self) -> bool:
        """Return whether late timeouts are due in rounds that were not known, so that more can happen."""
        rounds = self.worker.expander.livelocks
        if self._finds_livelocks_at_depth_limit():
            return True
        if not len(numbers := self._livelock_candidates()):
            return False
        # Beyond a limit on depth there may be no end of states.
        most = math.inf if self.limits.max_depth is None else MAX_LOOKAHEAD_WORLDS
        is_due = self._retry_with_wider_rows(
            lambda: rounds.learn(self.store.read("rows", numbers), most=most)
        )
        if rounds.is_too_large:
            self.stopped_by = StopReason.LARGE_ROUND
        return is_due and not self.stopped_by

    def _finds_livelocks_at_depth_limit(self) -> bool:
        """Return whether late timeouts are due in new livelocks at the depth limit; see ``MAX_STATES_BEYOND_DEPTH``."""
        if (
            self.limits.max_depth is None
            or not self.tables.late
            or not 0 < self.statistics.cut <= MAX_STATES_BEYOND_DEPTH
        ):
            return False
        cut = np.flatnonzero(~self.order.is_expanded())

        def learn() -> bool:
            # A table of its own: a round that is too large for this look must not be remembered as none.
            scout = Expander(self.tables).livelocks
            scout.learn(self.store.read("rows", cut), most=MAX_STATES_BEYOND_DEPTH)
            return self.worker.expander.livelocks.learn(scout.members)

        return self._retry_with_wider_rows(learn)

    def _search_for_lassos(self) -> None:
        """See whether promises over time are violated in what was explored so far, if nothing else is left to decide.

        A loop that is found is real, whatever is behind it. Looking takes as long as expanding all states once more, so
        it is done only each time that there are several times as many.
        """
        if not self._stop_when_decided or self.store.count < self._looked_from:
            return
        self._update_statistics()
        left = [prop for _, prop in self._awaited if prop not in self.found]
        if any(prop.kind is not PropertyKind.TEMPORAL for prop in left):
            return
        self._looked_from = self.store.count * LASSO_SEARCH_FACTOR
        with suppress(SearchAborted, MemoryError):  # the search stops, and is kept, where it always does
            for prop in left:
                verdict = violated_so_far(self, prop)
                if verdict is not None:
                    self.lassos[prop] = verdict

    # Results.

    def _update_statistics(self) -> None:
        """Bring up to date what is told of the search while it runs."""
        statistics, tally = self.statistics, self.tally
        statistics.states, statistics.starts, statistics.depth = (
            self.store.count,
            len(self.starts),
            self.order.depth,
        )
        statistics.transitions, statistics.ends = tally.transitions, tally.ends
        statistics.memory, statistics.pruned = self.store.nbytes, tally.premises[PRUNED]
        self.found = {self.properties[position]: where for position, where in tally.found.items()}
        self.found |= dict.fromkeys(self.lassos, (0, False))

    def _finish(self) -> None:
        """Turn what was counted in numbers into statistics."""
        self._update_statistics()
        self.tally.summarize(self.model, self.statistics)
        for some in slices(self.store.count, first=self.judged):
            self.statistics.spent += self.tables.spent(self.store.read("rows", some))
        for position, count in (+self.tally.premises).items():
            if position != PRUNED:
                self.statistics.premises[self.properties[position].name] += count
        self.statistics.alike = self.symmetry.description if self.symmetry is not None else ""

    @property
    def limit_description(self) -> str:
        """Why the search was incomplete, as text; empty if it was complete."""
        if self._width and self.statistics.cut and not self.stopped_by:
            return f"{self.statistics.cut:,} of {self.statistics.states:,} states were left out"
        return super().limit_description

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return what is known about each property."""
        if self._verdicts is None:
            self._verdicts = verdicts(self)
        return self._verdicts

    def growth(self) -> Growth | None:
        """Return the part of the state that kept growing, if any did."""
        late, parts = self.store.count // 2, self.model.parts
        met = heapq.merge(
            *(zip(part.met, itertools.repeat(k), itertools.count()) for k, part in enumerate(parts))
        )
        return growing_part(
            (name, value, when >= late)
            for when, k, number in met
            for name, value in self.tables.pieces(k, number)
        )
