"""A client writes through a primary to a backup. Each attempt has a new number."""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    always,
    choice,
    durable,
    eventually,
    on,
    timeout,
    volatile,
)


class Put(Message):
    attempt: int


class Copy(Message):
    attempt: int


class Copied(Message):
    attempt: int


class Ok(Message):
    attempt: int


@frozen
class Client(Node):
    attempt: int = durable(0)
    done: bool = durable(False)

    @choice
    def start(self):
        if self.attempt == 0:
            return self.become(attempt=1).send("primary", Put(1))

    @timeout
    def retry(self):
        if self.attempt > 0 and not self.done:
            return self.become(attempt=self.attempt + 1).send("primary", Put(self.attempt + 1))

    @on(Ok)
    def finish(self, m):
        if m.attempt == self.attempt:
            return self.become(done=True)


@frozen
class Primary(Node):
    busy: bool = volatile(False)

    @on(Put)
    def put(self, m):
        return self.become(busy=True).send("backup", Copy(m.attempt))

    @on(Copied)
    def copied(self, m):
        return self.become(busy=False).send("client", Ok(m.attempt))


@frozen
class Backup(Node):
    stored: bool = durable(False)

    @on(Copy)
    def copy(self, m):
        return self.become(stored=True).send("primary", Copied(m.attempt))


@always
def acknowledged_is_stored(world):
    """An acknowledged write is on the backup."""
    return not world["client"].done or world["backup"].stored


@eventually
def write_finishes(world):
    """The client gets its answer."""
    return world["client"].done


class PrimaryBackup(Protocol):
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {"client": Client(), "primary": Primary(), "backup": Backup()}

    def promises(self):
        return [acknowledged_is_stored, write_finishes]
