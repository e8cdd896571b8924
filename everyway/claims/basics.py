"""What the notes say of leaders and workers, of equal nodes, and of clusters and distribution (lines 2 to 22)."""

from __future__ import annotations

import itertools
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping
from fractions import Fraction
from typing import Any

from attrs import evolve, frozen

from everyway.invariants import always, broken, possible
from everyway.language import (
    Action,
    Envelope,
    Event,
    Kind,
    Message,
    Node,
    NodeId,
    Observer,
    Protocol,
    Steps,
    System,
    World,
    at_most,
    choice,
    on,
    parameter,
    volatile,
)
from everyway.models import cluster, leader_workers, split_brain
from everyway.models.cluster import Cluster, Hybrid, Split, Stateful, StatefulLazy
from everyway.models.leader_workers import Assign, Backup, BackupFenced, Idempotent, LeaderWorkers, StateLost
from everyway.models.split_brain import (
    AnonymousElection,
    AsNoted,
    Election,
    NoRule,
    SplitBrain,
    Suicide,
    TieBreak,
)

from .claim import Calculation, Claim, Ruling, holds, reachable, violated

UP = Fraction(9, 10)
ONE_LEADER = at_most(1, "leader")
ONE_WORKER = at_most(1, "worker")
FOR_EVER: dict[str, Any] = {"partitions": 1, "heals": 0}


def _servers(count: int) -> dict[str, object]:
    return {"crashes": at_most(count, "server")}


def time_taken(subject: LeaderWorkers, dispatch: Fraction) -> Fraction:
    """Return how long all tasks take if it takes the leader ``dispatch`` to hand one out, and a worker 1 to do it.

    Everybody acts as soon as possible, and a task goes to the worker that has been given the fewest.
    """
    system = System(subject)
    (world,) = system.initial()
    costs = {"assign": dispatch, "carry_out": Fraction(1)}
    free: dict[NodeId | None, Fraction] = defaultdict(Fraction)
    arrived: dict[Envelope | None, Fraction] = defaultdict(Fraction)
    given: Counter[NodeId] = Counter()

    def begins(action: Action) -> Fraction:
        return max(free[action.node], arrived[action.envelope])

    while steps := [(action, after) for action, after in system.steps(world) if after != world]:
        action, world = min(
            steps, key=lambda step: (begins(step[0]), [given[one.to] for one in step[0].sent])
        )
        free[action.node] = begins(action) + costs.get(action.handler, Fraction())
        for envelope in action.sent:
            arrived[envelope] = free[action.node]
            given[envelope.to] += isinstance(envelope.message, Assign)
    return max(free.values())


def throughput(subject: LeaderWorkers, dispatch: Fraction) -> Fraction:
    """Return how many tasks are done in a unit of time, once all workers are busy."""
    few, many = (evolve(subject, tasks=rounds * subject.workers) for rounds in (1, 2))
    return subject.workers / (time_taken(many, dispatch) - time_taken(few, dispatch))


def servers_at_work(subject: Stateful, check: Callable[..., Any]) -> list[int]:
    """Return how many servers have to do with a change, and how many with a read."""
    path = check(subject, cluster.a_new_value_is_read).verdicts[0].path
    acted = [(visit.action.node, visit.action.handler) for visit in path[1:]]
    return [
        len({node for node, handler in acted if node != "U" and (handler == "read") is is_read})
        for is_read in (False, True)
    ]


def _looked_up(table: Mapping[tuple[int, tuple[int, ...]], int]) -> Callable[[int, Any], int]:
    return lambda own, others: table[own, others]


def rules_that_elect(subject: AnonymousElection, check: Callable[..., Any]) -> int:
    """Return how many rules of three nodes in two states, in lock step and without names, elect one of the nodes."""
    asked = [(own, others) for own in (0, 1) for others in itertools.combinations_with_replacement((0, 1), 2)]
    count = 0
    for answers in itertools.product((0, 1), repeat=len(asked)):
        table: dict[tuple[int, tuple[int, ...]], int] = dict(zip(asked, answers, strict=True))
        election = evolve(subject, rule=_looked_up(table))
        count += check(election, split_brain.anonymous_election).outcome.value != "violated"
    return count


class Store(Message):
    """Store what I write."""


class Stored(Message):
    """I have stored it."""


