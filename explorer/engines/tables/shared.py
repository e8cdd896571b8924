"""Encodes a model with shared variables as lookups and moves: one part for each cell, and one source for each action.

An action runs with the cells that have been looked up so far. If it reads another cell, that becomes the next lookup;
otherwise its writes are known. So it runs once for each combination of the values that it reads.

A set or map with many values is split into its elements during the search; see ``elements/``.
"""

import itertools
from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from functools import cache, cached_property, partial
from operator import getitem
from types import FunctionType
from typing import Any

from everyway.explorer.control.time_limit import TimeLimit
from everyway.invariants.machinery.property import Property
from everyway.language.purity.equality import refuse_lookalikes
from everyway.language.reads import Read
from everyway.language.semantics.behaviour import NeedsCell
from everyway.language.shared import Act, ActionRunner, Shared, State, acts, groups_of, layout_of
from everyway.language.variables import Entry, MissingCell, VariableLayout
from everyway.support.errors import ModelError

from .caches.action_cache import ActionCache, Steps
from .elements.actions import SplitActions
from .elements.recording import PropertyEvaluator
from .elements.rewriting import Instrumentation
from .elements.splitter import Splitter, may_read_picks, model_functions
from .elements.variables import SplitVariables
from .encoding import Source, attribute
from .kernel import Mask, Rows
from .symmetry.action_orbits import ActionOrbits
from .symmetry.symmetry import Symmetry
from .transitions import TableMove, TransitionTables

MERGE, UPDATE, FIND_FIRST_READS = -1, -2, -3
"""Arguments of the journaled change of encoding, besides a cell to split: merge all variables; take in new elements;
begin each action at the first cell that it reads."""


class _Cells(dict[int, Any]):
    """The values of the cells that have been looked up."""

    def __missing__(self, place: int) -> Any:
        raise MissingCell(place)


