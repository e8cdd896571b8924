"""Split brain: equal nodes elect a leader, and the network falls into pieces.

Every node takes the lowest-numbered node that it can reach for the leader. When the network falls into pieces, each
node notices that in a step of its own, and likewise when another node goes down or comes up again. A rule says in which
pieces nodes go on: here, in one with a majority of all nodes. That leaves one leader at most, once everybody has
noticed; in between there may still be two.

Davidson, Garcia-Molina & Skeen, "Consistency in partitioned networks" (1985), section 3.1, for going on in a majority;
Gifford, "Weighted voting for replicated data" (SOSP 1979), for why two majorities never act at once; Angluin, "Local
and global properties in networks of processors" (STOC 1980), for elections among nodes without names; Fischer, Lynch &
Paterson (JACM 1985) for elections that need not end.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from enum import Enum
from typing import Any, ClassVar

from attrs import evolve, frozen

from everyway.invariants import Property, always, broken, eventually, never, possible, recoverable
from everyway.language import (
    REMOVED,
    Message,
    Network,
    Node,
    NodeId,
    Protocol,
    Step,
    Steps,
    System,
    World,
    assume,
    choice,
    durable,
    on,
    parameter,
    restart,
    suspect,
    volatile,
)
from everyway.models import deprecated

View = frozenset[NodeId]
"""Nodes that can reach each other."""
Pieces = frozenset[View]
"""The pieces into which the network has fallen."""


def format_nodes(nodes: Iterable[NodeId]) -> str:
    """Return nodes in words."""
    return " ".join(sorted(nodes))


def format_pieces(pieces: Pieces) -> str:
    """Return pieces in words."""
    return " | ".join(sorted(format_nodes(piece) for piece in pieces))


def partitions(nodes: tuple[NodeId, ...]) -> Iterator[Pieces]:
    """Yield every way in which nodes can fall into pieces, the whole included."""
    if not nodes:
        yield frozenset()
        return
    first, rest = nodes[0], nodes[1:]
    for pieces in partitions(rest):
        yield pieces | {frozenset([first])}
        for piece in pieces:
            yield pieces - {piece} | {piece | {first}}


@frozen
class Reachable(Message):
    """What a node notices of the network: these are the nodes that it reaches, itself included."""

    nodes: View

    def __str__(self) -> str:
        return f"reaches {format_nodes(self.nodes)}"


class Back(Message):
    """I have come up again."""


@frozen
class Wiring(Node):
    """The network itself, which falls into pieces and becomes whole again; who is touched by that notices later."""

    can_fail: ClassVar[bool] = False

    nodes: tuple[NodeId, ...]
    can_heal: bool = True
    cuts_left: int = durable(1)
    pieces: Pieces = durable(frozenset())
    gone: View = durable(frozenset())
    """Who is known to be down."""

    @choice
    def cut(self) -> Steps:
        if self.cuts_left:
            for pieces in sorted(partitions(self.nodes), key=format_pieces):
                if len(pieces) > 1 and pieces != self.pieces:
                    cut = self.rewired(pieces=pieces, cuts_left=self.cuts_left - 1)
                    yield cut.named(f"cut {format_pieces(pieces)}")

    @choice
    def heal(self) -> Steps:
        if self.can_heal and len(self.pieces) > 1:
            return self.rewired(pieces=frozenset([frozenset(self.nodes)]))

    @suspect
    def lose(self, node: NodeId) -> Steps:
        """Who is down is reached by nobody."""
        if node not in self.gone:
            return self.rewired(gone=self.gone | {node})

    @on(Back)
    def find(self, _: Back, node: NodeId) -> Steps:
        """Who is up again notices whom it reaches, and if it was missed, the others notice too."""
        if node in self.gone:
            return self.rewired(gone=self.gone - {node})
        (view,) = [view for view in self.views if node in view]
        return self.send(node, Reachable(view))

    @property
    def views(self) -> Pieces:
        """The sets of nodes that reach each other."""
        return frozenset(piece - self.gone for piece in self.pieces) - {frozenset()}

    def rewired(self, **changes: Any) -> Step:
        """Return the step to another network; those who then reach other nodes than before will notice."""
        after = evolve(self, **changes)
        step = after.stay()
        for view in sorted(after.views - self.views, key=format_nodes):
            step = step.send(view, Reachable(view))
        return step

    def __str__(self) -> str:
        return format_pieces(self.pieces) if len(self.pieces) > 1 else "WHOLE"


class Role(Enum):
    """What a node takes itself for."""

    LEADS = "leads"
    FOLLOWS = "follows"
    REFUSES = "refuses"
    EXITED = "exited"


@frozen
class Member(Node):
    """Follows the lowest-numbered node in view, or leads if that is itself; refuses to serve in too small a piece."""

    everybody: View
    state: Role = volatile(Role.FOLLOWS)
    view: View = volatile(frozenset())

    @on(Reachable)
    def notice(self, message: Reachable) -> Steps:
        """Notice that the network has changed."""
        role = self.role_among(message.nodes)
        return self.become(view=message.nodes, state=role)

    @restart
    def come_back(self) -> Steps:
        """Refuse until it has noticed whom it reaches."""
        return self.become(state=Role.REFUSES, view=frozenset()).send("net", Back())

    def role_among(self, view: View) -> Role:
        """Return the role in a piece of the network."""
        if not self.is_enough(view):
            return Role.REFUSES
        return Role.LEADS if self.id == min(view) else Role.FOLLOWS

    def is_enough(self, view: View) -> bool:
        """Return whether a piece may go on: if it has a majority of all nodes."""
        return 2 * len(view) > len(self.everybody)


# What is promised.


def leaders(world: World) -> list[Member]:
    """Return the nodes that are up and lead."""
    return [member for member in world.live(Member) if member.state is Role.LEADS]


def wiring(world: World) -> Wiring:
    """Return the network."""
    (found,) = world.nodes(Wiring)
    return found


def has_settled(world: World) -> bool:
    """Everybody who is up has noticed how the network is, and who is down."""
    down = {member.id for member in world.nodes(Member) if not world.is_up(member)}
    return down <= wiring(world).gone and not any(world.is_up(envelope.to) for envelope in world.in_flight())


def one_at_most(world: World) -> Any:
    """Return whether there is one leader at most, or who they are."""
    found = leaders(world)
    return len(found) <= 1 or broken(f"{' and '.join(one.id for one in found)} lead", found)


@always(when=has_settled)
def smaller_stops(world: World) -> Any:
    """Once everybody has noticed, at most one node leads."""
    return one_at_most(world)


@always
def one_leader_at_every_instant(world: World) -> Any:
    """At most one node leads, even while others have not noticed: not promised, and not true."""
    return one_at_most(world)


def committers(world: World, needed: int) -> list[Member]:
    """Return the leaders that can get a write acknowledged, as so many nodes are up in their piece of the network."""
    up = {member.id for member in world.live(Member) if member.state is not Role.EXITED}
    pieces = [piece for piece in wiring(world).pieces if len(piece & up) >= needed]
    return [leader for leader in leaders(world) if any(leader.id in piece for piece in pieces)]


def one_committing_piece(needed: Callable[[int], int], *, name: str) -> Property:
    """Return the promise that leaders in one piece of the network at most can get writes acknowledged.

    Args:
        needed: how many of so many nodes must acknowledge a write.
        name: the property's name.
    """

    def one_piece(world: World) -> Any:
        """At most one piece of the network has a leader and as many nodes as must acknowledge a write."""
        able = committers(world, needed(len(world.nodes(Member))))
        pieces = {piece for piece in wiring(world).pieces for leader in able if leader.id in piece}
        return len(pieces) <= 1 or broken("leaders of two pieces of the network can commit", able)

    made: Property = always(one_piece, name=name)
    return made


one_committer: Property = one_committing_piece(lambda count: count // 2 + 1, name="one committer")


@possible
def two_leaders(world: World) -> bool:
    """Two nodes lead at once, and everybody has noticed how the network is."""
    return has_settled(world) and len(leaders(world)) > 1


@possible
def two_leaders_for_a_while(world: World) -> bool:
    """Two nodes lead at once, as some have not noticed that the network has changed."""
    return len(leaders(world)) > 1


@possible
def no_leader(world: World) -> bool:
    """Nobody leads, although every node is up and everybody has noticed: the price of the rule."""
    return has_settled(world) and not leaders(world)


@possible
def a_leader_leads(world: World) -> bool:
    """Somebody can lead, once everybody has noticed how the network is."""
    return has_settled(world) and bool(leaders(world))


@possible
def a_piece_goes_on(world: World) -> bool:
    """A piece of the network goes on with a leader, and the other nodes have stopped."""
    roles = [member.state for member in world.nodes(Member)]
    return has_settled(world) and roles.count(Role.LEADS) == 1 and Role.REFUSES in roles


def a_majority_is_up(world: World) -> bool:
    """More than half of all nodes are up."""
    return 2 * len(world.live(Member)) > len(world.nodes(Member))


@recoverable(when=a_majority_is_up)
def heal_recovers(world: World) -> bool:
    """As long as a majority is up, the network can heal, and once everybody has noticed, exactly one node leads."""
    return len(wiring(world).pieces) == 1 and has_settled(world) and len(leaders(world)) == 1


@frozen
class SplitBrain(Protocol):
    """Equal nodes elect the lowest-numbered one they reach; only a piece with a majority of all nodes goes on."""

    name: ClassVar[str] = "split-brain"
    network: ClassVar[Network] = Network.FIFO
    tones: ClassVar[dict[str, str]] = {
        "LEADS": "good",
        "FOLLOWS": "near",
        "REFUSES": "wait",
        "EXITED": "stop",
        "WHOLE": "idle",
    }
    member_class: ClassVar[type[Member]] = Member
    wiring_class: ClassVar[type[Wiring]] = Wiring
    may_be_unused = (Back,)

    members: int = parameter(3, help="how many equal nodes there are", at_least=2, no_more_than=9)
    cuts: int = parameter(1, help="how often the network falls into pieces", at_least=0)
    heal: bool = parameter(True, help="whether the network becomes whole again", more="helps")

    def nodes(self) -> dict[NodeId, Node]:
        names = tuple(f"N{k}" for k in range(1, self.members + 1))
        everybody = frozenset(names)
        members: dict[NodeId, Node] = {
            name: self.member_class(everybody, Role.LEADS if name == "N1" else Role.FOLLOWS, everybody)
            for name in names
        }
        return {**members, "net": self.wiring_class(names, self.heal, self.cuts, frozenset([everybody]))}

    def promises(self) -> Iterable[Property]:
        promised: list[Property] = [smaller_stops, one_committer]
        if self.cuts and self.members > 2:
            promised.append(a_piece_goes_on)
        return [*promised, heal_recovers] if self.heal else promised


# Variants. Each is the protocol above with one deviation.


class NotSmaller(Member):
    """Goes on unless it is in the smaller part."""

    def is_enough(self, view: View) -> bool:
        return 2 * len(view) >= len(self.everybody)


@frozen
class AsNoted(SplitBrain):
    """The study notes' rule: the smaller side stops; of two halves neither is smaller, and both go on."""

    variant: ClassVar[str] = "as-noted"
    member_class: ClassVar[type[Member]] = NotSmaller

    members: int = parameter(4, help="how many equal nodes there are", at_least=2, no_more_than=9)
    cuts: int = parameter(1, help="how often the network falls into pieces", at_least=0)
    heal: bool = parameter(True, help="whether the network becomes whole again", more="helps")


