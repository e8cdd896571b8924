"""Quorum: read what was written, although a replica is down.

A register has three replicas. One of them may crash permanently. The client writes version 1, goes
on as soon as two replicas have it, and reads the register again. Messages may take any time, so
the third replica may still have version 0.

Your turn: how many answers does the read wait for, and which one counts?
"""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, recoverable

REPLICAS = ("R1", "R2", "R3")


class Write(Message): ...


class Written(Message): ...


class Read(Message): ...


@frozen
class Version(Message):
    number: int


@frozen
class Client(Node):
    doing: str = durable("")
    written: int = durable(0)
    answers: tuple[int, ...] = durable(())
    result: int | None = durable(None)

    @choice
    def write(self):
        if not self.doing:
            return self.become(doing="writing").send(REPLICAS, Write())

    @on(Written)
    def count(self):
        if self.doing == "writing":
            if self.written == 0:
                return self.become(written=1)
            return self.become(written=2, doing="reading").send(REPLICAS, Read())

    @on(Version)
    def collect(self, version):
        if self.result is None:
            answers = (*self.answers, version.number)
            return self.become(answers=answers, result=version.number)  # your turn


@frozen
class Replica(Node):
    version: int = durable(0)

    @on(Write)
    def write(self, _, sender):
        return self.become(version=1).send(sender, Written())

    @on(Read)
    def read(self, _, sender):
        return self.send(sender, Version(self.version))


@always
def reads_what_was_written(world):
    """The read returns version 1."""
    return world["client"].result in (None, 1)


@recoverable
def gets_an_answer(world):
    """The read can always still finish, whichever replica is down."""
    return world["client"].result is not None


class Quorum(Protocol):
    def nodes(self):
        return {"client": Client()} | {name: Replica() for name in REPLICAS}

    def interchangeable(self):
        return [REPLICAS]  # states that differ only in their names count as one

    def promises(self):
        return [reads_what_was_written, gets_an_answer]


# For the judge.
FAULTS = {"crashes": "1:replica"}
HINTS = {
    "reads what was written": (
        "Two replicas have version 1. Any two that you ask include at least one of them, but the other may "
        "have an older version."
    ),
    "gets an answer": "One replica may be down, so three answers may never come.",
}
LESSON = (
    "Quorums work because any two majorities share a replica. The read must take the newest version among "
    "the replies, not the most frequent one."
)
