"""A client resends each numbered request until it is answered. Wrong: the server answers only the first copy."""

from attrs import frozen

from everyway import Fairness, Message, Node, Protocol, always_eventually, choice, durable, on, timeout


class Request(Message):
    number: int


class Reply(Message):
    number: int


@frozen
class Client(Node):
    sent: int = durable(0)
    is_waiting: bool = durable(False)

    @choice
    def ask(self):
        if not self.is_waiting:
            return self.become(sent=self.sent + 1, is_waiting=True).send("server", Request(self.sent + 1))

    @timeout
    def resend(self):
        if self.is_waiting:
            return self.send("server", Request(self.sent))

    @on(Reply)
    def finish(self, reply):
        if reply.number == self.sent:
            return self.become(is_waiting=False)


@frozen
class Server(Node):
    answers_again: bool
    latest: int = durable(0)

    @on(Request)
    def answer(self, request):
        if request.number > self.latest or self.answers_again:
            return self.become(latest=max(self.latest, request.number)).send("client", Reply(request.number))


class Right(Protocol):
    answers_again = True
    fairness = Fairness(exempt="ask")

    def nodes(self):
        return {"client": Client(), "server": Server(self.answers_again)}


class Wrong(Right):
    answers_again = False


@always_eventually
def answered(world):
    return not world["client"].is_waiting


promises = [answered]
