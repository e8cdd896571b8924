"""Pauses: a node keeps its state, but takes no step, as during a garbage collection.

A pause may also begin within a step. The step then has its effect on the node and on the variables, but some of its
messages leave only when the pause ends. Until then, the calls of a process are those that the network knows about.
"""

from collections.abc import Iterable, Iterator

from attrs import evolve, frozen

from everyway.language.copying import with_fields
from everyway.language.message import Call, Envelope, NodeId
from everyway.language.node import Node, Process, with_time_state

from .handler_outcome import HandlerOutcome

Envelopes = tuple[Envelope, ...]


@frozen
class Pause:
    """The rest of the step in which a node has paused."""

    held: Envelopes = ()
    calls: tuple[tuple[str, NodeId | frozenset[NodeId] | None], ...] = ()
    """For a process: ``caller`` and ``calls`` after that step."""


def resumed[N: Node](node: N) -> N:
    """Return a node as it is after its pause, if it has one."""
    if not node.open_pause:
        return node
    return with_time_state(with_fields(node, dict(node.open_pause.calls)), node.open_deadlines, None)


def paused_variants(
    outcome: HandlerOutcome, seen: Node, splits: Iterable[tuple[Envelopes, Envelopes]]
) -> Iterator[HandlerOutcome]:
    """Yield a step with a pause at each split of its messages. ``seen`` is the state in which its handler ran."""
    after = outcome.state
    for sent, held in splits:
        state, pause = after, Pause(held)
        if isinstance(seen, Process) and isinstance(after, Process):
            pause = Pause(held, (("caller", after.caller), ("calls", after.calls)))
            caller = None if any(one.call is Call.ANSWER for one in sent) else seen.caller
            calls = seen.calls | {one.to for one in sent if one.call is Call.REQUEST}
            state = with_fields(after, {"caller": caller, "calls": calls})
        yield evolve(
            outcome,
            action=evolve(outcome.action, sent=sent, held=held, paused=True),
            state=with_time_state(state, after.open_deadlines, pause),
            interrupted=(),
            only_resends=False,
        )
