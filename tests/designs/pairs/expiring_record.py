"""A store keeps a commit record, and a shard that has missed the decision looks it up. No record means abort."""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, durable, never, on, timeout


class Commit(Message): ...


class Lookup(Message): ...


class Missing(Message): ...


@frozen
class Store(Node):
    has_ttl: bool
    record: str = durable("none")

    @choice
    def commit(self):
        if self.record == "none":
            return self.become(record="committed").send("shard", Commit())

    @on(Lookup)
    def answer(self):
        return self.send("shard", Commit() if self.record == "committed" else Missing())

    @timeout(awaiting="id")
    def expire(self):
        if self.has_ttl and self.record == "committed":
            return self.become(record="expired")


@frozen
class Shard(Node):
    state: str = durable("prepared")
    store: str = "store"

    @timeout(awaiting=lambda self: "store")
    def look_up(self):
        if self.state == "prepared":
            return self.send("store", Lookup())

    @on(Commit)
    def apply(self):
        if self.state == "prepared":
            return self.become(state="committed")

    @on(Missing)
    def roll_back(self):
        if self.state == "prepared":
            return self.become(state="aborted")


class Right(Protocol):
    has_ttl = False
    may_be_unused = (Missing, "expire")

    def nodes(self):
        return {"store": Store(self.has_ttl), "shard": Shard()}


class Wrong(Right):
    has_ttl = True


# Promises.


@never
def rolled_back(world):
    return world["shard"].state == "aborted"


promises = [rolled_back]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "rolled back"}
UNDECIDED = {"prove": "it cannot rely on late timeouts"}
