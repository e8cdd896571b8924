"""Broken designs whose bug a search does not reach, because of a mistake in the model or a limit on its scope.

Most are variants of ``DoubleCharge``. Each has one promise, which is called "safe".
"""

from attrs import frozen

from everyway import (
    LATER,
    Envelope,
    Fairness,
    Message,
    Node,
    Process,
    Protocol,
    Shared,
    action,
    always,
    assume,
    choice,
    durable,
    each,
    eventually,
    never,
    on,
    parameter,
    recoverable,
    restart,
    timeout,
    volatile,
)


class Charge(Message): ...


class Recharge(Message): ...


class Done(Message): ...


@frozen
class Shop(Node):
    """It charges once. Its subclasses have the bug: they charge again."""

    charges: int = durable(0)

    @choice
    def charge(self):
        if self.charges == 0:
            return self.become(charges=1).send("bank", Charge())

    def second_charge(self, to="bank"):
        if self.charges == 1:
            return self.become(charges=2).send(to, Recharge())


class RetryingShop(Shop):
    @choice
    def retry(self):
        return self.second_charge()


@frozen
class SimpleBank(Node):
    taken: int = durable(0)

    @on(Charge)
    def take(self):
        return self.become(taken=self.taken + 1)


class Bank(SimpleBank):
    @on(Recharge)
    def take_again(self):
        return self.become(taken=self.taken + 1)


def is_charged_once(world):
    return world["bank"].taken <= 1


@frozen
class DoubleCharge(Protocol):
    shop: Node = RetryingShop()
    bank: Node = Bank()

    def nodes(self):
        return {"shop": self.shop, "bank": self.bank}

    def promises(self):
        return [always(is_charged_once, name="safe")]


# A part of the model has no effect.


class UnmetPremise(DoubleCharge):
    def promises(self):
        return [always(is_charged_once, when=lambda world: world["shop"].charges > 2, name="safe")]


class ShopWithFalseGuard(Shop):
    @choice
    def retry(self):
        if self.charges > 1:
            return self.second_charge()


class ShopWithFalseTimerGuard(Shop):
    @timeout
    def retry(self):
        if self.charges > 1:
            return self.second_charge()


class ShopWithoutDecorator(Shop):
    def retry(self):
        if self.charges == 1:
            return self.become(charges=2).send("bank", Recharge())


class ShopWithUncalledMethod(Shop):
    def is_paid(self):
        return self.charges > 1

    @choice
    def retry(self):
        if not self.is_paid:
            return self.second_charge()


class DeferringBank(SimpleBank):
    @on(Recharge)
    def take_again(self):
        return LATER


class IgnoringBank(SimpleBank):
    @on(Recharge)
    def take_again(self):
        if self.taken > 9:
            return self.become(taken=self.taken + 1)


class BankWithUnusedSum(SimpleBank):
    @on(Recharge)
    def take_again(self):
        self.taken + 1
        return self.stay()


@frozen
class ShopWithTuple(Node):
    """The two steps are alternatives, so a message is never sent together with the change."""

    has_charged: bool = durable(False)

    @on(Done)
    def charge(self):
        return self.become(has_charged=True), self.send("bank", Charge())


class ChargedAndRecorded(DoubleCharge):
    def in_flight(self):
        return [Envelope("bank", "shop", Done())]

    def promises(self):
        return [never(lambda world: world["shop"].has_charged and world["bank"].taken > 0, name="safe")]


class MisspeltStart(DoubleCharge):
    def in_fligth(self):
        return [Envelope("shop", "bank", Recharge())]


class UnreadSetting(DoubleCharge):
    """A budget of faults belongs to the check."""

    duplicates = 1


@frozen
class Account(Shared):
    def variables(self):
        return {"balance": 0}

    @action
    def withdraw(self, now):
        if now.balance > 0:
            now.balance -= 2

    def promises(self):
        return [always(lambda now: now.balance >= 0, name="safe")]


class FirstNodeOnly(DoubleCharge):
    """The loop of its promise ends at the shop."""

    def promises(self):
        def safe(world):
            for name in ("shop", "bank"):
                return getattr(world[name], "taken", 0) <= 1

        return [always(safe), always(lambda world: world["shop"].charges <= 2, name="other")]


