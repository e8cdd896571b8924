"""A server rotates a token, and accepts the old one during a grace period that outlasts the client's retries."""

from attrs import frozen

from everyway import Message, Process, Protocol, always, choice, durable, on, timeout


class Refresh(Message): ...


class Tokens(Message): ...


@frozen
class Client(Process):
    is_done: bool = durable(False)

    @choice
    def refresh(self):
        if not self.is_done and not self.calls:
            return self.call("auth", Refresh())

    @timeout(awaiting="calls")
    def retry(self):
        return self.call("auth", Refresh())

    @on(Tokens)
    def store(self):
        return self.become(is_done=True)


@frozen
class Auth(Process):
    has_grace: bool
    token_holder: str = "client"
    rotated: bool = durable(False)
    in_grace: bool = durable(False)
    revoked: bool = durable(False)

    @on(Refresh)
    def refresh(self):
        if not self.rotated:
            return self.become(rotated=True, in_grace=self.has_grace).answer(Tokens())
        return self.become(revoked=not self.in_grace).answer(Tokens())

    @timeout(awaiting="token_holder")
    def grace_ends(self):
        if self.in_grace:
            return self.become(in_grace=False)


class Right(Protocol):
    has_grace = True

    def nodes(self):
        return {"client": Client(), "auth": Auth(self.has_grace)}


class Wrong(Right):
    has_grace = False


# Promises.


@always
def never_revoked(world):
    return not world["auth"].revoked


promises = [never_revoked]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "never revoked"}
UNDECIDED = {"prove": "the prover does not read calls"}
