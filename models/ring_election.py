"""Chang and Roberts' ring election: the process whose number travels around the whole ring is the leader.

Each process has a unique number and sends only to its successor. A process starts an election by sending its
number. A receiver forwards greater numbers and discards smaller ones, sending its own instead if it has not
yet done so. A process that receives its own number has the greatest, and announces itself as leader.

Chang & Roberts, "An improved algorithm for decentralized extrema-finding in circular configurations of
processes" (1979). If all begin, 2n - 1 to n(n+1)/2 election messages are sent, on average n times the n-th
harmonic number.
"""

from collections.abc import Iterable
from enum import Enum
from typing import Any, ClassVar

from attrs import evolve, frozen

from everyway.invariants import (
    Property,
    always,
    broken,
    consensus,
    eventually,
    every_step,
    leader_election,
)
from everyway.language import (
    Action,
    Event,
    Message,
    Network,
    Node,
    NodeId,
    Observer,
    Protocol,
    Steps,
    UsageError,
    World,
    assume,
    choice,
    durable,
    on,
    parameter,
)


@frozen
class Election(Message):
    """Nominates the process with this number."""

    number: int


@frozen
class Elected(Message):
    """The process of this number is the leader."""

    number: int


class State(Enum):
    """The state of a process."""

    IDLE = "idle"
    TAKES_PART = "takes part"
    LEADER = "leader"
    FOLLOWER = "follower"


@frozen
class Process(Node):
    """A process on the ring, which knows its own number and the next process."""

    successor: NodeId
    number: int
    state: State = durable(State.IDLE)
    leader: int = durable(0)
    """The number of the leader, once it is known."""

    @choice
    def begin(self) -> Steps:
        """Start an election by sending its own number."""
        if self.state is State.IDLE:
            return self.become(state=State.TAKES_PART).send(self.successor, Election(self.number))

    @on(Election)
    def compare(self, election: Election) -> Steps:
        """Forward a greater number, discard a smaller one, and become leader on receiving its own."""
        if election.number == self.number:
            elected = self.become(state=State.LEADER, leader=self.number)
            return elected.send(self.successor, Elected(self.number)).named("become leader")
        if election.number > self.number:
            return self.become(state=State.TAKES_PART).send(self.successor, election).named("pass on")
        return self.swallow(election)

    def swallow(self, election: Election) -> Steps:
        """Discard a smaller number, and send its own if it has not done so yet."""
        if self.state is State.IDLE:
            own = self.become(state=State.TAKES_PART)
            return own.send(self.successor, Election(self.number)).named("send own number")

    @on(Elected)
    def learn(self, elected: Elected) -> Steps:
        if elected.number != self.number:
            return self.become(state=State.FOLLOWER, leader=elected.number).send(self.successor, elected)

    @property
    def is_leader(self) -> bool:
        """Whether the process has won."""
        return self.state is State.LEADER

    @property
    def proposed_value(self) -> int:
        """The election is a consensus on one of the numbers."""
        return self.number

    @property
    def decided_value(self) -> int | None:
        """The leader's number, once it is known."""
        return self.leader or None


# Properties.


one_leader = leader_election.one_leader


@always
def the_greatest_leads(world: World) -> Any:
    """The leader has the greatest number, and no process follows another."""
    greatest = max(process.number for process in world.nodes(Process))
    for process in world.nodes(Process):
        if process.state is State.LEADER and process.number < greatest:
            return broken(f"{process.id} leads with {process.number}, and there is {greatest}", process)
        if process.leader and process.leader != greatest:
            return broken(f"{process.id} follows {process.leader}, and there is {greatest}", process)
    return True


@every_step
def a_leader_stays(before: World, action: Action, after: World) -> Any:
    """Once a process knows a leader, that leader never changes."""
    # Unlike consensus.integrity, this does not excuse a wipe.
    for old, new in zip(before.nodes(Process), after.nodes(Process), strict=True):
        if old.leader and new.leader != old.leader:
            return broken(f"{new.id} knew the leader {old.leader}, and now knows {new.leader or 'none'}", new)
    return True


all_know = evolve(consensus.all_can_decide, name="all know", promise="All processes can learn the leader.")


