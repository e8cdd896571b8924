"""Viewstamped Replication: normal operation, view changes, and recovery of a replica that has lost its memory.

Liskov & Cowling, "Viewstamped replication revisited" (2012), sections 4.1 to 4.3. As published, a replica keeps nothing
on disk. Michael, Ports, Sharma & Szekeres, "Recovering shared objects without stable storage" (2017), show that it can
then recover into a view that it had promised to leave. ``Viewstamped`` keeps the view number on disk, which prevents
that; ``Diskless`` is the published protocol.

A prepare message carries the primary's whole log, which takes the place of state transfer.
"""

from collections.abc import Iterable, Iterator
from enum import Enum
from typing import Any, ClassVar

from attrs import evolve, frozen

from everyway.invariants import Property, always, broken, possible
from everyway.invariants.consistency import EverSeen
from everyway.language import (
    Event,
    Message,
    Node,
    NodeId,
    Observer,
    Protocol,
    Step,
    Steps,
    Timeouts,
    World,
    choice,
    durable,
    on,
    parameter,
    restart,
    timeout,
    volatile,
)

Log = tuple[int, ...]
"""Each operation is identified by its position and the view in which it was requested."""


@frozen
class Prepare(Message):
    """The primary's log, whose last operation is new."""

    view: int
    log: Log


@frozen
class PrepareOk(Message):
    """The sender has this many operations of the view."""

    view: int
    length: int


@frozen
class StartViewChange(Message):
    """The sender has left all earlier views."""

    view: int


@frozen
class DoViewChange(Message):
    """The sender's log for the new primary, with the last view in which the sender's status was normal."""

    view: int
    last_normal: int
    log: Log


@frozen
class StartView(Message):
    """The log with which the new view begins."""

    view: int
    log: Log


@frozen
class Recovery(Message):
    """The sender has restarted, and asks for the current state."""

    nonce: int


@frozen
class RecoveryResponse(Message):
    """The sender's view; only the primary sends its log."""

    view: int
    nonce: int
    log: Log | None


class Status(Enum):
    """What a replica takes part in."""

    NORMAL = "normal"
    VIEW_CHANGE = "view change"
    RECOVERING = "recovering"


