"""The reference explorer: breadth-first and depth-first search over Python states.

It is written to be obviously correct rather than fast, as the oracle for every other engine. It searches any object
with ``initial()`` and ``steps(state)`` over hashable states.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Protocol

from everyway.invariants.fair_runs import premises_of
from everyway.invariants.property import Broken, Property, PropertyKind
from everyway.language.boundary import boundary_of
from everyway.language.fairness import fairness_classes
from everyway.language.purity.equality import describe_difference, difference_of, refuse_difference
from everyway.language.system import System
from everyway.language.world import is_progress
from everyway.support.errors import ModelError

from .check import Search
from .control.limits import Limits
from .control.stop_reason import StopReason
from .growth import Growth, fastest_growing
from .recoverability import Edge, trapped_states
from .searching import BoundedSearch, Recalled, add_schedule_to_error
from .statistics import judge_unreached
from .time_limit import UNDECIDED, ProgressCallback, SearchAborted, TimeLimit
from .verdict import Outcome, Path, Verdict, Visit

if TYPE_CHECKING:
    from .liveness.graph import StateGraph


class TransitionSystem(Protocol):
    """A transition system with hashable states; the actions of a state must be distinct."""

    def initial(self) -> Iterable[Any]:
        """Return the initial states."""
        ...

    def steps(self, state: Any) -> Iterable[tuple[Any, Any]]:
        """Return the enabled actions, each with its next state."""
        ...


_STATE_KINDS = (PropertyKind.ALWAYS, PropertyKind.NEVER)
COUNT_BATCH_SIZE = 10_000
"""Actions are buffered and counted in batches of this size."""


class Exploration(BoundedSearch):
    """One search of one system: call ``run`` once, then read verdicts and statistics.

    Args:
        system: the transition system.
        properties: the properties to check.
        search: ``"bfs"`` finds shortest counterexamples, ``"dfs"`` deep ones first.
        limits: when to stop before all states are visited.
        on_progress: progress callback, called several times a second.
        stop_when_decided: whether to stop once every property is decided, instead of visiting all states.
    """

    def __init__(
        self,
        system: TransitionSystem,
        properties: Sequence[Property] = (),
        *,
        search: Search = "bfs",
        limits: Limits | None = None,
        on_progress: ProgressCallback | None = None,
        stop_when_decided: bool = False,
    ) -> None:
        super().__init__(properties, limits, on_progress, stop_when_decided=stop_when_decided)
        self.system, self.search = system, search
        self.states: list[Any] = []
        self._number: dict[Hashable, int] = {}
        self._arrivals: list[tuple[int, Any]] = []
        """The predecessor by which each state was first reached, and the action; -1 for initial states."""
        self._depths: list[int] = []
        self._known_edges: list[list[Edge]] = []
        self._expanded: list[bool] = []
        self._ends: list[int] = []
        self._action_counts: Counter[Any] = Counter()
        """How often each action was taken, excluding those still in the buffer."""
        self._uncounted: list[Any] = []
        """Actions not yet counted. ``Counter.update`` is faster on a batch."""
        self._graph: StateGraph | None = None
        """The graph for temporal properties, built on demand."""
        self.found: dict[int, tuple[Path, Broken | None]] = {}
        """The first violation (for ``possible``: witness) by position of the property."""
        self._checks_equality = not isinstance(system, System)
        """Whether to check that equal states are indistinguishable; a ``System`` does that itself."""
        self._spent: Callable[[Any], Iterable[str]] | None = getattr(system, "spent", None)
        self._boundary = boundary_of(system)
        self._by_kind = {
            kind: [(i, p) for i, p in enumerate(self.properties) if p.kind is kind] for kind in PropertyKind
        }
        self._of_states = [one for kind in _STATE_KINDS for one in self._by_kind[kind]]
        self._goals = self._by_kind[PropertyKind.POSSIBLE]

    # The search itself.

    def _search(self) -> None:
        waiting: deque[int] = deque()
        for state in starts_of(self.system, self.time_limit):
            number = self._visit(state, -1, None, 0)
            if number is not None:
                waiting.append(number)
                with self.time_limit:
                    self._judge_start(number)
        self.statistics.starts = len(waiting)
        if self.search == "dfs":
            waiting.reverse()
        self._expand_all(waiting)
        if not self.stopped_by:
            self._expand_at_depth_limit()

    def _expand_all(self, waiting: deque[int]) -> None:
        while waiting and not self._must_stop(len(waiting)):
            # A state may be queued again when it is reached at a smaller depth.
            number = waiting.popleft() if self.search == "bfs" else waiting.pop()
            reached = self._expand(number)
            if self.search == "dfs":
                reached.reverse()  # the first step is taken first
            waiting.extend(reached)

    def _expand_at_depth_limit(self) -> None:
        """Expand the states at the depth limit whose successors were all visited; count the others as cut."""
        for number, is_expanded in enumerate(self._expanded):
            if not is_expanded:
                self._expand(number)
        self.statistics.cut = self._expanded.count(False)

    def _expand(self, number: int) -> list[int]:
        """Explore a state's steps; return the numbers of the states to expand next."""
        state, depth = self.states[number], self._depths[number]
        was_expanded = self._expanded[number]
        try:
            steps = self._steps(state)
        except ModelError as error:
            add_schedule_to_error(error, self.system, self.path_to(number))
            raise
        is_last = self.limits.max_depth is not None and depth >= self.limits.max_depth
        if is_last and any(self._known(after) is None for _, after in steps):
            return []
        reached: list[int] = []
        judges_steps = bool(self._by_kind[PropertyKind.EVERY_STEP])
        for position, (action, after) in enumerate(steps):
            known = self._known(after)
            if known is None:
                known = self._visit(after, number, action, depth + 1)
                if known is None:
                    self._count(steps[:position])
                    return reached
                reached.append(known)
            elif (
                self._checks_equality and (difference := difference_of(self.states[known], after)) is not None
            ):
                raise ModelError(describe_difference(difference, "the state"))
            elif self.limits.max_depth is not None and depth + 1 < self._depths[known]:
                # With a depth limit, a state reached at a smaller depth must be expanded again, or states within the
                # limit would be missed.
                self._depths[known] = depth + 1
                self._arrivals[known] = (number, action)
                reached.append(known)
            if judges_steps and not was_expanded:
                with self.time_limit:
                    self._judge_step(number, action, known)
        if not was_expanded:
            self._count(steps)
            self._expanded[number] = True
            if not any(is_progress(state, *step) for step in steps) and not self._is_pruned(state):
                with self.time_limit:
                    self._record_terminal_state(number)
        return reached

    def _known(self, state: Any) -> int | None:
        """Return the number of a state, or None if it is new."""
        try:
            return self._number.get(state)
        except TypeError:
            _check_hashable(state)
            raise

    def _visit(self, state: Any, parent: int, action: Any, depth: int) -> int | None:
        """Add a new state; return its number, or None if the limit on states is reached."""
        self.time_limit.check()
        if parent < 0 and state in self._number:  # a duplicate initial state
            if self._checks_equality:
                refuse_difference(self.states[self._number[state]], state, "the state")
            return None
        if self.limits.max_states is not None and len(self.states) >= self.limits.max_states:
            self.stopped_by = StopReason.MAX_STATES
            return None
        number = len(self.states)
        self._number[state] = number
        self.states.append(state)
        self._arrivals.append((parent, action))
        self._depths.append(depth)
        self._expanded.append(False)
        self.statistics.states += 1
        self.statistics.depth = max(self.statistics.depth, depth)
        if self._spent is not None:
            self.statistics.spent.update(self._spent(state))
        with self.time_limit:
            self._judge_state(number)
        self.statistics.pruned += self._is_pruned(state)
        return number

    def _is_pruned(self, state: Any) -> bool:
        if self._boundary is None:
            return False
        with self.time_limit:
            return not self._boundary(state)

    def _steps(self, state: Any) -> list[tuple[Any, Any]]:
        if self._is_pruned(state):
            return []
        with self.time_limit:
            steps = list(_as_iterable(self.system, self.system.steps(state), "steps", state))
        for step in steps:
            if not isinstance(step, tuple) or len(step) != 2:
                raise ModelError(
                    f"steps({state}) returned {step!r}, but each step is a pair (action, next state)."
                )
        return steps

    # Checking properties.

    def _judge_state(self, number: int) -> None:
        state = self.states[number]
        for position, prop in self._of_states:
            if prop.is_premise_met(state):
                self.statistics.premises[prop.name] += 1
                if position not in self.found and (violation := prop.judge(state)) is not None:
                    self.found[position] = (self.path_to(number), violation)
        for position, prop in self._goals:
            if position not in self.found and prop.judge(state) is None:
                self.found[position] = (self.path_to(number), None)

    def _judge_start(self, number: int) -> None:
        for position, prop in self._by_kind[PropertyKind.EVERY_STEP]:
            if (
                position not in self.found
                and (violation := prop.judge_start(self.states[number])) is not None
            ):
                self.found[position] = (self.path_to(number), violation)

    def _count(self, steps: Sequence[tuple[Any, Any]]) -> None:
        self.statistics.transitions += len(steps)
        self._uncounted += [action for action, _ in steps]
        if len(self._uncounted) > COUNT_BATCH_SIZE:
            self._flush_counts()

    def _flush_counts(self) -> None:
        try:
            self._action_counts.update(frozenset(self._uncounted) and self._uncounted)
        except TypeError:  # the actions of a plain system need not be hashable
            self._action_counts.update(map(str, self._uncounted))
        self._uncounted = []

    def _finish(self) -> None:
        self._flush_counts()
        for action, times in self._action_counts.items():
            self.statistics.count(action, times)

    def _judge_step(self, number: int, action: Any, target: int) -> None:
        before, after = self.states[number], self.states[target]
        for position, prop in self._by_kind[PropertyKind.EVERY_STEP]:
            if prop.is_premise_met(before, action, after):
                self.statistics.premises[prop.name] += 1
                if (
                    position not in self.found
                    and (violation := prop.judge(before, action, after)) is not None
                ):
                    self.found[position] = ((*self.path_to(number), Visit(action, after)), violation)

    def _record_terminal_state(self, number: int) -> None:
        """Record a state in which no step makes progress."""
        self._ends.append(number)
        self.statistics.ends += 1
        for position, prop in self._by_kind[PropertyKind.NO_DEADLOCK]:
            if position not in self.found and (violation := prop.judge(self.states[number])) is not None:
                self.found[position] = (self.path_to(number), violation)

    def path_to(self, number: int) -> Path:
        """Return the path by which a state was first reached."""
        backwards = []
        while number >= 0:
            parent, action = self._arrivals[number]
            backwards.append(Visit(action, self.states[number]))
            number = parent
        return tuple(reversed(backwards))

    def growth(self) -> Growth | None:
        """Return the part of the state that kept growing, if any did."""
        return fastest_growing(self.states)

    # Verdicts.

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return the verdict on each property."""
        with self.time_limit.extended():
            return tuple(self._verdict(position, prop) for position, prop in enumerate(self.properties))

    def _verdict(self, position: int, prop: Property) -> Verdict:
        decide = {
            PropertyKind.RECOVERABLE: self._recoverability,
            PropertyKind.TEMPORAL: self._temporal_verdict,
        }
        if prop.kind in decide:
            try:
                with self.time_limit:
                    return decide[prop.kind](prop)
            except SearchAborted:
                return Verdict(prop, Outcome.UNKNOWN, why=self.limit_description or UNDECIDED)
        is_shortest = self.search == "bfs"
        if position in self.found:
            path, violation = self.found[position]
            outcome = Outcome.HOLDS if prop.kind is PropertyKind.POSSIBLE else Outcome.VIOLATED
            return Verdict(prop, outcome, path, violation, is_shortest)
        if not self.is_complete:
            return Verdict(prop, Outcome.UNKNOWN, why=self.limit_description)
        if prop.kind is PropertyKind.POSSIBLE:
            return judge_unreached(prop, self.statistics)
        return Verdict(prop, Outcome.HOLDS)

    def _recoverability(self, prop: Property) -> Verdict:
        goals = {number for number, state in enumerate(self.states) if prop.judge(state) is None}
        # States that were not expanded may lead to a goal, so they are never reported as trapped.
        unexpanded = {number for number, is_expanded in enumerate(self._expanded) if not is_expanded}
        trapped = trapped_states(self._edges, goals | unexpanded, repairs=prop.repairs)
        if prop.when is not None:
            concerned = {number for number, state in enumerate(self.states) if prop.is_premise_met(state)}
            self.statistics.premises[prop.name] = len(concerned)
            trapped &= concerned
        if not trapped:
            if self.is_complete:
                return Verdict(prop, Outcome.HOLDS)
            return Verdict(prop, Outcome.UNKNOWN, why=self.limit_description)
        nearest = min(trapped, key=lambda number: (self._depths[number], number))
        violation = self._lasting_violation(prop, nearest)
        return Verdict(
            prop,
            Outcome.VIOLATED,
            self.path_to(nearest),
            violation,
            is_shortest=self.search == "bfs",
            why=f"{len(trapped):,} of {len(self.states):,} states are trapped",
            trapped=frozenset(self.states[number] for number in trapped),
        )

    def _temporal_verdict(self, prop: Property) -> Verdict:
        from everyway.explorer.liveness.decision import decide

        if self._graph is None:
            self._graph = self._build_graph()

        def letter(atom: Property) -> list[bool]:
            return [atom.judge(state) is None for state in self.states]

        for premise in premises_of(prop):
            self.statistics.premises[prop.name] = sum(letter(premise))
        return decide(
            prop,
            self._graph,
            letter,
            lambda number: self.states[number],
            self.system,
            fairness_classes(self.system),
            limit="" if self.is_complete else self.limit_description,
        )

    def _build_graph(self) -> StateGraph:
        """Return the explored graph, with the fairness class of each step; self-loops are left out."""
        from .liveness.graph import GraphBuilder

        builder = GraphBuilder(fairness_classes(self.system))
        for number, state in enumerate(self.states):
            # If a step exceeded the limit on states, none of that state's steps are known.
            steps = self._steps(state) if self._expanded[number] else []
            leading = [(action, self._number[after]) for action, after in steps if after != state]
            classes = [builder.number_of(action) for action, _ in leading]
            builder.add([len(leading)], [target for _, target in leading], classes)
        starts = [number for number, (parent, _) in enumerate(self._arrivals) if parent < 0]
        return builder.graph(self._expanded, starts)

    def _lasting_violation(self, prop: Property, trapped: int) -> Broken | None:
        """Return the violation that blames the fewest nodes, among all states reachable from a trapped one.

        Those nodes are stuck in every continuation; others may still finish.
        """
        least = prop.judge(self.states[trapped])
        seen, waiting = {trapped}, deque([trapped])
        while waiting and least is not None:
            for edge in self._edges[waiting.popleft()]:
                if edge.target in seen or edge.is_fault or (edge.is_repair and not prop.repairs):
                    continue
                seen.add(edge.target)
                waiting.append(edge.target)
                violation = prop.judge(self.states[edge.target])
                if violation is not None and len(violation.nodes) < len(least.nodes):
                    least = violation
        return least

    # The explored graph; see ``distance.py``.

    @property
    def _edges(self) -> Sequence[Sequence[Edge]]:
        """The outgoing edges of each state; empty if it was not expanded. Built on demand, as few properties need
        them."""
        for number in range(len(self._known_edges), len(self.states)):
            steps = self._steps(self.states[number]) if self._expanded[number] else []
            self._known_edges.append(
                [
                    Edge(
                        self._number[after],
                        getattr(action, "is_fault", False),
                        getattr(action, "is_repair", False),
                    )
                    for action, after in steps
                ]
            )
        return self._known_edges

    def numbers_of(self, states: Iterable[Any]) -> list[int]:
        """Return the numbers of some states; -1 for those that were not found."""
        return [self._number.get(state, -1) for state in states]

    def recall(self, states: Sequence[Any], atoms: Sequence[Property]) -> Recalled:
        """Return whether each of some states was visited."""
        return [state in self._number for state in states], {}

    def expanded_numbers(self) -> list[int]:
        """Return the numbers of the states whose steps are known."""
        return [
            number
            for number, is_expanded in enumerate(self._expanded)
            if is_expanded and not self._is_pruned(self.states[number])
        ]

    def ends(self) -> list[int]:
        """Return the expanded states in which no step makes progress."""
        return self._ends

    def edges(self, numbers: list[int]) -> Iterator[tuple[list[int], list[int], list[bool], list[bool]]]:
        """Yield the edges out of some states in blocks of four columns: source, target, is a fault, is a repair."""
        block_size = 1_000
        for first in range(0, len(numbers), block_size):
            some = numbers[first : first + block_size]
            steps = [(one, edge) for one in some for edge in self._edges[one] if edge.target != one]
            yield (
                [one for one, _ in steps],
                [edge.target for _, edge in steps],
                [edge.is_fault for _, edge in steps],
                [edge.is_repair for _, edge in steps],
            )

    def marked(self, prop: Property) -> list[bool]:
        """Return for each state whether it violates a property; for a goal or an atom, whether it satisfies it."""
        if prop.kind in (PropertyKind.RECOVERABLE, PropertyKind.ATOM):
            return [prop.judge(state) is None for state in self.states]
        return [prop.is_premise_met(state) and prop.judge(state) is not None for state in self.states]

    def breaking(self, prop: Property) -> list[int]:
        """Return the states with an outgoing step that violates a property."""
        return [
            number
            for number in self.expanded_numbers()
            if any(
                prop.is_premise_met(self.states[number], *step)
                and prop.judge(self.states[number], *step) is not None
                for step in self._steps(self.states[number])
            )
        ]


def starts_of(system: Any, time_limit: TimeLimit) -> Iterator[Any]:
    """Yield the initial states of a system.

    Raises ``ModelError`` if ``initial()`` does not return hashable states.
    """
    for state in time_limit.each(lambda: _as_iterable(system, system.initial(), "initial")):
        _check_hashable(state)
        yield state


def _as_iterable(system: Any, answer: Any, method: str, *arguments: Any) -> Iterable[Any]:
    if not isinstance(answer, Iterable):
        call = f"{method}({', '.join(map(str, arguments))})"
        raise ModelError(
            f"{type(system).__name__}.{call} returned {answer!r}, but must return a list, which may be empty."
        )
    return answer


def _check_hashable(state: Any) -> None:
    try:
        hash(state)
    except TypeError:
        raise ModelError(
            f"the state {state!r} cannot be compared and stored, because it can be changed in place.\n"
            f"Use a tuple instead of a list, a frozenset instead of a set, a tuple of pairs instead of a dict.",
            code="mutable-value",
        ) from None
