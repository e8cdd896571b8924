"""Disconnects: a call of production code fails with an error instead of waiting for an answer that may never come.

A disconnect follows from a loss, a crash or an outage, and uses no budget of its own. Nothing forces it, because a
connection can also go silent. So the runs in which the call waits, or times out, remain.
"""

from collections.abc import Collection, Iterator

from everyway.language.action import Action
from everyway.language.message import Call, NodeId
from everyway.language.network import Calls
from everyway.language.node import Server
from everyway.language.world import World

from .behaviour import query
from .definition import SystemDefinition
from .updates import apply_outcome


def may_disconnect(system: SystemDefinition) -> bool:
    """Return whether the budgets allow a fault that can break a connection."""
    faults = system.faults
    return bool(faults.losses or faults.crashes or faults.wipes or faults.partitions or faults.cuts)


def disconnects(system: SystemDefinition, world: World) -> Iterator[tuple[Action, World]]:
    """Yield the steps in which a call fails because its connection is broken."""
    for node in world.live():
        for callee, number in node._breakable_calls() if isinstance(node, Server) else ():
            calls = system.link(world, node.id, callee).calls
            is_cut = is_connection_cut(system, node.id, callee, world.cut_off, world.cut_links)
            for is_refused in ways_to_fail(calls, number, is_down=not world.is_up(callee), is_cut=is_cut):
                for outcome in query(world, system.behaviour.on_disconnect, node, callee, number, is_refused):
                    yield from apply_outcome(system, world, outcome)


def is_connection_cut(
    system: SystemDefinition,
    caller: NodeId,
    callee: NodeId,
    side: Collection[NodeId] | None,
    cut_links: Collection[tuple[NodeId, NodeId]],
) -> bool:
    """Return whether an outage may drop messages in either direction. ``side`` is one side of the partition, if any."""
    is_split = side is not None and (caller in side) != (callee in side)
    links = (caller, callee), (callee, caller)
    return any((is_split or link in cut_links) and system.may_drop(*link) for link in links)


def ways_to_fail(calls: Calls, number: int, *, is_down: bool, is_cut: bool) -> Iterator[bool]:
    """Yield ``Disconnect.is_refused`` for each way in which an open call can fail now.

    Args:
        calls: the calls from its caller to its callee.
        number: the number of the call.
        is_down: whether the callee is down.
        is_cut: the result of ``is_connection_cut``.
    """
    if number >= len(calls.open):  # decision diagrams pair a node's state with links that never occur with it
        return
    in_flight = calls.open[number]
    if is_cut or (in_flight is None and number not in calls.at_work):
        yield False
    if (is_down or is_cut) and in_flight is not None and in_flight.call is Call.REQUEST:
        yield True
