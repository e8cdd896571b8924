"""A gate bans a client whose request is far older than its newest one. Retries behind a partition cause that."""

from attrs import frozen

from everyway import Fairness, Message, Node, Protocol, assume, durable, eventually, on, timeout

WINDOW = 4


class Ask(Message):
    attempt: int


class Granted(Message):
    attempt: int


@frozen
class Client(Node):
    attempt: int = durable(0)
    is_admitted: bool = durable(False)

    @timeout
    def ask(self):
        if not self.is_admitted:
            return self.become(attempt=self.attempt + 1).send("gate", Ask(self.attempt + 1))

    @on(Granted)
    def enter(self, answer):
        if answer.attempt == self.attempt:
            return self.become(is_admitted=True)


@frozen
class Gate(Node):
    bans: bool
    newest: int = durable(0)
    has_banned: bool = durable(False)

    @on(Ask)
    def admit(self, ask):
        if self.newest - ask.attempt > WINDOW:
            return self.become(has_banned=self.bans)
        if not self.has_banned:
            return self.become(newest=max(self.newest, ask.attempt)).send("client", Granted(ask.attempt))


@eventually
def gets_in(world):
    return world["client"].is_admitted


class Right(Protocol):
    bans = False
    fairness = Fairness(heals="weak")
    assumes = (assume(premature=0, crashes=0),)

    def nodes(self):
        return {"client": Client(), "gate": Gate(self.bans)}

    def promises(self):
        return [gets_in]


class Wrong(Right):
    bans = True


# Verdicts.
FAULTS = {"partitions": 1}
BOUND = {"client.attempt": 3}
STALLS = "gets in"