@frozen
class Replica(Node):
    """A primary or a backup."""

    replicas: tuple[NodeId, ...]
    views: int
    operations: int
    nonce: int = durable(0)
    """Stands for the clock or the random number that makes each recovery unique."""
    view: int = durable(0)
    status: Status = volatile(Status.NORMAL)
    last_normal: int = volatile(0)
    log: Log = volatile(())
    commit: int = volatile(0)
    answers: frozenset[tuple[NodeId, Any]] = volatile(frozenset())
    """The messages that count towards a quorum in this view and status, with their senders."""

    @property
    def others(self) -> frozenset[NodeId]:
        """The other replicas."""
        return frozenset(self.replicas) - {self.id}

    @property
    def is_primary(self) -> bool:
        """Whether it is the primary of its view."""
        return self.primary_of(self.view) == self.id

    @property
    def f(self) -> int:
        """A quorum has f + 1 replicas."""
        return len(self.replicas) // 2

    def primary_of(self, view: int) -> NodeId:
        """Return the primary of a view."""
        return self.replicas[view % len(self.replicas)]

    def noting(self, sender: NodeId, message: Message) -> Replica:
        """Return the replica with another message towards a quorum."""
        return evolve(self, answers=self.answers | {(sender, message)})

    def received(self, kind: type) -> list[Any]:
        """Return the messages of a class that count towards a quorum."""
        return [message for _, message in self.answers if isinstance(message, kind)]

    def normal(self, view: int, log: Log) -> Replica:
        """Return the replica at the beginning of normal operation in a view."""
        return evolve(self, view=view, last_normal=view, status=Status.NORMAL, log=log, answers=frozenset())

    # Normal operation: section 4.1.

    @choice
    def request(self) -> Steps:
        """Take an operation from a client."""
        if self.status is Status.NORMAL and self.is_primary and len(self.log) < self.operations:
            log = (*self.log, self.view)
            return self.become(log=log).send(self.others, Prepare(self.view, log))

    @on(Prepare)
    def prepare(self, prepare: Prepare, primary: NodeId) -> Steps:
        """Store the operations."""
        if self.status is Status.NORMAL and prepare.view == self.view and len(prepare.log) > len(self.log):
            return self.become(log=prepare.log).send(primary, PrepareOk(self.view, len(prepare.log)))

    @on(PrepareOk)
    def count_prepare_ok(self, ok: PrepareOk, backup: NodeId) -> Steps:
        """Commit what f backups have stored."""
        if self.status is Status.NORMAL and ok.view == self.view and ok.length > self.commit:
            primary = self.noting(backup, ok)
            if primary.received(PrepareOk).count(ok) < self.f:
                return Step(primary)
            return self.become(commit=ok.length, answers=frozenset()).named("commit")

    # View changes: section 4.2.

    @timeout
    def suspect_primary(self) -> Steps:
        """Start a view change."""
        is_primary = self.status is Status.NORMAL and self.is_primary
        if self.status is not Status.RECOVERING and not is_primary and self.view + 1 < self.views:
            return Step(self.changing_to(self.view + 1)).send(self.others, StartViewChange(self.view + 1))

    def changing_to(self, view: int) -> Replica:
        """Return the replica at the beginning of a view change."""
        return evolve(self, view=view, status=Status.VIEW_CHANGE, answers=frozenset())

    @on(StartViewChange, DoViewChange)
    def change_view(self, message: StartViewChange | DoViewChange, sender: NodeId) -> Steps:
        """Join a view change; send the log once f others have joined, and start the view with f + 1 logs."""
        is_current = message.view == self.view and self.status is Status.VIEW_CHANGE
        if self.status is Status.RECOVERING or not (is_current or message.view > self.view):
            return None
        before = self if is_current else self.changing_to(message.view)
        replica, view = before.noting(sender, message), message.view
        sends = [] if is_current else [(self.others, StartViewChange(view))]
        if len(before.received(StartViewChange)) < self.f <= len(replica.received(StartViewChange)):
            own = DoViewChange(view, self.last_normal, self.log)
            if replica.is_primary:
                replica = replica.noting(self.id, own)
            else:
                sends.append((frozenset([self.primary_of(view)]), own))
        if len(logs := replica.received(DoViewChange)) > self.f:
            best = self.best_log(logs)
            replica = replica.normal(view, best.log)
            sends.append((self.others, StartView(view, best.log)))
        step = Step(replica)
        for to, sent in sends:
            step = step.send(to, sent)
        return step

    def best_log(self, logs: list[DoViewChange]) -> DoViewChange:
        """Choose the longest log of the latest view."""
        return max(logs, key=lambda one: (one.last_normal, len(one.log), one.log))

    @on(StartView)
    def start_view(self, start: StartView, primary: NodeId) -> Steps:
        """Adopt the new primary's log."""
        is_new = start.view > self.view or (start.view == self.view and self.status is Status.VIEW_CHANGE)
        if self.status is not Status.RECOVERING and is_new:
            step = Step(self.normal(start.view, start.log))
            return step.send(primary, PrepareOk(start.view, len(start.log))) if start.log else step

    # Recovery: section 4.3.

    @restart
    def recover(self) -> Steps:
        """Ask the others for the current state."""
        nonce = self.nonce + 1
        return self.become(status=Status.RECOVERING, nonce=nonce).send(self.others, Recovery(nonce))

    @on(Recovery)
    def answer_recovery(self, recovery: Recovery, sender: NodeId) -> Steps:
        """Answer, but only in normal operation."""
        if self.status is Status.NORMAL:
            log = self.log if self.is_primary else None
            return self.send(sender, RecoveryResponse(self.view, recovery.nonce, log))

    @on(RecoveryResponse)
    def count_response(self, response: RecoveryResponse, sender: NodeId) -> Steps:
        """Resume after f + 1 responses, one of them from the primary of the latest view."""
        if self.status is not Status.RECOVERING or response.nonce != self.nonce:
            return None
        replica = self.noting(sender, response)
        responses = replica.received(RecoveryResponse)
        latest = max(self.view, *(one.view for one in responses))
        logs = [one.log for one in responses if one.view == latest and one.log is not None]
        if logs and len({name for name, _ in replica.answers}) > self.f:
            return Step(self.normal(latest, max(logs))).named("resume")
        return Step(replica)

    def __str__(self) -> str:
        return f"{self.status.name} {self.view} {list(self.log)}"


def commits(event: Event) -> Iterator[tuple[int, Log]]:
    """Yield the view and the log of each commit."""
    before, after = event.before, event.after
    if isinstance(before, Replica) and isinstance(after, Replica) and after.commit > before.commit:
        yield after.view, after.log[: after.commit]


@always
def commits_survive(world: World) -> Any:
    """What was committed in a view is in the log of every later view."""
    for view, log in sorted(world.observer("committed").values):
        for replica in world.live(Replica):
            if replica.status is Status.NORMAL and replica.view > view and replica.log[: len(log)] != log:
                return broken(
                    f"{replica.id} is in view {replica.view} without the commit of view {view}", replica
                )
    return True


@possible
def an_operation_commits(world: World) -> bool:
    """An operation can be committed."""
    return bool(world.observer("committed").values)


@frozen
class Viewstamped(Protocol):
    """Viewstamped Replication with the view number on disk."""

    timeouts: ClassVar[Timeouts] = Timeouts.EARLY
    replica_class: ClassVar[type[Replica]] = Replica

    replicas: int = parameter(3, help="how many replicas there are", at_least=3)
    views: int = parameter(2, help="how many views there may be", at_least=1)
    operations: int = parameter(1, help="how long a log may get", at_least=1)

    def nodes(self) -> dict[NodeId, Node]:
        """Return the replicas."""
        names = tuple(f"R{number}" for number in range(self.replicas))
        return {name: self.replica_class(names, self.views, self.operations) for name in names}

    def observers(self) -> dict[str, Observer]:
        """Return the history of commits."""
        return {"committed": EverSeen(commits)}

    def promises(self) -> Iterable[Property]:
        """Return what it promises."""
        return [commits_survive, an_operation_commits]


@frozen
class DisklessReplica(Replica):
    """Forgets its view in a crash."""

    view: int = volatile(0)


class Diskless(Viewstamped):
    """Wrong, as published: a replica recovers into a view that it has promised to leave."""

    variant = "diskless"
    replica_class = DisklessReplica
