"""Dueling proposers: two proposers preempt each other forever, which is why Paxos needs a leader.

Every request has a higher number than all earlier ones (Lamport, "Paxos made simple", 2001, section 2.4), so
the model omits the numbers: the acceptor accepts a proposal only from the proposer that asked last. The
infinite run then becomes a cycle in a finite state space. With ``proposers=1`` there is no competitor.
"""

from collections.abc import Iterable, Mapping
from enum import Enum
from typing import Any

from attrs import frozen

from everyway.invariants import (
    Observed,
    Property,
    always,
    eventually,
    every_step,
    leads_to,
    needs,
    never_again,
    possible,
)
from everyway.language import (
    Action,
    Event,
    Message,
    Node,
    NodeId,
    Observer,
    Protocol,
    Steps,
    World,
    choice,
    durable,
    on,
    parameter,
    volatile,
)


class Phase(Enum):
    """The phase of a proposer."""

    IDLE = "idle"
    ASKS = "asks"
    PROPOSES = "proposes"
    WON = "won"


@frozen
class Ask(Message):
    """A prepare request, with a number higher than all earlier ones."""

    def __str__(self) -> str:
        return "prepare"


@frozen
class Promise(Message):
    """A promise, valid until another proposer asks."""


@frozen
class Propose(Message):
    """An accept request."""

    def __str__(self) -> str:
        return "accept"


@frozen
class Accepted(Message):
    """The proposal was accepted."""


@frozen
class Refused(Message):
    """The proposal was refused, because another proposer has asked since."""


@frozen
class Proposer(Node):
    """Asks, proposes, and asks again if it was refused."""

    acceptor: NodeId
    phase: Phase = volatile(Phase.IDLE)

    @choice
    def begin(self) -> Steps:
        if self.phase is Phase.IDLE:
            return self.ask()

    @on(Promise)
    def propose(self) -> Steps:
        return self.become(phase=Phase.PROPOSES).send(self.acceptor, Propose())

    @on(Refused)
    def try_again(self) -> Steps:
        return self.ask()

    @on(Accepted)
    def win(self) -> Steps:
        return self.become(phase=Phase.WON)

    def ask(self) -> Steps:
        """Ask with a higher number."""
        return self.become(phase=Phase.ASKS).send(self.acceptor, Ask())

    def __str__(self) -> str:
        return self.phase.value.upper()


@frozen
class Acceptor(Node):
    """Gives its promise to the proposer that asked last."""

    promised: NodeId | None = durable(None)
    accepted: NodeId | None = durable(None)

    @on(Ask)
    def promise(self, _: Ask, proposer: NodeId) -> Steps:
        return self.become(promised=proposer).send(proposer, Promise())

    @on(Propose)
    def accept(self, _: Propose, proposer: NodeId) -> Steps:
        if self.promised != proposer:
            return self.send(proposer, Refused()).named("refuse").because(f"it has promised {self.promised}")
        return self.become(accepted=proposer).send(proposer, Accepted())

    def __str__(self) -> str:
        if self.accepted:
            return f"accepted {self.accepted}"
        return f"promised {self.promised}" if self.promised else "free"


def begun(world: World) -> bool:
    """Some proposer has begun."""
    return any(proposer.phase is not Phase.IDLE for proposer in world.nodes(Proposer))


def somebody_won(world: World) -> bool | str:
    """Some proposer has won."""
    return any(proposer.phase is Phase.WON for proposer in world.nodes(Proposer)) or "no proposer has won"


@eventually
def something_is_accepted(world: World) -> bool | str:
    """The acceptor eventually accepts a value."""
    return any(acceptor.accepted for acceptor in world.nodes(Acceptor)) or "no value was ever accepted"


@possible
def something_can_be_accepted(world: World) -> bool:
    """The acceptor can accept a value."""
    return any(acceptor.accepted for acceptor in world.nodes(Acceptor))


@never_again
def accepted(world: World) -> bool:
    """An accepted value stays accepted."""
    return any(acceptor.accepted for acceptor in world.nodes(Acceptor))


@frozen
class LastPromise(Observer):
    """Records to which proposer the latest promise was sent."""

    proposer: NodeId | None = None

    def observe(self, event: Event) -> LastPromise:
        for envelope in event.action.sent:
            if isinstance(envelope.message, Promise):
                return LastPromise(envelope.to)
        return self


