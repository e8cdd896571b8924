"""Two models of the kinds that users write, for ``suite.py``.

Unlike the library's models, they are checked for purity, get the full audit, and call their own code often for the
number of states that they have.
"""

from collections.abc import Iterable, Mapping
from itertools import combinations
from typing import Any

from attrs import frozen

from everyway import (
    Message,
    Node,
    NodeId,
    Property,
    Protocol,
    Shared,
    Steps,
    World,
    action,
    always,
    choice,
    durable,
    each,
    on,
    parameter,
)

# Messages: followers poll a primary, so that channels have many different contents.


@frozen
class Poll(Message):
    """Asks for the entry after the first ``length``."""

    length: int


@frozen
class Next(Message):
    """The entry at a position of the primary's log."""

    position: int
    value: int


@frozen
class Primary(Node):
    """Appends entries, and answers polls."""

    entries: int
    log: tuple[int, ...] = durable(())

    @choice
    def append(self) -> Steps:
        """Append either of two values."""
        return [self.become(log=(*self.log, value)) for value in (0, 1) if len(self.log) < self.entries]

    @on(Poll)
    def serve(self, poll: Poll, follower: NodeId) -> Steps:
        """Send the next entry, if there is one."""
        if poll.length < len(self.log):
            return self.send(follower, Next(poll.length, self.log[poll.length]))
        return None


@frozen
class Follower(Node):
    """Copies the primary's log, one entry at a time."""

    log: tuple[int, ...] = durable(())

    @choice
    def poll(self) -> Steps:
        """Ask for the next entry."""
        return self.send("P", Poll(len(self.log)))

    @on(Next)
    def store(self, entry: Next) -> Steps:
        """Append the entry, unless it is a stale copy."""
        return self.become(log=(*self.log, entry.value)) if entry.position == len(self.log) else None


@always
def logs_are_prefixes(world: World) -> bool:
    """Each follower has a prefix of the primary's log."""
    [primary] = world.nodes(Primary)
    return all(primary.log[: len(follower.log)] == follower.log for follower in world.nodes(Follower))


@frozen
class Polling(Protocol):
    """Log replication by polling."""

    followers: int = parameter(2)
    entries: int = parameter(3)

    def nodes(self) -> dict[NodeId, Node]:
        """Return the primary and the followers."""
        return {"P": Primary(self.entries), **{f"F{n}": Follower() for n in range(1, self.followers + 1)}}

    def promises(self) -> Iterable[Property]:
        """Return the safety property."""
        return [logs_are_prefixes]


# Shared variables: actions read many cells of interchangeable processes, and iterate over quorums.


@always
def newest_leader_has_commits(state: Any) -> bool:
    """The leader of the newest view has every committed entry."""
    newest = max(state.view.values())
    leaders = [name for name in state.view if state.leads[name] and state.view[name] == newest]
    return all(state.log[name][: len(state.committed)] == state.committed for name in leaders)


@frozen
class ViewChange(Shared):
    """A replicated log without messages, in which a new leader adopts the most recent log of a quorum."""

    replicas: int = parameter(3)
    views: int = parameter(3)
    entries: int = parameter(2)

    @property
    def names(self) -> list[str]:
        """The replicas' names."""
        return [f"R{n}" for n in range(1, self.replicas + 1)]

    def variables(self) -> Mapping[str, Any]:
        """Return the variables. ``synced`` is the view in which a replica last got its log from the leader."""
        own = {"view": 0, "synced": 0, "leads": False, "log": ()}
        return {**{name: each(self.names, first) for name, first in own.items()}, "committed": ()}

    def interchangeable(self) -> Iterable[Iterable[str]]:
        """Return the replicas."""
        return [self.names]

    def quorums(self, member: str) -> list[frozenset[str]]:
        """Return the majorities that contain a replica."""
        return [
            frozenset(some) for some in combinations(self.names, self.replicas // 2 + 1) if member in some
        ]

    @action(i="names")
    def take_over(self, now: Any, i: str) -> None:
        """Start the next view with a quorum."""
        if (view := now.view[i] + 1) <= self.views:
            quorum = sorted(now.pick(self.quorums(i)))
            if all(now.view[n] < view for n in quorum):
                *_, now.log[i] = max((now.synced[n], len(now.log[n]), now.log[n]) for n in quorum)
                now.synced[i] = view
                for n in quorum:
                    now.view[n], now.leads[n] = view, n == i

    @action(i="names")
    def append(self, now: Any, i: str) -> None:
        """Append an entry, which is the number of the view."""
        if now.leads[i] and len(now.log[i]) < self.entries:
            now.log[i] += (now.view[i],)

    @action(i="names", j="names")
    def follow(self, now: Any, i: str, j: str) -> None:
        """Copy the log of leader j."""
        if i != j and now.leads[j] and now.view[j] >= now.view[i]:
            now.view[i], now.synced[i], now.leads[i], now.log[i] = now.view[j], now.view[j], False, now.log[j]

    @action(i="names")
    def commit(self, now: Any, i: str) -> None:
        """Commit the leader's log once a quorum has it."""
        if now.leads[i] and len(now.log[i]) > len(now.committed):
            for quorum in self.quorums(i):
                if all(
                    now.view[n] == now.synced[n] == now.view[i] and now.log[n] == now.log[i] for n in quorum
                ):
                    now.committed = now.log[i]

    def promises(self) -> Iterable[Property]:
        """Return the safety property."""
        return [newest_leader_has_commits]
