"""Doubles a bound, so that the runs which have left it can be followed."""

from collections.abc import Iterator, Sequence
from typing import Any

from everyway.explorer.growth.parts import state_parts
from everyway.language.boundary import bound_of, own_boundary, parts_of
from everyway.language.semantics.bound import MESSAGES, Bound, Measure, size_of
from everyway.language.shared import Shared
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem

DOUBLINGS, MIN_LAST_RISE = 4, 64
"""A bound is doubled this often, and a small one further, until some part may rise by this much."""
MAX_COMPARED_STATES = 200
"""Number of states outside a model's own boundary in which its growing parts are looked for."""


def measure_of(system: TransitionSystem, name: str) -> Measure:
    """Return the measure of a part. The parts of a plain system's state are its fields or positions."""
    if isinstance(system, System | Shared):
        return parts_of(system).measure(name)
    return lambda state: size_of(dict(state_parts(state)).get(name))


def narrowed_bound(system: TransitionSystem, rise: int) -> Bound:
    """Return the bound of a system with no limit more than ``rise`` above the initial size of its part."""
    start = next(iter(system.initial()))
    limits = bound_of(system).limits
    return Bound(tuple((name, min(limit, measure_of(system, name)(start) + rise)) for name, limit in limits))


class Doubling:
    """The wider and wider bounds for a system. Each allows twice the increase since the initial state.

    Args:
        system: a system with a bound or a boundary of its own.
        exits: some states just outside.
        keeps_messages: whether a limit on the messages of a link stays as it is, if there is another to widen.
    """

    def __init__(
        self, system: TransitionSystem, exits: Sequence[Any], *, keeps_messages: bool = False
    ) -> None:
        self._system = system
        self._start = next(iter(system.initial()))
        self._count = 0
        self._limits = dict(bound_of(system).limits)
        if own_boundary(system) is not None:
            some = exits[:: 1 + len(exits) // MAX_COMPARED_STATES]
            self._limits = dict.fromkeys(self._grown_parts(some), 0) | self._limits
        self._kept: dict[str, float] = {}
        if keeps_messages and MESSAGES in self._limits and len(self._limits) > 1:
            self._kept[MESSAGES] = max(self._limits[MESSAGES], *map(measure_of(system, MESSAGES), exits))

    def _grown_parts(self, exits: Sequence[Any]) -> Iterator[str]:
        """Yield the parts that may have crossed the model's boundary. If one is missed, no search of a region ends."""

        def has_grown(name: str) -> bool:
            size = measure_of(self._system, name)
            return max(map(size, exits), default=0) > size(self._start)

        if not isinstance(self._system, System | Shared):
            yield from filter(has_grown, dict(state_parts(self._start)))
            return
        parts = parts_of(self._system)
        for name in parts.names():
            if has_grown(name):
                yield name
            elif name != MESSAGES:  # a large number in a value hides the others
                yield from filter(has_grown, [f"len({name})", *parts.inner_names(name, self._start)])

    @property
    def is_last(self) -> bool:
        """Whether the bound is wide enough to stop. Without a limit, there is nothing to widen."""
        rises = [limit - measure_of(self._system, name)(self._start) for name, limit in self._limits.items()]
        return self._count >= DOUBLINGS and max(rises, default=MIN_LAST_RISE) >= MIN_LAST_RISE

    def widen(self, exits: Sequence[Any]) -> Bound:
        """Return the next bound, given the states that have left the last one."""
        bound = self.doubled(Bound(tuple(self._limits.items())), exits)
        self._count += 1
        self._limits = dict(bound.limits)
        return bound

    def is_beyond_last(self, state: Any) -> bool:
        """Widen the bound up to the last one, as if no part jumped; return whether a state exceeds even that."""
        while not self.is_last:
            self.widen([])
        return bool(self.exceeded_by([state]))

    def doubled(self, bound: Bound, exits: Sequence[Any]) -> Bound:
        """Return twice a bound. It includes the states that have left that, however far they have jumped."""
        limits = []
        for name, limit in bound.limits:
            size = measure_of(self._system, name)
            first, largest = size(self._start), max(map(size, exits), default=0)
            reached = largest if largest > limit + 1 else limit
            limits.append((name, self._kept.get(name, first + 2 * max(reached - first, 1))))
        return Bound(tuple(limits), replaces_boundary=True)

    def exceeded_by(self, exits: Sequence[Any]) -> Bound:
        """Return the limits of the last bound that some states exceed. The others have restricted nothing."""
        return Bound(
            tuple(
                (name, limit)
                for name, limit in self._limits.items()
                if max(map(measure_of(self._system, name), exits), default=0) > limit
            )
        )
