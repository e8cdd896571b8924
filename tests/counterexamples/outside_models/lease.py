"""A lock with leases and fencing tokens, whose server grants it again while the first holder still works."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, volatile


class Acquire(Message): ...


class Grant(Message):
    fencing_token: int


class Write(Message):
    fencing_token: int
    payload: str


@frozen
class LockServer(Node):
    current_holder: str | None = durable(None)
    next_fencing_token: int = durable(1)
    granted_so_far: tuple = durable(())
    expired_leases: frozenset = durable(frozenset())

    @on(Acquire)
    def grant_lease(self, message, client):
        if self.current_holder is None:
            return self.become(
                current_holder=client,
                next_fencing_token=self.next_fencing_token + 1,
                granted_so_far=(*self.granted_so_far, client),
            ).send(client, Grant(self.next_fencing_token))

    @choice
    def expire_lease(self):
        if self.current_holder is not None:
            return self.become(
                current_holder=None, expired_leases=self.expired_leases | {self.current_holder}
            )


@frozen
class Client(Node):
    has_requested: bool = volatile(False)
    believes_it_holds_lock: bool = volatile(False)
    fencing_token: int = volatile(0)

    @choice
    def request_lock(self):
        if not self.has_requested:
            return self.become(has_requested=True).send("locks", Acquire())

    @on(Grant)
    def enter_critical_section(self, message):
        return self.become(believes_it_holds_lock=True, fencing_token=message.fencing_token)

    @choice
    def write_and_leave(self):
        if self.believes_it_holds_lock:
            return self.become(believes_it_holds_lock=False).send(
                "storage", Write(self.fencing_token, self.id)
            )


@frozen
class Storage(Node):
    highest_token_seen: int = durable(0)
    contents: str = durable("")

    @on(Write)
    def store(self, message):
        if message.fencing_token >= self.highest_token_seen:
            return self.become(highest_token_seen=message.fencing_token, contents=message.payload)


@always
def mutual_exclusion(world):
    return sum(client.believes_it_holds_lock for client in world.nodes(Client)) <= 1


class Lease(Protocol):
    def nodes(self):
        return {"alice": Client(), "locks": LockServer(), "bob": Client(), "storage": Storage()}

    def promises(self):
        return [mutual_exclusion]
