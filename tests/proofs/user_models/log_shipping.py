"""A primary ships its log to standbys, and commits an entry when all of them have acknowledged it."""

from attrs import frozen

from everyway import Map, Message, Node, NodeId, Protocol, always, choice, durable, on, parameter, volatile


class Append(Message):
    index: int
    value: str


class Ack(Message):
    length: int


@frozen
class Primary(Node):
    standbys: tuple[NodeId, ...]
    capacity: int
    log: tuple[str, ...] = durable(())
    committed: int = durable(0)
    acked: Map = volatile(Map())

    @choice
    def write(self):
        if len(self.log) < self.capacity:
            return [
                self.become(log=(*self.log, value)).send(self.standbys, Append(len(self.log), value))
                for value in ("x", "y")
            ]

    @on(Ack)
    def advance(self, ack, standby):
        acked = Map({**self.acked, standby: max(ack.length, self.acked.get(standby, 0))})
        everywhere = min(acked.get(name, 0) for name in self.standbys)
        return self.become(acked=acked, committed=max(self.committed, everywhere))


@frozen
class Standby(Node):
    log: tuple[str, ...] = durable(())

    @on(Append)
    def append(self, entry, primary):
        if entry.index == len(self.log):
            return self.become(log=(*self.log, entry.value)).send(primary, Ack(entry.index + 1))


@always
def standbys_have_a_prefix(world):
    """The log of a standby is a prefix of the primary's."""
    log = world["primary"].log
    return all(standby.log == log[: len(standby.log)] for standby in world.nodes(Standby))


@always
def committed_is_replicated(world):
    """Every standby has every committed entry."""
    return all(len(standby.log) >= world["primary"].committed for standby in world.nodes(Standby))


@frozen
class LogShipping(Protocol):
    standbys: int = parameter(2, help="how many standbys copy the log", at_least=1)
    entries: int = parameter(2, help="how many entries are written", at_least=1)

    def nodes(self):
        names = tuple(f"standby{i}" for i in range(self.standbys))
        return {"primary": Primary(names, self.entries), **{name: Standby() for name in names}}

    def promises(self):
        return [standbys_have_a_prefix, committed_is_replicated]
