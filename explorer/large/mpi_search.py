"""One search on several processes.

The first rank runs the search of ``tables/``, with its limits, checkpoints and verdicts. Its store asks the owners of
the states, and it has all ranks work on each block together. The others only do what they are told.

Rows must mean the same everywhere, so all ranks ask the model's handlers the same questions in the same order, and no
value of the model is ever sent. Questions to properties are shared out, as their answers are only bits.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from everyway.explorer.check import Check
from everyway.explorer.memory import MemoryBudget
from everyway.explorer.sources import sources
from everyway.explorer.tables.kernel import Array, Mask, Numbers, Rows
from everyway.explorer.tables.layout import LayoutChange, RowLayout
from everyway.explorer.tables.properties import FOUND, Cases
from everyway.explorer.tables.search import TableSearch
from everyway.explorer.tables.states import Column, Successors
from everyway.explorer.tables.transitions import Query
from everyway.explorer.tables.worker import EdgeBuffer, Edges, Tally, Worker
from everyway.explorer.time_limit import SearchAborted, TimeLimit
from everyway.invariants.fair_runs import properties_to_evaluate
from everyway.invariants.property import Property
from everyway.invariants.state_constraint import boundary_atom
from everyway.language.errors import ModelError, UsageError

from .disk import Disk
from .ranks import RankExitedError, Ranks
from .shard import Shard, merged, round_robin

WORDS_PER_BLOCK, MAX_RANK_BLOCK = 1 << 18, 1 << 15
"""Each rank expands as many states at once as lead to rows of so many words, but at most so many states. With fewer the
ranks meet too often, and more do not fit the processor's cache."""
TABLES = -1
"""Who is asked, if it is not one of the properties."""


class SyncState(NamedTuple):
    """What a rank must know of the search before it works on a block."""

    journal: Sequence[tuple[int, int, int]]
    """What the first rank has asked the model alone."""
    rounds: Rows
    """The states from which it has looked for rounds alone."""
    size: tuple[int, int]
    """How large the tables are then; see ``_size``."""
    decided: Collection[int]
    seconds: float
    """How much time is left."""


