"""Replication: the leader pauses a follower during a snapshot, and never resumes if the follower dies meanwhile.

https://github.com/dgraph-io/dgraph/pull/2707
One stable leader; the third member, which makes the quorum, is left out. A log is its last index.
"""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    always,
    choice,
    durable,
    leads_to,
    on,
    possible,
    timeout,
    volatile,
)


class Append(Message):
    prev: int
    last: int


class Snapshot(Message):
    index: int


class Have(Message):
    index: int


@frozen
class Leader(Node):
    fixed: bool
    last: int = durable(0)
    compacted: int = durable(0)
    match: int = volatile(0)
    mode: str = volatile("ready")

    @choice
    def write(self):
        return self.become(last=self.last + 1)

    @choice
    def compact(self):
        if self.last - self.compacted >= 2:
            return self.become(compacted=self.last)

    @choice
    def replicate(self):
        if self.mode == "ready" and self.match < self.last:
            if self.match < self.compacted:
                return self.become(mode="snapshot").send("follower", Snapshot(self.compacted))
            return self.become(mode="probe").send("follower", Append(self.match, self.last))

    @on(Have)
    def note(self, m):
        if m.index > self.match:
            return self.become(match=m.index, mode="ready")

    @timeout
    def resume(self):
        if self.mode == "probe" or (self.fixed and self.mode == "snapshot"):  # FIX
            return self.become(mode="ready")


@frozen
class Follower(Node):
    last: int = durable(0)
    streaming: int = volatile(0)

    @on(Append)
    def append(self, m):
        last = max(self.last, m.last) if m.prev <= self.last else self.last
        return self.become(last=last).send("leader", Have(last))

    @on(Snapshot)
    def stream(self, m):
        return self.become(streaming=max(self.streaming, m.index))

    @choice
    def install(self):
        if self.streaming:
            last = max(self.last, self.streaming)
            return self.become(last=last, streaming=0).send("leader", Have(last))


@always
def match_is_true(world):
    return world["leader"].match <= world["follower"].last


@leads_to(lambda world: world["leader"].last >= 2)
def second_entry_arrives(world):
    return world["follower"].last >= 2


@possible
def a_snapshot_is_streamed(world):
    return world["follower"].streaming > 0


class Wrong(Protocol):
    fixed = False
    fairness = Fairness(restarts="weak", heals="weak", exempt="write")

    def nodes(self):
        return {"leader": Leader(self.fixed), "follower": Follower()}

    def promises(self):
        return [match_is_true, second_entry_arrives, a_snapshot_is_streamed]


class Right(Wrong):
    fixed = True