class TieBreaking(Member):
    """Goes on with a majority, or with that half of the nodes that has the lowest-numbered one of all."""

    def is_enough(self, view: View) -> bool:
        is_half = 2 * len(view) == len(self.everybody)
        return super().is_enough(view) or (is_half and min(self.everybody) in view)


@frozen
class TieBreak(SplitBrain):
    """Of two halves that with the first node goes on."""

    variant: ClassVar[str] = "tie-break"
    member_class: ClassVar[type[Member]] = TieBreaking

    members: int = parameter(4, help="how many equal nodes there are", at_least=2, no_more_than=9)
    cuts: int = parameter(1, help="how often the network falls into pieces", at_least=0)
    heal: bool = parameter(True, help="whether the network becomes whole again", more="helps")


class Careless(Member):
    """Goes on whatever it reaches."""

    def is_enough(self, view: View) -> bool:
        return True


class NoRule(SplitBrain):
    """Wrong: every piece of the network goes on with a leader of its own."""

    variant = "no-rule"
    member_class = Careless

    def promises(self) -> Iterable[Property]:
        promised: list[Property] = [smaller_stops, one_committer, a_leader_leads]
        return [*promised, heal_recovers] if self.heal else promised


class Exit(Message):
    """I am gone for good."""


class WatchedWiring(Wiring):
    """Lets the others notice that one of them has exited, as if it had crashed."""

    @on(Exit)
    def let_go(self, _: Exit, node: NodeId) -> Steps:
        return self.lose(node)


