"""Finds the bottom SCCs that close only if growing fields are ignored (``shapes.py``).

A guard may read a growing field, so here a world's shape includes its enabled choices and running timers. The graph of
shapes is sampled anew from each world: a short fair run, and then one world of each further shape. So the answer for a
world depends neither on a bound nor on the worlds that were examined before.

The sample cannot see that a job ends after 1,000 steps. ``ShapeCycle.lasts`` tests that with a long run.
"""

import random
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping
from itertools import islice

from attrs import define, frozen

from everyway.language.action import Action
from everyway.language.world import World
from everyway.support.components import reachable_from

from .livelocks import BottomComponent, longest_collection
from .retry_cycles import Steps
from .shapes import GrowingFields

FAIR_RUN_STEPS = 24
"""The length of the run in each sample. It gets past short phases whose worlds all have the same shape."""
MAX_SHAPES = 500
"""No larger cycle is found."""
MAX_STEPS_OUTSIDE = 100
"""A sample may lack some shapes of a cycle. So a long run may leave the known ones for this many steps."""
DELIVERY_WEIGHT = 3
"""In a random run, a delivery is so many times as likely as another step, so that messages do not pile up."""
MESSAGES_PER_STEP, ENTRIES_PER_STEP = 64, 512
"""The time of a step doubles with this many messages in flight, or entries in a log."""
SHAPES_PER_EXPANSION = 100
"""Visiting this many cached worlds takes as long as expanding one."""
MAX_CACHED_WORLDS = 50_000
"""It affects speed, not results."""


@define(eq=False)
class _Vertex:
    """A world with what has been computed for it. Labels and shapes are numbered, because they are slow to hash."""

    world: World
    edges: list[tuple[int, _Vertex]] | None = None
    shape: int | None = None


@frozen(eq=False)
class ShapeCycle:
    """A bottom SCC of shapes, as it was sampled from the world ``start``."""

    graph: ShapeGraph
    start: World
    shapes: frozenset[int]
    labels: frozenset[int]
    component: BottomComponent
    """The sampled worlds, and what their steps mean for timers."""
    is_exact: bool
    """Whether no step leaves the sampled worlds. They are then an ordinary cycle."""

    def lasts(self, steps: int) -> bool:
        """Return whether a random run of so many steps stays in the cycle. Steps in large worlds count more."""
        if self.is_exact:
            return True
        steps_left, steps_unchecked = steps, 0
        for action, world in self.graph.random_run(self.start):
            if action.handler and self.graph.label_of(action) not in self.labels:
                return False
            steps_unchecked += 1
            is_checked = steps_unchecked >= MAX_STEPS_OUTSIDE  # shapes would take most of the time
            if is_checked and self.graph.shape_of(world) in self.shapes:
                cost = 1 + len(world.in_flight()) // MESSAGES_PER_STEP
                cost += longest_collection(world) // ENTRIES_PER_STEP
                steps_left -= steps_unchecked * cost
                if steps_left <= 0:
                    return True
                steps_unchecked = 0
            if steps_unchecked >= 2 * MAX_STEPS_OUTSIDE:
                return False
        return False

    def detour(self, steps: int) -> Iterator[list[Action]]:
        """Yield a run from ``start`` in parts, of which the first has at least so many steps.

        Each part ends in the shape of ``start``. If that does not recur, as when messages pile up, it ends anywhere.
        """
        run = self.graph.random_run(self.start)
        actions = [action for action, _ in islice(run, steps)]
        shape = self.graph.shape_of(self.start)
        for count, (action, world) in enumerate(run):
            actions.append(action)
            if count >= MAX_STEPS_OUTSIDE or self.graph.shape_of(world) == shape:
                yield actions
                actions = []


