"""Try-confirm-cancel (TCC): a distributed transaction in which each service first makes a reservation.

A coordinator asks all services to try, that is to reserve. It confirms if all succeed and cancels otherwise,
retrying until each service replies. An abandoned request may still be in flight, which causes three special
cases. A cancel may arrive without a try, and must succeed without releasing anything (the empty rollback). A
try may arrive after its cancel, and must not reserve, because nothing would release it (the hanging try). And
any request may arrive twice.

Helland, "Life beyond distributed transactions" (2007), section on tentative operations; Pardon & Pautasso,
"Atomic distributed transactions: a RESTful design" (2014).
"""

from collections.abc import Iterable
from enum import Enum
from typing import Any, ClassVar

from attrs import frozen

from everyway.invariants import (
    NODE_DOWN,
    PARTITIONED,
    Broken,
    Property,
    always,
    broken,
    eventually_always,
    needs,
    possible,
    recoverable,
)
from everyway.language import (
    Message,
    Node,
    NodeId,
    Process,
    Protocol,
    Steps,
    Timeouts,
    World,
    choice,
    durable,
    on,
    parameter,
    restart,
    timeout,
)


class Try(Message):
    """Asks a service to reserve one unit."""


class Reserved(Message):
    """The unit is reserved."""


class Refused(Message):
    """The service cannot reserve a unit."""


class Confirm(Message):
    """Confirms the reservation."""


class Cancel(Message):
    """Cancels the reservation."""


class Ended(Message):
    """Acknowledges a confirm or a cancel."""


class State(Enum):
    """What a service knows of the transaction."""

    NOTHING = "nothing"
    RESERVED = "reserved"
    CONFIRMED = "confirmed"
    CANCELLED = "cancelled"


STOCK = 2
"""The initial stock of each service."""


@frozen
class Service(Process):
    """Reserves a unit and waits for the decision. A cancellation is recorded on disk."""

    state: State = durable(State.NOTHING)
    free: int = durable(STOCK)
    """Number of units that are neither reserved nor sold."""

    @on(Try)
    def reserve(self) -> Steps:
        if self.state is State.NOTHING:
            yield self.become(state=State.RESERVED, free=self.free - 1).answer(Reserved())
            yield self.answer(Refused()).named("refuse").because("sold out to others")
        elif self.state is State.CANCELLED:
            yield self.answer(Refused()).named("refuse")

    @on(Confirm)
    def confirm(self) -> Steps:
        if self.state in (State.RESERVED, State.CONFIRMED):
            return self.become(state=State.CONFIRMED).answer(Ended())

    @on(Cancel)
    def cancel(self) -> Steps:
        if self.state is State.RESERVED:
            return self.become(state=State.CANCELLED, free=self.free + 1).answer(Ended())
        if self.state is State.NOTHING:
            return self.cancel_nothing()
        if self.state is State.CANCELLED:
            return self.cancel_again()

    def cancel_nothing(self) -> Steps:
        """Record the cancellation, so that a later try does not reserve."""
        return self.become(state=State.CANCELLED).answer(Ended()).named("empty rollback")

    def cancel_again(self) -> Steps:
        """Answer again, and release nothing."""
        return self.answer(Ended()).named("answer again")


class Phase(Enum):
    """The phase of the transaction."""

    IDLE = "idle"
    TRYING = "trying"
    CONFIRMING = "confirming"
    CANCELLING = "cancelling"
    SOLD = "sold"
    CALLED_OFF = "called off"


@frozen
class Coordinator(Process):
    """Asks all services to reserve, then confirms or cancels at all of them. Its decision is on disk."""

    services: frozenset[NodeId]
    phase: Phase = durable(Phase.IDLE)

    @choice
    def begin(self) -> Steps:
        if self.phase is Phase.IDLE:
            return self.become(phase=Phase.TRYING).call(self.services, Try())

    @on(Reserved)
    def confirm(self) -> Steps:
        """Confirm as soon as all have reserved."""
        if self.calls:
            return self.stay()
        return self.become(phase=Phase.CONFIRMING).call(self.services, Confirm())

    @on(Refused)
    def cancel(self) -> Steps:
        return self.become(phase=Phase.CANCELLING).call(self.services, Cancel())

    @on(Ended)
    def end(self) -> Steps:
        return self.stay() if self.calls else self.become(phase=END[self.phase])

    @timeout(awaiting="calls")
    def stop_waiting(self, service: NodeId) -> Steps:
        """Cancel if a try times out; retry a confirm or a cancel."""
        return self.cancel() if self.phase is Phase.TRYING else self.call(service, WORD[self.phase])

    @restart
    def resume(self) -> Steps:
        if self.phase is Phase.TRYING:
            return self.cancel()
        if self.phase in END:
            return self.call(self.services, WORD[self.phase])


END = {Phase.CONFIRMING: Phase.SOLD, Phase.CANCELLING: Phase.CALLED_OFF}
WORD = {Phase.CONFIRMING: Confirm(), Phase.CANCELLING: Cancel()}


# Properties.


