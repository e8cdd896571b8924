"""Designs in which a search finds no violation although it has not answered the question, and their right twins.

Each has one promise, which is called "safe".
"""

from enum import Enum

from attrs import evolve, frozen

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    always,
    assume,
    choice,
    durable,
    eventually,
    eventually_always,
    never,
    on,
    restart,
    timeout,
    volatile,
)
from everyway.invariants.mutual_exclusion import mutual_exclusion

# A promise that cannot fail.


class Role(Enum):
    FOLLOWER = 1
    LEADER = 2


@frozen
class Peer(Node):
    may_lead: bool = True
    role: Role = durable(Role.FOLLOWER)

    @choice
    def lead(self):
        if self.may_lead and self.role is Role.FOLLOWER:
            return self.become(role=Role.LEADER)


def two_leaders(world):
    return sum(peer.role == Role.LEADER for peer in world) > 1


def two_leaders_by_name(world):
    return sum(peer.role == "leader" for peer in world) > 1


class NothingPromised(Protocol):
    def nodes(self):
        return {"A": Peer(), "B": Peer()}


class EnumAsString(NothingPromised):
    def promises(self):
        return [never(two_leaders_by_name, name="safe")]


class StartOutsideBoundary(NothingPromised):
    def promises(self):
        return [never(two_leaders, name="safe")]

    def within_boundary(self, world):
        return False


class OneCandidate(Protocol):
    def nodes(self):
        return {"A": Peer(), "B": Peer(may_lead=False)}

    def promises(self):
        return [never(two_leaders, name="safe")]


@frozen
class Worker(Node):
    """It never sets the field that the promise reads."""

    is_inside: bool = durable(False)
    holds_lock: bool = durable(False)

    @choice
    def enter(self):
        if not self.is_inside:
            return self.become(is_inside=True)


class LockNeverHeld(Protocol):
    def nodes(self):
        return {"A": Worker(), "B": Worker()}

    def promises(self):
        return [evolve(mutual_exclusion, name="safe")]


class Token(Message): ...


@frozen
class TokenWorker(Node):
    is_first: bool = False
    has_entered: bool = durable(False)
    holds_lock: bool = durable(False)

    @choice
    def enter(self):
        if self.is_first and not self.has_entered:
            return self.become(has_entered=True, holds_lock=True)

    @choice
    def leave(self):
        if self.is_first and self.holds_lock:
            return self.become(holds_lock=False).send("B", Token())

    @on(Token)
    def take(self):
        return self.become(holds_lock=True)


class PassedLock(LockNeverHeld):
    def nodes(self):
        return {"A": TokenWorker(is_first=True), "B": TokenWorker()}


@frozen
class Intruder(Node):
    """It enters without the lock, and has no field that the promise reads."""

    is_inside: bool = durable(False)

    @choice
    def enter(self):
        return self.become(is_inside=True)


class LockWithIntruder(PassedLock):
    def nodes(self):
        return super().nodes() | {"C": Intruder()}


@frozen
class Job(Node):
    is_queued: bool = durable(True)
    is_done: bool = durable(False)

    @choice
    def finish(self):
        if self.is_queued and not self.is_done:
            return self.become(is_done=True)


@frozen
class DroppedJob(Job):
    @restart
    def drop(self):
        return self.become(is_queued=False)


def is_done_or_down(world):
    return world["job"].is_done or not world.is_up("job")


class SatisfiedByCrash(Protocol):
    def nodes(self):
        return {"job": DroppedJob()}

    def promises(self):
        return [eventually(is_done_or_down, name="safe")]


class SatisfiedAtStart(SatisfiedByCrash):
    def promises(self):
        return [eventually(lambda world: world["job"].is_queued != world["job"].is_done, name="safe")]


class FinishesAfterRestart(Protocol):
    def nodes(self):
        return {"job": Job()}

    def promises(self):
        return [eventually_always(is_done_or_down, name="safe")]


# Faults that were not searched.


@frozen
class Ask(Message):
    attempt: int


class Ok(Message): ...


@frozen
class Client(Node):
    can_crash = False
    attempt: int = durable(0)
    is_done: bool = durable(False)

    @timeout
    def ask(self):
        if not self.is_done:
            return self.become(attempt=self.attempt + 1).send("server", Ask(self.attempt + 1))

    @on(Ok)
    def finish(self):
        return self.become(is_done=True)


