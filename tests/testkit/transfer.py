"""Two accounts and the transfers between them: a protocol that a duplicate breaks, for tests of several folders."""

from typing import Any

from attrs import frozen

from everyway import Message, Node, NodeId, Protocol, always, assume, choice, durable, on


class Deposit(Message): ...


@frozen
class Account(Node):
    other: NodeId
    euros: int = durable(1)

    @choice
    def transfer(self) -> Any:
        if self.euros > 0:
            return self.become(euros=self.euros - 1).send(self.other, Deposit())
        return None

    @on(Deposit)
    def receive(self, deposit: Deposit) -> Any:
        return self.become(euros=self.euros + 1)


@always
def no_money_from_nowhere(world: Any) -> bool:
    return sum(account.euros for account in world) <= 2


class Transfer(Protocol):
    def nodes(self) -> dict[str, Node]:
        return {"ann": Account(NodeId("bob")), "bob": Account(NodeId("ann"))}

    def promises(self) -> Any:
        return [no_money_from_nowhere]


class Careful(Transfer):
    """Assumes that the network does not duplicate messages."""

    variant = "careful"
    assumes = (assume(duplicates=0),)
