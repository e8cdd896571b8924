"""The effect of a step: pure functions from a world to the next one."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from operator import attrgetter
from typing import Any

from attrs import evolve, fields_dict

from everyway.language.action import Action, Kind
from everyway.language.calls import changes
from everyway.language.code_timers import TimerUpdate, advance
from everyway.language.faults import FAULT_KINDS
from everyway.language.finding import REQUESTS_MERGED
from everyway.language.message import Call, Envelope, NodeId
from everyway.language.network import Link
from everyway.language.node import Node, after_crash
from everyway.language.observer import Event
from everyway.language.world import World

from .call_changes import Change
from .configuration import Configuration
from .handler_outcome import HandlerOutcome
from .resending import note_withheld, withheld_messages


def apply_outcome(
    system: Configuration, world: World, outcome: HandlerOutcome, before: World | None = None
) -> Iterator[tuple[Action, World]]:
    """Yield a node's step, and its variants interrupted by a crash if the budget allows one."""
    name = outcome.state.id
    base = world
    if world.clock is not None and outcome.timers is not None:
        clock = advance(world.clock, name, outcome.timers)
        if clock is None:
            return
        base = evolve(world, clock=clock)
    if outcome.action.kind is Kind.DELIVERY and outcome.action.envelope:
        envelope = outcome.action.envelope
        base = with_link(system, base, *envelope.ends, system.link(world, *envelope.ends).take(envelope))
    if outcome.only_resends and not system.allows_resending:
        withheld = withheld_messages(system, base, outcome.action)
        if withheld and not system.is_timed:  # only the timed search knows whether the clocks allow the step
            note_withheld(system)
        fresh = outcome.without(withheld, is_timed=system.is_timed)
        if fresh is None:
            return
        outcome = fresh
    action = outcome.action
    written = _with_writes(with_node(base, name, state=outcome.state), action)
    yield with_observation(
        system, before or world, action, _apply_sends(system, outcome, action, written), name
    )
    if outcome.interrupted and has_left(world, "crashes") and system.may_strike("crashes", name):
        for cut in outcome.interrupted:
            after_failure = apply_crash(system, written if cut.wrote else base, name)
            yield with_observation(
                system, before or world, cut, _apply_sends(system, outcome, cut, after_failure), name
            )


def _with_writes(world: World, action: Action) -> World:
    if not action.writes:
        return world
    cells = list(world.cells)
    for entry in action.writes:
        cells[world.roster.layout.place_of(entry)] = entry.value
    return evolve(world, cells=tuple(cells))


def _apply_sends(system: Configuration, outcome: HandlerOutcome, action: Action, world: World) -> World:
    """Return the world after a step, possibly interrupted, has sent its messages and updated its calls."""
    changed = changes(outcome, action, world[outcome.state.id])
    return with_changes(system, with_messages(system, world, action.sent), changed)


def with_changes(system: Configuration, world: World, changed: Iterable[Change]) -> World:
    """Return a world with these changes to the calls in flight."""
    for change in changed:
        link = link_after_change(system, system.link(world, change.caller, change.callee), change)
        world = with_link(system, world, change.caller, change.callee, link)
    return world


def link_after_send(system: Configuration, link: Link, envelope: Envelope) -> Link:
    """Return a link with one more message. A request may replace an open call, whose request is then forgotten."""
    after = link.put(envelope)
    if envelope.call is Call.REQUEST:
        _note_merged_requests(system, link, after, added=1)
    return after


def link_after_change(system: Configuration, link: Link, change: Change) -> Link:
    """Return a link after a change to its calls."""
    after = change.applied(link)
    _note_merged_requests(system, link, after, added=0)
    return after


def _note_merged_requests(system: Configuration, before: Link, after: Link, added: int) -> None:
    if after.calls.forgotten and _count_requests(after) < _count_requests(before) + added:
        system.applied_rules.add(REQUESTS_MERGED)


def _count_requests(link: Link) -> int:
    return sum(envelope.call is not Call.ANSWER for envelope in link.calls.content())


def with_link(system: Configuration, world: World, sender: NodeId, to: NodeId, link: Link) -> World:
    """Return a world with the link from one node to another replaced."""
    position, network = system.roster.position[to], system.network_between(sender, to)
    if link is world.mailboxes[position].link(sender, network):  # as after most steps on a set network
        return world
    mailbox = world.mailboxes[position].with_link(sender, link, network)
    return _with_item(world, "mailboxes", position, mailbox)


def with_messages(system: Configuration, world: World, envelopes: Iterable[Envelope]) -> World:
    """Return a world in which these messages are also in flight."""
    for envelope in envelopes:
        sender, to = envelope.ends
        link = link_after_send(system, system.link(world, sender, to), envelope)
        world = with_link(system, world, sender, to, link)
    return world


def apply_crash(system: Configuration, world: World, name: NodeId) -> World:
    """Return a world in which a node is down, and has lost its volatile fields and its timers."""
    left = after_crash(world[name], system.starts[world.start][name])
    if world.clock is not None:
        world = evolve(world, clock=advance(world.clock, name, TimerUpdate()))
    return spend_fault(with_node(world, name, state=left, is_up=False), "crashes")


def with_observation(
    system: Configuration, before: World, action: Action, after: World, name: NodeId | None = None
) -> tuple[Action, World]:
    """Return a step with the observers updated. ``name`` is the node that has acted, if any."""
    if not after.memory:
        return action, after
    event = Event(action, before[name] if name else None, after[name] if name else None)
    memory = tuple(
        system.observed(label, observer, event)
        for label, observer in zip(system.roster.observers, after.memory, strict=True)
    )
    return action, evolve(after, memory=memory)


def nodes_with_status(world: World) -> Iterator[tuple[NodeId, Node, bool]]:
    """Yield the name and the state of each node, and whether it is up."""
    return zip(world.roster.names, world.states, world.up, strict=True)


def has_left(world: World, kind: str) -> bool:
    """Return whether the budget allows another fault of a kind."""
    return world.left[FAULT_KINDS.index(kind)] > 0


def spend_fault(world: World, kind: str) -> World:
    """Return a world with one fault less in the budget."""
    position = FAULT_KINDS.index(kind)
    return _with_item(world, "left", position, world.left[position] - 1)


def with_node(world: World, name: NodeId, state: Node | None = None, is_up: bool | None = None) -> World:
    """Return a world with the state or the status of a node replaced."""
    position = world.roster.position[name]
    if state is not None and state is not world.states[position]:
        world = _with_item(world, "states", position, state)
    if is_up is not None:
        world = _with_item(world, "up", position, is_up)
    return world


_WORLD_FIELDS = {name: place for place, name in enumerate(fields_dict(World))}
_fields_of_world = attrgetter(*_WORLD_FIELDS)


def _with_item(world: World, name: str, position: int, item: Any) -> World:
    """Return a world with one item of a field replaced. Every step does this, and ``evolve`` is much slower."""
    values, place = list(_fields_of_world(world)), _WORLD_FIELDS[name]
    items = list(values[place])
    items[position] = item
    values[place] = tuple(items)
    return World(*values)
