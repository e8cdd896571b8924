"""One search on several MPI ranks.

Rank 0 runs the search of ``tables/``, with its limits, checkpoints and verdicts. Its store forwards requests to the
ranks that own the states, and all ranks work on each block together. The other ranks only execute its commands.

Rows must mean the same on all ranks, so all evaluate the same queries in the same order, and no value of the model is
ever sent. Evaluations of properties are divided among the ranks, as their results are only bits.
"""

import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from everyway.explorer.check import Check
from everyway.explorer.control.memory import MemoryBudget
from everyway.explorer.control.time_limit import SearchAborted, TimeLimit
from everyway.explorer.engines.tables.kernel import Array, Mask, Numbers, Rows
from everyway.explorer.engines.tables.layout import LayoutChange, RowLayout
from everyway.explorer.engines.tables.properties import FOUND, Cases
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.engines.tables.states import Column, Successors
from everyway.explorer.engines.tables.transitions import Query
from everyway.explorer.engines.tables.worker import EdgeBuffer, Edges, Tally, Worker
from everyway.explorer.provenance.sources import sources
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.property import Property
from everyway.invariants.machinery.state_constraint import boundary_atom
from everyway.support.errors import ModelError, UsageError

from .disk import Disk
from .ranks import RankExitedError, Ranks
from .shard import Shard, merged, round_robin

WORDS_PER_BLOCK, MAX_RANK_BLOCK = 1 << 18, 1 << 15
"""Each rank expands enough states at once to produce about this many words of rows, up to this many states. Smaller
blocks synchronise too often, and larger ones do not fit the processor's cache."""
TABLES = -1
"""Marks a request for the transition tables; other requests carry the position of a property."""


class SyncState(NamedTuple):
    """What a rank needs to catch up with rank 0 before it works on a block."""

    journal: Sequence[tuple[int, int, int]]
    """The queries that rank 0 has evaluated alone."""
    livelocks: Rows
    """The states that rank 0 has analysed for livelocks alone."""
    retries: Rows
    """The states in which rank 0 has found a starved timeout."""
    size: tuple[int, int]
    """The expected size of the tables after catching up; see ``_size``."""
    decided: Collection[int]
    seconds: float
    """The time left, in seconds."""


