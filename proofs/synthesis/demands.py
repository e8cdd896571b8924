"""The properties that can be required of a strategy, and the search for runs that violate them."""

from collections.abc import Iterator
from enum import Enum

from attrs import frozen

from everyway.explorer import Check, Limits, Outcome, Verdict, explore
from everyway.invariants import Property, always, always_eventually, eventually_always
from everyway.language import EverywayError

from .runs import HISTORIES, RegisterRuns, RunState
from .strategy import Cell, Family, Strategy, name_of


class Promise(Enum):
    """A property of a register. The value is its name in reports."""

    CONSISTENT = "linearizable"
    """The replies are those of a single copy of the register."""
    AVAILABLE = "available"
    """Every request is eventually answered, on every fair run."""
    VALID = "valid"
    """A read returns 0, or 1 if the write has been requested."""
    CONVERGENT = "convergent"
    """On every fair run, all reads eventually return 1 after the write is acknowledged."""


@frozen
class Demand:
    """A required property, and whether it must also hold under partitions."""

    promise: Promise
    partitions: bool

    def __str__(self) -> str:
        when = "under a partition" if self.partitions else "without a partition"
        return f"{self.promise.value} {when}"


@frozen
class Violation:
    """A run on which a strategy violates a demand."""

    demand: Demand
    path: tuple[tuple[object, RunState], ...]
    """Pairs of a step (None for the initial state) and the resulting state."""
    loop: int | None = None
    """For a liveness violation, the index in ``path`` at which the loop starts."""
    replica: int = -1
    """The replica whose client waits forever or receives the wrong reply."""
    overflow: bool = False
    """Whether the run ends with two messages on one link, which excludes the strategy regardless of the demands."""


ONE_MESSAGE = always(lambda state: state.overflow < 0, name="one message on a link")
LINEARIZABLE = always(lambda state: HISTORIES.broken(state.history) or True, name=Promise.CONSISTENT.value)
MAX_STATES = 200_000


def _valid(state: RunState) -> bool:
    """No read returned 1 before the write was requested."""
    return state.wrote or not HISTORIES.broken(state.history)


VALID = always(_valid, name=Promise.VALID.value)


def _answered(replica: int) -> Property:
    def is_not_waiting(state: RunState) -> bool:
        # A run that overflows a link is truncated, which must not count as waiting forever.
        return not state.waiting[replica] or state.overflow >= 0

    return always_eventually(is_not_waiting, name=f"{name_of(replica)} answers")


def _converges(replica: int) -> Property:
    def read_the_write(state: RunState) -> bool:
        return state.last[replica] != 0 or state.overflow >= 0

    return eventually_always(read_the_write, name=f"{name_of(replica)} converges")


ANSWERED = [_answered(replica) for replica in range(8)]
CONVERGES = [_converges(replica) for replica in range(8)]


def _asked(demand: Demand, family: Family) -> dict[str, tuple[Property, int]]:
    """Return the properties that make up a demand, by name, each with the replica that it concerns."""
    match demand.promise:
        case Promise.CONSISTENT:
            made = [(LINEARIZABLE, -1)]
        case Promise.VALID:
            made = [(VALID, -1)]
        case Promise.AVAILABLE:
            made = [(ANSWERED[replica], replica) for replica in range(family.replicas)]
        case Promise.CONVERGENT:
            made = [
                (CONVERGES[replica], replica)
                for replica in range(family.replicas)
                if "read" in family.requests(replica)
            ]
    return {prop.name: (prop, replica) for prop, replica in made}


def violations(strategy: Strategy, demands: tuple[Demand, ...]) -> tuple[list[Violation], frozenset[Cell]]:
    """Return the violations of the demands by a strategy, and the table cells that its runs use.

    All runs are explored, once for each environment that the demands need. The search stops after the first environment
    that has a violation.
    """
    used: set[Cell] = set()
    found: list[Violation] = []
    for partitions, keeps_reading, together in _environments(demands):
        runs = RegisterRuns(strategy, partitions=partitions, keeps_reading=keeps_reading)
        asked = {
            name: (prop, replica, demand)
            for demand in together
            for name, (prop, replica) in _asked(demand, strategy.family).items()
        }
        properties = [ONE_MESSAGE, *(prop for prop, _, _ in asked.values())]
        exploration = explore(
            Check(runs, properties, engine="reference", limits=Limits(max_states=MAX_STATES))
        )
        if not exploration.is_complete:
            raise EverywayError(f"{runs} has more than {MAX_STATES:,} states.")
        used |= runs.used
        for verdict in exploration.verdicts():
            if verdict.outcome is not Outcome.VIOLATED:
                continue
            if verdict.property is ONE_MESSAGE:
                found.append(_violation(verdict, together[0], -1, overflow=True))
            else:
                _, replica, demand = asked[verdict.property.name]
                found.append(_violation(verdict, demand, replica))
        if found:
            break
    return found, frozenset(used)


def _environments(demands: tuple[Demand, ...]) -> Iterator[tuple[bool, bool, list[Demand]]]:
    """Yield each environment that the demands need, with its demands, smallest first."""
    for partitions in (False, True):
        for keeps_reading in (False, True):
            together = [
                demand
                for demand in demands
                if demand.partitions is partitions and (demand.promise is Promise.CONVERGENT) is keeps_reading
            ]
            if together:
                yield partitions, keeps_reading, together


def _violation(verdict: Verdict, demand: Demand, replica: int, overflow: bool = False) -> Violation:
    assert verdict.path is not None
    path = tuple((visit.action, visit.state) for visit in verdict.path)
    if replica < 0 and not overflow:
        replica = path[-1][0].replica
    return Violation(demand, path, verdict.loop, replica, overflow)  # type: ignore[arg-type]
