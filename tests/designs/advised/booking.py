"""A reservation expires unless a guest confirms it. Wrong: the hotel accepts a confirmation after that."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, possible, timeout


class Confirm(Message): ...


@frozen
class Guest(Node):
    has_confirmed: bool = durable(False)

    @choice
    def confirm(self):
        if not self.has_confirmed:
            return self.become(has_confirmed=True).send("hotel", Confirm())


@frozen
class Hotel(Node):
    checks: bool
    is_booked: bool = durable(False)
    is_expired: bool = durable(False)

    @on(Confirm)
    def book(self):
        if not (self.checks and self.is_expired):
            return self.become(is_booked=True)

    @timeout
    def expire(self):
        if not (self.is_booked or self.is_expired):
            return self.become(is_expired=True)


class Right(Protocol):
    checks = True

    def nodes(self):
        return {"guest": Guest(), "hotel": Hotel(self.checks)}


class Wrong(Right):
    checks = False


@always
def expiry_is_final(world):
    return not (world["hotel"].is_booked and world["hotel"].is_expired)


@possible
def can_expire(world):
    return world["hotel"].is_expired


promises = [expiry_is_final, can_expire]