class RankWorker:
    """One rank's part in a search. Rank 0 makes all ranks call the same method at once; see ``order``.

    Args:
        ranks: the ranks of the search.
        check: the check to run.
    """

    worker: Worker
    shard: Shard
    _buffer: EdgeBuffer
    _edges: Iterator[Edges]

    def __init__(self, ranks: Ranks, check: Check) -> None:
        self.ranks, self._check, ranks.on_calls = ranks, check, self._serve_requests
        self.memory = MemoryBudget(check.limits.max_memory, ranks.here)
        boundary = boundary_atom(check.system)
        self.asked = properties_to_evaluate([*check.properties, *([] if boundary is None else [boundary])])
        """The properties that ranks can evaluate together. Requests identify them by position in this list."""
        self._is_dismissed = False

    def order(self, method: str, arguments: Sequence[Sequence[Any]]) -> list[Any]:
        """Make each rank call a method of this class or of its ``shard``, with its own arguments. Only for rank 0.

        Returns each rank's result, with its shard's ``gathered``, ``flush_size`` and ``nbytes``.
        """
        return self.ranks.run(lambda: self._execute([(method, some) for some in arguments]))

    def serve(self) -> None:
        """Execute the commands of rank 0 until it exits or dismisses the others."""
        while not self._is_dismissed:
            try:
                self.ranks.run(lambda: self._execute([None] * self.ranks.count))
            except RankExitedError:
                return
            except Exception, SearchAborted:
                continue  # rank 0 has the same error, and decides how to continue

    def _execute(self, orders: Sequence[Any]) -> Any:
        method, arguments = self.ranks.exchange(orders)[0]
        owner, _, name = method.rpartition(".")
        given = getattr(self.shard if owner else self, name)(*arguments)
        return given, self.shard.gathered, self.shard.flush_size, self.shard.nbytes

    def dismiss(self) -> None:
        """Stop serving."""
        self._is_dismissed = True

    def begin(self, symmetry: bool, layout: RowLayout, checkpoints: Path | None) -> None:
        """Start with an empty shard. Raises ``UsageError`` if the ranks have different models."""
        check, ranks = self._check, self.ranks
        mine = sorted(sources(check.system, check.properties).values())
        if any(theirs != mine for theirs in ranks.all(mine)):
            raise UsageError(
                "the source of the model is not the same on all machines; copy it to each of them."
            )
        if not ranks.is_first:
            self.worker = Worker(
                check.system, check.properties, TimeLimit(), symmetry=symmetry, is_replayed=True
            )
            for start in check.system.initial():
                self.worker.tables.numbers_of(start)
        self.worker.model.memory = self.memory
        disk = Disk(check.spill, checkpoints, ranks.count) if check.spill else None
        self.shard = Shard(ranks, layout, self.memory, has_onward=bool(self.worker.tables.late), disk=disk)

    def expand(self, sync: SyncState, first: int, last: int, room: float) -> Tally | None:
        """Expand this rank's slice of a range of states; see ``TableSearch._expand``."""
        ends = [first + (last - first) * rank // self.ranks.count for rank in range(self.ranks.count + 1)]
        with self._synchronised(sync):
            rows, found_by = self.shard.fetch(
                list(map(slice, ends, ends[1:], strict=False)), "rows", "found_by"
            )
            numbers = np.arange(ends[self.ranks.number], ends[self.ranks.number + 1])
            tally, successors = self.worker.expand(numbers, rows, found_by, sync.decided)
            return tally if self.shard.spread(successors, room) else None

    def judge(self, sync: SyncState, some: slice) -> Tally:
        """Evaluate the state properties on the states in a range that this rank owns."""
        mine = self.shard.owned(some)
        with self._synchronised(sync):
            tally = self.worker.judge(
                self.shard.numbers.read(mine), self.shard.read("rows", mine), sync.decided
            )
            self.ranks.meet()  # other ranks may still have requests
        return tally

    def flush(self, are_new: bool) -> None:
        """Number the new states."""
        self.shard.flush(are_new=are_new)

    def mark(self, sync: SyncState, position: int, some: slice) -> Numbers:
        """Return the states in a range that this rank owns and in which a goal or an atom is true."""
        mine = self.shard.owned(some)
        with self._synchronised(sync):
            results = self.worker.property_tables.of_states(
                self.asked[position], self.shard.read("rows", mine)
            )
            self.ranks.meet()  # other ranks may still have requests
        return self.shard.numbers.read(mine).compress(results & FOUND)

    def begin_gathering(self) -> None:
        """Empty the buffer of steps."""
        self._buffer, self._edges = EdgeBuffer(self.worker.model), iter(())

    def gather(self, sync: SyncState, blocks: Sequence[Numbers], are_all: bool) -> bool:
        """Buffer the steps out of this rank's block; return whether the buffer is full enough for ``look_up``."""
        with self._synchronised(sync):
            [rows] = self.shard.fetch(blocks, "rows")
            steps = self.worker.canonical_steps(rows, are_all=are_all)
            self.ranks.meet()  # if one rank must retry, all do
        return self._buffer.add(blocks[self.ranks.number], steps) >= self.shard.flush_size

    def look_up(self) -> None:
        """Look up the targets of the buffered steps."""
        self._edges = self._buffer.looked_up(self.shard.look_up)

    def edges(self) -> Edges:
        """Return the next block of looked-up steps. Those of all ranks would not fit on rank 0 at once."""
        return next(self._edges)

    @contextmanager
    def _synchronised(self, sync: SyncState) -> Iterator[None]:
        """Catch up with rank 0; within the context, all ranks evaluate queries together."""
        worker, model = self.worker, self.worker.model
        with nullcontext() if self.ranks.is_first else self._caught_up(sync):
            model.visited, model.barrier = self.shard.total, self.ranks.meet
            model.evaluate_together = lambda requests: self.ranks.call((TABLES, requests))
            worker.property_tables.evaluate_together = lambda prop, cases: self.ranks.call(
                (self.asked.index(prop), cases)
            )
            try:
                yield
            finally:
                model.evaluate_together = worker.property_tables.evaluate_together = None
                model.barrier = lambda: None

    @contextmanager
    def _caught_up(self, sync: SyncState) -> Iterator[None]:
        worker, model = self.worker, self.worker.model
        worker.tables.time_limit = TimeLimit(sync.seconds)
        with worker.tables.time_limit.running():
            with suppress(LookupError):  # a query refers to a value that did not occur on this rank
                model.replay(sync.journal)
            if model.layout is not self.shard.layout:
                model.change_layout(LayoutChange(model.layout, self.shard.layout))
            worker.expander.livelocks.learn_again(sync.livelocks)
            worker.expander.retries.add(sync.retries)
            if _size(worker) != sync.size:
                raise ModelError(
                    "the model behaves differently in different processes: a handler depends on more than its state "
                    "and its message.",
                    code="impure",
                )
            yield

    def _serve_requests(self, calls: list[tuple[int, Any]]) -> None:
        """Serve the requests of some ranks."""
        for asked in sorted({asked for asked, _ in calls}):
            requests = [some for whom, some in calls if whom == asked]
            if asked == TABLES:
                self._evaluate_queries(requests)
            else:
                self._evaluate_property(asked, requests)

    def _evaluate_queries(self, requests: list[list[Query]]) -> None:
        model = self.worker.model
        model.replay(dict.fromkeys((*query, model.visited) for some in requests for query in some))
        model.sync()

    def _evaluate_property(self, position: int, requests: list[Cases]) -> None:
        property_tables, prop = self.worker.property_tables, self.asked[position]
        cases = [np.concatenate(column) for column in zip(*requests, strict=True)]
        for answers in self.ranks.all(
            property_tables.share(prop, cases, self.ranks.number, self.ranks.count)
        ):
            property_tables.learn(prop, *answers)


def _size(worker: Worker) -> tuple[int, int]:
    """Return the numbers of values and of moves, as a cheap test that two ranks have the same tables."""
    return sum(len(part.values) for part in worker.model.parts), len(worker.model.move_list)


class MpiStore:
    """The ``Store`` of rank 0, which spans the shards of all ranks.

    Args:
        member: the worker of rank 0.
        time_limit: the search's time limit, which must not interrupt an exchange.
    """

    def __init__(self, member: RankWorker, time_limit: TimeLimit) -> None:
        self._member, self._time_limit, self._among = member, time_limit, member.ranks.count
        self.count = self.gathered = self.flush_size = self.nbytes = 0

    def each(self, method: str, arguments: Sequence[Sequence[Any]]) -> list[Any]:
        """Make each rank call a method with its own arguments; return the results."""
        with self._time_limit.shielded():
            given, gathered, batches, sizes = zip(*self._member.order(method, arguments), strict=True)
        self.count, self.gathered, self.nbytes = self._member.shard.total, sum(gathered), sum(sizes)
        self.flush_size = min(batches) * self._among
        return list(given)

    def all(self, method: str, *arguments: Any) -> list[Any]:
        """Make all ranks call a method with the same arguments; return the results."""
        return self.each(method, [arguments] * self._among)

    def read(self, column: Column, at: Numbers | slice) -> Array:
        """Return one column for the given states."""
        if column != "onward":
            found: Array = self.all("shard.fetch", [at, *[slice(0, 0)] * (self._among - 1)], column)[0][0]
            return found
        numbers = np.arange(at.start, at.stop) if isinstance(at, slice) else at
        groups = round_robin(numbers, self._among)
        came = self.each("shard.read", [(column, numbers[places] // self._among) for places in groups])
        return merged(groups, came)[0]

    def find(self, rows: Rows) -> Numbers:
        """Return the state number of each row."""
        found: Numbers = self.each("shard.look_up", [(rows,), *[(rows[:0],)] * (self._among - 1)])[0]
        return found

    def add(self, successors: Successors) -> None:
        """Send successors that rank 0 has found alone to their owners."""
        nothing = successors.only(np.zeros(0, np.int64))
        self.each("shard.spread", [(some, math.inf) for some in (successors, *[nothing] * (self._among - 1))])

    def flush(self, *, are_new: bool = False) -> None:
        """Number the new states."""
        self.all("flush", are_new)

    def note_onward(self, numbers: Numbers, onward: Numbers) -> None:
        """Set the ``onward`` column of the given states."""
        groups = round_robin(numbers, self._among)
        self.each("shard.note_onward", [(numbers[at] // self._among, onward[at]) for at in groups])

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Convert all rows to another layout."""
        self.all("shard.rewrite", rewritten)


class MpiSearch(TableSearch):
    """The search on rank 0, while the other ranks ``serve``.

    Args:
        ranks: the ranks of the search.
        check: the check to run.
        options: the options of ``TableSearch``.
    """

    store: MpiStore
    _has_other_ranks = True

    def __init__(self, ranks: Ranks, check: Check, **options: Any) -> None:
        self._member, self._among = RankWorker(ranks, check), ranks.count
        self._fan_out = 8.0
        """The number of successor rows per state in the last block."""
        self._has_diverged = False
        """Whether this rank's tables have entries that the other ranks cannot reproduce."""
        super().__init__(check.system, check.properties, store=self._mpi_store, **options)
        self.memory, self.statistics.processes = self._member.memory, ranks.count

    def _mpi_store(self, *_: Any, **__: Any) -> MpiStore:
        self._member.worker = self.worker
        self._sent_queries = self._sent_livelock_states = 0
        """How many journal entries, and how many states analysed for livelocks, the other ranks know."""
        store = MpiStore(self._member, self.time_limit)
        folder = self._checkpoints and self._checkpoints.folder
        store.all("begin", self.symmetry is not None, self.model.layout, folder)
        return store

    @property
    def _block_size(self) -> int:
        each = min(int(WORDS_PER_BLOCK / self._fan_out / self.model.layout.words), MAX_RANK_BLOCK)
        return max(super()._block_size, min(self.order.passed // 8, each * self._among))

    def _expand(self, numbers: Numbers, room: float) -> Tally | None:
        self.model.sync()
        tallies = self._together("expand", int(numbers[0]), int(numbers[-1]) + 1, room)
        if None in tallies:
            return None
        tally = _summed(tallies)
        self._fan_out = max(1, tally.written / len(numbers))
        return tally

    def _judge(self, some: slice) -> Tally:
        if self._is_alone:
            return super()._judge(some)
        return _summed(self._together("judge", some))

    def _marked(self, prop: Property, some: slice) -> Mask:
        if self._is_alone or prop not in self._member.asked:
            return super()._marked(prop, some)
        found = np.zeros(some.stop - some.start, np.bool_)
        for numbers in self._together("mark", self._member.asked.index(prop), some):
            found[numbers - some.start] = True
        return found

    def edges_of(self, blocks: Iterable[Numbers], *, are_all: bool = False) -> Iterator[Edges]:
        """Yield the steps out of each block of states; the ranks take the blocks in turn."""
        if self._is_alone:
            yield from super().edges_of(blocks, are_all=are_all)
            return
        left = iter(blocks)
        while turns := self._gathered(left, are_all):
            self.store.all("look_up")
            for count in turns:
                yield from self.store.all("edges")[:count]

    def _gathered(self, blocks: Iterator[Numbers], are_all: bool) -> list[int]:
        """Make the ranks buffer a batch of steps; return for each turn how many ranks got a block."""
        self.store.all("begin_gathering")
        turns, is_full = [], False
        while not is_full and (turn := list(islice(blocks, self._among))):
            self.time_limit.check()
            is_full = self._retry_with_wider_rows(partial(self._gather, turn, are_all), chain(*turn))
            turns.append(len(turn))
        return turns

    def _gather(self, blocks: list[Numbers], are_all: bool) -> bool:
        self.model.sync()
        blocks = blocks + [blocks[0][:0]] * (self._among - len(blocks))
        return any(self._together("gather", blocks, are_all))

    def _rows_of(self, worlds: Sequence[Any]) -> Rows:
        """Return the rows of some worlds. Values that are first numbered here are not in the journal."""
        size = _size(self.worker)
        for world in worlds if self.starts else ():  # every rank knows the initial states
            self.tables.numbers_of(world)
        self._has_diverged |= size != _size(self.worker)
        return super()._rows_of(worlds)

    @property
    def _is_alone(self) -> bool:
        """Whether the other ranks' tables may differ, so that they can only look up states."""
        return self._has_diverged or bool(self.stopped_by or self.time_limit.reason)

    def _together(self, method: str, *arguments: Any) -> list[Any]:
        """Make all ranks run a method that needs equal tables."""
        journal, livelocks = self.model.journal, self.worker.expander.livelocks
        sync = SyncState(
            journal[self._sent_queries :],
            livelocks.rows[self._sent_livelock_states :],
            self.worker.expander.retries.rows,
            _size(self.worker),
            set(self.tally.found),
            self.time_limit.left,
        )
        try:
            return self.store.all(method, sync, *arguments)
        except SearchAborted:  # the ranks may have been interrupted in different queries
            self._has_diverged = True
            raise
        finally:
            self._sent_queries, self._sent_livelock_states = len(journal), len(livelocks.rows)


def _summed(tallies: Sequence[Tally]) -> Tally:
    """Merge the tallies of all ranks. If several decided a property, the lowest state number wins."""
    total = Tally()
    for tally in tallies:
        total.add(tally)
    total.found = {at: min(tally.found[at] for tally in tallies if at in tally.found) for at in total.found}
    return total
