"""The models of `cliffs.py`. Each can be written or checked in two ways that should cost about the same."""

# ruff: noqa: D102 (the classes document their handlers)

from typing import Any

from attrs import frozen

from everyway import Message, Node, Protocol, Shared, Steps, World, action, always, choice, each, on, timeout

HOSTS = range(8)


class Heartbeat(Message):
    """A sign of life."""


@frozen
class Member(Node):
    """Sends heartbeats to all others, and takes over if the leader is silent."""

    peers: frozenset[str]
    leader: str = "A"

    @choice
    def beat(self) -> Steps:
        return self.send(self.peers, Heartbeat())

    @on(Heartbeat)
    def hear(self) -> Steps:
        return self.stay()

    @timeout(awaiting="leader")
    def take_over(self) -> Steps:
        return None if self.leader == self.id else self.become(leader=self.id)


class Mesh(Protocol):
    """Four members, whose livelocks have 4,096 states each."""

    def nodes(self) -> dict[str, Node]:
        return {name: Member(frozenset("ABCD") - {name}) for name in "ABCD"}


@always
def one_leader(world: World) -> bool:
    """At most one member leads."""
    return sum(member.leader == member.id for member in world.live(Member)) <= 1


class Version(Message):
    """Announces a publication."""

    number: int


@frozen
class Peer(Node):
    """Publishes a few versions to all others."""

    peers: frozenset[str]
    versions: int
    published: int = 0
    newest: int = 0

    @choice
    def publish(self) -> Steps:
        if self.published == self.versions:
            return None
        return self.become(published=self.published + 1).send(self.peers, Version(self.published + 1))

    @on(Version)
    def note(self, version: Version) -> Steps:
        return self.become(newest=max(self.newest, version.number))


class Gossip(Protocol):
    """Most of its states differ only in their messages."""

    def nodes(self) -> dict[str, Node]:
        return {name: Peer(frozenset("ABC") - {name}, 2 if name == "C" else 3) for name in "ABC"}


@always
def nothing_is_known_early(world: World) -> bool:
    """No peer knows a version before the first publication."""
    return any(peer.published for peer in world) or not any(peer.newest for peer in world)


@always
def nothing_is_sent_early(world: World) -> bool:
    """No message is in flight before the first publication."""
    return any(peer.published for peer in world) or not world.in_flight()


class Upgrade(Shared):
    """Each host passes through four stages."""

    def variables(self) -> dict[str, Any]:
        return {"stage": each(HOSTS, 0)}

    @action(host=HOSTS)
    def advance(self, now: Any, host: int) -> None:
        if now.stage[host] < 3:
            now.stage[host] += 1


class PickedUpgrade(Shared):
    """The same, with a pick in place of the argument."""

    def variables(self) -> dict[str, Any]:
        return {"stage": each(HOSTS, 0)}

    @action
    def advance(self, now: Any) -> None:
        host = now.pick(HOSTS)
        if now.stage[host] < 3:
            now.stage[host] += 1


class JournalLast(Shared):
    """Has a variable with many values, which one action never reads."""

    def variables(self) -> dict[str, Any]:
        return {"lamp": each(range(3), 0), "journal": ()}

    @action(mark=["in", "out"])
    def record(self, now: Any, mark: str) -> None:
        if len(now.journal) < 8:
            now.journal += (mark,)

    @action(lane=range(3))
    def switch(self, now: Any, lane: int) -> None:
        if sum(now.lamp.values()) != 5:
            now.lamp[lane] = (now.lamp[lane] + 1) % 3


class JournalFirst(JournalLast):
    """The same, with that variable declared first."""

    def variables(self) -> dict[str, Any]:
        return dict(reversed(super().variables().items()))
