"""The automatic search does not vary a parameter that only sets durations."""

import math

import pytest
from attrs import frozen

from everyway import (
    Message,
    Node,
    Outcome,
    Protocol,
    System,
    Timing,
    climb,
    durable,
    never,
    on,
    parameter,
    restart,
    timeout,
    volatile,
)
from everyway.explorer.automatic.frontier.space.axes import axes_of


class Ping(Message): ...


@frozen
class Client(Node):
    interval: int

    @timeout(after=lambda node: f"{node.interval}s")
    def ping(self):
        return self.send("server", Ping())


@frozen
class Server(Node):
    can_fail = False
    has_expired: bool = volatile(False)

    @on(Ping)
    def hear(self):
        return self.stay()

    @timeout(after="4s", awaiting=lambda node: "client")
    def expire(self):
        if not self.has_expired:
            return self.become(has_expired=True)


@never
def session_expires(world):
    return world["server"].has_expired


@frozen
class Session(Protocol):
    interval: int = parameter(3)

    def client(self):
        return Client(self.interval)

    def nodes(self):
        return {"client": self.client(), "server": Server()}

    def promises(self):
        return [session_expires]


@frozen
class AtItsMaximum(Session):
    interval: int = parameter(3, no_more_than=3)


@frozen
class AThirdOfTheLease(Session):
    interval: int = parameter(9, at_least=9)

    def client(self):
        return Client(self.interval // 3)


class Untimed(Node):
    @timeout
    def ping(self):
        return self.stay()


class WithTimeBounds(Session):
    @property
    def timing(self):
        return Timing(timeouts={"client": f"{self.interval}s"})

    def nodes(self):
        return {"client": Untimed()}


@frozen
class Widened(Session):
    interval: int = parameter(3, more="wider")


@frozen
class Skipping(Client):
    skipped: int = durable(0)

    @restart
    def boot(self):
        return self.become(skipped=self.interval)


class AlsoStoredAtRestart(Session):
    def client(self):
        return Skipping(self.interval)


@frozen
class Counting(Client):
    sent: int = durable(0)

    def ping(self):
        if self.sent < self.interval:
            return self.become(sent=self.sent + 1).send("server", Ping())


class AlsoALimit(Session):
    def client(self):
        return Counting(self.interval)


class AlsoASize(Session):
    def nodes(self):
        return super().nodes() | {f"spare{number}": Client(1) for number in range(self.interval)}


class Unused(Session):
    def client(self):
        return Client(3)


def varied(model):
    return [axis.name for axis in axes_of(System(model)) if axis.is_parameter]


@pytest.mark.parametrize("kind", [Session, AtItsMaximum, AThirdOfTheLease, WithTimeBounds])
def test_a_duration_is_not_varied(kind):
    assert varied(kind()) == []


@pytest.mark.parametrize("kind", [Widened, AlsoStoredAtRestart, AlsoALimit, AlsoASize, Unused])
def test_any_other_parameter_is_varied(kind):
    assert varied(kind()) == ["interval"]


@frozen
class Reliable(Client):
    can_fail = False


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "outcome"), [(Session, Outcome.HOLDS), (Widened, Outcome.VIOLATED)])
def test_a_longer_interval_is_a_bug_only_if_the_model_asks_for_it(kind, outcome):
    class WithoutFaults(kind):
        def client(self):
            return Reliable(self.interval)

    assert climb(WithoutFaults(), within=math.inf, max_work=2, workers=1).outcome is outcome
