"""A right payment, and wrong ones that would charge twice if a slip did not hide the second charge."""

from attrs import frozen

from everyway import LATER, Message, Network, Node, Protocol, always, assume, choice, durable, on, timeout


class Charge(Message): ...


class Retry(Message): ...


@frozen
class Shop(Node):
    tries: int = durable(0)

    @choice
    def order(self):
        if self.tries == 0:
            return self.become(tries=1).send("bank", Charge())


class RetryingShop(Shop):
    @timeout
    def retry(self):
        if self.tries == 1:
            return self.become(tries=2).send("bank", Retry())


@frozen
class Bank(Node):
    charges: int = durable(0)

    @on(Charge)
    def charge(self):
        return self.become(charges=self.charges + 1)


class CarefulBank(Bank):
    @on(Charge, Retry)
    def charge(self):
        return self.become(charges=1)


def payment(shop, bank):
    """Return a protocol that shares no base class with the others, so that none of them excuses its dead parts."""

    class Base(Protocol):
        assumes = assume(duplicates=0)

        def nodes(self):
            return {"shop": shop(), "bank": bank()}

        def promises(self):
            return [always(lambda world: world["bank"].charges <= 1, name="safe")]

    return Base


class Payment(payment(RetryingShop, CarefulBank)): ...


class UndecoratedShop(Shop):
    def retry(self):
        if self.tries == 1:
            return self.become(tries=2).send("bank", Charge())


class MissingDecorator(payment(UndecoratedShop, Bank)): ...


class ShopWithTwoRetries(Shop):
    @timeout
    def retry(self):
        if self.tries == 1:
            return self.become(tries=2).send("bank", Charge())

    @timeout
    def retry(self):  # noqa: F811
        if self.tries == 1:
            return self.become(tries=3)


class DefinedTwice(payment(ShopWithTwoRetries, Bank)): ...


class ShopThatGivesUp(Shop):
    def is_out_of_tries(self):
        return self.tries > 1

    @timeout
    def retry(self):
        if self.tries == 1:
            step = self.become(tries=2)
            return step if self.is_out_of_tries else step.send("bank", Charge())


class NotCalled(payment(ShopThatGivesUp, Bank)): ...


class Misspelt(payment(Shop, Bank)):
    netwrok = "set"


class Unread(payment(Shop, Bank)):
    delivery = Network.SET


class ShopWithComma(Shop):
    @timeout
    def retry(self):
        if self.tries == 1:
            return self.become(tries=2), self.send("bank", Retry())


class Comma(payment(ShopWithComma, CarefulBank)): ...


class IgnoringBank(Bank):
    @on(Charge, Retry)
    def charge(self, message):
        if message is Retry or isinstance(message, Charge):
            return self.become(charges=self.charges + 1)


class Ignored(payment(RetryingShop, IgnoringBank)): ...


class DeferringBank(Bank):
    @on(Charge, Retry)
    def charge(self, message):
        if isinstance(message, Retry) and self.charges < 10:
            return LATER
        return self.become(charges=self.charges + 1)


class PutOff(payment(RetryingShop, DeferringBank)): ...
