"""A step, as returned by handlers: the node's next state and the messages it sends."""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum
from fractions import Fraction
from typing import TYPE_CHECKING, Any

from attrs import evolve, frozen

from everyway.support.errors import ModelError
from everyway.support.naming import order_key

from .message import Call, NodeId

if TYPE_CHECKING:
    from .code_timers import TimerUpdate
    from .semantics.call_changes import Change


@frozen
class Send:
    """One message to one or more nodes."""

    to: tuple[NodeId, ...]
    message: Any
    is_ordered: bool
    """Whether the copies are sent in the order of ``to``; false if the receivers were given as a set."""
    call: Call | None = None
    """Its role in a call, if any. The receiver of an answer is filled in when the step is taken."""
    number: int | None = None
    """The number of the call, in a ``Server``."""


@frozen
class Step:
    """One possible step of a node.

    Created by ``self.become(...)``, ``self.send(...)`` or ``self.stay()``. Methods return a new Step, so they can be
    chained: ``self.become(phase=Phase.WAITING).send(self.participants, Request())``.
    """

    state: Any
    """The node's next state, an instance of the same ``Node`` class."""
    sends: tuple[Send, ...] = ()
    """The messages to send, in order."""
    label: str = ""
    """Replaces the handler's name in diagrams."""
    note: str = ""
    """Why the step was taken; the second line of its label in diagrams."""
    weight: Fraction | float | None = None
    """Relative probability among the steps returned together; None if the choice is nondeterministic."""
    writes_last: bool = False
    """Whether the state is written after sending, so that a crash in between loses it."""
    hangs_up: bool = False
    """Whether the step closes all calls that the process had open."""
    changes: tuple[Change, ...] = ()
    """The changes that a ``Server`` makes to its calls after sending."""
    timers: TimerUpdate | None = None
    """The change to the timers of a ``Server``."""
    only_sends: bool = False
    """Whether the step began with the node's ``send``, ``call`` or ``answer``, rather than ``become`` or ``stay``."""
    is_fair_per_message: bool = False
    """For a step of a ``Server``: see ``Action.is_fair_per_message``."""

    def send(self, to: NodeId | Iterable[NodeId], message: Any) -> Step:
        """Also send ``message`` to one or more nodes.

        The messages are sent one by one after the state is written, and the node may crash between any two. A list or
        tuple of receivers fixes the order; a set allows any.
        """
        if isinstance(to, str):
            one = Send((to,), message, is_ordered=True)
        elif isinstance(to, (set, frozenset)):
            # Equal sets may iterate in different orders, but must give equal steps.
            one = Send(tuple(sorted(to, key=order_key)), message, is_ordered=False)
        elif isinstance(to, Iterable):
            one = Send(tuple(to), message, is_ordered=True)
        else:
            raise ModelError(f"sends to {to!r}; a message goes to a node's id, such as 'P1', or to several.")
        # Faster than attrs.evolve, which would dominate this method.
        kept = self.label, self.note, self.weight, self.writes_last, self.hangs_up
        return Step(self.state, (*self.sends, one), *kept, only_sends=self.only_sends)

    def call(self, to: NodeId | Iterable[NodeId], request: Any) -> Step:
        """Also send ``request`` to one or more processes, opening a call to each; see ``Process``."""
        sent = self.send(to, request)
        return evolve(sent, sends=(*self.sends, evolve(sent.sends[-1], call=Call.REQUEST)))

    def answer(self, message: Any) -> Step:
        """Also answer the current request with ``message``, and hang up the process's open calls."""
        reply = Send((), message, is_ordered=True, call=Call.ANSWER)
        return evolve(self, sends=(*self.sends, reply), hangs_up=True)

    def hang_up(self) -> Step:
        """Also close the calls that were already open, such as the remaining ones once a quorum has answered."""
        return evolve(self, hangs_up=True)

    def named(self, label: str) -> Step:
        """Label the step in diagrams and statistics; by default it has its handler's name."""
        return evolve(self, label=_require_text("named", label))

    def because(self, note: str) -> Step:
        """Add the reason for the step, shown as the second line of its label in diagrams."""
        return evolve(self, note=_require_text("because", note))

    def weighted(self, weight: int | float | Fraction) -> Step:
        """Give the step a weight; its probability is the weight divided by the sum over all steps returned together.

        Used by ``everyway.probability``; a check explores every step regardless. Either all steps returned together
        have a weight, or none. Raises ``ModelError`` if the weight is not positive.
        """
        is_number = isinstance(weight, (int, float, Fraction)) and not isinstance(weight, bool)
        if not is_number or not 0 < weight < float("inf"):
            raise ModelError(f"a weight must be a positive number, not {weight!r}.")
        return evolve(self, weight=Fraction(weight) if isinstance(weight, int) else weight)

    def sending_first(self) -> Step:
        """Send the messages before writing the state, so that a crash in between leaves the old state.

        The default is the safe order: write, then send.
        """
        return evolve(self, writes_last=True)


def advice_on_missing_attribute(error: Exception) -> str:
    """Return a further line for an error in a handler that has misused a step or guessed a method; else ""."""
    if isinstance(error, AttributeError) and error.name == "broadcast":
        return "\nTo broadcast, give send() several ids: .send(['a', 'b'], message)."
    if not isinstance(error, AttributeError) or not isinstance(error.obj, Step):
        return ""
    if error.name not in dir(error.obj.state):
        return ""
    return (
        "\nbecome() returns a step, not the node. To update a node twice in one handler, write "
        "node = attrs.evolve(self, field=value), and then return node.become(...) or node.stay()."
    )


def _require_text(method: str, text: Any) -> str:
    if not isinstance(text, str):
        raise ModelError(f"{method}({text!r}) needs a string.")
    return text


class Later(Enum):
    """The type of ``LATER``."""

    LATER = "later"

    def __repr__(self) -> str:
        return "LATER"


LATER = Later.LATER
"""Returned by a message handler to defer the message, which stays in flight."""

Steps = Step | Iterable[Step] | Later | None
"""Return type of handlers: one step, several alternatives, ``None`` for no step, or ``LATER`` to defer a message."""