@frozen
class Member(Node):
    """Writes without asking who leads, and stores what others write."""

    others: frozenset[NodeId]
    quorum: int
    """How many nodes must have stored a write before it is acknowledged."""
    writes: bool
    """Whether it writes at all."""
    stored: frozenset[NodeId] = volatile(frozenset())
    """Who has stored what it writes, itself included."""

    @choice
    def write(self) -> Steps:
        if self.writes and not self.stored:
            return self.become(stored=frozenset([self.id])).send(self.others, Store())

    @on(Store)
    def store(self, _: Store, writer: NodeId) -> Steps:
        return self.send(writer, Stored())

    @on(Stored)
    def count(self, _: Stored, member: NodeId) -> Steps:
        return self.become(stored=self.stored | {member})


@frozen
class CutOff(Observer):
    """Remembers who began to write after the network had fallen into pieces."""

    is_cut: bool = False
    writers: frozenset[NodeId] = frozenset()

    def observe(self, event: Event) -> CutOff:
        if event.action.handler == "write" and event.node and self.is_cut:
            return evolve(self, writers=self.writers | {event.node})
        return evolve(self, is_cut=self.is_cut or event.kind is Kind.PARTITION)


@frozen
class Writers(Protocol):
    """Two of several equal nodes write; a write is acknowledged once a majority of all has stored it."""

    name = "quorum-write"

    members: int = parameter(4, help="how many equal nodes there are", at_least=2)

    @property
    def quorum(self) -> int:
        """How many nodes must have stored a write."""
        return self.members // 2 + 1

    def nodes(self) -> dict[NodeId, Node]:
        names = [f"N{number}" for number in range(1, self.members + 1)]
        return {name: Member(frozenset(names) - {name}, self.quorum, name in names[:2]) for name in names}

    def observers(self) -> dict[str, Observer]:
        return {"cut off": CutOff()}


class HalfQuorum(Writers):
    """Wrong: a write is acknowledged once half of the nodes have stored it."""

    variant = "half-quorum"

    @property
    def quorum(self) -> int:
        return self.members // 2


def acknowledged(world: World) -> list[NodeId]:
    """Return whose writes were acknowledged, of those that began after the network had fallen into pieces."""
    late = world.observer("cut off").writers
    return [one.id for one in world.nodes(Member) if one.id in late and len(one.stored) >= one.quorum]


@always
def one_committer(world: World) -> Any:
    """Of the writes that begin in a partition, only those of one side are acknowledged."""
    for one, other in itertools.combinations(acknowledged(world), 2):
        if not world.can_reach(one, other):
            return broken(f"the writes of {one} and {other} are both acknowledged", [one, other])
    return True


@possible
def one_side_goes_on(world: World) -> bool:
    """A write that begins in a partition is acknowledged."""
    return bool(acknowledged(world))


DISTRIBUTION = (
    Claim(
        "dist.throughput-scales",
        "L2",
        "提升系统的整体性能和吞吐量",
        "Distribution raises throughput.",
        Ruling.CONDITIONAL,
        "More workers do more until the leader is saturated: min(1/d, W/s). Copies share reads, but not writes.",
        (
            Calculation(
                LeaderWorkers(),
                "how many tasks 1, 2, 5 and 8 workers do in the time of one, if handing one out takes 1/5 of it",
                lambda model, _: [
                    throughput(evolve(model, workers=count), Fraction(1, 5)) for count in (1, 2, 5, 8)
                ],
                [1, 2, 5, 5],
            ),
            Calculation(
                Stateful(),
                "how many servers have to do with a change, and how many with a read",
                servers_at_work,
                [3, 1],
            ),
        ),
    ),
    Claim(
        "dist.replication-masks-crashes",
        "L2",
        "尽量保证容错性",
        "Distribution tolerates failures.",
        Ruling.CONDITIONAL,
        "Copies tolerate crashes. Parts that are all needed are up less often than one server: p^k is less than p.",
        (
            holds(
                Hybrid(2, 2),
                cluster.replication_masks_crashes,
                **_servers(1),
            ),
            violated(
                Hybrid(2, 2),
                cluster.replication_masks_crashes,
                length=2,
                **_servers(2),
            ),
            violated(Split(2), cluster.every_call_is_answered, **_servers(1)),
            *(
                Calculation(
                    model,
                    "how likely everything is there, if each server is up with 9/10",
                    lambda model, _: cluster.availability(model, UP),
                    chance,
                )
                for model, chance in ((Split(3), UP**3), (Hybrid(3), (1 - (1 - UP) ** 2) ** 3))
            ),
        ),
        "Gray & Siewiorek 1991",
    ),
)

