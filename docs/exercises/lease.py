"""Lease: a client that was paused wakes up.

Only the holder of a lease may write to a file. The lease expires if its holder is slow, and
another client then gets it. The first may not have noticed: it was paused, or its message is
still in flight. Leases are numbered in increasing order, and clients send the number with
every write.

Your turn: which writes does the file server accept?
"""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, possible


@frozen
class Write(Message):
    lease: int


@frozen
class Client(Node):
    lease: int = durable(0)
    writes: int = durable(0)

    @choice
    def take_the_lease(self, now):
        if not self.lease and now.holder is None:
            now.holder = self.id
            now.leases += 1
            return self.become(lease=now.leases)

    @choice
    def write(self):
        if self.lease and self.writes < 2:
            return self.become(writes=self.writes + 1).send("file", Write(self.lease))


@frozen
class Time(Node):
    @choice
    def end_the_lease(self, now):
        now.holder = None


@frozen
class File(Node):
    log: tuple[int, ...] = durable(())

    @on(Write)
    def write(self, request):
        return self.become(log=(*self.log, request.lease))  # your turn


@always
def old_clients_change_nothing(world):
    """No write is applied after one with a newer lease."""
    return list(world["file"].log) == sorted(world["file"].log)


@possible
def everything_is_written(world):
    """If no client is slow, all writes of both clients succeed."""
    return world["file"].log == (1, 1, 2, 2)


class Lease(Protocol):
    def variables(self):
        return {"holder": None, "leases": 0}

    def nodes(self):
        return {"A": Client(), "B": Client(), "file": File(), "time": Time()}

    def promises(self):
        return [old_clients_change_nothing, everything_is_written]


# For the judge.
FAULTS = {}
HINTS = {
    "old clients change nothing": (
        "The file server cannot know who holds the lease. But it knows the number that it saw last: "
        "self.log[-1:] has it."
    ),
    "everything is written": "A holder may write more than once.",
}
LESSON = (
    "The number is called a fencing token. A lease alone protects nothing, because a client cannot know "
    "whether it has just been paused."
)