@eventually
def all_know_at_last(world: World) -> Any:
    """Every process eventually learns the leader."""
    ignorant = [process for process in world.nodes(Process) if not process.leader]
    if ignorant:
        return broken(f"{ignorant[0].id} never learns who leads", ignorant)
    return any(process.is_leader for process in world.nodes(Process)) or "the winner never acts as the leader"


@frozen
class Counted(Observer):
    """Counts the election messages that were sent."""

    count: int = 0

    def observe(self, event: Event) -> Counted:
        return Counted(
            self.count + sum(isinstance(envelope.message, Election) for envelope in event.action.sent)
        )


@always
def no_more_than_the_worst_case(world: World) -> Any:
    """No more than n(n+1)/2 election messages are sent."""
    count, size = world.observer("messages").count, len(world.nodes(Process))
    return count <= size * (size + 1) // 2 or f"{count} election messages among {size} processes"


@frozen
class RingElection(Protocol):
    """Chang and Roberts' election on a ring: the process with the greatest number wins.

    It assumes no crashes and no message loss: a crash breaks the ring, and nothing is retransmitted.
    """

    name: ClassVar[str] = "ring-election"
    network: ClassVar[Network] = Network.FIFO
    tones: ClassVar[dict[str, str]] = {
        "IDLE": "idle",
        "TAKES_PART": "wait",
        "LEADER": "good",
        "FOLLOWER": "near",
    }
    process_class: ClassVar[type[Process]] = Process
    assumes = (assume(losses=0, duplicates=0, crashes=0, partitions=0),)

    processes: int = parameter(4, help="number of processes", at_least=1, no_more_than=9)
    arrangement: str = parameter(
        "", help="the processes' numbers in ring order, as in 4-3-2-1; increasing by default"
    )

    @property
    def numbers(self) -> list[int]:
        """The processes' numbers in ring order.

        Raises ``UsageError`` if ``arrangement`` does not list one positive number per process.
        """
        if not self.arrangement:
            return list(range(1, self.processes + 1))
        words = self.arrangement.split("-")
        if len(words) != self.processes or not all(word.isdigit() and int(word) for word in words):
            raise UsageError(
                f"arrangement must have {self.processes} numbers of 1 or more, as in 4-3-2-1, not '{self.arrangement}'."
            )
        return [int(word) for word in words]

    def nodes(self) -> dict[NodeId, Node]:
        numbers = self.numbers
        names = [f"P{k}" for k in range(1, len(numbers) + 1)]
        return {
            name: self.process_class(names[(k + 1) % len(names)], numbers[k]) for k, name in enumerate(names)
        }

    def observers(self) -> dict[str, Observer]:
        return {"messages": Counted()}

    def promises(self) -> Iterable[Property]:
        return [
            one_leader,
            the_greatest_leads,
            a_leader_stays,
            no_more_than_the_worst_case,
            all_know,
            all_know_at_last,
        ]


# Variants. Each changes one thing in the protocol above.


class Forwarding(Process):
    """Passes on smaller numbers too."""

    def swallow(self, election: Election) -> Steps:
        return self.become(state=State.TAKES_PART).send(self.successor, election).named("pass on")


class ForwardSmaller(RingElection):
    """Wrong: smaller numbers are forwarded too, so every number returns and every process becomes leader."""

    variant = "forward-smaller"
    process_class = Forwarding


@frozen
class EqualNumbers(RingElection):
    """Wrong: two processes have the same number, and each mistakes the other's message for its own."""

    variant = "equal-numbers"

    processes: int = parameter(4, help="number of processes", at_least=1, no_more_than=9)
    arrangement: str = parameter("1-4-2-4", help="their numbers in the order of the ring")


class Silent(Process):
    """Discards smaller numbers without sending its own."""

    def swallow(self, election: Election) -> Steps:
        return None

    @choice
    def begin(self) -> Steps:
        if self.state is State.IDLE and self.number == 1:
            return self.become(state=State.TAKES_PART).send(self.successor, Election(self.number))


class SwallowOnly(RingElection):
    """Wrong: a process discards a number without sending its own, so an election by the smallest has no winner."""

    variant = "swallow-only"
    process_class = Silent
