"""A consumer commits after every fifth record, so a small bound allows no message. Wrong: it never retries."""

from attrs import frozen

from everyway import Fairness, Message, Node, Protocol, always_eventually, choice, durable, on, timeout


class Commit(Message):
    offset: int


class Committed(Message):
    offset: int


@frozen
class Consumer(Node):
    batch: int
    position: int = durable(0)
    is_waiting: bool = durable(False)

    @choice
    def poll(self):
        if self.is_waiting:
            return None
        position = self.position + 1
        if position % self.batch:
            return self.become(position=position)
        return self.become(position=position, is_waiting=True).send("broker", Commit(position))

    @on(Committed)
    def go_on(self, committed):
        if committed.offset == self.position:
            return self.become(is_waiting=False)


class RetryingConsumer(Consumer):
    @timeout
    def retry(self):
        if self.is_waiting:
            return self.send("broker", Commit(self.position))


class Broker(Node):
    @on(Commit)
    def commit(self, commit):
        return self.send("consumer", Committed(commit.offset))


@always_eventually
def keeps_polling(world):
    return not world["consumer"].is_waiting


class Right(Protocol):
    consumer = RetryingConsumer(batch=5)
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {"consumer": self.consumer, "broker": Broker()}

    def promises(self):
        return [keeps_polling]


class Wrong(Right):
    consumer = Consumer(batch=5)


# Verdicts.
FAULTS = {"losses": 1}
BOUND = {"consumer.position": 6}
BREAKS = "keeps polling"
