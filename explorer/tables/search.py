"""Searching all states of a protocol, a block at a time.

In each round some states are chosen that were not expanded yet, breadth-first the oldest ones; all their steps are
found at once, and the states that are new are added and judged. Between two rounds everything that is known is
consistent: so there a search ends, and there it is kept.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import numpy as np

from everyway.explorer.growth import Growth, growing_part
from everyway.explorer.limits import Limits
from everyway.explorer.memory import in_use
from everyway.explorer.searching import BoundedSearch, explain
from everyway.explorer.time_limit import Ended, ProgressCallback
from everyway.explorer.verdict import Path, Verdict, Visit
from everyway.invariants.property import Property, PropertyKind
from everyway.language.errors import EverywayError, ModelError
from everyway.language.rounds import MOST_WORLDS
from everyway.language.shared import Shared
from everyway.language.system import System

from .expansion import Expander, Steps
from .model import OutgrownError
from .promises import FOUND, OF_STATES, PREMISE, Promises
from .protocol import ProtocolTables
from .shared import SharedTables
from .states import Growing, RowSet
from .symmetry import NotSymmetricError, symmetry_of

if TYPE_CHECKING:
    from .checkpoint import Checkpoints

Rewriting = Callable[[Any], Any]
"""Writes rows in another layout; see ``Model.lay_out``."""

FIRST_BLOCK, LARGEST_BLOCK = 1 << 8, 1 << 13
"""Number of states expanded at once breadth-first: it doubles from the first to the largest."""
DEEP_BLOCK = 32
"""Number of states expanded at once depth-first, from the top of the stack."""
COLUMNS = ("parents", "depths", "found_by", "onward")
"""What is kept for each state beside its row; see ``TableSearch._forget``."""
COUNTS = ("states", "transitions", "ends", "depth", "starts", "cut")
"""What is counted on the way."""
ROWS_AT_ONCE = 1 << 15
"""Number of states taken back from a checkpoint at once."""
LOOPS_FROM, LOOPS_EVERY = 1_000, 8
"""Loops are looked for at this number of states, and again whenever there are this many times as many."""


class TableSearch(BoundedSearch):
    """One search of one system.

    Args:
        system: the protocol under its faults.
        properties: what to decide.
        search: ``"bfs"`` for shortest counterexamples, ``"dfs"`` for deep ones first.
        limits: when to stop although states are left.
        on_progress: called several times a second.
        stop_when_decided: stop as soon as every property is decided.
        block: how many states to expand at once; by default as many as is quick.
        symmetry: count states that differ only in the names of interchangeable nodes as one.
        checkpoints: keeps the search on disk now and then.
        known: the tables and the promises of an earlier search of the same system, so that nothing is asked again.

    Raises ``NotSymmetricError`` as soon as nodes turn out not to be as interchangeable as the protocol says.
    """

    def __init__(
        self,
        system: System,
        properties: Sequence[Property] = (),
        *,
        search: str = "bfs",
        limits: Limits | None = None,
        on_progress: ProgressCallback | None = None,
        stop_when_decided: bool = False,
        block: int | None = None,
        symmetry: bool = False,
        checkpoints: Checkpoints | None = None,
        known: tuple[Any, Promises] | None = None,
    ) -> None:
        super().__init__(properties, limits, on_progress, stop_when_decided=stop_when_decided)
        self.system = system
        # Up to a depth both orders find the same states, and breadth-first each only once.
        self.is_shortest = search == "bfs" or self.limits.max_depth is not None
        if known is None:
            tables: Any = SharedTables if isinstance(system, Shared) else ProtocolTables
            known = (made := tables(system, self.time_limit)), Promises(made)
        self.tables, self.promises = known
        self.tables.time_limit = self.time_limit
        self.model = self.tables.model
        self.expander = Expander(self.tables)
        self.symmetry = symmetry_of(self.tables) if symmetry else None
        self._block, self._checkpoints = block, checkpoints
        self._verdicts: tuple[Verdict, ...] | None = None
        self._forget()

    def _forget(self) -> None:
        """Be as before the first state."""
        self.states = self._new_rows(1)
        self.parents = self._new_column(np.int32)
        """For each state the one that first led to it; -1 at a start."""
        self.depths = self._new_column(np.int32)
        self.found_by = self._new_column(np.int32)
        """For each state the look that first led to it; see ``Expander.asleep``."""
        self.onward = self._new_column(np.int32)
        """Where there are late timeouts, for each state one that follows without timeouts, faults and repairs; itself
        if there is none."""
        self.starts: list[Any] = []
        self.expanded = 0
        """How many states were expanded; breadth-first these are the first ones. At the depth limit those that lead on
        count too, although their steps were not taken."""
        self.waiting: list[Any] = []
        """Depth-first, the numbers of the states that wait, the last ones on top."""
        self.closed = self._new_column(np.int32)
        """The states at the depth limit that lead to nothing new."""
        self.judged = 0
        """How many of the states were judged; fewer than all only if there was no time for more."""
        self.found: dict[Property, tuple[int, bool]] = {}
        """For each property that is decided the state; and whether it is a step out of that state."""
        self.counts = np.zeros(1, np.int64)
        """How often each move was made."""
        self.premises: Counter[str] = Counter()
        self._size = FIRST_BLOCK
        self.lassos: dict[Property, Verdict] = {}
        """The promises over time that were found violated before all was explored."""
        self._looked_from = LOOPS_FROM
        for name in COUNTS:
            setattr(self.statistics, name, 0)

    at_once = LARGEST_BLOCK
    """Number of states whose steps are looked up at once, after the search or at the limit on depth."""

    def _new_rows(self, words: int) -> Any:
        """Return an empty set of states."""
        return RowSet(words)

    def _new_column(self, dtype: Any) -> Growing:
        """Return an empty array that gets one value for each state."""
        return Growing(dtype)

    # The search.

    def _search(self) -> None:
        while True:
            if not self.starts:
                self._begin(self.limits.max_states)
            self._judge()
            while not self._must_stop() and (numbers := self._next()) is not None:
                self._expand(numbers)
                self._size = min(2 * self._size, LARGEST_BLOCK)
                self._look_for_loops()
            if self.stopped_by or not self._finds_rounds():
                return
            # Begun anew, so that the ways to all states are the shortest again.
            self._forget()

    def _finds_rounds(self) -> bool:
        """Return whether late timeouts are due in rounds that were not known, so that more can happen than was found.

        Most systems come to an end when they are left to themselves, whatever happened before. That is seen by going
        on from each state by one step, again and again.
        """
        while len(rows := self._going_round()):
            try:
                is_due = self._is_due_from(rows)
                if self.expander.rounds.is_too_large:
                    self.stopped_by = "large_round"
                return is_due and not self.stopped_by
            except OutgrownError:
                self._relay()
        return False

    def _is_due_from(self, rows: Any) -> bool:
        """Return whether a late timeout is due in a round that lies ahead of some states."""
        # Beyond a limit on depth there may be no end of states.
        return self.expander.rounds.learn(
            rows, most=math.inf if self.limits.max_depth is None else MOST_WORLDS
        )

    @property
    def finds_shortest(self) -> bool:
        """Whether the way to each state is a shortest one: not if a late timeout may be due that was not looked at."""
        return self.is_shortest and not len(self._going_round())

    def _going_round(self) -> Any:
        """Return the rows of states from which no way to an end was seen, if it is not known whether they are in
        rounds."""
        if not self.tables.late:
            return ()
        onward = self.onward.items[:]
        end = onward
        for _ in range(len(end).bit_length()):
            end = end.take(end)
        ends = end[onward.take(end) != end]
        if not len(ends):  # as nearly always
            return ends
        rows = self.states.rows[np.unique(ends)]
        return rows[~self.expander.rounds.knows(rows)]

    def _look_for_loops(self) -> None:
        """See whether promises over time are violated in what was explored so far, if nothing else is left to decide.

        A loop that is found is real, whatever is behind it. Looking takes as long as expanding all states once more, so
        it is done only each time that there are several times as many.
        """
        left = [prop for prop in self.properties if prop not in self.found]
        if not self._stop_when_decided or self.states.count < self._looked_from:
            return
        if any(prop.kind is not PropertyKind.TEMPORAL for prop in left):
            return
        from .deciding import violated_so_far

        self._looked_from = self.states.count * LOOPS_EVERY
        with suppress(Ended):  # the search stops, and is kept, where it always does
            for prop in left:
                verdict = violated_so_far(self, prop)
                if verdict is not None and not self._misses_timeouts(verdict):
                    self.lassos[prop] = verdict
                    self.found[prop] = 0, False

    def _misses_timeouts(self, verdict: Verdict) -> bool:
        """Return whether a loop goes on only as no late timeout fired in it so far; see ``_finds_rounds``."""
        if not self.tables.late or verdict.path is None or verdict.loop is None:
            return False
        for visit in verdict.path[verdict.loop :]:
            state: Any = visit.state
            steps = [action for action, after in self.system.steps(state) if after != state]
            if len({action.is_late for action in steps if not action.is_fault}) > 1:
                return True
        return False

    def _begin(self, most: int | None = None) -> None:
        """Find the states at the start, or as many of them as there may be."""
        starts = list(dict.fromkeys(self._initial()))
        if most is not None and len(starts) > most:
            self.stopped_by = "max_states"
            del starts[int(most) :]
        rows = None
        while rows is None:
            with suppress(OutgrownError):
                first = self.model.first_rows([self.tables.numbers_of(state) for state in starts])
                rows = first if self.symmetry is None else self.symmetry.canonical(first)
        self.states = self._new_rows(self.model.words)
        fresh = self.states.add(rows)
        self.starts = [starts[at] for at in fresh.tolist()]
        self._note(np.full(len(fresh), -1), np.zeros(len(fresh)), np.zeros(len(fresh)))
        self.statistics.starts = len(fresh)
        for prop in self.properties:
            if prop.refines is not None:
                self._judge_starts(prop, starts, self.states.find(rows).tolist())

    def _initial(self) -> Iterator[Any]:
        """Yield the worlds at the start."""
        yield from self.system.initial()

    def _judge_starts(self, prop: Property, starts: Sequence[Any], numbers: Sequence[int]) -> None:
        """See whether a specification has all starts: also those that others stand for, as it may tell them apart."""
        is_wrong: dict[int, bool] = {}
        for start, number in zip(starts, numbers, strict=True):
            with self.time_limit:
                is_broken = prop.judge_start(start) is not None
            if is_wrong.setdefault(number, is_broken) is not is_broken:
                raise NotSymmetricError(f"'{prop.name}' tells starts apart that differ only in names")
            if is_broken:
                self.found.setdefault(prop, (number, False))

    def _note(self, parents: Any, depths: Any, found_by: Any) -> None:
        """Note where states that were just added come from."""
        first = self.parents.count
        self.parents.add(parents)
        self.depths.add(depths)
        self.found_by.add(found_by)
        if self.tables.late:
            self.onward.add(np.arange(first, self.parents.count))
        if not self.is_shortest and len(parents):
            self.waiting.append(np.arange(first, self.parents.count)[::-1])
        self.statistics.states = self.model.now = self.states.count
        if len(depths):
            self.statistics.depth = max(self.statistics.depth, int(depths.max()))

    def _next(self) -> Any:
        """Return the numbers of the states to expand next; None if all were."""
        if self.is_shortest:
            first = self.expanded
            if first == self.states.count:
                return None
            depth = int(self.depths.items[first])
            if self.limits.max_depth is not None and depth >= self.limits.max_depth:
                self._close()
                return None
            last = min(first + (self._block or self._size), self.states.count)
            if self.limits.max_depth is not None:
                last = first + int(np.searchsorted(self.depths.items[first:last], depth, side="right"))
            return np.arange(first, last)
        if not self.waiting:
            return None
        top, room = [], self._block or DEEP_BLOCK
        while room and self.waiting:
            last = self.waiting.pop()
            if len(last) > room:
                self.waiting.append(last[:-room])
            top.append(last[-room:])
            room -= len(top[-1])
        return np.sort(np.concatenate(top))

    @property
    def _may_sleep(self) -> bool:
        """Whether steps may sleep: not if each of them is looked at, or if there is another order of states."""
        return (
            self.is_shortest
            and self.symmetry is None
            and not self.tables.observers
            and not self.tables.cells
            and all(prop.kind is not PropertyKind.EVERY_STEP for prop in self.properties)
        )

    def _steps(self, numbers: Any, *, may_sleep: bool = False) -> tuple[Any, Steps]:
        """Return the rows of some states, and the steps out of them, except those that sleep."""
        while True:
            rows = self.states.rows[numbers]
            try:
                steps = self.expander.steps(rows, self.found_by.items[numbers] if may_sleep else None)
                if self.symmetry is not None:
                    steps.reached = steps.rows.copy()
                    steps.reached[steps.changed] = self.symmetry.canonical(steps.rows[steps.changed])
                return rows, steps
            except OutgrownError:
                self._relay()
            except ModelError as error:
                any(explain(error, self.system, self.path_to(number)) for number in numbers.tolist())
                raise

    def _relay(self) -> None:
        """Write all rows in a layout in which every value has room."""
        self.states.rewrite(self.model.lay_out())

    def _expand(self, numbers: Any) -> None:
        """Find the steps out of some states, and take over what they lead to: all of it, or if there is no time or
        memory for that, nothing."""
        try:
            rows, steps = self._steps(numbers, may_sleep=self._may_sleep)
            new = np.flatnonzero(steps.changed)
            refused = self._first_refused(steps, new)
            if refused is None:
                if self._growth(len(new)) + in_use() > self._memory:
                    raise MemoryError
                self.states.make_room(len(new))
                self._learn(numbers, rows, steps)
        except (Ended, MemoryError) as error:
            self.stopped_by = self.time_limit.reason if isinstance(error, Ended) else "max_memory"
            if not self.is_shortest:
                self.waiting.append(numbers)
            return
        if refused is not None:
            self._fill(numbers, int(steps.at[refused]))
            return
        self.expanded += len(numbers)
        self._add(numbers, steps, new)
        self._judge()

    def _add(self, numbers: Any, steps: Steps, new: Any) -> None:
        """Add those states that are new, of what some steps lead to."""
        fresh = new[self.states.add(steps.reached[new])]
        before = numbers[steps.at[fresh]]
        self._note(before, self.depths.items[before] + 1, self.expander.found_by(steps.only(fresh)))
        if self.tables.late:
            self._go_on(numbers, steps)

    def _go_on(self, numbers: Any, steps: Steps) -> None:
        """Note for each of some states one that follows without timeouts, faults and repairs: the last of them."""
        is_own = steps.changed & (steps.sources >= 0) & ~self.model.moves.items["is_cut"][steps.moves]
        own = steps.only(is_own)
        if steps.slept is not None:
            only_asleep = steps.slept.busy.copy()
            only_asleep[own.at] = False
            at = np.flatnonzero(only_asleep)
            others = self.expander.own_steps(self.states.rows[numbers[at]])
            self._note_onward(*_last_of_each(numbers[at[others.at]], others.rows))
        self._note_onward(*_last_of_each(numbers[own.at], own.reached))

    def _note_onward(self, before: Any, rows: Any) -> None:
        """Note for some states one that follows each, given by its row."""
        after = self.states.find(rows)
        self.onward.items[before[after >= 0]] = after[after >= 0]

    def _learn(self, numbers: Any, rows: Any, steps: Steps, *, are_all: bool = True) -> None:
        """Count some steps, and note what properties say of them; and of states out of which there are none, if those
        are all steps out of them."""
        ends = self._ends(rows, steps) if are_all else np.zeros(0, np.int64)
        of_steps, of_ends = self._said_of_steps(rows, steps), self._said_at_ends(rows[ends])
        made = np.bincount(steps.moves, minlength=max(len(self.counts), self.model.moves.count))
        made[: len(self.counts)] += self.counts
        self.counts = made
        self.statistics.transitions += len(steps)
        if steps.slept is not None:
            made[: len(steps.slept.counts)] += steps.slept.counts
            self.statistics.transitions += int(steps.slept.counts.sum())
        self.statistics.ends += len(ends)
        for prop, (premises, broken) in of_steps.items():
            self.premises[prop.name] += premises
            if broken >= 0:
                self.found.setdefault(prop, (int(numbers[steps.at[broken]]), True))
        for prop, broken in of_ends.items():
            if broken >= 0:
                self.found.setdefault(prop, (int(numbers[ends[broken]]), False))

    def _ends(self, rows: Any, steps: Steps) -> Any:
        """Return the positions of states in which nothing but faults can change anything."""
        is_end = np.ones(len(rows), np.bool_) if steps.slept is None else ~steps.slept.busy
        is_end[steps.at[steps.changed & ~self.model.moves.items["is_fault"][steps.moves]]] = False
        return np.flatnonzero(is_end)

    # The limit on states.

    def _first_refused(self, steps: Steps, new: Any) -> int | None:
        """Return the first step to a new state for which the limit leaves no room."""
        most = self.limits.max_states
        if most is None or self.states.count + len(new) <= most:
            return None
        unknown = new[self.states.find(steps.reached[new]) < 0]
        first = RowSet(self.model.words).add(steps.reached[unknown])
        room = max(0, int(most) - self.states.count)  # a search may go on under a smaller limit
        return int(unknown[first[room]]) if len(first) > room else None

    def _fill(self, numbers: Any, full: int) -> None:
        """End the search at its limit on states: expand all states before the one out of which steps find no room.

        From here a search with a greater limit goes on, so it is kept here. Only then that state is expanded in part.
        """
        if full:
            self._expand(numbers[:full])
        if not self.is_shortest:
            self.waiting.append(numbers[full:])
        if self.stopped_by:
            return
        self.stopped_by = "max_states"
        self._keep()
        rows, steps = self._steps(numbers[full : full + 1])
        steps = steps.only(np.arange(self._first_refused(steps, np.arange(len(steps))) or 0))
        self._learn(numbers[full:], rows, steps, are_all=False)
        self._add(numbers[full:], steps, np.flatnonzero(steps.changed))
        self._judge()

    # Judging.

    def _said_of_steps(self, rows: Any, steps: Steps) -> dict[Property, tuple[int, int]]:
        """Return for each property of steps how often its premise was true, and the first step that breaks it, or
        -1."""
        said = {}
        for prop in self.properties:
            if prop.kind is not PropertyKind.EVERY_STEP:
                continue
            if prop in self.found and prop.when is None:
                said[prop] = len(steps), -1
                continue
            bits = self.promises.of_steps(prop, rows, steps)
            said[prop] = int((bits & PREMISE > 0).sum()), _first(bits)
        return said

    def _said_at_ends(self, rows: Any) -> dict[Property, int]:
        """Return for each property of ends the first of some that breaks it, or -1."""
        return {
            prop: _first(self.promises.of_states(prop, rows))
            for prop in self.properties
            if prop.kind is PropertyKind.NO_DEADLOCK and prop not in self.found and len(rows)
        }

    def _judge(self) -> None:
        """Ask what the properties say of the states that are new, as far as there is time."""
        while self.judged < self.states.count:
            first = self.judged
            last = min(first + LARGEST_BLOCK, self.states.count)
            said = {}
            for prop in self.properties:
                if prop.kind not in OF_STATES:
                    continue
                if prop in self.found and prop.when is None:
                    said[prop] = (0 if prop.kind is PropertyKind.POSSIBLE else last - first), -1
                    continue
                try:
                    bits = self.promises.of_states(prop, self.states.rows[first:last])
                except Ended:
                    return
                said[prop] = int((bits & PREMISE > 0).sum()), _first(bits)
            for prop, (premises, found) in said.items():
                self.premises[prop.name] += premises
                if found >= 0:
                    self.found.setdefault(prop, (first + found, False))
            self.judged = last

    def marked(self, prop: Property) -> Any:
        """Return which states a goal or an atom is true in."""
        found = []
        for first in range(0, self.states.count, LARGEST_BLOCK):
            self.time_limit.check()
            found.append(
                self.promises.of_states(prop, self.states.rows[first : first + LARGEST_BLOCK]) & FOUND > 0
            )
        return np.concatenate([np.zeros(0, np.bool_), *found])

    # The depth limit.

    def _close(self) -> None:
        """Expand those states at the depth limit that lead to nothing new; count the others as cut."""
        while self.expanded < self.states.count and not self._must_stop():
            last = min(self.expanded + (self._block or self.at_once), self.states.count)
            numbers = np.arange(self.expanded, last)
            rows, steps = self._steps(numbers)
            leads_on = np.zeros(len(numbers), np.bool_)
            leads_on[steps.at[self.states.find(steps.reached) < 0]] = True
            closed = np.flatnonzero(~leads_on)
            kept = steps.only(~leads_on[steps.at])
            kept.at = np.searchsorted(closed, kept.at)
            self._learn(numbers[closed], rows[closed], kept)
            self.statistics.cut += int(leads_on.sum())
            self.closed.add(numbers[closed])
            self.expanded = last

    # Checkpoints.

    def take_back(self, columns: Mapping[str, Any], rewritten: Rewriting) -> None:
        """Have the states of a checkpoint again.

        Args:
            columns: their rows as "states", and ``COLUMNS``.
            rewritten: writes the rows in the layout of now.
        """
        self.states = self._new_rows(self.model.words)
        for first in range(0, len(columns["states"]), ROWS_AT_ONCE):
            self.states.add(rewritten(columns["states"][first : first + ROWS_AT_ONCE]))
        for name in COLUMNS:
            column = self._new_column(np.int32)
            column.add(columns[name])
            setattr(self, name, column)

    # Limits and results.

    def _must_stop(self, frontier: int = 0) -> bool:
        """Return whether to stop here; keep the search on disk if it is time."""
        if self.stopped_by == "max_states":  # kept already; see _fill
            return True
        self.statistics.memory = self.nbytes
        super()._must_stop(self.states.count - self.expanded)
        if self.stopped_by or (self._checkpoints is not None and self._checkpoints.is_due):
            self._keep()
        return bool(self.stopped_by)

    def _keep(self) -> None:
        """Write a checkpoint, if there are to be any."""
        if self._checkpoints is not None:
            self._checkpoints.save(self)

    def _finish(self) -> None:
        """Turn what was counted in numbers into statistics."""
        statistics = self.statistics
        if self.judged < self.states.count:
            self.stopped_by = self.stopped_by or self.time_limit.reason
        self.tables.summarize(statistics, self.counts, self.states.rows)
        statistics.premises.update({name: count for name, count in self.premises.items() if count})
        statistics.memory = self.nbytes
        statistics.alike = self.symmetry.description if self.symmetry is not None else ""

    @property
    def nbytes(self) -> int:
        """What is held for the states, in bytes."""
        return int(self.states.nbytes + self.parents.nbytes + self.depths.nbytes + self.found_by.nbytes)

    def _growth(self, more: int) -> int:
        """Return how much memory it would take to add this many states, in bytes."""
        columns = self.states, self.parents, self.depths, self.found_by
        return int(sum(column.growth(more) for column in columns))

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return what is known about each property."""
        from .deciding import verdicts

        if self._verdicts is None:
            self._verdicts = verdicts(self)
        return self._verdicts

    def growth(self) -> Growth | None:
        """Return the part of the state that kept growing, if any did."""
        late, parts = self.states.count // 2, self.model.parts
        met = sorted(
            (when, k, number) for k, part in enumerate(parts) for number, when in enumerate(part.met)
        )
        return growing_part(
            (name, value, when >= late)
            for when, k, number in met
            for name, value in self.tables.pieces(k, number)
        )

    # States and the ways to them.

    def world(self, number: int) -> Any:
        """Return the world of a state."""
        return self.tables.world(self.states.rows[number])

    def path_to(self, number: int, prop: Property | None = None) -> Path:
        """Return the way by which a state was first reached; with a property one step more, which breaks it."""
        numbers = []
        while number >= 0:
            numbers.append(number)
            number = int(self.parents.items[number])
        world = self.starts[numbers.pop()]
        path = [Visit(None, world)]
        while numbers:
            path.append(self._step_to(path[-1].state, numbers.pop()))
        if prop is not None:
            path.append(self._breaking(prop, path[-1].state))
        return tuple(path)

    def _step_to(self, before: Any, number: int) -> Visit:
        """Return the first step to a state, or to one that differs from it only in names."""
        after = self.world(number)
        for action, reached in self.system.steps(before):
            if reached == after or (self.symmetry is not None and self.number_of(reached) == number):
                return Visit(action, reached)
        if self.symmetry is not None:
            raise NotSymmetricError("what can happen in a state depends on what nodes are called")
        raise EverywayError(
            f"internal error: the tables have a step from {before} to {after}, but there is none."
        )

    def _breaking(self, prop: Property, before: Any) -> Visit:
        for action, after in self.system.steps(before):
            if prop.is_premise_met(before, action, after) and prop.judge(before, action, after) is not None:
                return Visit(action, after)
        if self.symmetry is not None:
            raise NotSymmetricError(f"'{prop.name}' depends on what nodes are called")
        raise EverywayError(
            f"internal error: no step from {before} breaks '{prop.name}', but the tables say so."
        )

    def number_of(self, world: Any) -> int:
        """Return the number of a world's state; -1 if it was not found."""
        return self.numbers_of([world])[0]

    def numbers_of(self, worlds: Sequence[Any]) -> list[int]:
        """Return the numbers of some worlds' states; -1 for those that were not found."""
        while True:
            numbers = [self.tables.numbers_of(world) for world in worlds]
            try:
                self.model.settle()
                # Each part that is new gets a number while the worlds are looked at, so the first may lack some.
                width = len(self.model.parts)
                rows = self.model.packed(
                    np.array([row + [0] * (width - len(row)) for row in numbers], np.int64)
                )
                rows = rows if self.symmetry is None else self.symmetry.canonical(rows)
            except OutgrownError:
                self._relay()
            else:
                found: list[int] = self.states.find(rows).tolist()
                return found

    def expanded_numbers(self) -> Any:
        """Return the numbers of the states whose steps were all taken over, in ascending order."""
        if self.is_shortest:
            above, deepest = self.expanded, self.limits.max_depth
            if deepest is not None:
                above = int(np.searchsorted(self.depths.items[:above], deepest))
            return np.concatenate([np.arange(above), self.closed.items])
        is_expanded = np.ones(self.states.count, np.bool_)
        is_expanded[np.concatenate([np.zeros(0, np.int64), *self.waiting])] = False
        return np.flatnonzero(is_expanded)

    def steps(self, numbers: Any, *, are_all: bool = False) -> Iterator[tuple[Any, Any, Any]]:
        """Yield the steps out of some states, a block at a time; only those that change anything, unless ``are_all``.

        For each the numbers of the states before it and after it (-1 if that was not found), and its move.
        """
        for first in range(0, len(numbers), self.at_once):
            self.time_limit.check()
            block = numbers[first : first + self.at_once]
            _, steps = self._steps(block)
            steps = steps if are_all else steps.only(steps.changed)
            yield block[steps.at], self.states.find(steps.reached), steps.moves

    def edges(self, numbers: Any) -> Iterator[tuple[Any, Any, Any, Any]]:
        """Yield the same, with whether each step is a fault, or a repair; see ``danger.py``."""
        for before, after, taken in self.steps(numbers):
            moves = self.model.moves.items
            yield before, after, moves["is_fault"][taken], moves["is_repair"][taken]

    def breaking(self, prop: Property) -> Any:
        """Return the states out of which a step breaks a property."""
        found, numbers = [np.zeros(0, np.int64)], self.expanded_numbers()
        for first in range(0, len(numbers), LARGEST_BLOCK):
            block = numbers[first : first + LARGEST_BLOCK]
            rows, steps = self._steps(block)
            found.append(block[steps.at[self.promises.of_steps(prop, rows, steps) & FOUND > 0]])
        return np.unique(np.concatenate(found))


def _last_of_each(before: Any, rows: Any) -> tuple[Any, Any]:
    """Return some states, each once, and of the rows after each the last one."""
    last = np.flatnonzero(np.append(before[1:] != before[:-1], True)) if len(before) else before
    return before[last], rows.take(last, 0)


def _first(bits: Any) -> int:
    """Return the first position where a property is broken, or a goal reached; -1 if there is none."""
    found = np.flatnonzero(bits & FOUND)
    return int(found[0]) if len(found) else -1