class Suicidal(Member):
    """Exits for good where it may not go on."""

    @on(Reachable)
    def notice(self, message: Reachable) -> Steps:
        if self.state is Role.EXITED:
            return None
        if self.is_enough(message.nodes):
            return super().notice(message)
        exited = self.become(view=frozenset(), state=Role.EXITED)
        return exited.send("net", Exit()).named("exit")


class Suicide(SplitBrain):
    """Wrong: nodes in too small a piece exit, as the notes also offer; if all are too small, nobody comes back."""

    variant = "suicide"
    member_class = Suicidal
    wiring_class = WatchedWiring

    def promises(self) -> Iterable[Property]:
        promised: list[Property] = [smaller_stops, one_committer, a_leader_leads]
        return [*promised, heal_recovers] if self.heal else promised


# Everybody is equal.


Shape = tuple[Hashable, ...]


def shape(world: World) -> Shape:
    """Return what nodes know of each other and of the network, without who leads, which their numbers decide."""
    members = world.nodes(Member)
    coming = frozenset((one.to, one.message.nodes) for one in world.in_flight(Reachable))
    return wiring(world).pieces, frozenset((one.id, one.view) for one in members), coming


def renamed(value: Any, names: Mapping[NodeId, NodeId]) -> Any:
    """Return a value with other names in it."""
    if isinstance(value, str):
        return names.get(value, value)
    return type(value)(renamed(part, names) for part in value)


