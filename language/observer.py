"""Observers: automata that watch a run and record history for properties."""

from typing import Any

from attrs import evolve, fields, frozen

from everyway.inspection.attributes import per_class

from .action import Action, Kind
from .declaration import Watchable
from .message import NodeId
from .node import Node, Process
from .workers import view


@frozen
class Event:
    """A step as observers see it: the action, and the acting node before and after it, as its worker sees it.

    If a crash interrupts a step, there are two events: the step as far as it got, and then a ``Kind.CRASH``. Only the
    second has ``action.crashed``. The same holds for a pause, with ``Kind.PAUSE`` and ``action.paused``.
    """

    action: Action
    before: Node | None = None
    after: Node | None = None

    @property
    def kind(self) -> Kind:
        """The kind of the step."""
        return self.action.kind

    @property
    def node(self) -> NodeId | None:
        """The node that acted; None for steps of the network."""
        return self.action.node

    @property
    def message(self) -> Any:
        """The message that was delivered, lost, dropped or duplicated; None if the step has none."""
        return self.action.envelope.message if self.action.envelope else None


def events_of(
    action: Action, before: Node | None = None, after: Node | None = None, written: Node | None = None
) -> tuple[Event, ...]:
    """Return the events of a step, in order. ``written`` is the state that its handler returned, if one ran.

    The messages that left before a crash may reveal the written state, so observers must see it although no world
    contains it.
    """
    if action.catches_up:  # they have already seen the end of this pause
        return ()
    if action.finishes is not None:
        resume = Event(Action(Kind.RESUME, node=action.node), before, before)
        return resume, *events_of(action.finishes, before, after, written)
    if isinstance(before, Process):
        before, after, written = (
            None if node is None else view(node, action.worker) for node in (before, after, written)
        )
    if action.paused and action.kind is not Kind.PAUSE:
        pause = Action(Kind.PAUSE, node=action.node, paused=True, held=action.held)
        if action.is_unfinished and action.kind is not Kind.RESUME and not action.kind.effects.starts_node:
            return (Event(pause, before, after),)  # the resumption has the event of the step
        return Event(evolve(action, paused=False, held=()), before, after), Event(pause, after, after)
    if not action.crashed:
        return (Event(action, before, after),)
    if not action.wrote:
        # A wipe takes effect before the handler runs, and leaves nothing for the crash to reset.
        written = after if action.kind is Kind.WIPE else before
    elif written is None:
        written = after
    step = evolve(action, crashed=False, unsent=())
    crash = Action(Kind.CRASH, node=action.node, crashed=True, unsent=action.unsent)
    return Event(step, before, written), Event(crash, written, after)


@frozen
class Observer(Watchable):
    """Base of all observers: a frozen attrs class whose fields are its memory.

    An observer sees every step and cannot influence the protocol. It is part of the state, so keep its memory small
    and bounded.
    """

    def observe(self, event: Event) -> Observer:
        """Return the observer's state after a step; ``self`` to ignore the step."""
        raise NotImplementedError(f"{type(self).__name__} needs a method observe(self, event)")


@per_class
def constant_fields(kind: Any) -> tuple[str, ...]:
    """Return the fields of a class of observers that are excluded from comparison, and so are not its memory."""
    return tuple(field.name for field in fields(kind) if not field.eq)
