"""A small space of configurations for the automatic search, with one axis of each kind."""

from attrs import frozen

from everyway import parameter
from everyway.explorer.automatic.frontier.space.axes import COPIES, Axis
from testkit.automata import Automata, Automaton


@frozen
class Cluster(Automata):
    size: int = parameter(2)
    retries: int = parameter(2)
    strict: bool = parameter(False, more="narrows")

    def nodes(self):
        return {f"N{number}": Automaton() for number in range(self.size + 1)}


def fault_axis(kind, most=3):
    """Return the axis of a fault budget."""
    return Axis(kind, range(most + 1))


AXES = (
    Axis("size", (0, 1, 2, 3), usual=2, kind="size"),
    Axis("retries", (0, 1, 2, 3), usual=2, kind="wider"),
    Axis("strict", (True, False), usual=1, kind="narrows"),
    *map(fault_axis, ["losses", "crashes", "restarts"]),
)
COPIES_AXIS = Axis(COPIES, (1, 2, 4, 8), kind="copies", highest=3)


def at(size=2, retries=2, strict=False, losses=0, crashes=0, restarts=0, copies=1):
    """Return the configuration with these values."""
    return size, retries, int(not strict), losses, crashes, restarts, COPIES_AXIS.values.index(copies)
