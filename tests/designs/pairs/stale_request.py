"""A client repeats a call that timed out. The original may arrive after the next write, so the store must ignore it."""

from attrs import frozen

from everyway import Message, Process, Protocol, always, choice, durable, on, timeout


class Put(Message):
    version: int


class Done(Message): ...


@frozen
class Client(Process):
    acknowledged: int = durable(0)

    @choice
    def put(self):
        if self.acknowledged < 2 and not self.calls:
            return self.call("store", Put(self.acknowledged + 1))

    @on(Done)
    def note(self):
        return self.become(acknowledged=self.acknowledged + 1)

    @timeout(awaiting="calls")
    def retry(self):
        return self.put()


@frozen
class Store(Process):
    compares: bool
    version: int = durable(0)

    @on(Put)
    def put(self, request):
        if self.compares and request.version < self.version:
            return self.answer(Done())
        return self.become(version=request.version).answer(Done())


class Right(Protocol):
    compares = True

    def nodes(self):
        return {"client": Client(), "store": Store(self.compares)}


class Wrong(Right):
    compares = False


# Promises.


@always
def acknowledged_writes_stay(world):
    return world["store"].version >= world["client"].acknowledged


promises = [acknowledged_writes_stay]

# Verdicts.

FAULTS = {"premature": 1}
BREAKS = {"Wrong": "acknowledged writes stay"}
UNDECIDED = {"prove": "it does not read calls"}