LEADER_AND_WORKERS = (
    Claim(
        "lw.roles",
        "L6",
        "两个角色",
        "Every node is either the leader or a worker.",
        Ruling.DEFINITION,
        "One hands tasks out, the others carry them out, and nobody does both.",
        (holds(Backup(tasks=1), leader_workers.roles, crashes=1),),
    ),
    Claim(
        "lw.only-leader-assigns",
        "L7",
        "领导者负责分发任务",
        "Only the leader hands out tasks.",
        Ruling.TRUE,
        "No handler of a worker sends an assignment.",
        (
            holds(LeaderWorkers(), leader_workers.only_a_leader_assigns, crashes=2, slow=True),
            holds(LeaderWorkers(tasks=1), leader_workers.only_a_leader_assigns, crashes=2),
            holds(
                Backup(tasks=1),
                leader_workers.only_a_leader_assigns,
                suspicions=1,
            ),
        ),
    ),
    Claim(
        "lw.reassign",
        "L7",
        "工作者宕机后将任务重新分配",
        "The tasks of a worker that crashed are given to others, and done.",
        Ruling.CONDITIONAL,
        "True as long as the leader and one worker are up, and every crash is detected at last.",
        (
            holds(
                LeaderWorkers(),
                leader_workers.reassign,
                crashes=ONE_WORKER,
                slow=True,
            ),
            holds(LeaderWorkers(tasks=1), leader_workers.reassign, crashes=ONE_WORKER),
            violated(LeaderWorkers(), leader_workers.reassign, crashes=at_most(2, "worker")),
        ),
        "Chandra & Toueg 1996",
    ),
    Claim(
        "lw.at-least-once",
        "L7",
        "领导者负责分发任务，监督工作者",
        "Every task is done, at least once.",
        Ruling.CONDITIONAL,
        "True as long as the leader and one worker are up, and every crash is detected at last.",
        (
            holds(LeaderWorkers(), leader_workers.at_least_once, crashes=ONE_WORKER),
            violated(
                LeaderWorkers(),
                leader_workers.at_least_once,
                crashes=at_most(2, "worker"),
            ),
        ),
    ),
    Claim(
        "lw.exactly-once",
        "L7",
        "重新分配",
        "Every task is done once (implied).",
        Ruling.FALSE,
        "A task is done twice if its worker crashes after the effect and before its report, or is wrongly suspected.",
        (
            violated(
                LeaderWorkers(),
                leader_workers.exactly_once,
                "a crash before the report",
                length=8,
                crashes=ONE_WORKER,
            ),
            violated(
                LeaderWorkers(),
                leader_workers.exactly_once,
                length=7,
                suspicions=ONE_WORKER,
            ),
            holds(Idempotent(), leader_workers.exactly_once, "the store knows tasks by number", suspicions=1),
            reachable(LeaderWorkers(), leader_workers.all_is_done),
        ),
    ),
    Claim(
        "lw.leader-spof",
        "L8",
        "领导者GG了，整个集群都GG",
        "If the leader is dead, the whole cluster is.",
        Ruling.CONDITIONAL,
        "Without a leader nothing new starts, and not everything gets done; but workers finish what they have in hand.",
        (
            holds(
                LeaderWorkers(),
                leader_workers.no_leader_no_assignment,
                "nothing new starts",
                crashes=ONE_LEADER,
            ),
            violated(
                LeaderWorkers(), leader_workers.at_least_once, "not all is done", length=1, crashes=ONE_LEADER
            ),
            violated(
                LeaderWorkers(),
                leader_workers.no_leader_no_effect,
                "work in hand goes on",
                length=4,
                crashes=ONE_LEADER,
            ),
        ),
    ),
    Claim(
        "lw.leader-bottleneck",
        "L8",
        "领导者能力不够，集群性能就低",
        "A weak leader limits the cluster.",
        Ruling.TRUE,
        "Throughput is min(1/d, W/s): more than s/d workers buy nothing.",
        (
            Calculation(
                LeaderWorkers(workers=5),
                "how many tasks are done in the time of one, if handing one out takes 1/10, 1/5, 1/2 and all of it",
                lambda model, _: [throughput(model, 1 / Fraction(least)) for least in (10, 5, 2, 1)],
                [5, 5, 2, 1],
            ),
        ),
    ),
    Claim(
        "lw.backup-restores-progress",
        "L9",
        "多个领导者备份",
        "Backups of the leader keep the cluster going.",
        Ruling.CONDITIONAL,
        "True as long as one of them lives and has noted what was assigned; if it has not, tasks are done twice.",
        (
            holds(Backup(tasks=1), leader_workers.at_least_once, crashes=ONE_LEADER),
            violated(Backup(tasks=1), leader_workers.at_least_once, crashes=at_most(2, "leader")),
            holds(
                StateLost(tasks=1),
                leader_workers.at_least_once,
                "the backup starts empty",
                crashes=ONE_LEADER,
            ),
            violated(
                StateLost(tasks=1),
                leader_workers.exactly_once,
                length=10,
                crashes=ONE_LEADER,
            ),
        ),
        "Budhiraja et al. 1993",
    ),
    Claim(
        "lw.backup-single-active",
        "L9",
        "选举机制",
        "Only one of the leaders is active.",
        Ruling.FALSE,
        "One wrong suspicion makes two leaders. The cure is a majority, or epochs that fence off the old one.",
        (
            holds(Backup(tasks=1), leader_workers.single_active, "a perfect failure detector", crashes=1),
            violated(Backup(), leader_workers.single_active, length=1, suspicions=1),
        ),
    ),
    Claim(
        "lw.stale-leader-harmless",
        "L9",
        "选举机制",
        "A leader that was replaced does no harm (implied).",
        Ruling.FALSE,
        "Its writes arrive after the new leader's, unless the store refuses those of an older epoch.",
        (
            violated(Backup(tasks=1), leader_workers.stale_leader_is_harmless, length=9, suspicions=1),
            holds(
                BackupFenced(tasks=1),
                leader_workers.stale_leader_is_harmless,
                "fenced by epochs",
                suspicions=1,
                crashes=1,
            ),
        ),
        "Gray & Cheriton 1989; Kleppmann 2016",
    ),
)

