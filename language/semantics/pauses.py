"""Pauses: a node keeps its state, but takes no step, as during a garbage collection.

A pause may also begin within a step. The step then has its effect on the node and on the variables, but some of its
messages leave only when the pause ends. Until then, the calls of a process are those that the network knows about.

A node whose failure detector has a duration may be *behind* after a pause: it runs, but has not yet read the heartbeats
that have waited for it, so it may suspect any peer. No time passes until it catches up, in a step of its own.
"""

from collections.abc import Iterable, Iterator
from typing import Any

from attrs import evolve, frozen

from everyway.language.action import Action, Kind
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
    unfinished: Any = None
    """The ``Invocation`` of a handler that has yet to access the variables; see ``unfinished_steps.py``."""
    has_ended: bool = False
    """Whether the node is only behind. The pause is then false."""

    def __bool__(self) -> bool:
        return not self.has_ended


def is_behind(node: Node) -> bool:
    """Return whether a node has resumed, but has not yet read the heartbeats of its peers."""
    return node.open_pause is not None and node.open_pause.has_ended


def behind_variant(resume: HandlerOutcome) -> HandlerOutcome:
    """Return a resumption after which the node is behind."""
    state = with_time_state(resume.state, resume.state.open_deadlines, Pause(has_ended=True))
    return evolve(resume, action=evolve(resume.action, is_behind=True), state=state, interrupted=())


def catching_up(node: Node) -> HandlerOutcome:
    """Return the step after which a node is no longer behind."""
    action = Action(Kind.RESUME, node=node.id, catches_up=True)
    return HandlerOutcome(action, with_time_state(node, node.open_deadlines, None), node)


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
