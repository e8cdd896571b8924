"""An order service that asks for each payment once, and never retries."""

from attrs import frozen

from everyway import Map, Message, Node, Protocol, choice, durable, eventually, on


class PlaceOrder(Message):
    order_id: int
    amount_cents: int


class ChargeCard(Message):
    order_id: int
    amount_cents: int


class Charged(Message):
    order_id: int


class Confirmed(Message):
    order_id: int


@frozen
class Customer(Node):
    order_status: str = durable("browsing")
    can_fail = False

    @choice
    def check_out(self):
        if self.order_status == "browsing":
            return self.become(order_status="waiting").send("orders", PlaceOrder(7, 1200))

    @on(Confirmed)
    def see_confirmation(self):
        return self.become(order_status="confirmed")


@frozen
class Orders(Node):
    awaiting_payment: frozenset = durable(frozenset())
    amount_by_order: Map = durable(Map())

    @on(PlaceOrder)
    def record_order(self, message):
        return self.become(
            awaiting_payment=self.awaiting_payment | {message.order_id},
            amount_by_order=self.amount_by_order.put(message.order_id, message.amount_cents),
        ).send("payments", ChargeCard(message.order_id, message.amount_cents))

    @on(Charged)
    def confirm_order(self, message):
        step = self.become(awaiting_payment=self.awaiting_payment - {message.order_id})
        return step.send("customer", Confirmed(message.order_id))


@frozen
class Payments(Node):
    captured_cents: int = durable(0)

    @on(ChargeCard)
    def capture(self, message, shop):
        step = self.become(captured_cents=self.captured_cents + message.amount_cents)
        return step.send(shop, Charged(message.order_id))


@eventually
def order_is_confirmed(world):
    return world["customer"].order_status == "confirmed"


class Shop(Protocol):
    def nodes(self):
        return {"customer": Customer(), "orders": Orders(), "payments": Payments()}

    def promises(self):
        return [order_is_confirmed]