class PromiseOnClass(DoubleCharge):
    def promises(self):
        return [
            always(lambda world: all(bank.taken <= 1 for bank in world.nodes(BankWithUnusedSum)), name="safe")
        ]


# The model or the command limits the scope.


class RestartingShop(Shop):
    @restart
    def retry(self):
        return self.second_charge()


class ExcusedRecovery(DoubleCharge):
    def promises(self):
        return [recoverable(is_charged_once, name="safe")]

    def state_constraint(self, world):
        """The shop has not retried."""
        return world["shop"].charges < 2


class NeedsRestart(DoubleCharge):
    """Nobody charges for a shop that stays down."""

    fairness = Fairness(restarts="weak")
    assumes = (assume(losses=0, duplicates=0, partitions=0),)

    def promises(self):
        return [eventually(lambda world: world["shop"].charges > 0, name="safe")]


@frozen
class Narrowed(Protocol):
    is_patient: bool = parameter(True, more="narrows")

    def nodes(self):
        return {"shop": Shop() if self.is_patient else RetryingShop(), "bank": Bank()}

    def promises(self):
        return [always(is_charged_once, name="safe")]


class ImpatientShop(Shop):
    """If its timer fires before it has charged, it charges twice."""

    @timeout
    def hurry(self):
        if self.charges == 0:
            return self.become(charges=2).send("bank", Charge()).send("bank", Recharge())


class ImpatientRetryingShop(ImpatientShop, RetryingShop): ...


class OptionalCharge(DoubleCharge):
    fairness = Fairness(exempt={"charge"})


class OptionalRetry(DoubleCharge):
    fairness = Fairness(exempt={"retry"})


@frozen
class Dawdler(Node):
    """It can finish only in every other state."""

    phase: int = durable(0)

    @choice
    def dawdle(self):
        if self.phase < 2:
            return self.become(phase=1 - self.phase)

    @choice
    def finish(self):
        if self.phase == 1:
            return self.become(phase=2)


class PollingShop(Node):
    @choice
    def charge(self):
        return self.send("bank", Charge())


@frozen
class CappedBank(Node):
    cap: int
    taken: int = durable(0)

    @on(Charge)
    def take(self):
        return self.become(taken=min(self.taken + 1, self.cap))


class ShortQueue(DoubleCharge):
    def promises(self):
        return [always(lambda world: len(world.in_flight()) < 3, name="safe")]


NAMES = tuple("ABCDEF")


@frozen
class Levels(Shared):
    """Its names are interchangeable, which takes 720 permutations to test."""

    def variables(self):
        return {"level": each(NAMES, 0)}

    def interchangeable(self):
        return [NAMES]

    @action(who=NAMES)
    def rise(self, now, who):
        if now.level[who] < 2:
            now.level[who] += 1

    def promises(self):
        return [always(lambda now: max(now.level.values()) <= 2, name="safe")]


class Ballot(Message):
    term: int


@frozen
class Voter(Node):
    term: int = durable(0)

    @choice
    def elect(self):
        return self.become(term=self.term + 1)


@frozen
class RepairingVoter(Voter):
    """After a restart in its third term, it has thousands of states."""

    repairs: tuple = durable(())

    @restart
    def recover(self):
        return self.become(repairs=(False,) * 12) if self.term == 3 else None

    @choice
    def repair(self):
        for at, is_done in enumerate(self.repairs):
            if not is_done:
                yield self.become(repairs=(*self.repairs[:at], True, *self.repairs[at + 1 :]))


class Terms(Protocol):
    def nodes(self):
        return {"voter": Voter()}

    def promises(self):
        return [always(lambda world: world["voter"].term < 2**31, name="safe")]


class Repairs(Protocol):
    def nodes(self):
        return {"voter": RepairingVoter()}

    def promises(self):
        return [always(lambda world: sum(world["voter"].repairs) < 5, name="safe")]


@frozen
class Candidate(Voter):
    @choice
    def elect(self):
        return self.become(term=self.term + 1).send("follower", Ballot(self.term + 1))


@frozen
class Follower(Node):
    term: int = durable(0)

    @on(Ballot)
    def follow(self, ballot):
        return self.become(term=max(self.term, ballot.term))


class Ballots(Terms):
    def nodes(self):
        return {"voter": Candidate(), "follower": Follower()}


class FewTerms(Terms):
    def within_boundary(self, world):
        return world["voter"].term <= 3


# Calls.


