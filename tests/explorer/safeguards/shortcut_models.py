"""Small models on which a shortcut of the engines once gave a false "holds"."""

from functools import cache

from attrs import frozen

from everyway import (
    Map,
    Message,
    Node,
    Observer,
    Protocol,
    Shared,
    action,
    always,
    choice,
    never,
    on,
    volatile,
)


@cache
def is_above_floor(state):
    return state.level >= -1


@frozen
class Tank(Shared):
    """The level falls to -2, which has the same hash as -1."""

    def variables(self):
        return {"level": 0}

    @action
    def drain(self, now):
        if now.level >= -1:
            now.level -= 1

    def promises(self):
        return [always(lambda state: is_above_floor(state), name="above the floor")]


class Data(Message): ...


class End(Message): ...


@frozen
class Sender(Node):
    sent: int = volatile(0)

    @choice
    def go_on(self):
        if self.sent < 2:
            return self.become(sent=self.sent + 1).send("receiver", End() if self.sent else Data())


@frozen
class Receiver(Node):
    has_ended: bool = volatile(False)
    has_data: bool = volatile(False)

    @on(Data)
    def store(self):
        return None if self.has_ended else self.become(has_data=True)

    @on(End)
    def end(self):
        return self.become(has_ended=True)


@frozen
class Streaming(Observer):
    def observe(self, event):
        return Ended() if isinstance(event.message, End) and event.node else self


@frozen
class Ended(Observer):
    def observe(self, event):
        return Overrun() if isinstance(event.message, Data) else self


@frozen
class Overrun(Observer):
    def observe(self, event):
        return self


@frozen
class Stream(Protocol):
    """Only the second class of the observer notices the data that the receiver ignores."""

    def nodes(self):
        return {"sender": Sender(), "receiver": Receiver()}

    def observers(self):
        return {"stream": Streaming()}

    def promises(self):
        return [
            never(lambda world: isinstance(world.observer("stream"), Overrun), name="no data after the end")
        ]


@frozen
class Inboxes(Shared):
    """A map of sets, with enough values to be split."""

    def variables(self):
        return {"inbox": Map(default=frozenset())}

    @action(who=("A", "B"), item=range(4))
    def post(self, now, who, item):
        now.inbox = now.inbox.put(who, now.inbox[who] | {item})

    def promises(self):
        full = frozenset(range(4))
        return [never(lambda state: {("A", full), ("B", full)} <= state.inbox.entries, name="both full")]
