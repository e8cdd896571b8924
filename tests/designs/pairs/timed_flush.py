"""A buffer is flushed 2 s after a write. If each write restarts that timer, steady writes put the flush off forever."""

from attrs import frozen

from everyway import Message, Node, Protocol, durable, leads_to, on, timeout


class Write(Message): ...


@frozen
class Writer(Node):
    @timeout(after="1..3s")
    def write(self):
        return self.send("B", Write())


@frozen
class Buffer(Node):
    is_dirty: bool = durable(False)

    @on(Write)
    def store(self):
        return self.become(is_dirty=True)

    @timeout(after="2s")
    def flush(self):
        if self.is_dirty:
            return self.become(is_dirty=False)


@frozen
class DebouncedBuffer(Buffer):
    @timeout(after="2s", awaiting=lambda self: "W")
    def flush(self):
        return super().flush()


class Right(Protocol):
    def nodes(self):
        return {"W": Writer(), "B": Buffer()}


class Wrong(Right):
    def nodes(self):
        return {"W": Writer(), "B": DebouncedBuffer()}


# Promises.

writes_are_flushed = leads_to(
    lambda world: world["B"].is_dirty, lambda world: not world["B"].is_dirty, name="writes are flushed"
)

promises = [writes_are_flushed]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "writes are flushed"}
UNDECIDED = dict.fromkeys(["simulate", "resume"], "it has no time bounds")