class RankWorker:
    """What one rank does for a search. The first rank has all call the same method at once; see ``order``.

    Args:
        ranks: all that take part.
        check: what is asked.
    """

    worker: Worker
    shard: Shard
    _gathering: EdgeBuffer
    _edges: Iterator[Edges]

    def __init__(self, ranks: Ranks, check: Check) -> None:
        self.ranks, self._check, ranks.on_calls = ranks, check, self._attend
        self.memory = MemoryBudget(check.limits.max_memory, ranks.here)
        boundary = boundary_atom(check.system)
        self.asked = properties_to_evaluate([*check.properties, *([] if boundary is None else [boundary])])
        """The properties that ranks can ask together; they name them by their positions here."""
        self._is_dismissed = False

    def order(self, method: str, arguments: Sequence[Sequence[Any]]) -> list[Any]:
        """Have each rank call one of these methods, or of ``share``, with its arguments. Only the first rank may.

        Returns for each what that gives, and its share's ``gathered``, ``batch`` and ``nbytes``.
        """
        return self.ranks.run(lambda: self._obey([(method, some) for some in arguments]))

    def serve(self) -> None:
        """Do what the first rank orders, until it ends or dismisses the others."""
        while not self._is_dismissed:
            try:
                self.ranks.run(lambda: self._obey([None] * self.ranks.count))
            except RankExitedError:
                return
            except (Exception, SearchAborted):
                continue  # the first rank has the same error, and decides how to go on

    def _obey(self, orders: Sequence[Any]) -> Any:
        method, arguments = self.ranks.exchange(orders)[0]
        owner, _, name = method.rpartition(".")
        given = getattr(self.shard if owner else self, name)(*arguments)
        return given, self.shard.gathered, self.shard.flush_size, self.shard.nbytes

    def dismiss(self) -> None:
        """Stop serving."""
        self._is_dismissed = True

    def begin(self, symmetry: bool, layout: RowLayout, checkpoints: Path | None) -> None:
        """Be as before the first state. Raises ``UsageError`` if the ranks have different models."""
        check, ranks = self._check, self.ranks
        mine = sorted(sources(check.system, check.properties).values())
        if any(theirs != mine for theirs in ranks.all(mine)):
            raise UsageError(
                "the source of the model is not the same on all machines; copy it to each of them."
            )
        if not ranks.is_first:
            self.worker = Worker(check.system, check.properties, TimeLimit(), symmetry=symmetry)
            for start in check.system.initial():
                self.worker.tables.numbers_of(start)
        self.worker.model.memory = self.memory
        disk = Disk(check.spill, checkpoints, ranks.count) if check.spill else None
        self.shard = Shard(ranks, layout, self.memory, has_onward=bool(self.worker.tables.late), disk=disk)

    def expand(self, briefing: SyncState, first: int, last: int, room: float) -> Tally | None:
        """Expand this rank's stretch of some states; see ``TableSearch._expand``."""
        ends = [first + (last - first) * rank // self.ranks.count for rank in range(self.ranks.count + 1)]
        with self._briefed(briefing):
            rows, found_by = self.shard.fetch(list(map(slice, ends, ends[1:])), "rows", "found_by")
            numbers = np.arange(ends[self.ranks.number], ends[self.ranks.number + 1])
            tally, successors = self.worker.expand(numbers, rows, found_by, briefing.decided)
            return tally if self.shard.spread(successors, room) else None

    def judge(self, briefing: SyncState, some: slice) -> Tally:
        """Judge those of some states that this rank owns."""
        mine = self.shard.owned(some)
        with self._briefed(briefing):
            tally = self.worker.judge(
                self.shard.numbers.read(mine), self.shard.read("rows", mine), briefing.decided
            )
            self.ranks.meet()  # others may still have questions
        return tally

    def flush(self, are_new: bool) -> None:
        """Number the states that are new."""
        self.shard.flush(are_new=are_new)

    def mark(self, briefing: SyncState, position: int, some: slice) -> Numbers:
        """Return the numbers of those of some states that this rank owns, and that a goal or an atom is true in."""
        mine = self.shard.owned(some)
        with self._briefed(briefing):
            said = self.worker.property_tables.of_states(self.asked[position], self.shard.read("rows", mine))
            self.ranks.meet()  # others may still have questions
        return self.shard.numbers.read(mine).compress(said & FOUND)

    def begin_gathering(self) -> None:
        """Forget the steps that were gathered."""
        self._gathering, self._edges = EdgeBuffer(self.worker.model), iter(())

    def gather(self, briefing: SyncState, blocks: Sequence[Numbers], are_all: bool) -> bool:
        """Find the steps out of this rank's block again; return whether it is time to ``look_up`` where they lead."""
        with self._briefed(briefing):
            [rows] = self.shard.fetch(blocks, "rows")
            steps = self.worker.canonical_steps(rows, are_all=are_all)
            self.ranks.meet()  # if any rank must do it again, all do
        return self._gathering.add(blocks[self.ranks.number], steps) >= self.shard.flush_size

    def look_up(self) -> None:
        """Look up where the steps lead that were gathered."""
        self._edges = self._gathering.looked_up(self.shard.look_up)

    def edges(self) -> Edges:
        """Return the next block of them. The first rank would have no room for those of all ranks at once."""
        return next(self._edges)

    @contextmanager
    def _briefed(self, briefing: SyncState) -> Iterator[None]:
        """Catch up with the first rank; then ask the model nothing without the others."""
        worker, model = self.worker, self.worker.model
        with nullcontext() if self.ranks.is_first else self._caught_up(briefing):
            model.visited, model.barrier = self.shard.total, self.ranks.meet
            model.evaluate_together = lambda questions: self.ranks.call((TABLES, questions))
            worker.property_tables.evaluate_together = lambda prop, cases: self.ranks.call(
                (self.asked.index(prop), cases)
            )
            try:
                yield
            finally:
                model.evaluate_together = worker.property_tables.evaluate_together = None
                model.barrier = lambda: None

    @contextmanager
    def _caught_up(self, briefing: SyncState) -> Iterator[None]:
        worker, model = self.worker, self.worker.model
        worker.tables.time_limit = TimeLimit(briefing.seconds)
        with worker.tables.time_limit.running():
            with suppress(LookupError):  # a question about a value that did not come up here
                model.replay(briefing.journal)
            if model.layout is not self.shard.layout:
                model.change_layout(LayoutChange(model.layout, self.shard.layout))
            worker.expander.livelocks.learn_again(briefing.rounds)
            if _size(worker) != briefing.size:
                raise ModelError(
                    "the model answers differently in different processes: a handler depends on more than its state "
                    "and its message.",
                    code="impure",
                )
            yield

    def _attend(self, calls: list[tuple[int, Any]]) -> None:
        """Answer the questions that some ranks have."""
        for asked in sorted({asked for asked, _ in calls}):
            questions = [some for whom, some in calls if whom == asked]
            if asked == TABLES:
                self._ask_tables(questions)
            else:
                self._ask_property(asked, questions)

    def _ask_tables(self, questions: list[list[Query]]) -> None:
        model = self.worker.model
        model.replay(dict.fromkeys((*question, model.visited) for some in questions for question in some))
        model.sync()

    def _ask_property(self, position: int, questions: list[Cases]) -> None:
        promises, prop = self.worker.property_tables, self.asked[position]
        cases = [np.concatenate(column) for column in zip(*questions, strict=True)]
        for answers in self.ranks.all(promises.share(prop, cases, self.ranks.number, self.ranks.count)):
            promises.learn(prop, *answers)


def _size(worker: Worker) -> tuple[int, int]:
    """Return how many values and moves there are, to see that two ranks have the same tables."""
    return sum(len(part.values) for part in worker.model.parts), len(worker.model.move_list)


class MpiStore:
    """A ``Store`` on the first rank, made of the shares of all.

    Args:
        member: the first rank.
        time_limit: that of the search; it must not interrupt an exchange.
    """

    def __init__(self, member: RankWorker, time_limit: TimeLimit) -> None:
        self._member, self._time_limit, self._among = member, time_limit, member.ranks.count
        self.count = self.gathered = self.flush_size = self.nbytes = 0

    def each(self, method: str, arguments: Sequence[Sequence[Any]]) -> list[Any]:
        """Have each rank do something with its own arguments; return what they give."""
        with self._time_limit.shielded():
            given, gathered, batches, sizes = zip(*self._member.order(method, arguments), strict=True)
        self.count, self.gathered, self.nbytes = self._member.shard.total, sum(gathered), sum(sizes)
        self.flush_size = min(batches) * self._among
        return list(given)

    def all(self, method: str, *arguments: Any) -> list[Any]:
        """Have all ranks do the same; return what they give."""
        return self.each(method, [arguments] * self._among)

    def read(self, column: Column, at: Numbers | slice) -> Array:
        """Return what is kept of some states."""
        if column != "onward":
            found: Array = self.all("shard.fetch", [at, *[slice(0, 0)] * (self._among - 1)], column)[0][0]
            return found
        numbers = np.arange(at.start, at.stop) if isinstance(at, slice) else at
        groups = round_robin(numbers, self._among)
        came = self.each("shard.read", [(column, numbers[places] // self._among) for places in groups])
        return merged(groups, came)[0]

    def find(self, rows: Rows) -> Numbers:
        """Return the number of each row's state."""
        found: Numbers = self.each("shard.look_up", [(rows,), *[(rows[:0],)] * (self._among - 1)])[0]
        return found

    def add(self, successors: Successors) -> None:
        """Give successors that the first rank has found alone to their owners."""
        nothing = successors.only(np.zeros(0, np.int64))
        self.each("shard.spread", [(some, math.inf) for some in (successors, *[nothing] * (self._among - 1))])

    def flush(self, *, are_new: bool = False) -> None:
        """Number the states that are new."""
        self.all("flush", are_new)

    def note_onward(self, numbers: Numbers, onward: Numbers) -> None:
        """Write ``onward`` of some states."""
        groups = round_robin(numbers, self._among)
        self.each("shard.note_onward", [(numbers[at] // self._among, onward[at]) for at in groups])

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Replace all rows by the same in another layout."""
        self.all("shard.rewrite", rewritten)


class MpiSearch(TableSearch):
    """The search of the first rank, while the others ``serve``.

    Args:
        ranks: all that take part.
        check: what is asked.
        options: those of ``TableSearch``.
    """

    store: MpiStore

    def __init__(self, ranks: Ranks, check: Check, **options: Any) -> None:
        self._member, self._among = RankWorker(ranks, check), ranks.count
        self._fan_out = 8.0
        """How many rows were written for each state of the last block."""
        self._has_strayed = False
        """Whether the tables of this rank hold what the others cannot catch up with."""
        super().__init__(check.system, check.properties, store=self._team_store, **options)
        self.memory, self.statistics.processes = self._member.memory, ranks.count

    def _team_store(self, *_: Any, **__: Any) -> MpiStore:
        self._member.worker = self.worker
        self._asked = self._rounds = 0
        """How much of the journal, and of the states that were looked at for rounds, the others know."""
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
        """Have the ranks gather a batch of steps; return for each turn how many of them got a block."""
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
        """Return the rows of some worlds. Values that only get numbers here are in no journal."""
        size = _size(self.worker)
        for world in worlds if self.starts else ():  # every rank knows the starts
            self.tables.numbers_of(world)
        self._has_strayed |= size != _size(self.worker)
        return super()._rows_of(worlds)

    @property
    def _is_alone(self) -> bool:
        """Whether the others can only look states up, as their tables may differ."""
        return self._has_strayed or bool(self.stopped_by or self.time_limit.reason)

    def _together(self, method: str, *arguments: Any) -> list[Any]:
        """Have all ranks do some work for which they need the same tables."""
        journal, rounds = self.model.journal, self.worker.expander.livelocks
        briefing = SyncState(
            journal[self._asked :],
            rounds.rows[self._rounds :],
            _size(self.worker),
            set(self.tally.found),
            self.time_limit.left,
        )
        try:
            return self.store.all(method, briefing, *arguments)
        except SearchAborted:  # the ranks may have been interrupted in different questions
            self._has_strayed = True
            raise
        finally:
            self._asked, self._rounds = len(journal), len(rounds.rows)


def _summed(tallies: Sequence[Tally]) -> Tally:
    """Return what all ranks have counted; of what several have found, that with the least number."""
    total = Tally()
    for tally in tallies:
        total.add(tally)
    total.found = {at: min(tally.found[at] for tally in tallies if at in tally.found) for at in total.found}
    return total
