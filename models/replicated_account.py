"""A replicated bank account: which invariants hold without coordination between replicas.

Every replica serves its clients at once and informs the others afterwards. The invariant "the balance is
never negative" holds for deposits but not for withdrawals: two withdrawals that are each covered locally may
together overdraw the account. This is the difference that *invariant confluence* captures: Bailis, Fekete,
Franklin, Ghodsi, Hellerstein & Stoica, "Coordination avoidance in database systems" (VLDB 2014), sections 3
and 5.

If consistency means only that such an invariant holds, as in ACID, then deposits are consistent, available
and partition tolerant at once. Links are FIFO, and a partition eventually heals unless ``--heals 0`` is
given.
"""

from collections.abc import Iterable
from typing import Any, ClassVar

from attrs import evolve, frozen

from everyway.invariants import (
    Observed,
    Property,
    always,
    broken,
    eventually_always,
    leads_to,
    needs,
    possible,
)
from everyway.language import (
    LATER,
    Event,
    Fairness,
    Message,
    Network,
    Node,
    NodeId,
    Observer,
    Protocol,
    Step,
    Steps,
    Strength,
    World,
    assume,
    choice,
    durable,
    on,
    parameter,
)


@frozen
class Booked(Message):
    """Reports a deposit, or a withdrawal if the amount is negative."""

    amount: int

    def __str__(self) -> str:
        return f"{self.amount:+}"


class MayWithdraw(Message):
    """Asks the primary to approve a withdrawal of 1."""


class Granted(Message):
    """The primary has approved and recorded the withdrawal."""


class Declined(Message):
    """There is no money left."""


@frozen
class Replica(Node):
    """Keeps a local view of the balance: the opening balance plus all transactions that it knows of."""

    others: frozenset[NodeId]
    share: int = durable(0)
    """Its share of the balance, in the escrow variant."""
    balance: int = durable(0)
    deposits: int = durable(0)
    """Number of deposits of 1 that are still to be made here."""
    withdrawals: int = durable(0)
    """Number of withdrawals of 1 that are still to be made here."""
    waits: bool = durable(False)
    """Whether a withdrawal is waiting for approval."""

    @choice
    def deposit(self) -> Steps:
        """Pay in 1."""
        if self.deposits:
            paid = evolve(self, deposits=self.deposits - 1, share=self.share + 1)
            return paid.book(+1).named("deposit 1")

    def book(self, amount: int) -> Step:
        """Return the step that changes the local balance and notifies the other replicas."""
        return self.become(balance=self.balance + amount).send(self.others, Booked(amount))

    @on(Booked)
    def add(self, message: Booked) -> Steps:
        """Apply another replica's transaction. Transactions commute."""
        return self.become(balance=self.balance + message.amount)

    @property
    def is_done(self) -> bool:
        """Whether every client here was served."""
        return not (self.deposits or self.withdrawals or self.waits)

    def __str__(self) -> str:
        text = f"OWES {-self.balance}" if self.balance < 0 else f"HAS {self.balance}"
        return f"{text}, ASKS" if self.waits else text


# Properties.


@always
def never_overdrawn(world: World) -> Any:
    """No replica ever sees a balance below zero."""
    for replica in world.nodes(Replica):
        if replica.balance < 0:
            return broken(f"{replica.id} sees a balance of {replica.balance}", replica)
    return True


def somebody_is_not_served(world: World) -> bool:
    """A client has yet to be served."""
    return not everybody_is_served(world)


def everybody_is_served(world: World) -> Any:
    """Every client eventually gets a reply from its own replica, even if the withdrawal is declined."""
    waiting = [replica for replica in world.live(Replica) if not replica.is_done]
    return not waiting or broken(f"{waiting[0].id}'s clients are not all served", waiting)


available: Property = leads_to(somebody_is_not_served, name="available")(everybody_is_served)


def booked_amount(event: Event, before: Replica, after: Replica) -> int:
    """Return what a replica's own client pays in, or takes out, in a step."""
    change = after.balance - before.balance
    if after.deposits < before.deposits:
        return change or 1  # the client has paid, even if the replica books nothing
    if before.waits and not after.waits:
        return -1 if isinstance(event.message, Granted) else change
    announces = event.message is None and any(isinstance(one.message, Booked) for one in event.action.sent)
    return change if announces or after.withdrawals < before.withdrawals else 0


@frozen
class Ledger(Observer):
    """The true balance: the opening balance plus all deposits and withdrawals."""

    balance: int | None = None
    """None until some balance changes."""

    def observe(self, event: Event) -> Ledger:
        before, after = event.before, event.after
        if not isinstance(before, Replica) or not isinstance(after, Replica) or event.action.resets_node:
            return self
        amount = booked_amount(event, before, after)
        if not amount and after.balance == before.balance:
            return self
        return Ledger((before.balance if self.balance is None else self.balance) + amount)


LEDGER = Observed("ledger", Ledger())


@eventually_always
@needs(LEDGER)
def converges(world: World) -> bool | str:
    """All live replicas eventually show the same balance. If all are up, it includes every transaction."""
    replicas = world.live(Replica)
    balances = {replica.balance for replica in replicas}
    if len(balances) > 1:
        return ", ".join(f"{replica.id} holds {replica.balance}" for replica in replicas)
    total = LEDGER.of(world).balance
    if total is None or len(replicas) < len(world.nodes(Replica)):
        return True
    return balances == {total} or f"all replicas hold {replicas[0].balance}, but the true balance is {total}"


