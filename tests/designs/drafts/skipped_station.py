"""A token counts its laps. Wrong: from the third lap on, the second station only passes it on."""

from attrs import frozen

from everyway import Message, Node, Protocol, always_eventually, choice, durable, on


class Token(Message):
    lap: int


@frozen
class First(Node):
    can_fail = False
    has_started: bool = durable(False)

    @choice
    def start(self):
        if not self.has_started:
            return self.become(has_started=True).send("second", Token(1))

    @on(Token)
    def count(self, token):
        return self.send("second", Token(token.lap + 1))


@frozen
class Second(Node):
    can_fail = False
    fixed: bool
    held: Token | None = durable(None)

    @on(Token)
    def take(self, token):
        if self.fixed or token.lap < 3:
            return self.become(held=token)
        return self.send("first", token)

    @choice
    def release(self):
        if self.held:
            return self.become(held=None).send("first", self.held)


@always_eventually
def the_second_station_gets_its_turn(world):
    return world["second"].held is not None


class Right(Protocol):
    fixed = True

    def nodes(self):
        return {"first": First(), "second": Second(self.fixed)}

    def promises(self):
        return [the_second_station_gets_its_turn]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"crashes": 0}
BOUND = {"Token.lap": 3}
STALLS = "the second station gets its turn"
