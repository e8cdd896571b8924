"""A session outlives its connections. Wrong: the close event of an old connection ends the new one."""

from attrs import frozen

from everyway import Fairness, Message, Node, Protocol, always, choice, on, possible, timeout, volatile


class Handshake(Message):
    connection: int


class Accepted(Message):
    connection: int


class Closed(Message):
    connection: int


@frozen
class Client(Node):
    can_crash = False
    connection: int = volatile(0)
    state: str = volatile("offline")

    @choice
    def connect(self):
        if self.state == "offline":
            number = self.connection + 1
            return self.become(connection=number, state="connecting").send("server", Handshake(number))

    @on(Accepted)
    def connected(self, message):
        if self.state == "connecting" and message.connection == self.connection:
            return self.become(state="online")

    @choice
    def socket_breaks(self):
        if self.state == "online":
            return self.become(state="offline").send("server", Closed(self.connection))

    @timeout(awaiting="server")
    def handshake_failed(self):
        if self.state == "connecting":
            return self.become(state="offline").send("server", Closed(self.connection))

    @property
    def server(self):
        return "server"


@frozen
class Server(Node):
    can_crash = False
    fixed: bool
    connection: int = volatile(0)
    in_grace: bool = volatile(False)
    has_session: bool = volatile(False)
    killed: frozenset = volatile(frozenset())  # connections that were open when their session was deleted
    closed: frozenset = volatile(frozenset())

    @on(Handshake)
    def install(self, message):
        if message.connection > self.connection and message.connection not in self.closed:
            step = self.become(connection=message.connection, in_grace=False, has_session=True)
            return step.send("client", Accepted(message.connection))

    @on(Closed)
    def on_disconnect(self, message):
        closed = self.closed | {message.connection}
        if self.fixed and message.connection != self.connection:
            return self.become(closed=closed)
        return self.become(closed=closed, in_grace=self.has_session)

    @timeout(awaiting="id")
    def grace_is_over(self):
        if self.in_grace:
            killed = self.killed | ({self.connection} - self.closed)
            return self.become(in_grace=False, has_session=False, killed=killed)


@always
def no_session_is_deleted_under_an_open_connection(world):
    return not world["server"].killed


@possible
def a_session_is_resumed(world):
    return world["client"].state == "online" and world["client"].connection > 1


class Right(Protocol):
    fixed = True
    fairness = Fairness(exempt="socket_breaks")

    def nodes(self):
        return {"client": Client(), "server": Server(self.fixed)}

    def promises(self):
        return [no_session_is_deleted_under_an_open_connection, a_session_is_resumed]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"crashes": 0}
BOUND = {"client.connection": 2}
BREAKS = "no session is deleted under an open connection"