@always
def all_or_none(world: World) -> Any:
    """No service confirms while another has cancelled or has no reservation."""
    confirmed = [service for service in world.nodes(Service) if service.state is State.CONFIRMED]
    cancelled = [service for service in world.nodes(Service) if service.state is State.CANCELLED]
    if confirmed and cancelled:
        return broken(f"{confirmed[0].id} confirmed, {cancelled[0].id} cancelled", [*confirmed, *cancelled])
    unreserved = [service for service in world.nodes(Service) if service.state is State.NOTHING]
    if confirmed and unreserved:
        reason = f"{confirmed[0].id} confirmed, {unreserved[0].id} has no reservation"
        return broken(reason, [*confirmed, *unreserved])
    return True


@always
def nothing_from_nowhere(world: World) -> Any:
    """Stock is conserved: free, reserved and sold units add up to the initial stock."""
    for service in world.nodes(Service):
        held = service.state in (State.RESERVED, State.CONFIRMED)
        if service.free + held != STOCK:
            return broken(
                f"{service.id} had {STOCK}, and has {service.free} free, {int(held)} taken", service
            )
    return True


def has_outage(world: World) -> bool:
    """Return whether a node is down or a link is broken."""
    return len(world.live()) < len(world) or world.is_partitioned or bool(world.cut_links)


@eventually_always
@needs(NODE_DOWN, PARTITIONED)
def nothing_stays_reserved(world: World) -> Any:
    """Every reservation eventually ends, unless a node stays down or the network stays partitioned."""
    if has_outage(world):
        return True
    held = [service for service in world.nodes(Service) if service.state is State.RESERVED]
    return not held or broken(f"{held[0].id} keeps its reservation forever", held)


@recoverable
@needs(NODE_DOWN, PARTITIONED)
def can_end(world: World) -> bool | Broken:
    """The coordinator can end with the services' outcome, unless a node stays down or a partition lasts.

    It need not end on every fair run, because each of its calls may time out before the answer arrives.
    """
    if has_outage(world):
        return True
    for node in world.nodes(Coordinator):
        if node.phase not in (Phase.IDLE, Phase.SOLD, Phase.CALLED_OFF):
            return broken(f"{node.id} never ends the transaction", node)
        for service in world.nodes(Service):
            if (service.state is State.CONFIRMED) != (node.phase is Phase.SOLD):
                return broken(
                    f"{node.id} ends as {node.phase.name}, but {service.id} as {service.state.name}",
                    [node, service],
                )
    return True


@possible
def it_is_sold(world: World) -> bool:
    """All services can confirm."""
    return all(service.state is State.CONFIRMED for service in world.nodes(Service))


@possible
def it_is_called_off(world: World) -> bool:
    """The transaction can be cancelled at all services."""
    return all(node.phase is Phase.CALLED_OFF for node in world.nodes(Coordinator))


@frozen
class Tcc(Protocol):
    """Try-confirm-cancel: reservations at several services are either all confirmed or all cancelled."""

    name: ClassVar[str] = "tcc"
    timeouts: ClassVar[Timeouts] = Timeouts.EARLY
    tones: ClassVar[dict[str, str]] = {
        "IDLE": "idle",
        "NOTHING": "idle",
        "TRYING": "wait",
        "CONFIRMING": "wait",
        "CANCELLING": "wait",
        "RESERVED": "near",
        "CONFIRMED": "good",
        "SOLD": "good",
        "CANCELLED": "stop",
        "CALLED_OFF": "stop",
    }
    service_class: ClassVar[type[Service]] = Service

    services: int = parameter(2, help="how many services reserve", at_least=1)

    def nodes(self) -> dict[NodeId, Node]:
        return {"C": Coordinator(frozenset(self.names))} | {name: self.service_class() for name in self.names}

    @property
    def names(self) -> list[NodeId]:
        """The services' names."""
        return [f"S{k}" for k in range(1, self.services + 1)]

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return [self.names]

    def promises(self) -> Iterable[Property]:
        return [
            all_or_none,
            nothing_from_nowhere,
            nothing_stays_reserved,
            it_is_sold,
            it_is_called_off,
            can_end,
        ]


# Variants. Each changes one thing in the protocol above.


class Traceless(Service):
    """Does not record an empty rollback."""

    def cancel_nothing(self) -> Steps:
        return self.answer(Ended()).named("empty rollback")


class HangingTry(Tcc):
    """Wrong: an empty rollback is not recorded, so a late try makes a reservation that is never released."""

    variant = "hanging-try"
    service_class = Traceless


class Careless(Service):
    """Releases a unit without checking that it had reserved one."""

    def cancel_nothing(self) -> Steps:
        return self.become(state=State.CANCELLED, free=self.free + 1).answer(Ended()).named("release")


class EmptyRollback(Tcc):
    """Wrong: a cancel without a try releases a unit that was never reserved."""

    variant = "empty-rollback"
    service_class = Careless


class Repeating(Service):
    """Releases again when it is asked again."""

    def cancel_again(self) -> Steps:
        """Release one unit too many. Further repeats are not counted, which keeps the state space finite."""
        return self.become(free=STOCK + 1).answer(Ended()).named("release again")


class NotIdempotent(Tcc):
    """Wrong: a duplicated cancel releases the reservation twice."""

    variant = "not-idempotent"
    service_class = Repeating


class Impatient(Service):
    """Releases a reservation on its own after a timeout."""

    @timeout
    def expire(self) -> Steps:
        if self.state is State.RESERVED:
            return self.become(state=State.CANCELLED, free=self.free + 1)


class Expiring(Tcc):
    """Wrong: a service lets its reservation expire while the others are asked to confirm."""

    variant = "expiring"
    service_class = Impatient
