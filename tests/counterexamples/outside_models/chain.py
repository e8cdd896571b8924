"""Chain replication over links that reorder, without a check of the sequence numbers."""

from attrs import frozen

from everyway import Map, Message, Node, Protocol, choice, durable, every_step, on, volatile


class Put(Message):
    key: str
    value: str


class Forward(Message):
    sequence_number: int
    key: str
    value: str


@frozen
class Client(Node):
    unsent_values: tuple = durable(("red", "blue"))

    @choice
    def send_next_value(self):
        if self.unsent_values:
            step = self.become(unsent_values=self.unsent_values[1:])
            return step.send("head", Put("colour", self.unsent_values[0]))


@frozen
class Replica(Node):
    successor: str | None
    key_value_store: Map = durable(Map())
    last_applied_sequence: int = durable(0)
    applied_updates: tuple = durable(())
    unacknowledged: frozenset = volatile(frozenset())

    def apply(self, update):
        step = self.become(
            key_value_store=self.key_value_store.put(update.key, update.value),
            last_applied_sequence=update.sequence_number,
            applied_updates=(*self.applied_updates, (update.sequence_number, update.value)),
            unacknowledged=self.unacknowledged | {update.sequence_number},
        )
        return step.send(self.successor, update) if self.successor else step

    @on(Put)
    def order_update(self, message):
        return self.apply(Forward(self.last_applied_sequence + 1, message.key, message.value))

    @on(Forward)
    def apply_update(self, message):
        return self.apply(message)


@every_step
def tail_never_goes_back(before, action, after):
    """Readers at the tail never see an older update after a newer one."""
    return after["tail"].last_applied_sequence >= before["tail"].last_applied_sequence


class Chain(Protocol):
    def nodes(self):
        return {
            "client": Client(),
            "head": Replica("middle"),
            "middle": Replica("tail"),
            "tail": Replica(None),
        }

    def promises(self):
        return [tail_never_goes_back]
