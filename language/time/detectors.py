"""Failure detectors with a duration: ``@suspect(after="4..5s")``.

A peer is *silent* for a node while it is down or paused, or while an outage keeps the node from hearing it. Real
detectors differ in when they begin to count, so each bound has its own timer, and together they allow both kinds:

- The minimum counts from when the peer fell silent (``SilenceTimer``). A detector that watches all peers at all times
  may therefore report one as soon as the handler accepts the report.
- The maximum counts from when the handler returns a step for the silent peer, or from its last report. That is an
  ordinary ``Timer``, whose ``callee`` is the peer. It covers a detector that begins to watch a peer only on demand.

The node's own pause also counts towards the minimum, until it has caught up (``semantics/pauses.py``). It does not
count towards the maximum, because the node may read the heartbeats that have waited before it looks at the clock.

The first timer never starts after the second, so the minimum is reached when the maximum is. A false suspicion that
spends the budget ``suspicions`` is subject to neither. A suspicion that an outage causes is no fault here, because time
forces it, and so ``assume(suspicions=0)`` does not exclude it.
"""

from attrs import frozen

from everyway.inspection.places import member_place
from everyway.language.action import Action, Kind
from everyway.language.handler import Handler, Occasion
from everyway.language.message import NodeId
from everyway.language.node import Node
from everyway.language.world import Timer
from everyway.support.errors import ModelError


@frozen(order=True)
class SilenceTimer:
    """Identifies the timer that must reach the minimum of a detector before it reports a peer.

    Detectors whose peers always fall silent together share the timer of the first of them.
    """

    node: NodeId
    handler: str
    peer: NodeId


def is_detector(handler: Handler) -> bool:
    """Return whether a handler is marked with ``@suspect``."""
    return handler.trigger.occasion is Occasion.SUSPICION


def refuse_varying_duration(handler: Handler, node: Node) -> None:
    """Raise ``ModelError`` for a detector whose ``after`` reads the state. Its two timers could then disagree."""
    if is_detector(handler):
        raise ModelError(
            f"{handler.full_name}: the 'after' of a @suspect cannot depend on a durable or volatile field. "
            'Give a range that covers all its values, such as after="1..8s".',
            place=member_place(node, handler.name),
        )


def detector_of(action: Action) -> Timer | None:
    """Return the detector that reports a silent peer in a step, whether or not it has a duration."""
    if action.kind is not Kind.SUSPICION or action.node is None or (action.is_false and not action.by_outage):
        return None
    return Timer(action.node, action.handler, action.about)
