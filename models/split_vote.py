"""Split votes: the probability that a round of a Raft election ends without a leader.

In each round every live server draws a random timeout from ``slots`` values. Those with the earliest timeout
become candidates and vote for themselves. Every other live server votes for a uniformly random candidate. A
majority of all servers elects a leader; otherwise there is another round.

Ongaro & Ousterhout, "In search of an understandable consensus algorithm" (extended version, 2014), sections
5.2 and 9.3, with discrete time and messages that arrive within one slot. ``everyway.probability`` computes
the probabilities. A check considers every run, however unlikely, including one in which the vote is split
forever.
"""

from collections.abc import Iterable
from typing import ClassVar

from attrs import frozen

from everyway.invariants import Broken, Property, broken, eventually, possible, recoverable
from everyway.language import (
    Node,
    NodeId,
    Protocol,
    Steps,
    UsageError,
    World,
    choice,
    parameter,
    volatile,
)


@frozen
class Round(Node):
    """One election round: the timeouts drawn so far, and the votes of each candidate."""

    can_fail: ClassVar[bool] = False

    servers: int
    live: int
    slots: int
    drawn: tuple[int, ...] = volatile(())
    votes: tuple[int, ...] = volatile(())
    """The votes of each candidate, including its own. Empty while timeouts are being drawn."""

    @choice
    def draw(self) -> Steps:
        """The next server draws a timeout. After the last draw, the earliest servers become candidates."""
        if not self.votes:
            for slot in range(self.slots):
                drawn = (*self.drawn, slot)
                if len(drawn) < self.live:
                    yield self.become(drawn=drawn).named(f"draw slot {slot + 1}").weighted(1)
                else:
                    candidates = (1,) * drawn.count(min(drawn))
                    step = self.become(drawn=(), votes=candidates).named(f"draw slot {slot + 1}")
                    yield step.weighted(1)

    @choice
    def vote(self) -> Steps:
        """The next server that is not a candidate casts its vote."""
        if self.votes and not self.is_over:
            for k in range(len(self.votes)):
                votes = (*self.votes[:k], self.votes[k] + 1, *self.votes[k + 1 :])
                yield self.become(votes=votes).named(f"vote for candidate {k + 1}").weighted(1)

    @choice
    def try_again(self) -> Steps:
        if self.is_over and not self.has_winner:
            return self.become(votes=())

    @property
    def is_over(self) -> bool:
        """Whether all have voted."""
        return sum(self.votes) == self.live

    @property
    def has_winner(self) -> bool:
        """Whether a candidate has the votes of a majority of all servers."""
        return 2 * max(self.votes, default=0) > self.servers

    def __str__(self) -> str:
        if not self.votes:
            return f"drawn {len(self.drawn)}"
        return f"votes {' : '.join(map(str, self.votes))}"


def the_round(world: World) -> Round:
    """Return the round that is under way."""
    (found,) = world.nodes(Round)
    return found


def is_won(world: World) -> bool:
    """The round is over, and a candidate has the votes of a majority of all servers."""
    election = the_round(world)
    return sum(election.votes) == election.live and 2 * max(election.votes) > election.servers


def is_split(world: World) -> bool:
    """The round is over, and no candidate has a majority."""
    election = the_round(world)
    return sum(election.votes) == election.live and not is_won(world)


@possible
def a_leader_is_elected(world: World) -> bool:
    """A round can elect a leader."""
    return is_won(world)


@eventually
def somebody_wins(world: World) -> bool | Broken:
    """Some round eventually elects a leader. Raft makes this likely, but does not guarantee it."""
    return is_won(world) or broken("no round elects a leader")


@recoverable
def can_elect(world: World) -> bool | Broken:
    """After a split vote, a later round can still elect a leader."""
    return is_won(world) or broken("no later round can elect a leader")


@frozen
class SplitVote(Protocol):
    """Split votes in Raft: election rounds with randomized timeouts."""

    name: ClassVar[str] = "split-vote"

    servers: int = parameter(3, help="number of servers", at_least=1)
    live: int = parameter(2, help="how many of them are up", at_least=1)
    slots: int = parameter(5, help="number of distinct timeout values", at_least=1, more="helps")

    def __attrs_post_init__(self) -> None:
        if self.live > self.servers:
            raise UsageError(f"SplitVote: of {self.servers} servers {self.live} cannot be up.")

    def nodes(self) -> dict[NodeId, Node]:
        return {"round": Round(self.servers, self.live, self.slots)}

    def promises(self) -> Iterable[Property]:
        has_majority = 2 * self.live > self.servers
        return [a_leader_is_elected, can_elect] if has_majority else [a_leader_is_elected]

    def extra_promises(self) -> Iterable[Property]:
        return [somebody_wins]
