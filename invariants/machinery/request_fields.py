"""Refuses a promise that reads a field of one request, because it would see only the first worker of a process."""

from collections.abc import Callable, Sequence
from typing import Any

from everyway.language.node import Node
from everyway.language.reads import Read
from everyway.language.recording import Recorder
from everyway.language.workers import declares_several_workers, own_fields
from everyway.language.world import World
from everyway.support.errors import ModelError


def call_predicate(predicate: Callable[..., Any], arguments: Sequence[Any]) -> Any:
    """Call a predicate. Raises ``ModelError`` if it reads a field of which a process has several copies."""
    first = arguments[0]
    if not (isinstance(first, World) and first.roster.overlapping):
        return predicate(*arguments)
    recorder = Recorder()
    answer = predicate(*(recorder.watch(number, argument) for number, argument in enumerate(arguments)))
    for read in recorder.reads:
        if read.part != "node" or read.position not in first.roster.overlapping:
            continue
        node = arguments[read.world].states[read.position]
        is_compared_whole = Read(read.world, "node", read.position, "other_workers") in recorder.reads
        is_own = read.field in own_fields(node) and not is_compared_whole
        if is_own and (declares_several_workers(node) or node.other_workers):
            raise ModelError(_describe(type(node).__name__, read.field) + _advice_on_bound(node, read.field))
    return answer


def _advice_on_bound(node: Node, field: str) -> str:
    is_counter = type(getattr(node, field)) in (int, float)
    return f" To limit it in every request, use --bound {node.id}.{field}=N." if is_counter else ""


def _describe(kind: str, field: str) -> str:
    shared = "Declare it volatile(..., shared=True) if all requests share it. Otherwise read"
    return (
        f"it reads {kind}.{field}, but requests to {kind} overlap, and each has its own.\n"
        f"{'Read' if field in ('caller', 'calls') else shared} a durable or shared field that the requests write, or "
        f"write workers = 1 in {kind} if it is really serial."
    )
