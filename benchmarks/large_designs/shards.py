"""One shard moves to and fro between two groups, while a client appends to it. A node stands for a whole group."""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    NodeId,
    Protocol,
    always,
    choice,
    durable,
    eventually,
    on,
    timeout,
)

OWNERS = ("g1", "g2", "g1", "g2")  # by the number of the configuration
OTHER = {"g1": "g2", "g2": "g1"}
APPENDS = 2


class Query(Message):
    num: int


class Config(Message):
    num: int
    owner: str


class Install(Message):
    num: int
    data: tuple
    last_seq: int


class Installed(Message):
    num: int


class Put(Message):
    seq: int


class Ok(Message):
    seq: int


@frozen
class Controller(Node):
    latest: int = durable(0)

    @choice
    def move(self):
        if self.latest + 1 < len(OWNERS):
            return self.become(latest=self.latest + 1)

    @on(Query)
    def tell(self, m, sender):
        if m.num <= self.latest:
            return self.send(sender, Config(m.num, OWNERS[m.num]))


@frozen
class Group(Node):
    status: str = durable("absent")  # serving, sending, absent or waiting
    num: int = durable(0)
    data: tuple = durable(())
    last_seq: int = durable(0)

    @timeout
    def tick(self):
        if self.status == "sending":
            return self.send(OTHER[self.id], Install(self.num, self.data, self.last_seq))
        if self.status != "waiting":
            return self.send("ctrl", Query(self.num + 1))

    @on(Config)
    def reconfigure(self, m):
        if m.num == self.num + 1 and self.status == "serving":
            return self.become(num=m.num, status="sending").send(
                m.owner, Install(m.num, self.data, self.last_seq)
            )
        if m.num == self.num + 1 and self.status == "absent":
            return self.become(num=m.num, status="waiting")

    @on(Install)
    def install(self, m, sender):
        if m.num > self.num:
            return None  # not there yet; the sender tries again
        if m.num == self.num and self.status == "waiting":
            return self.become(status="serving", data=m.data, last_seq=m.last_seq).send(
                sender, Installed(m.num)
            )
        return self.send(sender, Installed(m.num))

    @on(Installed)
    def delete(self, m):
        if m.num == self.num and self.status == "sending":
            return self.become(status="absent", data=())

    @on(Put)
    def put(self, m, sender):
        if self.status != "serving":
            return None
        if m.seq <= self.last_seq:
            return self.send(sender, Ok(m.seq))
        return self.become(data=(*self.data, m.seq), last_seq=m.seq).send(sender, Ok(m.seq))


@frozen
class Client(Node):
    seq: int = durable(0)
    acked: int = durable(0)
    group: NodeId = durable("g1")

    @choice
    def append(self):
        if self.acked == self.seq < APPENDS:
            return self.become(seq=self.seq + 1).send(self.group, Put(self.seq + 1))

    @timeout
    def retry(self):
        if self.acked < self.seq:
            return self.send(["g1", "g2"], Put(self.seq))

    @on(Ok)
    def done(self, m, sender):
        if m.seq == self.seq > self.acked:
            return self.become(acked=m.seq, group=sender)


@always
def exactly_once(world):
    """Whoever serves the shard has each acknowledged append once."""
    acked = range(1, world["client"].acked + 1)
    return all(g.data.count(seq) == 1 for g in world.nodes(Group) if g.status == "serving" for seq in acked)


@eventually
def all_is_done(world):
    """The client finishes, and the last owner serves the shard."""
    owner = world[OWNERS[-1]]
    return world["client"].acked == APPENDS and owner.num == len(OWNERS) - 1 and owner.status == "serving"


class Shards(Protocol):
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {"client": Client(), "g1": Group(status="serving"), "g2": Group(), "ctrl": Controller()}

    def promises(self):
        return [exactly_once, all_is_done]
