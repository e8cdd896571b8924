"""Access to the states of a table search: their worlds, the paths to them, and the steps between them."""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property, partial
from typing import Any

import numpy as np

from everyway.explorer.control.memory import MemoryBudget
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engine import Explored, Recalled
from everyway.explorer.engines.bounded_search import BoundedSearch, add_schedule_to_error
from everyway.explorer.engines.disagreement import disagreement
from everyway.explorer.verdict import Path, Verdict, Visit
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.traps import MAX_TRAP_STATES
from everyway.language.semantics.runs import likely_steps, steps_to_match
from everyway.language.system import System
from everyway.support.errors import EverywayError, ModelError, is_from_debugger

from .arrays import NONE, equal, slices
from .expansion import Expander
from .kernel import Mask, Numbers, Rows
from .layout import LayoutChange, RowOverflowError
from .livelocks import on_cycles
from .order import BreadthFirst, DepthFirst
from .properties import FOUND
from .protocol import ProtocolTables
from .states import MemoryStore, Store
from .steps import Steps
from .symmetry.symmetry import NotSymmetricError, Symmetry
from .transitions import TransitionTables
from .worker import EdgeBuffer, Edges, Worker

MAX_READ_BLOCK = 1 << 13
"""Number of stored states that are expanded again at once."""
MAX_CACHED_VISITS = 200
"""Number of steps that are kept from earlier paths."""
MAX_PROBED_STATES = 500
"""Number of states that a stopped search expands to show that its paths are shortest."""