EQUALS = (
    Claim(
        "decen.symmetric",
        "L12",
        "众生平等。没有角色分别",
        "All nodes are equal.",
        Ruling.DEFINITION,
        "Swapping their names maps the steps of the model to themselves.",
        (
            Calculation(
                SplitBrain(),
                "whether every renaming of the nodes maps the steps to themselves",
                lambda model, _: split_brain.is_symmetric(model),
                True,
            ),
        ),
    ),
    Claim(
        "decen.anonymous-election",
        "L12",
        "众生平等",
        "Nodes that are all equal can elect a leader.",
        Ruling.FALSE,
        "Nodes without names and without chance do the same for ever; every rule with two states was tried.",
        (
            Calculation(
                AnonymousElection(lambda own, _: own),
                "how many of the 64 rules for three nodes without names elect one of them",
                rules_that_elect,
                0,
            ),
        ),
        "Angluin 1980",
    ),
    Claim(
        "decen.election-possible",
        "L13",
        "集群成员自发选举领导者",
        "The members can elect a leader by themselves.",
        Ruling.TRUE,
        "From everywhere a leader can still be elected.",
        (
            holds(Election(), split_brain.election_possible),
            holds(SplitBrain(), split_brain.heal_recovers, "after the network is whole again"),
        ),
    ),
    Claim(
        "decen.election-terminates",
        "L13",
        "自发选举领导者",
        "The members will elect a leader.",
        Ruling.FALSE,
        "Votes may be split again and again, as nodes stand whenever they like.",
        (violated(Election(), split_brain.election_terminates, length=15),),
        "Fischer, Lynch & Paterson 1985",
    ),
    Claim(
        "split.two-leaders",
        "L14",
        "脑裂",
        "A partition makes several leaders.",
        Ruling.POSSIBLE,
        "Without a rule who may go on, every piece elects its own.",
        (reachable(NoRule(), split_brain.two_leaders),),
    ),
    Claim(
        "split.smaller-stops",
        "L15",
        "较小的集群自杀或拒绝服务",
        "If the smaller piece stops, one leader is left.",
        Ruling.CONDITIONAL,
        "True of a majority rule, once all have noticed. Of two halves neither is smaller, and both go on.",
        (
            holds(SplitBrain(members=5), split_brain.smaller_stops, slow=True),
            holds(SplitBrain(members=4), split_brain.smaller_stops),
            holds(AsNoted(members=3), split_brain.smaller_stops),
            violated(
                AsNoted(members=4), split_brain.smaller_stops, "of two halves none is smaller", length=5
            ),
            holds(TieBreak(members=4), split_brain.smaller_stops, "of two halves the one with N1"),
        ),
        "Gifford 1979; Davidson et al. 1985",
    ),
    Claim(
        "split.no-leader",
        "L15",
        "拒绝服务",
        "If pieces without a majority stop, there may be no leader at all.",
        Ruling.POSSIBLE,
        "In pieces of which none has a majority nobody leads, though all nodes are up.",
        (reachable(SplitBrain(members=4), split_brain.no_leader),),
    ),
    Claim(
        "split.lag",
        "L15",
        "拒绝服务",
        "With the rule there is one leader at every moment (implied).",
        Ruling.FALSE,
        "The old leader notices later than the others. A lease helps, or that only one of them can commit.",
        (violated(SplitBrain(), split_brain.one_leader_at_every_instant, length=2),),
    ),
    Claim(
        "split.one-committer",
        "L14",
        "各自为战",
        "Only one piece can have a write acknowledged, if that takes a majority of all nodes.",
        Ruling.TRUE,
        "Any two majorities of the same nodes have one in common.",
        (
            holds(Writers(), one_committer, "whoever leads", **FOR_EVER),
            violated(HalfQuorum(), one_committer, "half of the nodes are enough", **FOR_EVER),
            reachable(Writers(), one_side_goes_on, **FOR_EVER),
        ),
    ),
    Claim(
        "split.heal-recovers",
        "L15",
        "自杀或拒绝服务",
        "It does not matter whether the smaller piece exits or refuses.",
        Ruling.FALSE,
        "Nodes that refuse serve again when the network is whole. Nodes that exited do not, and all may exit.",
        (
            holds(SplitBrain(), split_brain.heal_recovers, "refuse"),
            violated(Suicide(), split_brain.heal_recovers, "exit", length=1),
        ),
    ),
    Claim(
        "cluster.any-node-serves",
        "L18",
        "让多个服务器跑同一个服务",
        "In a cluster any server can serve.",
        Ruling.CONDITIONAL,
        "True of servers that keep no data. Where they do, another one may be behind.",
        (
            holds(Cluster(), cluster.any_node_serves, "as long as one is up", **_servers(3)),
            holds(Cluster(), cluster.every_call_is_answered, **_servers(2)),
            violated(StatefulLazy(), cluster.reads_are_fresh, "changed elsewhere later", length=6),
            holds(Stateful(), cluster.reads_are_fresh, "changed everywhere first"),
        ),
    ),
    Claim(
        "cluster.stale",
        "L18",
        "让多个服务器跑同一个服务",
        "Servers that hold data may answer with what is out of date (implied).",
        Ruling.POSSIBLE,
        "Not if a change is everywhere before it is acknowledged.",
        (
            violated(StatefulLazy(), cluster.reads_are_fresh, "changed elsewhere later", length=6),
            violated(cluster.AsNoted(), cluster.reads_are_fresh, length=6),
            holds(Stateful(), cluster.reads_are_fresh, "changed everywhere first"),
            reachable(Stateful(), cluster.a_new_value_is_read),
        ),
        "Gilbert & Lynch 2002",
    ),
    Claim(
        "dist.every-part-needed",
        "L20",
        "把一个服务拆分多个子服务",
        "Split into parts, the service works if all parts are up.",
        Ruling.TRUE,
        "A crash takes exactly one function with it, and the others go on.",
        (
            holds(Split(3), cluster.every_call_is_answered),
            violated(Split(3), cluster.every_call_is_answered, **_servers(1)),
            holds(Split(3), cluster.every_part_needed, **_servers(3)),
            violated(
                Cluster(), cluster.every_part_needed, "another server steps in", length=1, **_servers(1)
            ),
        ),
    ),
    Claim(
        "dist.analogy",
        "L22",
        "单机->一个全栈；集群->多个全栈；分布式->前后端分离",
        "One person who does all, many who do all, many who each do a part.",
        Ruling.UNCHECKED,
        "A comparison; it says nothing that could be false.",
    ),
)

CLAIMS = (*DISTRIBUTION, *LEADER_AND_WORKERS, *EQUALS)
