"""A shop holds a seat for ten minutes. A buyer repeats a call that gets no answer within a second."""

from attrs import frozen

from everyway import Message, Process, Protocol, always, choice, durable, on, timeout


class Hold(Message): ...


class Held(Message): ...


@frozen
class Buyer(Process):
    has_hold: bool = durable(False)

    @choice
    def ask(self):
        if not self.has_hold and not self.calls:
            return self.call("shop", Hold())

    @timeout(awaiting="calls")
    def ask_again(self):
        return self.call("shop", Hold())

    @on(Held)
    def note(self):
        return self.become(has_hold=True)


@frozen
class Shop(Process):
    is_idempotent: bool
    held: int = durable(0)

    @on(Hold)
    def hold(self):
        return self.become(held=1 if self.is_idempotent else min(self.held + 1, 2)).answer(Held())

    @timeout(awaiting="id")
    def expire(self):
        if self.held:
            return self.become(held=self.held - 1)


class Right(Protocol):
    is_idempotent = True

    def nodes(self):
        return {"buyer": Buyer(), "shop": Shop(self.is_idempotent)}


class Wrong(Right):
    is_idempotent = False


# Promises.


@always
def one_seat(world):
    return world["shop"].held <= 1


promises = [one_seat]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "one seat"}
UNDECIDED = {"prove": "the prover does not read calls"}