class Buy(Message): ...


class Read(Message): ...


class Count(Message):
    units: int


class Take(Message): ...


@frozen
class Buyer(Process):
    has_asked: bool = durable(False)

    @choice
    def buy(self):
        if not self.has_asked:
            return self.become(has_asked=True).call("api", Buy())

    @on(Done)
    def finish(self):
        return self.stay()


@frozen
class Api(Process):
    """It reads the stock, and then takes a unit in another call."""

    @on(Buy)
    def read(self):
        return self.call("stock", Read())

    @on(Count)
    def decide(self, count):
        return self.call("stock", Take()) if count.units > 0 else self.answer(Done())

    @on(Done)
    def finish(self):
        return self.answer(Done())


class SerialApi(Api):
    workers = 1


@frozen
class ApiWithField(Api):
    """Nothing says whether each request has its own ``seen``."""

    seen: int = volatile(0)

    @on(Count)
    def decide(self, count):
        step = self.become(seen=count.units)
        return step.call("stock", Take()) if count.units > 0 else step.answer(Done())

    @on(Done)
    def finish(self):
        return self.become(seen=0).answer(Done())


class SerialApiWithField(ApiWithField):
    workers = 1


@frozen
class SweepingApi(Api):
    """It also reads and takes on its own, while it serves nobody."""

    has_swept: bool = durable(False)

    @choice
    def sweep(self):
        if not (self.has_swept or self.calls):
            return self.become(has_swept=True).call("stock", Read())

    @on(Count)
    def decide(self, count):
        return self.call("stock", Take()) if count.units > 0 else self.finish()

    @on(Done)
    def finish(self):
        return self.answer(Done()) if self.caller else self.stay()


@frozen
class Stock(Process):
    units: int = durable(1)

    @on(Read)
    def read(self):
        return self.answer(Count(self.units))

    @on(Take)
    def take(self):
        return self.become(units=self.units - 1).answer(Done())


@frozen
class Sale(Protocol):
    api: Process = Api()
    buyers: tuple = ("ann", "bob")
    assumes = (assume(crashes=0, losses=0, duplicates=0, partitions=0),)

    def nodes(self):
        return {name: Buyer() for name in self.buyers} | {"api": self.api, "stock": Stock()}

    def promises(self):
        return [always(lambda world: world["stock"].units >= 0, name="safe")]


@frozen
class SaleWithField(Sale):
    api: Process = ApiWithField()


@frozen
class SerialSaleWithField(Sale):
    api: Process = SerialApiWithField()


@frozen
class SaleWithSweep(Sale):
    api: Process = SweepingApi()
    buyers: tuple = ("ann",)


@frozen
class Webhook(Process):
    has_called: bool = durable(False)

    @choice
    def deliver(self):
        if not self.has_called:
            return self.become(has_called=True).call("bank", Charge()).send("shop", Done())

    @on(Done)
    def finish(self):
        return self.stay()


class RetryingWebhook(Webhook):
    @timeout(awaiting="calls")
    def retry(self):
        return self.call("bank", Charge())


@frozen
class CalledBank(Process):
    taken: int = durable(0)

    @on(Charge)
    def take(self):
        return self.become(taken=min(self.taken + 1, 2)).answer(Done())


class AtLeastOnce(DoubleCharge):
    links = {("shop", "bank"): "at-least-once"}  # noqa: RUF012


class FewRequests(DoubleCharge):
    def promises(self):
        return [always(lambda world: len(world.in_flight()) <= 5, name="safe")]


# Timers.


@frozen
class Nodes(Protocol):
    named: tuple

    def nodes(self):
        return dict(self.named)


def model_of(**nodes):
    return Nodes(tuple(nodes.items()))


@frozen
class Beater(Node):
    is_odd: bool = durable(False)

    @timeout(after="3s")
    def beat(self):
        return self.become(is_odd=not self.is_odd).send("monitor", Done())


class Monitor(Node):
    @on(Done)
    def hear(self):
        return self.stay()


@frozen
class Ticker(Node):
    ticks: int = durable(0)

    @choice
    def tick(self):
        return self.become(ticks=self.ticks + 1)


@frozen
class Watchdog(Node):
    has_fired: bool = durable(False)

    @timeout(awaiting=lambda node: "peer")
    def expire(self):
        if not self.has_fired:
            return self.become(has_fired=True)
