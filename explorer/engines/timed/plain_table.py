"""Numbers the locations and the actions of a search in Python, for its ``StepGraph``."""

from collections.abc import Hashable, Iterable, Sequence
from functools import cache

import numpy as np

from everyway.explorer.liveness.reachability import Mask, Numbers
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.action import Action
from everyway.language.node import Node
from everyway.language.time.timing import AnyTimer
from everyway.language.world import World
from everyway.support.numbering import Numbering

from .location import Edge, Location, LocationGraph
from .step_graph import TimerBits


def numbers_of[T: Hashable](numbering: Numbering[T], values: Iterable[T]) -> Numbers:
    """Return the number of each of some values; a new one gets the next."""
    return np.fromiter(map(numbering.number, values), np.int64)


class PlainTable:
    """The ``LocationTable`` of a graph in Python. Its sets of timers are Python integers, so any number fits."""

    def __init__(self, graph: LocationGraph) -> None:
        self.graph = graph
        self.bits = TimerBits()
        self.locations = Numbering[Location]()
        self.actions = Numbering[Action]()
        self._worlds = Numbering[World]()
        self._ended: dict[Edge, int] = {}

    def action(self, number: int) -> Action:
        """Return the action with a number."""
        return self.actions.values[number]

    def location(self, number: int) -> Location:
        """Return the location with a number."""
        return self.locations.values[number]

    def _decoded(self, locations: Numbers) -> Iterable[Location]:
        return map(self.location, locations.tolist())

    def worlds(self, locations: Numbers) -> Numbers:
        """Return numbers that are equal for the locations with equal worlds."""
        return numbers_of(self._worlds, (location.world for location in self._decoded(locations)))

    def node_states(self, locations: Numbers, position: int) -> tuple[Numbers, Sequence[Node]]:
        """Return the number of a node's state in each location, and the states that have these numbers."""
        states = Numbering[Node]()
        return numbers_of(
            states, (one.world.states[position] for one in self._decoded(locations))
        ), states.values

    def running(self, locations: Numbers) -> Numbers:
        """Return the set of running timers in each location."""
        timers = self.graph.clocks.timers
        return np.array(
            [self.bits.pack(timers.all_running(one.world)) for one in self._decoded(locations)], object
        )

    def ended(self, source: Location, edge: Edge) -> int:
        """Return the set of running timers that an edge stops or restarts."""
        if edge not in self._ended:
            timers = self.graph.clocks.timers.ended_by(source.world, edge.action, edge.target.world)
            self._ended[edge] = self.bits.pack(timers)
        return self._ended[edge]

    def durations(self, locations: Numbers, timer: AnyTimer) -> tuple[Numbers, Numbers]:
        """Return a timer's minimum and maximum in each location, in ticks; -1 without a clock, or without a maximum."""
        found = np.full((2, len(locations)), -1, np.int64)
        for position, location in enumerate(self._decoded(locations)):
            if timer in location.timers:
                low, high = self.graph.clocks.bounds.ticks(location.rule_of(timer))
                found[:, position] = low, -1 if high is None else high
        return found[0], found[1]

    def marked(self, prop: Property, locations: Numbers) -> Mask:
        """Return in which locations a goal or an atom is true, or an invariant is violated."""

        @cache
        def is_marked(world: World) -> bool:
            if prop.kind in (PropertyKind.ALWAYS, PropertyKind.NEVER):
                return prop.is_premise_met(world) and prop.judge(world) is not None
            return prop.judge(world) is None

        return np.array([is_marked(location.world) for location in self._decoded(locations)], np.bool_)
