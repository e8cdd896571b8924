"""Recovery from disk: what nodes can still do if all of them restart, and all messages in flight are lost.

A promise of durability needs this for fields that it does not know. A stored number may be a message that will be sent
again, or only a record for deduplication, and only the handlers show which.
"""

from collections import deque
from collections.abc import Callable, Iterable

from attrs import NOTHING, evolve, fields, frozen

from everyway.language import ModelError, Node, NodeId, Protocol, System, World
from everyway.language.node import survives

MAX_RECOVERY_STATES = 5_000


@frozen
class _Snapshot(Protocol):
    """A protocol that starts with the given states of its nodes."""

    states: tuple[Node, ...]

    def nodes(self) -> dict[NodeId, Node]:
        return {node.id: node for node in self.states}


def can_recover(nodes: Iterable[Node], goal: Callable[[World], bool]) -> bool:
    """Return whether some run without further faults reaches a goal after all these nodes have restarted.

    The caller must reset the volatile fields that have no default. Raises ``ModelError`` if the search is too large.
    """
    snapshot = _Snapshot(tuple(map(_without_volatile_fields, nodes)))
    system = System(snapshot)
    (initial,) = system.initial()
    starts = [initial]
    for name in system.roster.names:
        restarted = [after for world in starts for _, after in system.restarts(world, name)]
        starts = [evolve(world, left=initial.left) for world in restarted]  # these restarts use no budget
    seen = set(starts)
    waiting = deque(starts)
    while waiting:
        world = waiting.popleft()
        if goal(world):
            return True
        for _, after in system.steps(world):
            if after not in seen:
                seen.add(after)
                waiting.append(after)
        if len(seen) > MAX_RECOVERY_STATES:
            raise ModelError(
                f"{MAX_RECOVERY_STATES:,} states do not show what the nodes recover from their durable fields.\n"
                f"Check a smaller model, and limit its counters."
            )
    return False


def _without_volatile_fields(node: Node) -> Node:
    """Return a node in which each volatile field has its default, if there is one."""
    kept = {}
    for field in fields(type(node)):
        is_reset = survives(field) is False and field.default is not NOTHING
        if field.init and not is_reset:
            kept[field.alias] = getattr(node, field.name)
    return type(node)(**kept)