class ShapeGraph:
    """A graph of worlds, in which cycles of shapes are searched.

    Args:
        growing: the fields that a shape ignores.
        steps: returns the steps out of a world. A world that reaches one without steps is in no cycle.
        timers: returns the timers that run in a world.
        spend: called with the work of each sample, in expansions. ``steps`` counts its own work.
    """

    def __init__(
        self,
        growing: GrowingFields,
        steps: Callable[[World], Steps],
        timers: Callable[[World], Hashable],
        spend: Callable[[int], None],
    ) -> None:
        self._growing = growing
        self._steps = steps
        self._timers = timers
        self._spend = spend
        self._vertices: dict[World, _Vertex] = {}
        self._shapes: dict[Hashable, int] = {}
        self._labels: dict[Hashable, int] = {}
        self._actions: dict[int, Action] = {}
        """An action for each label."""
        self.has_given_up = False
        """Whether a sample has exceeded ``MAX_SHAPES``."""

    def cycle_of(self, world: World) -> ShapeCycle | None:
        """Return the cycle that contains a world; None if the world is transient, or the shapes are too many."""
        if len(self._vertices) > MAX_CACHED_WORLDS:
            self._vertices.clear()
        sample = list(dict.fromkeys(self._fair_run(world)))
        if not self._edges(sample[-1]):
            return None
        if self._growing.starts_too_small(self.fair_worlds(world)):
            return None
        predecessors = self._complete(sample)
        self._spend(len(sample) // SHAPES_PER_EXPANSION)
        if predecessors is None or not _all_reach(self._shape(sample[0]), predecessors):
            return None
        edges = [edge for vertex in sample for edge in self._edges(vertex)]
        labels = frozenset(label for label, _ in edges)
        actions = [self._actions[label] for label in labels]
        component = BottomComponent.of([vertex.world for vertex in sample], actions)
        is_exact = set(sample).issuperset(target for _, target in edges)
        return ShapeCycle(self, world, frozenset(predecessors), labels, component, is_exact)

    def fair_worlds(self, world: World, steps: int = FAIR_RUN_STEPS) -> Iterator[World]:
        """Yield the worlds of the run with which the sample of a world begins."""
        for vertex in self._fair_run(world, steps):
            yield vertex.world

    def actions_ahead(self, world: World) -> Iterator[Action]:
        """Yield an action for each label that is enabled in that run. Worlds are expanded only as needed."""
        seen = set()
        for vertex in self._fair_run(world):
            for label, _ in self._edges(vertex):
                if label not in seen:
                    seen.add(label)
                    yield self._actions[label]

    def random_run(self, world: World) -> Iterator[tuple[Action, World]]:
        """Yield the steps of a run, which is always the same for a world."""
        rng = random.Random(0)
        while steps := self._steps(world):
            weights = [1 if action.envelope is None else DELIVERY_WEIGHT for action, _ in steps]
            [(action, world)] = rng.choices(steps, weights)
            yield action, world

    def random_worlds(self, world: World, steps: int) -> list[World]:
        """Return a world and those after it in its ``random_run``, for at most so many steps."""
        return [world, *(after for _, after in islice(self.random_run(world), steps))]

    def shape_of(self, world: World) -> int:
        """Return the number of a world's shape."""
        return self._shape(self._vertex(world))

    def label_of(self, action: Action) -> int:
        """Return a number that is equal for actions that differ only in the contents of messages and variables."""
        envelopes = [one for one in (action.envelope, *action.sent) if one is not None]
        routes = frozenset((one.sender, one.to, type(one.message)) for one in envelopes)
        cells = frozenset((entry.variable, entry.key) for entry in action.writes)
        key = action.kind, action.node, action.handler, action.outcome, action.is_mere_reply, routes, cells
        label = self._labels.setdefault(key, len(self._labels))
        self._actions.setdefault(label, action)
        return label

    def _fair_run(self, world: World, steps: int = FAIR_RUN_STEPS) -> Iterator[_Vertex]:
        """Yield the vertices of a run that always takes the step whose label was least recently taken."""
        vertex = self._vertex(world)
        yield vertex
        taken_at: defaultdict[int, int] = defaultdict(int)
        for step in range(1, steps + 1):
            if not (edges := self._edges(vertex)):
                return
            label, vertex = min(edges, key=lambda edge: taken_at[edge[0]])
            taken_at[label] = step
            yield vertex

    def _complete(self, sample: list[_Vertex]) -> dict[int, list[int]] | None:
        """Add a vertex of each further shape to a sample, and return the predecessors of each shape.

        The result is None if a vertex has no steps, or if the shapes are too many.
        """
        predecessors: dict[int, list[int]] = {self._shape(vertex): [] for vertex in sample}
        for vertex in sample:
            if len(predecessors) > MAX_SHAPES:
                self.has_given_up = True
                return None
            source = self._shape(vertex)
            for _, target in self._edges(vertex):
                if not self._edges(target):
                    return None
                if (shape := self._shape(target)) not in predecessors:
                    predecessors[shape] = []
                    sample.append(target)
                predecessors[shape].append(source)
        return predecessors

    def _vertex(self, world: World) -> _Vertex:
        return self._vertices.setdefault(world, _Vertex(world))

    def _edges(self, vertex: _Vertex) -> list[tuple[int, _Vertex]]:
        if vertex.edges is None:
            steps = self._steps(vertex.world)
            vertex.edges = [(self.label_of(action), self._vertex(after)) for action, after in steps]
        return vertex.edges

    def _shape(self, vertex: _Vertex) -> int:
        if vertex.shape is None:
            actions = [self._actions[label] for label, _ in self._edges(vertex)]
            choices = frozenset(
                (action.node, action.handler) for action in actions if action.envelope is None
            )
            shape = self._growing.shape(vertex.world), choices, self._timers(vertex.world)
            vertex.shape = self._shapes.setdefault(shape, len(self._shapes))
        return vertex.shape


def _all_reach(target: int, predecessors: Mapping[int, list[int]]) -> bool:
    return len(reachable_from([target], predecessors.__getitem__)) == len(predecessors)
