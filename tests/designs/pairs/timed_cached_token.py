"""A client caches a token of 60 s. A cache entry that counts from the token's arrival outlives it in transit."""

from attrs import frozen

from everyway import PASSED, Deadline, Message, Node, Protocol, Timing, choice, deadline, durable, never, on


class Token(Message):
    exp: Deadline
    refresh_at: Deadline


class Request(Message):
    exp: Deadline


@frozen
class Server(Node):
    exp = deadline("60s")
    refresh_at = deadline("55s")
    has_issued: bool = durable(False)
    has_refused: bool = durable(False)

    @choice
    def issue(self):
        if not self.has_issued:
            return self.become(has_issued=True).send("C", Token(self.exp(), self.refresh_at()))

    @on(Request)
    def verify(self, request):
        return self.become(has_refused=request.exp.has_passed)


@frozen
class Client(Node):
    exp: Deadline = durable(PASSED)
    cached_until: Deadline = durable(PASSED)

    @on(Token)
    def cache(self, token):
        return self.become(exp=token.exp, cached_until=token.refresh_at)

    @choice
    def request(self):
        if not self.cached_until.has_passed:
            return self.become(exp=PASSED, cached_until=PASSED).send("S", Request(self.exp))


class FlatTtlClient(Client):
    ttl = deadline("55s")

    def cache(self, token):
        return self.become(exp=token.exp, cached_until=self.ttl())


class Right(Protocol):
    client = Client
    timing = Timing("0..3s")

    def nodes(self):
        return {"S": Server(), "C": self.client()}


class Wrong(Right):
    client = FlatTtlClient


# Promises.


@never
def expired_token_is_used(world):
    return world["S"].has_refused


promises = [expired_token_is_used]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "expired token is used"}
UNDECIDED = dict.fromkeys(["prove", "symbolic", "simulate", "resume"], "it has no time bounds")
