"""A small protocol whose members the tests of the prover replace."""

from typing import ClassVar

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, parameter
from everyway.invariants.quantified import every
from everyway.proofs.api import prove_protocol
from everyway.proofs.protocols.prover import Settings


class Hello(Message):
    pass


@frozen
class Guest(Node):
    has_greeted: bool = durable(False)

    @choice
    def greet(self):
        if not self.has_greeted:
            return self.become(has_greeted=True).send("host", Hello())


@frozen
class Host(Node):
    guests: frozenset[str]
    seen: frozenset[str] = durable(frozenset())
    is_broken: bool = durable(False)

    @on(Hello)
    def count(self, _, guest):
        return self.become(seen=self.seen | {guest}, is_broken=self.breaks(self.seen | {guest}, guest))

    def breaks(self, seen, guest):
        return len(seen) > len(self.guests)


@always
def whole(world):
    return not world["host"].is_broken


@every(Guest)
def nobody_greets(guest):
    return not guest.has_greeted


@frozen
class Party(Protocol):
    host_class: ClassVar[type] = Host
    guest_class: ClassVar[type] = Guest
    guests: int = parameter(2, at_least=1)

    def nodes(self):
        names = [f"g{k}" for k in range(self.guests)]
        return {"host": self.host(names)} | {name: self.guest_class() for name in names}

    def host(self, names):
        return self.host_class(frozenset(names))

    def promises(self):
        return [whole]


def party(**members):
    return type("Party", (Party,), {"__slots__": (), **members})()


def with_host(**members):
    return party(host_class=type("Host", (Host,), {"__slots__": (), **members}))


def attempt(protocol, *properties, **options):
    """Return the attempt at the only promise, without any help from the explorer."""
    proof = prove_protocol(protocol, properties, checks_first=False, settings=Settings(effort=0.1), **options)
    return proof.promises[0].attempt
