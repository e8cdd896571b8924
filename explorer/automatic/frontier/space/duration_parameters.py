"""Recognises the parameters that are durations. Another duration is another design, and no larger instance."""

from contextlib import suppress

from attrs import astuple

from everyway.explorer.search import StateSearch
from everyway.language import Budget, Faults, Model, Protocol, System, World
from everyway.language.arguments import with_parameters
from everyway.language.handler import handlers_of
from everyway.language.time.durations import duration_if_defined
from everyway.language.time.timing import has_durations
from everyway.support.duration import Interval

PROBED_STATES = 500
"""A parameter counts as a mere duration if it changes nothing else in this many states without time."""
PROBED_FAULTS = Faults(crashes=Budget(1), restarts=Budget(1), suspicions=Budget(1))
"""With these faults, every kind of handler runs."""


def is_duration(model: Model, name: str, usual: int) -> bool:
    """Return whether a parameter changes a duration, but no step and no other field, near its usual value."""
    if not isinstance(model, Protocol) or not (has_durations(model) or model.declared_timing()):
        return False
    for value in (usual + 1, usual - 1, usual + 2, usual + 3):  # a duration such as ttl // 3 changes in steps
        with suppress(Exception):  # the model may not support this value
            other = with_parameters(model, {name: value})
            (own, own_durations), (changed, changed_durations) = _probe(model), _probe(other)
            if model.declared_timing() != other.declared_timing() or own_durations != changed_durations:
                return own == changed
    return False


def _probe(model: Protocol) -> tuple[list[object], list[Interval | None]]:
    """Return the behaviour in the first states without time, and the durations of the timers in them.

    The behaviour has the step to each state, and the values in which that state differs from the start.
    Unchanged values are left out, because the field that holds the parameter is among them.
    """
    system = System(model, PROBED_FAULTS, timeouts="early")
    search = StateSearch(lambda world: list(system.steps(world)), max_states=PROBED_STATES)
    search.run(system.initial(), "bfs")
    first = _values(search.states[0])
    behaviour: list[object] = [system.roster.names]
    for world, (source, action) in zip(search.states, search.arrivals, strict=True):
        changed = [new for old, new in zip(first, _values(world), strict=True) if new != old]
        behaviour.append((source, action and (action.node, action.handler), changed))
    nodes = dict.fromkeys(node for world in search.states for node in world)
    return behaviour, [
        duration_if_defined(handler, node) for node in nodes for handler in handlers_of(type(node))
    ]


def _values(world: World) -> list[object]:
    return [world.cells, *(value for node in world for value in astuple(node, recurse=False))]