def moves(protocol: SplitBrain) -> set[tuple[Shape, Shape]]:
    """Return every step that can be taken, as the shapes before and after it."""
    system = System(protocol)
    waiting = list(system.initial())
    met, found = set(waiting), set()
    while waiting:
        world = waiting.pop()
        for _, after in system.steps(world):
            found.add((shape(world), shape(after)))
            if after not in met:
                met.add(after)
                waiting.append(after)
    return found


def is_symmetric(protocol: SplitBrain) -> bool:
    """Return whether all nodes are equal: giving them each other's names maps the steps onto the steps."""
    steps = moves(protocol)
    names = [name for name in protocol.nodes() if name != "net"]
    return all(
        steps == {renamed(step, dict(zip(names, others, strict=True))) for step in steps}
        for others in itertools.permutations(names)
    )


# Elections among equals.


Rule = Callable[[int, tuple[int, ...]], int]
"""What a node without a name becomes in a round: of its own state, and those of the others in no order."""
LEADER = 1
"""The state of a node without a name that leads."""


@frozen
class AnonymousElection:
    """Nodes without names in lock step: each tells all others its state, and all apply one rule without chance."""

    rule: Rule
    nodes: int = 3

    def initial(self) -> Iterator[tuple[int, ...]]:
        """Yield the start, in which all are alike."""
        yield (0,) * self.nodes

    def steps(self, state: tuple[int, ...]) -> Iterator[tuple[str, tuple[int, ...]]]:
        """Yield the next round."""
        others = [tuple(sorted(state[:k] + state[k + 1 :])) for k in range(len(state))]
        yield "a round", tuple(self.rule(own, rest) for own, rest in zip(state, others, strict=True))