LAST_PROMISE = Observed("last promise", LastPromise())


@every_step
@needs(LAST_PROMISE)
def promises_are_kept(before: World, action: Action, after: World) -> bool | str:
    """The acceptor accepts only from the proposer that has its latest promise. This rule causes the duel."""
    promised = LAST_PROMISE.of(before).proposer
    for envelope in action.sent:
        if isinstance(envelope.message, Accepted) and envelope.to != promised:
            if any(acceptor.accepted == envelope.to for acceptor in before.nodes(Acceptor)):
                continue  # it repeats an earlier acknowledgement
            return f"{envelope.sender} accepts from {envelope.to}, but has promised {promised or 'nobody'}"
    return True


@frozen
class Duel(Protocol):
    """Dueling Paxos proposers preempt each other forever, although no node crashes and no message is lost."""

    proposers: int = parameter(2, help="number of proposers", at_least=1, no_more_than=3)

    def unused_at_this_size(self) -> Iterable[type | str]:
        return [Refused] if self.proposers == 1 else []

    def nodes(self) -> Mapping[NodeId, Node]:
        first, *others = [f"P{number}" for number in range(1, self.proposers + 1)]
        return {
            first: Proposer("A"),
            "A": Acceptor(),
            **{name: Proposer("A") for name in others},
        }

    def promises(self) -> Iterable[Property]:
        progress = leads_to(begun, somebody_won, name="who begins gets somewhere")
        return [something_is_accepted, progress, accepted, something_can_be_accepted, promises_are_kept]


# A variant with the numbers, which shows the first rounds of the same run.


@frozen
class Prepare(Ask):
    """A prepare request with its number."""

    number: int

    def __str__(self) -> str:
        return f"prepare {self.number}"


@frozen
class Accept(Propose):
    """An accept request with its number."""

    number: int

    def __str__(self) -> str:
        return f"accept {self.number}"


@frozen
class NumberingProposer(Proposer):
    """Uses its proposal numbers in increasing order, until none is left."""

    numbers: tuple[int, ...] = ()
    number: int = volatile(0)

    @on(Promise)
    def propose(self) -> Steps:
        return self.become(phase=Phase.PROPOSES).send(self.acceptor, Accept(self.number))

    def ask(self) -> Steps:
        for number in self.numbers:
            if number > self.number:
                return self.become(phase=Phase.ASKS, number=number).send(self.acceptor, Prepare(number))

    def __str__(self) -> str:
        return f"{self.phase.name} {self.number}" if self.number else self.phase.name


@frozen
class NumberingAcceptor(Acceptor):
    """Refuses a request whose number is below the highest that it has promised."""

    highest: int = durable(0)
    outbid: frozenset[NodeId] = durable(frozenset())
    """The proposers whose accept request it has refused."""

    @on(Prepare)
    def promise(self, request: Any, proposer: NodeId) -> Steps:
        if request.number < self.highest:
            return self.send(proposer, Refused()).named("refuse")
        return self.become(highest=request.number).send(proposer, Promise())

    @on(Accept)
    def accept(self, request: Any, proposer: NodeId) -> Steps:
        if request.number < self.highest:
            refusal = self.become(outbid=self.outbid | {proposer}).send(proposer, Refused())
            return refusal.named("refuse").because(f"it has promised {self.highest}")
        return self.become(accepted=proposer).send(proposer, Accepted())

    def __str__(self) -> str:
        return f"accepted {self.accepted}" if self.accepted else f"promised {self.highest}"


@always
def somebody_prevails(world: World) -> bool | str:
    """Some proposer is not outbid before a value is accepted."""
    acceptor = world["A"]
    if acceptor.accepted or len(acceptor.outbid) < len(world.nodes(Proposer)):
        return True
    return "each proposer has been outbid, and nothing is accepted"


class Numbered(Duel):
    """The first rounds of the duel, with numbers. Each proposer has only two, so this variant always ends."""

    variant = "numbered"

    def nodes(self) -> Mapping[NodeId, Node]:
        nodes = {**super().nodes(), "A": NumberingAcceptor()}
        for first in range(1, self.proposers + 1):
            nodes[f"P{first}"] = NumberingProposer("A", numbers=(first, first + self.proposers))
        return nodes

    def promises(self) -> Iterable[Property]:
        return [somebody_prevails, something_can_be_accepted]
