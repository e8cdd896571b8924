"""An idempotent producer. Wrong: the broker calls a repeated batch "out of order", so the client starts a new epoch."""

from attrs import frozen

from everyway import Message, Process, Protocol, always, choice, durable, on, possible, timeout, volatile


class Produce(Message):
    epoch: int
    sequence: int
    record: int


class Written(Message): ...


class OutOfOrder(Message): ...


class Fatal(Message): ...


@frozen
class Producer(Process):
    can_crash = False
    epoch: int = volatile(0)
    sequence: int = volatile(0)
    record: int = volatile(1)  # the application's next record
    failed: bool = volatile(False)

    @choice
    def produce(self):
        if not self.calls and not self.failed:
            return self.call("broker", Produce(self.epoch, self.sequence, self.record))

    @on(Written)
    def written(self):
        return self.become(sequence=self.sequence + 1, record=self.record + 1)

    @on(OutOfOrder)
    def bump_epoch(self):
        return self.become(epoch=self.epoch + 1, sequence=0)

    @on(Fatal)
    def fail(self):
        return self.become(failed=True)

    @timeout(awaiting="calls")
    def retry(self):
        return self.call("broker", Produce(self.epoch, self.sequence, self.record))


@frozen
class Broker(Process):
    fixed: bool
    log: tuple = durable(())
    epoch: int = durable(0)
    expected: int = durable(0)

    @on(Produce)
    def append(self, batch):
        if batch.epoch < self.epoch:
            return self.answer(Fatal())
        expected = 0 if batch.epoch > self.epoch else self.expected
        if batch.sequence != expected:
            return self.answer(Fatal() if self.fixed else OutOfOrder())
        return self.become(log=(*self.log, batch.record), epoch=batch.epoch, expected=expected + 1).answer(
            Written()
        )


@always
def no_record_twice(world):
    log = world["broker"].log
    return len(set(log)) == len(log)


@always
def acknowledged_records_are_stored(world):
    return all(record in world["broker"].log for record in range(1, world["producer"].record))


@possible
def two_records_are_written(world):
    return world["producer"].record > 2


class Right(Protocol):
    fixed = True
    may_be_unused = (OutOfOrder,)

    def nodes(self):
        return {"producer": Producer(), "broker": Broker(self.fixed)}

    def promises(self):
        return [no_record_twice, acknowledged_records_are_stored, two_records_are_written]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"losses": 1}
BOUND = {"producer.sequence": 2, "producer.epoch": 2}
BREAKS = "no record twice"