@frozen
class Server(Node):
    is_locked: bool = durable(False)

    @on(Ask)
    def answer(self, ask):
        return self.become(is_locked=True) if ask.attempt > 5 else self.send("client", Ok())


class Login(Protocol):
    """Five losses lock the client out."""

    def nodes(self):
        return {"client": Client(), "server": Server()}

    def promises(self):
        return [never(lambda world: world["server"].is_locked, name="safe")]


class PatientServer(Server):
    @on(Ask)
    def answer(self, ask):
        return self.become(is_locked=ask.attempt > 2**31).send("client", Ok())


class LateLockout(Login):
    """No short search beyond a bound finds its bug."""

    def nodes(self):
        return {"client": Client(), "server": PatientServer()}


@frozen
class RestartCounter(Node):
    restarts: int = durable(0)

    @restart
    def count(self):
        if self.restarts == 50:
            raise OverflowError
        return self.become(restarts=self.restarts + 1)


class ErrorAfterManyRestarts(Protocol):
    def nodes(self):
        return {"node": RestartCounter()}

    def promises(self):
        return [always(lambda world: world["node"].restarts < 60, name="safe")]


class Beat(Message): ...


@frozen
class Primary(Node):
    is_primary: bool = durable(True)

    @timeout
    def beat(self):
        return self.send("B", Beat())


@frozen
class Standby(Node):
    leader: str = "A"
    is_primary: bool = durable(False)

    @on(Beat)
    def hear(self):
        return self.stay()

    @timeout(awaiting="leader")
    def take_over(self):
        if not self.is_primary:
            return self.become(is_primary=True)


class UnfencedFailover(Protocol):
    """Enough lost heartbeats start a second primary."""

    def nodes(self):
        return {"A": Primary(), "B": Standby()}

    def promises(self):
        return [never(lambda world: sum(node.is_primary for node in world.live()) > 1, name="safe")]


class FailoverAtAnyTime(UnfencedFailover):
    """Its promise does not depend on when the standby takes over."""

    def promises(self):
        return [always(lambda world: world["A"].is_primary, name="safe")]


class Charge(Message): ...


@frozen
class Shop(Node):
    """After a restart, it charges again."""

    has_charged: bool = volatile(False)

    @choice
    def charge(self):
        if not self.has_charged:
            return self.become(has_charged=True).send("bank", Charge())


@frozen
class DurableShop(Shop):
    has_charged: bool = durable(False)


@frozen
class Bank(Node):
    taken: int = durable(0)

    @on(Charge)
    def take(self):
        return self.become(taken=min(self.taken + 1, 2))


@frozen
class UndeclaredBank(Bank):
    taken: int = 0


class Payment(Protocol):
    assumes = (assume(duplicates=0),)

    def nodes(self):
        return {"shop": DurableShop(), "bank": Bank()}

    def promises(self):
        return [always(lambda world: world["bank"].taken <= 1, name="safe")]


class ForgetfulPayment(Payment):
    def nodes(self):
        return {"shop": Shop(), "bank": Bank()}


class InfallibleShop(Shop):
    can_crash = False


class InfalliblePayment(Payment):
    def nodes(self):
        return {"shop": InfallibleShop(), "bank": Bank()}


class UndeclaredField(Payment):
    def nodes(self):
        return {"shop": Shop(), "bank": UndeclaredBank()}


class UndeclaredFieldWithoutCrashes(UndeclaredField):
    assumes = (assume(duplicates=0, crashes=0),)


# Progress that was not followed beyond the boundary.


@frozen
class ForgetfulServer(Node):
    """It answers no retry."""

    has_answered: bool = durable(False)

    @on(Ask)
    def answer(self):
        if not self.has_answered:
            return self.become(has_answered=True).send("client", Ok())


class EndlessRetries(Protocol):
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {"client": Client(), "server": ForgetfulServer()}

    def promises(self):
        is_done = eventually(lambda world: world["client"].is_done, name="done")
        is_refused = eventually(lambda world: world["client"].attempt < 0, name="refused")
        return [evolve(is_done | is_refused, name="safe")]

    def within_boundary(self, world):
        return world["client"].attempt <= 3


class AnsweredRetries(EndlessRetries):
    def nodes(self):
        return {"client": Client(), "server": Server()}