class ExploredStates(BoundedSearch):
    """The stored states of a search, as seen by the code that builds verdicts and explanations.

    Steps are not stored. Methods that need them expand the states again. ``TableSearch`` sets the attributes.
    """

    max_trap_states = MAX_TRAP_STATES
    """How many states of a trap the reference semantics confirms."""
    system: System
    worker: Worker
    tables: ProtocolTables
    model: TransitionTables
    store: Store
    order: BreadthFirst | DepthFirst
    starts: list[Any]
    """The distinct initial states."""
    is_shortest: bool
    """Whether the search is breadth-first."""
    lassos: dict[Property, Verdict]
    """The temporal properties that were found violated before the search ended."""

    @property
    def symmetry(self) -> Symmetry | None:
        """The symmetry under which the stored states are merged, if any."""
        return self.worker.symmetry

    @property
    def is_capped(self) -> bool:
        """Whether the states lack irrelevant copies of undeliverable messages."""
        return isinstance(self.system, System) and self.system.undeliverable_cap is not None

    @property
    def has_further_timeouts(self) -> bool:
        """Whether late timeouts also fire beside numbered traffic, or when they are overdue."""
        system = self.system
        return isinstance(system, System) and (
            system.numbered_cycles is not None or system.fires_overdue_timers
        )

    def _retry_with_wider_rows[T](self, work: Callable[[], T], numbers: Iterable[int] = ()) -> T:
        """Return the result of ``work``, repeating it in a wider layout whenever a value does not fit.

        If the model raises an error in one of the states ``numbers``, the schedule that leads there is added to it.
        """
        while True:
            try:
                return work()
            except RowOverflowError:
                pass
            except ModelError as error:
                if (number := self._state_with_error(error, list(numbers))) is not None:
                    add_schedule_to_error(error, self.system, self.path_to(number))
                raise
            self.change_layout(self.model.wider())

    def _state_with_error(self, error: ModelError, numbers: Sequence[int]) -> int | None:
        """Return the first state whose own steps raise an error, or else the first that raises any.

        An earlier state may raise too, because its look-ahead for late timeouts meets the error some steps later.
        """
        if isinstance(self.system, System) and not is_from_debugger(error):
            for number in numbers:
                try:
                    list(self.system.steps_without_lookahead(self.world(number)))
                except ModelError as own:
                    if own.args == error.args:
                        return number
        for number in numbers:
            if add_schedule_to_error(error, self.system, (Visit(None, self.world(number)),)):
                return number
        return None

    def change_layout(self, rewritten: LayoutChange) -> None:
        """Convert all stored rows to another layout."""
        self.store.rewrite(rewritten)
        self.model.change_layout(rewritten)

    def _steps(self, numbers: Numbers) -> tuple[Rows, Steps, Rows]:
        """Return the rows of some states, all steps out of them, and the canonical target rows."""

        def found() -> tuple[Rows, Steps, Rows]:
            steps = self.worker.expander.steps(rows := self.store.read("rows", numbers))
            return rows, steps, self.worker.canonical(steps.rows)

        return self._retry_with_wider_rows(found, numbers)

    def _livelock_candidates(self) -> Numbers:
        """Return one state of each ``onward`` cycle that has not been analysed for livelocks yet."""
        if not self.tables.late:
            return np.zeros(0, np.int64)
        numbers = on_cycles(self.store)
        return numbers.compress(~self.worker.expander.livelocks.knows(self.store.read("rows", numbers)))

    def is_shortest_run(self, prop: Property, path: Path) -> bool:
        """Return whether a path to a violation or a witness is a shortest one."""
        return self.finds_shortest

    @property
    def finds_shortest(self) -> bool:
        """Whether paths are shortest. They may not be if a late timeout was missed in an unanalysed cycle."""
        if not self.is_shortest or self.is_complete or not self.tables.late:
            return self.is_shortest
        return (
            not len(self._livelock_candidates())
            or self.time_limit.try_call(self._are_cycles_harmless) is True
        )

    def _are_cycles_harmless(self) -> bool:
        """Return whether a short look-ahead shows that the unanalysed cycles add no timeout, as for heartbeats."""
        if len(numbers := self._livelock_candidates()) > MAX_PROBED_STATES:
            return False
        probe = Expander(self.tables)
        return (
            not self._adds_timeouts(probe, numbers, MAX_PROBED_STATES)
            and len(probe.livelocks.rows) < MAX_PROBED_STATES
        )

    def _adds_timeouts(self, probe: Expander, numbers: Numbers, max_states: float = math.inf) -> bool:
        """Return whether a timeout may fire in a livelock or in a new retry cycle that some states lead to.

        ``probe`` is a separate expander, because the search's steps must not change.
        """

        def learn() -> bool:
            rows = self.store.read("rows", numbers)
            probe.retries.add(self.worker.expander.retries.rows)
            return probe.livelocks.learn(rows, max_states=max_states) or probe.retries.learn(
                rows, max_states=max_states
            )

        return len(numbers) > 0 and (
            self._retry_with_wider_rows(learn) or probe.retries.undecided is not None
        )

    def missed_timeouts(self, among: Mask) -> Numbers:
        """Return a state of each cycle within the closed set ``among``, if a late timeout was missed in any of them.

        That happens when a search stops before its final search for livelocks and retry cycles.
        """
        if not self.tables.late:
            return np.zeros(0, np.int64)
        cyclic = on_cycles(self.store)
        numbers: Numbers = cyclic[among[cyclic]]
        probe = Expander(self.tables)
        if self.stopped_by != StopReason.LARGE_ROUND:
            self._retry_with_wider_rows(
                lambda: probe.livelocks.learn_again(self.worker.expander.livelocks.rows)
            )
        return numbers if self._adds_timeouts(probe, numbers) else numbers[:0]

    def known_liveness(self, prop: Property) -> Verdict | None:
        """Return the verdict on a temporal property if the search has it already."""
        return self.lassos.get(prop)

    def world(self, number: int) -> Any:
        """Return the world of a state."""
        return self.tables.world(self.store.read("rows", np.array([number]))[0])

    def _parent_of(self, number: int) -> int | None:
        """Return the state from which one was first reached; None for an initial state."""
        return (
            None if number < len(self.starts) else int(self.store.read("parents", np.array([number])).item())
        )

    def _rows_of(self, worlds: Sequence[Any]) -> Rows:
        numbers = [self.tables.numbers_of(world) for world in worlds]
        self.model.sync()
        return self.worker.canonical(self.model.layout.packed(numbers))

    def numbers_of(self, worlds: Sequence[Any]) -> list[int]:
        """Return the state number of each world; ``NONE`` for worlds that were not visited."""
        found: list[int] = self.store.find(
            self._retry_with_wider_rows(partial(self._rows_of, worlds))
        ).tolist()
        return found

    def recall(self, worlds: Sequence[Any], atoms: Sequence[Property]) -> Recalled:
        """Return whether each of some worlds is represented by a stored state, and the cached truth of atoms there."""
        rows = self._retry_with_wider_rows(partial(self._rows_of, worlds))
        is_stored, truths = self.store.find(rows) != NONE, {}
        for atom in atoms:
            values = np.full(len(rows), None)
            values[is_stored] = self.worker.property_tables.of_states(atom, rows[is_stored]) & FOUND > 0
            truths[atom] = values.tolist()
        return is_stored.tolist(), truths

    def also_proves(self, prop: Property) -> bool:
        """Evaluate a further safety property on all states or steps, if the search has stored each reachable state.

        Under symmetry nothing is evaluated, because an asymmetric property would refute it for the finished search.
        """
        has_each_state = self.is_complete and self.tables.symmetry is None and type(self.worker) is Worker
        if not has_each_state or self.is_capped or not isinstance(self.store, MemoryStore):
            return False
        if prop.kind is PropertyKind.EVERY_STEP and prop.refines is None:
            return not len(self.breaking(prop))
        return prop.kind in (PropertyKind.ALWAYS, PropertyKind.NEVER) and not self.marked(prop).any()

    def path_to(self, number: int, prop: Property | None = None) -> Path:
        """Return the path on which a state was first reached. With ``prop``, append a step that violates it."""
        numbers = []
        while number >= len(self.starts):
            numbers.append(number)
            number = self.store.read("parents", np.array([number])).item()
        path = [Visit(None, self.starts[number])]
        for some in slices(len(numbers), MAX_READ_BLOCK):
            for world in self.tables.worlds_of(self.store.read("rows", np.array(numbers[::-1][some]))):
                ends = path[-1].state, self.tables.decode(world)
                if (visit := self._visits.get(ends)) is None:
                    visit = self._step_to(*ends)
                    if len(self._visits) < MAX_CACHED_VISITS:
                        self._visits[ends] = visit
                path.append(visit)
        if prop is not None:
            path.append(self._breaking(prop, path[-1].state))
        return tuple(path)

    @cached_property
    def _visits(self) -> dict[tuple[Any, Any], Visit]:
        """The results of ``_step_to``, because the paths for several properties often begin alike."""
        return {}

    def steps_from(self, world: Any) -> Iterator[tuple[Any, Any]]:
        """Yield the reference's ``steps_to_match``, under the time limit: a late timeout needs a look-ahead."""
        return self.time_limit.each(lambda: steps_to_match(self.system, world))

    def _step_to(self, before: Any, after: Any) -> Visit:
        """Return the first step from ``before`` to ``after``, or to a state symmetric to it."""
        if self.symmetry is not None:
            for find_steps in (likely_steps, steps_to_match):  # late timeouts may need a long look-ahead
                steps: list[tuple[Any, Any]] = []
                for step in self.time_limit.each(partial(find_steps, self.system, before)):
                    steps.append(step)
                    if step[1] == after:  # the later steps do not matter
                        break
                for at in np.flatnonzero(self._are_alike(after, [reached for _, reached in steps])):
                    return Visit(*steps[at])
            raise NotSymmetricError("the steps out of a state depend on the names of nodes")
        for action, reached in self.steps_from(before):
            if reached == after:
                return Visit(action, reached)
        raise EverywayError(
            f"internal error: the tables have a step from {before} to {after}, but the model does not."
        )

    def _are_alike(self, world: Any, others: Sequence[Any]) -> Mask:
        """Return which of ``others`` are symmetric to ``world``. It needs no memory for a wider store."""
        layout, self.model.memory = self.model.layout, MemoryBudget()
        try:
            while True:
                with suppress(RowOverflowError):
                    rows = self._rows_of([world, *others])
                    return equal(rows[1:], rows[:1])
                self.model.change_layout(self.model.wider())
        finally:
            self.model.memory = self.memory
            if self.model.layout is not layout:
                self.model.change_layout(LayoutChange(self.model.layout, layout))

    def _breaking(self, prop: Property, before: Any) -> Visit:
        for action, after in self.steps_from(before):
            if prop.is_premise_met(before, action, after) and prop.judge(before, action, after) is not None:
                return Visit(action, after)
        if self.symmetry is not None:
            raise NotSymmetricError(f"'{prop.name}' depends on the names of nodes")
        raise disagreement(
            prop,
            [(before, *step) for step in self.steps_from(before)],
            f"no step from {before} violates '{prop.name}', but the tables have one.",
        )

    @property
    def with_graph(self) -> Explored:
        """This search."""
        return self

    @property
    def has_edges(self) -> bool:
        """True; see ``edges``."""
        return True

    def expanded_numbers(self) -> Numbers:
        """Return the numbers of the fully expanded states, in ascending order."""
        is_expanded, boundary = self.order.is_expanded(), self.worker.property_tables.boundary
        return np.flatnonzero(is_expanded if boundary is None else is_expanded & self.marked(boundary))

    def marked(self, prop: Property) -> Mask:
        """Return for each state whether a goal or an atom is true there, or an invariant is violated."""
        found = np.empty(self.store.count, np.bool_)
        for some in slices(self.store.count, 4 * MAX_READ_BLOCK):
            self.time_limit.check()
            found[some] = self._marked(prop, some)
        return found

    def _marked(self, prop: Property, some: slice) -> Mask:
        return self.worker.property_tables.of_states(prop, self.store.read("rows", some)) & FOUND > 0

    def edges_of(self, blocks: Iterable[Numbers], *, are_all: bool = False) -> Iterator[Edges]:
        """Yield the steps out of each block of states. Self-loops are omitted unless ``are_all``."""
        gathering = EdgeBuffer(self.model)
        for block in blocks:
            self.time_limit.check()
            steps = self._retry_with_wider_rows(partial(self._canonical_steps, block, are_all), block)
            if not self.store.flush_size:
                yield Edges(block, block.take(steps.at), self.store.find(steps.rows), steps.moves)
            elif gathering.add(block, steps) >= self.store.flush_size:
                yield from gathering.looked_up(self.store.find)
        yield from gathering.looked_up(self.store.find)

    def _canonical_steps(self, numbers: Numbers, are_all: bool) -> Steps:
        return self.worker.canonical_steps(self.store.read("rows", numbers), are_all=are_all)

    def steps(self, numbers: Numbers, *, are_all: bool = False) -> Iterator[tuple[Numbers, Numbers, Numbers]]:
        """Yield the steps out of some states in blocks, as arrays of sources, targets and moves."""
        blocks = (numbers[some] for some in slices(len(numbers), MAX_READ_BLOCK))
        return (edges[1:] for edges in self.edges_of(blocks, are_all=are_all))

    def edges(self, numbers: Numbers) -> Iterator[tuple[Numbers, Numbers, Mask, Mask]]:
        """Like ``steps``, but with masks instead of moves: whether each step is a fault, and whether a repair."""
        for before, after, taken in self.steps(numbers):
            moves = self.model.moves.read(taken)
            yield before, after, moves["is_fault"].copy(), moves["is_repair"].copy()

    def ends(self) -> Numbers:
        """Return the expanded states in which no step makes progress."""
        found, numbers = [np.zeros(0, np.int64)], self.expanded_numbers()
        for some in slices(len(numbers), MAX_READ_BLOCK):
            rows, steps, _ = self._steps(numbers[some])
            found.append(numbers[some][self.worker.expander.are_ends(rows, steps)])
        return np.concatenate(found)

    def breaking(self, prop: Property) -> Numbers:
        """Return the states with an outgoing step that violates a step property."""
        found, numbers = np.zeros(self.store.count, np.bool_), self.expanded_numbers()
        for some in slices(len(numbers), MAX_READ_BLOCK):
            rows, steps, _ = self._steps(numbers[some])
            is_violating = self.worker.property_tables.of_steps(prop, rows, steps) & FOUND > 0
            sources = numbers[some][steps.at[is_violating]]
            found[sources] = True
        return np.flatnonzero(found)
