"""One possible result of a handler call, in the form that the engines apply to a state."""

from collections.abc import Collection

from attrs import evolve, frozen

from everyway.language.action import Action, Kind
from everyway.language.code_timers import TimerUpdate
from everyway.language.message import Envelope, NodeId
from everyway.language.node import Node

from .call_changes import Change


@frozen
class HandlerOutcome:
    """One possible step of a node: the action, and the node's next state."""

    action: Action
    state: Node
    before: Node
    """The node's state as the handler saw it; for a timeout of a call, that call is still open."""
    interrupted: tuple[Action, ...] = ()
    """The variants of the action in which the node crashes, one for each set of messages already sent."""
    awaited: tuple[NodeId, ...] = ()
    """For a timeout: the nodes whose messages it waits for."""
    only_resends: bool = False
    """Whether the step sends messages without changing any state, so that it may be a retransmission."""
    changes: tuple[Change, ...] = ()
    """The changes that a ``Server`` or one of several workers makes to the calls after sending."""
    touched: frozenset[int] = frozenset()
    """For a timeout: the variable cells that it read or wrote. It is postponed while other nodes write them."""
    timers: TimerUpdate | None = None
    """The change to the timers of a ``Server``."""
    ends_call: bool = False
    """Whether the step is the timeout of a call, which closes that call."""
    has_alternatives: bool = False
    """For a retransmission: whether its handler has returned further steps."""

    @property
    def is_triggered(self) -> bool:
        """Whether the step waits for time to pass: for a timer, or for an arbitrary delay."""
        return self.timers is not None and self.timers.trigger is not None

    def without(self, withheld: Collection[Envelope], *, keeps_step: bool) -> HandlerOutcome | None:
        """Return this retransmission without some of its messages.

        Returns None if a choice or a timeout then has no effect, unless the caller ``keeps_step``.
        """

        def fresh(envelopes: tuple[Envelope, ...]) -> tuple[Envelope, ...]:
            return tuple(envelope for envelope in envelopes if envelope not in withheld)

        sent = fresh(self.action.sent)
        if sent == self.action.sent:
            return self
        # A crash before the first message or after the last one is covered by a separate crash step.
        cuts = [
            evolve(cut, sent=fresh(cut.sent), unsent=fresh(cut.unsent), is_repeated=True)
            for cut in self.interrupted
        ]
        cuts = [cut for cut in cuts if (cut.unsent if cut.wrote else cut.sent)]
        action, interrupted = evolve(self.action, sent=sent, is_repeated=True), tuple(dict.fromkeys(cuts))
        if not sent and not action.writes and action.kind in (Kind.CHOICE, Kind.TIMEOUT) and not keeps_step:
            return None
        return evolve(self, action=action, interrupted=interrupted)
