"""Lamport's mutual exclusion algorithm: requests are granted in the order of their logical timestamps.

Every process queues all requests that it has received, ordered by timestamp and then by process name. A
process enters the critical section once its own request is first in its queue and it has received a later
message from every other process. Channels are FIFO, so no earlier request can still arrive.

Lamport, "Time, clocks, and the ordering of events in a distributed system" (1978), "Ordering the events
totally", rules 1 to 5.
"""

from collections.abc import Iterable
from enum import Enum
from typing import Any, ClassVar

from attrs import frozen

from everyway.invariants import Observed, Property, broken, eventually, every_step, needs, possible
from everyway.invariants.mutual_exclusion import mutual_exclusion as mutual_exclusion
from everyway.language import (
    Action,
    Event,
    Message,
    Network,
    Node,
    NodeId,
    Observer,
    Protocol,
    Steps,
    World,
    assume,
    choice,
    durable,
    on,
    parameter,
)


@frozen
class Stamped(Message):
    """A message with the time at which it was sent."""

    time: int


class Request(Stamped):
    """Requests the critical section."""


class Acknowledgement(Stamped):
    """Acknowledges a request."""


class Release(Stamped):
    """Announces that the sender has left the critical section."""


class State(Enum):
    """The state of a process, relative to the critical section."""

    OUTSIDE = "outside"
    WAITING = "waiting"
    INSIDE = "inside"


Entry = tuple[int, NodeId]
"""A queued request: its timestamp and its process."""


@frozen
class Process(Node):
    """A process with a clock, its queue of requests, and the time of the last message from each other process."""

    others: frozenset[NodeId]
    requests_left: int = durable()
    heard: frozenset[tuple[NodeId, int]] = durable()
    clock: int = durable(0)
    state: State = durable(State.OUTSIDE)
    queue: frozenset[Entry] = durable(frozenset())

    @choice
    def request(self) -> Steps:
        """Rule 1: broadcast a timestamped request."""
        if self.state is State.OUTSIDE and self.requests_left:
            time = self.clock + 1
            waiting = self.become(
                clock=time,
                state=State.WAITING,
                requests_left=self.requests_left - 1,
                queue=self.queue | {(time, self.id)},
            )
            return waiting.send(self.others, Request(time))

    @on(Request)
    def take_request(self, request: Request, sender: NodeId) -> Steps:
        """Rule 2: queue the request and acknowledge it."""
        time = self.after(request)
        kept = self.become(
            clock=time, heard=self.heard_from(sender, request), queue=self.queue | {(request.time, sender)}
        )
        return kept.send(sender, Acknowledgement(time))

    @on(Acknowledgement)
    def take_acknowledgement(self, message: Acknowledgement, sender: NodeId) -> Steps:
        return self.become(clock=self.after(message), heard=self.heard_from(sender, message))

    @on(Release)
    def take_release(self, release: Release, sender: NodeId) -> Steps:
        """Rule 4: remove the sender's request from the queue."""
        left = frozenset(entry for entry in self.queue if entry[1] != sender)
        return self.become(clock=self.after(release), heard=self.heard_from(sender, release), queue=left)

    @choice
    def enter(self) -> Steps:
        """Rule 5: enter if its request is the earliest and every other process has sent a later message."""
        if self.state is State.WAITING and self.may_enter(self.own):
            return self.become(state=State.INSIDE)

    def may_enter(self, own: Entry) -> bool:
        """Return whether its request is granted."""
        return self.is_earliest(own) and self.was_heard_by_all(own)

    def is_earliest(self, own: Entry) -> bool:
        """Return whether no other request in the queue comes first."""
        return own == min(self.queue)

    def was_heard_by_all(self, own: Entry) -> bool:
        """Return whether every other process has sent a message with a later timestamp."""
        return all(time > own[0] for _, time in self.heard)

    @choice
    def leave(self) -> Steps:
        """Rule 3: remove its request from the queue and broadcast a release."""
        if self.state is State.INSIDE:
            time = self.clock + 1
            left = self.become(clock=time, state=State.OUTSIDE, queue=self.queue - {self.own})
            return left.send(self.others, Release(time))

    @property
    def own(self) -> Entry:
        """This process's request."""
        return next(entry for entry in self.queue if entry[1] == self.id)

    def after(self, message: Stamped) -> int:
        """Return the clock after a message: greater than both its timestamp and the current time (IR1 and IR2)."""
        return max(self.clock, message.time) + 1

    def heard_from(self, sender: NodeId, message: Stamped) -> frozenset[tuple[NodeId, int]]:
        """Return the latest timestamp from each process, updated with this message."""
        known = dict(self.heard)
        return frozenset((known | {sender: max(known[sender], message.time)}).items())

    @property
    def holds_lock(self) -> bool:
        """Whether the process is in the critical section."""
        return self.state is State.INSIDE

    @property
    def wants_lock(self) -> bool:
        """Whether the process waits to enter."""
        return self.state is State.WAITING

    def __str__(self) -> str:
        return f"{self.state.name}, time {self.clock}"


