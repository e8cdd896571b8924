"""Decides from the tables of a complete reduced search which choices and deliveries a run may repeat forever.

In a run that repeats some steps forever, each node stays in one strongly connected component of its own steps, and each
message that is received is also sent. If pruning by these two rules removes a step, no run repeats it.
"""

from collections import defaultdict
from collections.abc import Callable
from enum import Enum, auto
from typing import NamedTuple

from everyway.language.action import Kind
from everyway.support.components import components_of

from .events import NO_EVENT
from .tables import SPONTANEOUS, Tables


class Traffic(Enum):
    """What may go on forever without timeouts and faults."""

    NONE = auto()
    HEARTBEATS = auto()
    """Choices that change no node and no observer, and the deliveries that follow from them."""
    ECHOES = auto()
    """Deliveries alone."""
    CHANGES = auto()
    """Steps that change a node, or that an observer sees."""


class _Edge(NamedTuple):
    node: str
    before: int
    after: int
    received: int
    sent: tuple[int, ...]
    is_change: bool


def endless_traffic(tables: Tables) -> Traffic:
    """Return the worst traffic that cannot be ruled out."""
    edges = [
        _Edge(
            str(move.action.node),
            local,
            move.after,
            message,
            move.sent,
            is_change=move.after != local or move.event != NO_EVENT,
        )
        for (local, message), moves in tables.known_moves.items()
        for move in moves
        if move.action.kind in (Kind.CHOICE, Kind.DELIVERY) and not move.action.is_fault
    ]
    local_count = len(tables.locals.values)
    if not _may_recur(edges, local_count):
        return Traffic.NONE
    if _may_recur([edge for edge in edges if edge.received != SPONTANEOUS], local_count):
        return Traffic.ECHOES
    if _may_recur(edges, local_count, lambda edge: edge.is_change):
        return Traffic.CHANGES
    return Traffic.HEARTBEATS


def _may_recur(
    edges: list[_Edge], local_count: int, is_wanted: Callable[[_Edge], bool] = lambda _: True
) -> bool:
    """Return whether a run may repeat only these steps forever, and a wanted one among them."""
    while any(map(is_wanted, edges)):
        sources, targets = [edge.before for edge in edges], [edge.after for edge in edges]
        component = components_of(local_count, sources, targets).tolist()
        sent = {SPONTANEOUS, *(message for edge in edges for message in edge.sent)}
        kept = [
            edge
            for edge in edges
            if component[edge.before] == component[edge.after] and edge.received in sent
        ]
        if len(kept) == len(edges):
            break
        edges = kept
    else:
        return False

    # A node stays in only one of its components, so try each of them by itself.
    by_node: defaultdict[str, defaultdict[int, list[_Edge]]] = defaultdict(lambda: defaultdict(list))
    for edge in edges:
        by_node[edge.node][component[edge.before]].append(edge)
    if not (with_choice := [node for node, components in by_node.items() if len(components) > 1]):
        return True
    node = min(with_choice, key=lambda node: len(by_node[node]))
    others = [edge for edge in edges if edge.node != node]
    return any(_may_recur(others + own, local_count, is_wanted) for own in by_node[node].values())