@always
def all_stay_alike(state: tuple[int, ...]) -> bool:
    """All nodes are in the same state."""
    return len(set(state)) == 1


@eventually
def anonymous_election(state: tuple[int, ...]) -> bool:
    """Exactly one node leads."""
    return state.count(LEADER) == 1


class Ask(Message):
    """Vote for me."""


class Yes(Message):
    """I vote for you; of three, that is a majority."""


class No(Message):
    """I stand myself, or have voted for another."""


class Won(Message):
    """I lead."""


class Out(Message):
    """I was down, and have forgotten how I voted: do not count on me."""


class Stand(Enum):
    """How far a node has come in an election."""

    IDLE = "idle"
    STANDS = "stands"
    LEADS = "leads"
    FOLLOWS = "follows"
    OUT = "out"


@frozen
class Voter(Node):
    """Stands whenever it likes; who does not get a majority withdraws, and may stand again.

    Its vote belongs to one node for as long as that node is up: enough among three, where one vote is a majority.
    """

    others: frozenset[NodeId]
    state: Stand = volatile(Stand.IDLE)
    voted_for: NodeId | None = volatile(None)
    """Who has its vote: a candidate, or the leader."""
    down: frozenset[NodeId] = volatile(frozenset())
    """The others that have been down; nothing that they say counts any more."""
    yes: frozenset[NodeId] = volatile(frozenset())
    no: frozenset[NodeId] = volatile(frozenset())

    @choice
    def stand(self) -> Steps:
        others = self.others - self.down
        if self.state is Stand.IDLE and self.voted_for is None and self.is_majority(others):
            return self.become(state=Stand.STANDS, no=self.down).send(others, Ask())

    def is_majority(self, others: frozenset[NodeId]) -> bool:
        """Return whether it and these others are more than half of all."""
        return 2 * (len(others) + 1) > len(self.others) + 1

    @on(Ask)
    def vote(self, _: Ask, candidate: NodeId) -> Steps:
        if candidate in self.down:
            return None
        if self.state is Stand.IDLE and self.voted_for is None:
            return self.become(voted_for=candidate).send(candidate, Yes()).named("vote yes")
        return self.send(candidate, No()).named("vote no")

    @on(Yes)
    def count_yes(self, _: Yes, voter: NodeId) -> Steps:
        if self.state is Stand.STANDS:
            return self.counted(self.yes | {voter}, self.no)

    @on(No)
    def count_no(self, _: No, voter: NodeId) -> Steps:
        if self.state is Stand.STANDS:
            return self.counted(self.yes, self.no | {voter})

    def counted(self, yes: frozenset[NodeId], no: frozenset[NodeId]) -> Step:
        """Once everybody has answered, lead, or withdraw and follow who has won."""
        if yes | no != self.others:
            return self.become(yes=yes, no=no)
        over = evolve(self, yes=frozenset(), no=frozenset())
        if self.is_majority(yes):
            won = over.become(state=Stand.LEADS, voted_for=None)
            return won.send(self.others - self.down, Won()).named("win")
        return over.become(state=Stand.FOLLOWS if self.voted_for else Stand.IDLE).named("withdraw")

    @on(Won)
    def follow(self, _: Won, winner: NodeId) -> Steps:
        """Follow who leads; who stands itself does so once it has all answers."""
        if winner in self.down or self.state is Stand.LEADS or self.voted_for not in (None, winner):
            return None
        return self.become(voted_for=winner, state=Stand.FOLLOWS if self.state is Stand.IDLE else self.state)

    @suspect
    def lose(self, node: NodeId) -> Steps:
        """Expect no answer of a node that is down, and take back the vote that it had."""
        if node in self.down:
            return None
        had_vote = node == self.voted_for
        now = evolve(self, down=self.down | {node}, voted_for=None if had_vote else self.voted_for)
        if self.state is Stand.STANDS:
            return now.counted(now.yes, now.no | {node})
        return now.become(state=Stand.IDLE) if had_vote else now.stay()

    @restart
    def come_back(self) -> Steps:
        """Take no part any more: who has forgotten its vote might vote twice."""
        return self.become(state=Stand.OUT, down=self.others).send(self.others, Out())

    @on(Out)
    def count_out(self, _: Out, node: NodeId) -> Steps:
        return self.lose(node)