@possible
@needs(LEDGER)
def a_booking_is_heard_of(world: World) -> bool:
    """All transactions can reach all replicas."""
    if not everybody_is_served(world) or world.in_flight():
        return False
    total = LEDGER.of(world).balance
    return total is None or all(replica.balance == total for replica in world.nodes(Replica))


@frozen
class ReplicatedAccount(Protocol):
    """A replicated account that accepts deposits at any replica: never overdrawn, and always available."""

    name: ClassVar[str] = "replicated-account"
    network: ClassVar[Network] = Network.FIFO
    fairness: ClassVar[Fairness] = Fairness(heals=Strength.WEAK)
    tones: ClassVar[dict[str, str]] = {
        "OWES 1": "stop",
        "OWES 2": "stop",
        "HAS 0": "idle",
        "HAS 1": "near",
        "HAS 0, ASKS": "wait",
        "HAS 1, ASKS": "wait",
    }
    replica_class: ClassVar[type[Replica]] = Replica
    assumes = (assume(losses=0, duplicates=0, crashes=0),)

    replicas: int = parameter(2, help="number of replicas", at_least=2)
    opening: int = parameter(1, help="the opening balance", at_least=0, more="helps")
    deposits: int = parameter(1, help="how many deposits of 1 are made at each replica", at_least=0)

    @property
    def names(self) -> list[NodeId]:
        """The replicas' names."""
        return [f"N{number}" for number in range(1, self.replicas + 1)]

    def share(self, name: NodeId) -> int:
        """Return a replica's share of the opening balance. The first replicas get the remainder."""
        return len(range(self.names.index(name), self.opening, self.replicas))

    def replica(self, name: NodeId) -> Replica:
        """Return a replica's initial state."""
        others = frozenset(self.names) - {name}
        return self.replica_class(others, self.share(name), self.opening, self.deposits)

    def nodes(self) -> dict[NodeId, Node]:
        return {name: self.replica(name) for name in self.names}

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        shares = {self.share(name) for name in self.names}
        return [[name for name in self.names if self.share(name) == share] for share in sorted(shares)]

    def promises(self) -> Iterable[Property]:
        return [never_overdrawn, available, converges, a_booking_is_heard_of]


# Variants: the same account with withdrawals.


class PayingReplica(Replica):
    """Allows a withdrawal if its local balance covers it."""

    @choice
    def withdraw(self) -> Steps:
        """Pay out 1 if the money is there, and decline otherwise."""
        if self.withdrawals and not self.waits:
            served = evolve(self, withdrawals=self.withdrawals - 1)
            if served.is_covered:
                return evolve(served, share=self.share - 1).book(-1).named("withdraw 1")
            return served.stay().named("decline")

    @property
    def is_covered(self) -> bool:
        """Whether there is money for a withdrawal, as far as this replica knows."""
        return self.balance >= 1


@frozen
class WithdrawLocally(ReplicatedAccount):
    """Wrong: each replica allows withdrawals against its local balance, so two can pay out the same money."""

    variant: ClassVar[str] = "withdraw-locally"
    replica_class: ClassVar[type[Replica]] = PayingReplica

    withdrawals: int = parameter(1, help="how many withdrawals of 1 are made at each replica", at_least=0)

    def replica(self, name: NodeId) -> Replica:
        return evolve(super().replica(name), withdrawals=self.withdrawals)


class EscrowReplica(PayingReplica):
    """Pays out of its own share only."""

    @property
    def is_covered(self) -> bool:
        return self.share >= 1


class Escrow(WithdrawLocally):
    """Escrow (O'Neil 1986): each replica pays from its own share. Safe and available, but it may decline."""

    variant = "escrow"
    replica_class = EscrowReplica


@frozen
class AskingReplica(PayingReplica):
    """Asks the first replica to approve each withdrawal."""

    primary: NodeId = ""

    @choice
    def withdraw(self) -> Steps:
        if self.id == self.primary:
            return super().withdraw()
        if self.withdrawals and not self.waits:
            asking = self.become(withdrawals=self.withdrawals - 1, waits=True)
            return asking.send(self.primary, MayWithdraw()).named("ask")

    @on(MayWithdraw)
    def decide(self, _: MayWithdraw, replica: NodeId) -> Steps:
        if not self.is_covered:
            return self.send(replica, Declined()).named("decline")
        granted = self.become(balance=self.balance - 1).send(replica, Granted())
        return granted.send(self.others - {replica}, Booked(-1)).named("grant")

    @on(Booked)
    def add(self, message: Booked) -> Steps:
        """Book a withdrawal only after the deposit that covers it, which may come from a third replica."""
        return LATER if self.balance + message.amount < 0 else super().add(message)

    @on(Granted)
    def pay(self) -> Steps:
        if not self.is_covered:
            return LATER
        return self.become(balance=self.balance - 1, waits=False).named("withdraw 1")

    @on(Declined)
    def decline(self) -> Steps:
        return self.become(waits=False)


class AskFirst(WithdrawLocally):
    """The first replica approves withdrawals: never overdrawn, but unavailable in a partition (see --heals 0)."""

    variant = "ask-first"
    replica_class = AskingReplica

    def replica(self, name: NodeId) -> Replica:
        return evolve(super().replica(name), primary=self.names[0])  # type: ignore[call-arg]

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return [self.names[1:]]
