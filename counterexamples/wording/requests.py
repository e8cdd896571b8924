"""Says whose request a step serves, where a process handles several at once."""

from attrs import evolve

from everyway.language.action import Action
from everyway.language.message import Call, Envelope
from everyway.language.node import Node, Server
from everyway.language.workers import busy_workers, has_workers, names_workers
from everyway.language.world import World


def with_requests(action: Action, before: World) -> Action:
    """Return a copy of an action for display, in which a process is named with the request that it works on.

    So the texts read "shop (for ann) times out" and "db receives read from shop (for ann)".
    """
    envelope = action.envelope and with_request(action.envelope, before)
    node = action.node
    if envelope is not None and envelope.call is Call.ANSWER and node is not None:
        node = envelope.to
    elif node is not None and action.handler and not action.kind.effects.starts_node:
        node += _describe_worker(before[node], action.worker)
    elif action.worker:
        node = action.actor
    return evolve(action, node=node, worker=0, envelope=envelope)


def with_request(envelope: Envelope, world: World) -> Envelope:
    """Return a copy of a message in flight for display, whose caller is named with the request that it works on."""
    if envelope.call not in (Call.REQUEST, Call.ANSWER):
        return envelope
    caller, callee = envelope.ends
    node = world[caller]
    if isinstance(node, Server):
        name = caller + _describe_call(node, callee, envelope.number or 0)
    else:
        name = caller + _describe_worker(node, envelope.worker)
    return evolve(envelope, to=name) if envelope.call is Call.ANSWER else evolve(envelope, sender=name)


def _describe_worker(node: Node, worker: int) -> str:
    """Return the words after a node's name for one of its workers: its caller, and its number if that is ambiguous."""
    if not (has_workers(node) and names_workers(node, worker)):
        return ""
    callers = {number: seen.caller for number, seen in busy_workers(node)}
    caller = callers.pop(worker, None)
    if caller is None:
        return f" (worker {worker + 1})"
    return f" (worker {worker + 1}, for {caller})" if caller in callers.values() else f" (for {caller})"


def _describe_call(server: Server, callee: str, number: int) -> str:
    """Return the words after a server's name for one of its open calls, if it serves several nodes."""
    caller = server._caller_behind(callee, number) if len(server.callers) > 1 else None
    return "" if caller is None else f" (for {caller})"