def a_majority_was_never_down(world: World) -> bool:
    """More than half of all nodes are up, and have been so all the time."""
    voters = world.nodes(Voter)
    return 2 * sum(world.is_up(one) and one.state is not Stand.OUT for one in voters) > len(voters)


def somebody_leads(world: World) -> bool:
    """A node has been elected."""
    return any(voter.state is Stand.LEADS for voter in world.nodes(Voter))


@never
def two_are_elected(world: World) -> Any:
    """Two nodes are never elected."""
    return sum(voter.state is Stand.LEADS for voter in world.nodes(Voter)) > 1


somebody_is_elected: Property = possible(somebody_leads, name="somebody is elected")
election_possible: Property = recoverable(
    somebody_leads, name="election possible", when=a_majority_was_never_down
)
election_terminates: Property = eventually(somebody_leads, name="election terminates")


@frozen
class Election(Protocol):
    """Equal nodes stand for election whenever they like: at most one wins, and it may take for ever until one does.

    If the leader goes down, the others elect another. That rests on messages that arrive and on suspicions that are
    right: with ``--suspicions 1`` two may lead, and with ``--losses 1`` a candidate may wait for ever. Candidacies have
    no numbers, so a repeated answer counts for the next one, and a candidate may withdraw although it has a vote.
    """

    name: ClassVar[str] = "election"
    network: ClassVar[Network] = Network.FIFO
    tones: ClassVar[dict[str, str]] = {
        "IDLE": "idle",
        "STANDS": "wait",
        "FOLLOWS": "near",
        "LEADS": "good",
        "OUT": "stop",
    }
    voter_class: ClassVar[type[Voter]] = Voter
    assumes = (assume(losses=0, partitions=0, suspicions=0), assume("election possible", duplicates=0))
    may_be_unused = (Out,)

    voters: int = parameter(3, help="how many equal nodes there are", at_least=2, no_more_than=3)

    def nodes(self) -> dict[NodeId, Node]:
        names = frozenset(self.names)
        return {name: self.voter_class(names - {name}) for name in self.names}

    @property
    def names(self) -> list[NodeId]:
        """The nodes' names."""
        return [f"N{k}" for k in range(1, self.voters + 1)]

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return [self.names]

    def promises(self) -> Iterable[Property]:
        return [two_are_elected, election_possible, somebody_is_elected]


class Forgetful(Voter):
    """Begins afresh when it comes up again."""

    come_back = REMOVED


class ForgottenVotes(Election):
    """Wrong: who comes up again has forgotten its vote, and votes once more; with ``--crashes 1 --restarts 1``."""

    variant = "forgotten-votes"
    voter_class = Forgetful


told, told_pieces = deprecated.told, deprecated.told_pieces
