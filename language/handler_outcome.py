"""One possible result of a handler call, in the form that the engines apply to a state."""

from __future__ import annotations

from collections.abc import Collection

from attrs import evolve, frozen

from .action import Action, Kind
from .call_changes import Change
from .message import Call, Envelope, NodeId
from .node import Node
from .timers import TimerUpdate


@frozen
class HandlerOutcome:
    """One possible step of a node: the action, and the node's next state."""

    action: Action
    state: Node
    before: Node
    """The node as its handler saw it, but with the call that a timeout closes."""
    interrupted: tuple[Action, ...] = ()
    """The action interrupted by a crash, one variant per set of messages already sent."""
    awaited: tuple[NodeId, ...] = ()
    """For a timeout: the nodes whose messages it waits for."""
    only_resends: bool = False
    """Whether the node only sends messages, and changes nothing: it may have sent the same before."""
    changes: tuple[Change, ...] = ()
    """What a ``Server`` changes of its calls after sending."""
    touched: frozenset[int] = frozenset()
    """For a timeout: the cells of variables that it read or wrote. It is put off while others write them."""
    timers: TimerUpdate | None = None
    """What a ``Server`` does to its timers."""

    @property
    def is_triggered(self) -> bool:
        """Whether the step waits for a timer, or may come after any time."""
        return self.timers is not None and self.timers.trigger is not None

    def without(self, on_their_way: Collection[Envelope], *, is_timed: bool = False) -> HandlerOutcome | None:
        """Return what is left of saying something again when some messages are still on their way; an answer always is.

        None if that is nothing: the node had no other reason to act, unless its time has run out.
        """

        def fresh(envelopes: tuple[Envelope, ...]) -> tuple[Envelope, ...]:
            return tuple(one for one in envelopes if one.call is Call.ANSWER or one not in on_their_way)

        sent = fresh(self.action.sent)
        if sent == self.action.sent:
            return self
        # A crash before the first message or after the last is a step of its own.
        cuts = [
            evolve(cut, sent=fresh(cut.sent), unsent=fresh(cut.unsent), is_repeated=True)
            for cut in self.interrupted
        ]
        cuts = [cut for cut in cuts if (cut.unsent if cut.wrote else cut.sent)]
        action, interrupted = evolve(self.action, sent=sent, is_repeated=True), tuple(dict.fromkeys(cuts))
        if not sent and not action.writes and action.kind in (Kind.CHOICE, Kind.TIMEOUT) and not is_timed:
            return None
        return evolve(self, action=action, interrupted=interrupted)
