"""The first station replaces a lost token. Wrong: the printer accepts a job of an older generation."""

from attrs import frozen

from everyway import Message, Node, Protocol, durable, every_step, on, possible, timeout


class Token(Message):
    generation: int


class Print(Message):
    generation: int


@frozen
class First(Node):
    generation: int = durable(0)
    laps: int = durable(0)

    @timeout(awaiting=lambda self: "second")
    def regenerate(self):
        return self.become(generation=self.generation + 1).send("second", Token(self.generation + 1))

    @on(Token)
    def pass_on(self, token):
        if token.generation == self.generation:
            return self.become(laps=self.laps + 1).send("second", token)


@frozen
class Second(Node):
    @on(Token)
    def use(self, token):
        return self.send("printer", Print(token.generation))

    @on(Print)
    def pass_on(self, done):
        return self.send("first", Token(done.generation))


@frozen
class Printer(Node):
    last: int = durable(0)

    def accepts(self, generation):
        return generation >= self.last

    @on(Print)
    def output(self, message, sender):
        if self.accepts(message.generation):
            return self.become(last=message.generation).send(sender, message)


@frozen
class CarelessPrinter(Printer):
    def accepts(self, generation):
        return True


@every_step
def generations_never_go_back(before, action, after):
    return after["printer"].last >= before["printer"].last


@possible
def a_lap_is_completed(world):
    return world["first"].laps >= 1


class Right(Protocol):
    printer = Printer

    def nodes(self):
        return {"first": First(), "second": Second(), "printer": self.printer()}

    def promises(self):
        return [generations_never_go_back, a_lap_is_completed]


class Wrong(Right):
    printer = CarelessPrinter


# Verdicts.
FAULTS = {"premature": 1}
BOUND = {"first.laps": 2, "first.generation": 2}
BREAKS = "generations never go back"