class SharedTables:
    """The tables of a model with shared variables. It has the interface of ``ProtocolTables``.

    Args:
        system: the model.
        time_limit: interrupts its actions when time is up.
    """

    def __init__(self, system: Shared, time_limit: TimeLimit) -> None:
        self.system, self.time_limit, self.model = system, time_limit, TransitionTables()
        layout, firsts = layout_of(system)
        for name, values in zip(layout.names, firsts, strict=True):
            self.model.part(name, values[0], is_checked=True)
            refuse_lookalikes(values, f"the variable {name}")
        for name, some in itertools.groupby(acts(system), key=lambda act: act.name):
            refuse_lookalikes((act.arguments for act in some), f"the action {name}: arguments")
        self.variables = SplitVariables(self.model, layout)
        self._splitter: Splitter | None = None
        self._split_actions: SplitActions | None = None
        self.encodings = 0
        """How often variables have been split or merged. Each time, the stored states become invalid."""
        self.symmetry: Symmetry | None = None
        self.is_within: Callable[[Rows], Mask] | None = None
        self.names = tuple(itertools.chain(*groups_of(system)))
        """The interchangeable processes."""
        self.nodes: list[int] = []
        self.partition = self.cut_links = self.due = self.due_table = None
        self.observers: list[int] = []
        self.observer_tables: list[Any] = []
        self.channels: Mapping[Any, int] = {}
        self.awaited: list[Any] = []
        self._runner = ActionRunner(system)
        self._cache = ActionCache(self._runner)
        self._orbits: ActionOrbits | None = None
        self._puts: dict[Hashable, int] = {}
        # ``arrange`` replaces these sources. Checkpoints of formats 6 and 7 refer to them by number.
        self._whole_sources = [Source(self._lookup(act, 0)) for act in acts(system)]
        self._has_first_reads = False
        self.ordinary = self._whole_sources
        self.late: list[Source] = []
        self.others: list[Source] = []

    @property
    def layout(self) -> VariableLayout:
        """The layout of the parts: the model's cells, followed by the elements of split variables."""
        return self.variables.layout

    @property
    def cells(self) -> range:
        """The part of each cell of ``layout``."""
        return range(len(self.model.parts))

    # Actions on whole values.

    def _find_first_reads(self) -> None:
        """Begin each action at the first cell that it reads, so that it is not called for the values of another."""
        # All calls come first: if the time limit interrupts one, the tables must still match their journal.
        cells = [(act, self._first_read(act)) for act in acts(self.system)]
        self._whole_sources = [
            Source(self._constant_lookup(act) if cell is None else self._lookup(act, cell))
            for act, cell in cells
        ]
        self._has_first_reads = True
        self.ordinary = self._whole_sources

    def _first_read(self, act: Act) -> int | None:
        """Return the first cell that an action reads; None if it reads none, or if that depends on a pick."""
        try:
            with self.time_limit:
                branches = self._run_by_pick(act, _Cells())
        except ModelError:  # the search raises it again, with the state
            return None
        cells = {steps.place if isinstance(steps, NeedsCell) else None for _, steps in branches}
        return cells.pop() if len(cells) == 1 else None

    def _constant_lookup(self, act: Act) -> int:
        """Return a lookup for an action without a first read. Any cell serves, as all values get the same entry."""
        entry = cache(partial(self._entry, act, {}))
        return self.model.add_lookup(0, lambda _: entry())

    def _lookup(self, act: Act, cell: int, earlier: Mapping[int, int] | None = None) -> int:
        """Return a new lookup of a cell for an action, given the value numbers of the cells that it has read before."""
        return self.model.add_lookup(cell, partial(self._answer, act, earlier or {}, cell))

    def _answer(self, act: Act, earlier: Mapping[int, int], cell: int, number: int) -> int:
        return self._entry(act, {**earlier, cell: number})

    def _entry(self, act: Act, known: Mapping[int, int]) -> int:
        """Return the entry for an action, given the value numbers of some cells: its moves, or the next lookup."""
        values = _Cells({place: self.model.parts[place].values[number] for place, number in known.items()})
        # All calls come first, as in ``_find_first_reads``.
        with self.time_limit:
            if self.symmetry is not None and not act.picks:  # it compares the outcomes of all picks together
                branches = [(act, self._run_and_check(act, values))]
            elif self._has_first_reads:
                branches = self._run_by_pick(act, values)
            else:  # for decision diagrams, and while an old checkpoint is replayed
                branches = [(act, self._run(act, values))]
        moves = []
        for branch, steps in branches:
            if isinstance(steps, NeedsCell):
                moves.append(TableMove(then=self._lookup(branch, steps.place, known)))
            else:
                moves += self._moves(act, steps, known)
        return self.model.add_moves(*moves)

    def _run_by_pick(self, act: Act, values: _Cells) -> list[tuple[Act, Steps | NeedsCell]]:
        """Like ``_run``, after ``act.picks``. If the action reads another cell after a pick, run each option alone.

        Each option then gets its own lookups. Together they would need a call for each combination of all their reads.
        """
        try:
            return [(act, self._runner.outcomes(Act(act.name, act.arguments), values.__getitem__, act.picks))]
        except MissingCell as missing:
            if not missing.options:
                return [(act, NeedsCell(missing.place))]
            options = [
                Act(act.name, act.arguments, (*act.picks, option)) for option in range(missing.options)
            ]
        return [branch for option in options for branch in self._run_by_pick(option, values)]

    def _moves(self, act: Act, steps: Steps, known: Mapping[int, int]) -> list[TableMove]:
        """Return the moves for an action's steps, given the value numbers of the cells that it has read."""
        moves = []
        for step, writes in steps:
            changes, puts = [], []
            for place, value in writes.items():
                number = self.model.number(place, value)
                if place in known:
                    changes.append((place, known[place], number))
                else:
                    puts.append(self._put(place, number))
            moves.append(TableMove(step if step.picks else act, changes, puts or ()))
        return moves

    def _run(self, act: Act, values: _Cells) -> Steps | NeedsCell:
        """Return an action's steps with their writes, given the values of some cells; or the next cell it reads."""
        try:
            return self._runner.outcomes(act, values.__getitem__)
        except MissingCell as missing:
            return NeedsCell(missing.place)

    def _run_and_check(self, act: Act, values: Mapping[int, Any]) -> Steps | NeedsCell:
        """Like ``_run``; also check that the action commutes with renaming."""
        symmetry, intern = self.symmetry, self._cache.values.of
        assert symmetry is not None
        values = {place: intern(value) for place, value in values.items()}
        steps = self._cache.run(act.name, intern(act.arguments), values)
        if isinstance(steps, NeedsCell):
            return steps
        if symmetry.has_call_budget:
            seen = frozenset(self.layout.entry(*one) for one in values.items())
            return symmetry.check_act(act.name, (act.arguments, seen), partial(self._writes, act)) or steps
        if self._orbits is None or self._orbits.symmetry is not symmetry:
            self._orbits = ActionOrbits(symmetry, self._cache)
        return self._orbits.check(act, values) or steps

    def _writes(
        self, act: Act, arguments: tuple[Any, ...], seen: frozenset[Entry]
    ) -> list[frozenset[Entry]] | NeedsCell:
        """Return what an action writes with these arguments, for each combination of picks."""
        intern = self._cache.values.of
        values = {self.layout.place_of(entry): intern(entry.value) for entry in seen}
        steps = self._cache.run(act.name, intern(arguments), values)
        if isinstance(steps, NeedsCell):
            return steps
        return [frozenset(self.layout.entry(*one) for one in writes.items()) for _, writes in steps]

    def _put(self, place: int, number: int) -> int:
        """Return the put that writes a value, whatever the old one was."""
        if (place, number) not in self._puts:
            self._puts[place, number] = self.model.add_lookup(place, lambda _: number)
        return self._puts[place, number]

    # Split variables.

    def allow_splitting(self, properties: Sequence[Property]) -> None:
        """Let ``reencode`` split variables; ``properties`` are all that will be evaluated."""
        self._properties, self._splitter = properties, Splitter(self.model, self.variables)
        self._change = self.model.journaled(self._change_encoding)

    def reencode(self) -> bool:
        """Split or merge variables if that is likely to pay; return whether the search must start again."""
        if self._splitter is None:
            return False
        change = (
            MERGE if self.variables.elements and self._splitter.should_merge else self._splitter.candidate()
        )
        if change is not None:
            with self.model.unsynced():
                self._change(change)
        return change is not None

    def _change_encoding(self, change: int) -> None:
        if change == FIND_FIRST_READS:
            self._find_first_reads()
            return
        if change == MERGE:
            self.variables.elements.clear()
            self.ordinary, self._splitter, self._split_actions = self._whole_sources, None, None
        elif change != UPDATE:
            assert self._splitter is not None
            self._splitter.note_split()
            self.variables.generators = self.symmetry.generators if self.symmetry else ()
            self.variables.split(self.layout.cells[change][0])
            self._split_actions = SplitActions(
                self.system,
                self.model,
                self.variables,
                self._instrumentation,
                lambda: self.time_limit,
                self.symmetry,
                may_fork=not may_read_picks(self.system, self._functions),
            )
        if self._split_actions is not None:
            self.ordinary = list(map(Source, self._split_actions.update()))
        self.encodings += change != UPDATE

    @cached_property
    def _functions(self) -> list[FunctionType]:
        return model_functions(self.system, self._properties)

    @cached_property
    def _instrumentation(self) -> Instrumentation:
        return Instrumentation(self._functions)

    @property
    def is_arranged(self) -> bool:
        """Whether the sources begin at the first reads; with split variables, whether they cover all elements."""
        if self._split_actions is None:
            return self._has_first_reads
        return self._split_actions.parts_covered == len(self.model.parts)

    def arrange(self, _: int) -> None:
        """Update the sources: before the first step, and after new elements have occurred."""
        self._change(FIND_FIRST_READS if self._split_actions is None else UPDATE)

    # States.

    def numbers_of(self, state: State) -> list[int]:
        """Return the value numbers of a state's parts; new values get new numbers."""
        return self.variables.encode(state)

    def world(self, row: Rows) -> State:
        """Return the state of a row."""
        return self.decode(self.worlds_of(row[None])[0])

    def worlds_of(self, rows: Rows) -> list[State]:
        """Unpack rows for the evaluation of properties; ``decode`` turns the results into the model's states."""
        return self.worlds_from(self.model.layout.unpacked(rows))

    def worlds_from(
        self, numbers: Sequence[Sequence[int]], images: Sequence[Sequence[Any]] | None = None
    ) -> list[State]:
        """Like ``worlds_of``, for states given by their value numbers, or by their numbers in ``Images.values``."""
        values, layout = images or [part.values for part in self.model.parts], self.layout
        absent = (
            (False,) * (len(values) - len(numbers[0])) if len(numbers) else ()
        )  # parts newer than the rows
        return [State(layout, (*map(getitem, values, some, strict=False), *absent)) for some in numbers]

    def decode(self, state: State) -> State:
        """Return the model's state for a result of ``worlds_of``."""
        return self.variables.decode(state)

    def spent(self, rows: Rows) -> Counter[str]:
        """Return an empty count, as there are no fault budgets."""
        return Counter()

    def pieces(self, part: int, number: int) -> Iterator[tuple[str, Any]]:
        """Yield a part's value with its name, for reports of growth."""
        if part not in self.variables.origins:
            yield self.model.parts[part].name, self.model.parts[part].values[number]
        elif number:
            cell, element = self.variables.origins[part]
            yield f"the elements of {self.layout.names[cell]}", element

    def value_counts(self) -> dict[str, int]:
        """Return the number of values of each cell; for a split cell, the number of its elements."""
        counts = {}
        for cell, name in enumerate(self.variables.declared.names):
            if cell in self.variables.elements:
                counts[f"the elements of {name}"] = len(self.variables.elements[cell])
            else:
                counts[name] = len(self.model.parts[cell].values)
        return counts

    # What properties read.

    def recorder(self) -> PropertyEvaluator:
        """Return a recorder for the reads of one property."""
        return PropertyEvaluator(self.variables, lambda: self._instrumentation)

    def shown(self, read: Read) -> Iterator[tuple[int, Callable[[Any], Hashable]]]:
        """Yield the part that a read covers, with the projection of its values that the read sees."""
        yield read.position, attribute("")

    def grows(self, read: Read) -> bool:
        """Return whether a new part can change the result of a read."""
        return read.part == "variable" and read.position in self.variables.elements
