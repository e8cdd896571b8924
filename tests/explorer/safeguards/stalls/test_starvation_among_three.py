"""Wound-wait: a transaction that takes a new timestamp after an abort can starve."""

import pytest
from attrs import frozen

from everyway import Message, Node, Protocol, check, choice, durable, leads_to, on, volatile


class Begin(Message): ...


class Stamp(Message):
    ts: int


class Lock(Message):
    ts: int


class Granted(Message): ...


class Commit(Message): ...


class Committed(Message): ...


class Aborted(Message): ...


@frozen
class Database(Node):
    clock: int = durable(0)
    holder: str | None = durable(None)
    holder_ts: int = durable(0)

    @on(Begin)
    def begin(self, message, sender):
        return self.become(clock=self.clock + 1).send(sender, Stamp(self.clock + 1))

    @on(Lock)
    def lock(self, message, sender):
        if self.holder is None or message.ts < self.holder_ts:
            return self.become(holder=sender, holder_ts=message.ts).send(sender, Granted())
        return self.send(sender, Aborted())

    @on(Commit)
    def commit(self, message, sender):
        if self.holder == sender:
            return self.become(holder=None, holder_ts=0).send(sender, Committed())
        return self.send(sender, Aborted())


@frozen
class Session(Node):
    phase: str = volatile("idle")
    ts: int = volatile(0)

    @choice
    def begin(self):
        if self.phase == "idle":
            return self.become(phase="running").send("db", Begin())

    @on(Stamp)
    def stamped(self, message):
        return self.become(ts=message.ts).send("db", Lock(message.ts))

    @on(Granted)
    def work(self):
        return self.send("db", Commit())

    @on(Committed)
    def done(self):
        return self.become(phase="idle", ts=0)

    @on(Aborted)
    def retry(self):
        return self.send("db", Begin())


@leads_to(lambda world: world["s1"].phase == "running")
def transaction_commits(world):
    return world["s1"].phase == "idle"


class WoundWait(Protocol):
    def nodes(self):
        return {"db": Database(), "s1": Session(), "s2": Session(), "s3": Session()}


@pytest.mark.slow
def test_a_loop_shows_starvation_whose_waits_are_too_many_to_search():
    report = check(WoundWait(), transaction_commits, bound="db.clock=4")
    trace = report.unconfirmed_trace(report.verdicts[0])
    assert trace.stall.endswith("repetitions of a fair loop")
    assert {step.node for step in trace.steps[trace.round.first - 1 :]} == {"db", "s1", "s2", "s3"}
