"""Two standbys take over in the order of their rank. A restarted primary steps aside, and keeps asking who leads."""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, never, on, restart, timeout, volatile


class Beat(Message): ...


class Leading(Message): ...


class WhoLeads(Message): ...


@frozen
class Primary(Node):
    standbys: tuple
    is_back: bool = volatile(False)

    @choice
    def beat(self):
        if not self.is_back:
            return self.send(self.standbys, Beat())

    @restart
    def step_aside(self):
        return self.become(is_back=True)

    @on(Leading)
    def note(self):
        return self.stay()

    @timeout(awaiting="standbys")
    def ask(self):
        if self.is_back:
            return self.send(self.standbys, WhoLeads())


@frozen
class Standby(Node):
    can_crash = False
    other: str
    seniors: tuple
    role: str = volatile("standby")

    @on(Beat)
    def hear(self):
        return self.stay()

    @timeout(awaiting="seniors")
    def take_over(self):
        if self.role == "standby":
            return self.become(role="leader").send(self.other, Leading())

    @on(Leading)
    def follow(self):
        if self.role == "standby":
            return self.become(role="follower")

    @on(WhoLeads)
    def tell(self):
        if self.role == "leader":
            return self.send("primary", Leading())


class Right(Protocol):
    seniors_of_second = ("primary", "first")

    def nodes(self):
        return {
            "primary": Primary(("first", "second")),
            "first": Standby("second", ("primary",)),
            "second": Standby("first", self.seniors_of_second),
        }


class Wrong(Right):
    seniors_of_second = ("primary",)


# Promises.


@never
def two_leaders(world):
    return world["first"].role == world["second"].role == "leader"


promises = [two_leaders]

# Verdicts.

FAULTS = {"crashes": 1, "restarts": 1}
BREAKS = {"Wrong": "two leaders"}
UNDECIDED = {"prove": "it cannot rely on late timeouts"}
