"""Stations in a ring pass one token around. Only the station that holds it may use the printer."""

from attrs import frozen

from everyway import Message, Node, NodeId, Protocol, always, assume, choice, durable, on, parameter, volatile


class Token(Message): ...


@frozen
class Station(Node):
    successor: NodeId
    has_token: bool = durable(False)
    printing: bool = volatile(False)

    @on(Token)
    def take(self):
        return self.become(has_token=True)

    @choice
    def start_printing(self):
        if self.has_token and not self.printing:
            return self.become(printing=True)

    @choice
    def pass_on(self):
        if self.has_token:
            return self.become(has_token=False, printing=False).send(self.successor, Token())


@always
def one_prints(world):
    """At most one station uses the printer."""
    return sum(station.printing for station in world.nodes(Station)) <= 1


@frozen
class TokenRing(Protocol):
    stations: int = parameter(3, help="how many stations form the ring", at_least=2)

    assumes = (assume("one prints", duplicates=0),)

    def nodes(self):
        return {
            f"s{i}": Station(successor=f"s{(i + 1) % self.stations}", has_token=i == 0)
            for i in range(self.stations)
        }

    def promises(self):
        return [one_prints]
