"""A box office books numbered seats. A customer asks for any seat, and may try another after a refusal."""

from attrs import frozen

from everyway import Map, Message, Node, Protocol, always, choice, durable, on, parameter, volatile


class Book(Message):
    seat: int


class Confirmed(Message):
    seat: int


class Taken(Message): ...


@frozen
class Customer(Node):
    seats: int
    waiting: bool = volatile(False)
    tickets: frozenset[int] = durable(frozenset())

    @choice
    def pick_a_seat(self):
        if not self.waiting and not self.tickets:
            for seat in range(self.seats):
                yield self.become(waiting=True).send("office", Book(seat))

    @on(Confirmed, Taken)
    def read_answer(self, answer):
        match answer:
            case Confirmed(seat=seat):
                return self.become(waiting=False, tickets=self.tickets | {seat})
            case Taken():
                return self.become(waiting=False)


@frozen
class BoxOffice(Node):
    bookings: Map = durable(Map())

    @on(Book)
    def book(self, request, customer):
        if self.bookings.get(request.seat, customer) != customer:
            return self.send(customer, Taken())
        return self.become(bookings=Map({**self.bookings, request.seat: customer})).send(
            customer, Confirmed(request.seat)
        )


@always
def no_double_booking(world):
    """No two customers have a ticket for the same seat."""
    sold = [seat for customer in world.nodes(Customer) for seat in customer.tickets]
    return len(sold) == len(set(sold))


@always
def tickets_are_on_record(world):
    """The office knows who has each ticket."""
    bookings = world["office"].bookings
    return all(bookings.get(seat) == c.id for c in world.nodes(Customer) for seat in c.tickets)


@frozen
class SeatBooking(Protocol):
    customers: int = parameter(2, help="how many customers want a seat", at_least=1)
    seats: int = parameter(2, help="how many seats there are", at_least=1)

    def nodes(self):
        return {"office": BoxOffice()} | {f"c{i}": Customer(self.seats) for i in range(self.customers)}

    def promises(self):
        return [no_double_booking, tickets_are_on_record]
