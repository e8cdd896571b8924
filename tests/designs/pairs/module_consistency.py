"""Two clients take turns to write a register, and the second then reads it twice."""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, on, volatile
from everyway.invariants import consistency
from everyway.invariants.consistency import Call, Invoked, Linearizability, Recording, Register, Returned


class Request(Message):
    value: int | None


class Answer(Message):
    value: int | None


class Turn(Message): ...


@frozen
class Store(Node):
    bug: str
    value: int = volatile(0)

    @on(Request)
    def serve(self, message, sender):
        if message.value is None:
            answer = {"negates": -self.value, "cached": 0}.get(self.bug, self.value)
            return self.become(value=0 if self.bug == "consumes" else self.value).send(sender, Answer(answer))
        value = self.value if self.value and self.bug == "first wins" else message.value
        return self.become(value=value).send(sender, Answer(None))


@frozen
class Client(Node):
    can_crash = False
    successors: tuple
    todo: tuple = volatile()
    stage: str = volatile("asleep")

    @on(Turn)
    def wake(self):
        if self.stage == "asleep":
            return self.become(stage="ready")

    @choice
    def ask(self):
        if self.stage == "ready" and self.todo:
            return self.become(stage="waiting").send("store", Request(self.todo[0]))

    @on(Answer)
    def finish(self):
        if self.stage == "waiting":
            return self.become(todo=self.todo[1:], stage="ready").send(self.successors, Turn())


def calls(event):
    if event.action.handler == "ask":
        value = event.before.todo[0]
        yield Invoked(Call(event.node, "read" if value is None else "write", value))
    elif event.action.handler == "finish":
        yield Returned(event.node, event.message.value)


class Right(Protocol):
    bug = ""

    def nodes(self):
        first, second = Client(("bob",), (1,), stage="ready"), Client((), (2, None, None))
        return {"store": Store(self.bug), "zoe": first, "bob": second}

    def observers(self):
        return {
            "register": Linearizability(Register(0), calls),
            "history": Recording(calls, keeps_time=False),
        }


class FirstWriteWins(Right):
    bug = "first wins"


class CorruptsTheValue(Right):
    bug = "negates"


class AnswersFromCache(Right):
    bug = "cached"


class ReadConsumes(Right):
    bug = "consumes"


# Promises.

promises = [
    consistency.is_linearizable("register"),
    consistency.is_sequentially_consistent(Register(0)),
    consistency.keeps_guarantee(consistency.read_your_writes),
    consistency.keeps_guarantee(consistency.monotonic_reads),
]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {
    "FirstWriteWins": "read your writes",
    "CorruptsTheValue": "sequentially consistent",
    "AnswersFromCache": "linearizable",
    "ReadConsumes": "monotonic reads",
}
UNDECIDED = {"prove": "it does not read the observers of histories"}