# Properties.


@frozen
class OpenRequests(Observer):
    """Records each request from when it is sent until its process enters."""

    entries: frozenset[Entry] = frozenset()

    def observe(self, event: Event) -> OpenRequests:
        sent = {
            (one.message.time, one.sender) for one in event.action.sent if isinstance(one.message, Request)
        }
        entries = self.entries | sent
        if isinstance(event.after, Process) and event.after.state is State.INSIDE:
            entries = frozenset((time, name) for time, name in entries if name != event.node)
        return OpenRequests(entries)


REQUESTS = Observed("requests", OpenRequests())


def unserved(world: World) -> list[Process]:
    """Return the processes that have yet to request, enter or leave."""
    requesters = {name for _, name in REQUESTS.of(world).entries}
    return [
        process
        for process in world.nodes(Process)
        if process.state is not State.OUTSIDE or process.requests_left or process.id in requesters
    ]


@every_step
@needs(REQUESTS)
def in_the_order_of_time(before: World, action: Action, after: World) -> Any:
    """A process enters only if no waiting process has a request with an earlier timestamp."""
    remaining = REQUESTS.of(after).entries
    granted = REQUESTS.of(before).entries - remaining
    if not granted:
        return True
    granted_time, entered = min(granted)
    for time, other in sorted(remaining):
        if time < granted_time and after[other].state is State.WAITING:
            return broken(f"{entered} overtakes {other}", [entered, other])
    return True


@possible
@needs(REQUESTS)
def all_have_been_inside(world: World) -> bool:
    """All requests can be granted."""
    return not unserved(world)


@eventually
@needs(REQUESTS)
def every_request_is_granted(world: World) -> Any:
    """Every request is eventually granted."""
    waiting = unserved(world)
    return not waiting or broken(f"{waiting[0].id} waits forever", waiting)


@frozen
class LamportMutex(Protocol):
    """Lamport's mutual exclusion: requests are granted in timestamp order, without a central server."""

    name: ClassVar[str] = "lamport-mutex"
    network: ClassVar[Network] = Network.FIFO
    tones: ClassVar[dict[str, str]] = {"OUTSIDE": "idle", "WAITING": "wait", "INSIDE": "good"}
    process_class: ClassVar[type[Process]] = Process
    assumes = (assume(losses=0, duplicates=0, crashes=0, partitions=0),)

    processes: int = parameter(2, help="number of processes", at_least=1)
    requests: int = parameter(2, help="how often each process wants to enter", at_least=1)

    def nodes(self) -> dict[NodeId, Node]:
        names = frozenset(f"P{k}" for k in range(1, self.processes + 1))
        return {
            name: self.process_class(
                names - {name},
                requests_left=self.requests,
                heard=frozenset((other, 0) for other in names - {name}),
            )
            for name in sorted(names)
        }

    def promises(self) -> Iterable[Property]:
        return [mutual_exclusion, in_the_order_of_time, all_have_been_inside, every_request_is_granted]


# Variants. Each changes one thing in the protocol above.


class Reordering(LamportMutex):
    """Wrong on a network that reorders messages: an acknowledgement may overtake an earlier request."""

    variant = "reordering"
    network = Network.BAG


class Hasty(Process):
    """Does not wait for messages from the other processes."""

    def was_heard_by_all(self, own: Entry) -> bool:
        return True


class NoAcknowledgements(LamportMutex):
    """Wrong: a process enters once its request is first in its own queue, while an earlier one may be in flight."""

    variant = "no-wait-for-acknowledgements"
    process_class = Hasty


class Indifferent(Process):
    """Compares timestamps without breaking ties."""

    def is_earliest(self, own: Entry) -> bool:
        return own[0] == min(time for time, _ in self.queue)


class TiesUnbroken(LamportMutex):
    """Wrong: ties are not broken, so two requests with the same timestamp are both granted."""

    variant = "ties-unbroken"
    process_class = Indifferent


class Stopped(Process):
    """Does not advance its clock when it receives a message."""

    def after(self, message: Stamped) -> int:
        return self.clock


class NoClock(LamportMutex):
    """Wrong: clocks ignore received timestamps, so a later message may look earlier and no process can enter."""

    variant = "clocks-stand-still"
    process_class = Stopped


class Silent(Process):
    """Sends no release."""

    @choice
    def leave(self) -> Steps:
        if self.state is State.INSIDE:
            return self.become(state=State.OUTSIDE, queue=self.queue - {self.own})


class NoRelease(LamportMutex):
    """Wrong: a process sends no release when it leaves, so the others wait forever."""

    variant = "no-release"
    process_class = Silent
