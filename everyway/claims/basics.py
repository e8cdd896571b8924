"""Claims about leaders and workers, decentralised elections, split brain, and clusters."""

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
    Election,
    NoRule,
    SplitBrain,
    Suicide,
    Textbook,
    TieBreak,
)

from .claim import Calculation, Ruling, holds, make_claim, reachable, violated

UP = Fraction(9, 10)
ONE_LEADER = at_most(1, "leader")
ONE_WORKER = at_most(1, "worker")
PERMANENT_PARTITION: dict[str, Any] = {"partitions": 1, "heals": 0}


def _servers(count: int) -> dict[str, object]:
    return {"crashes": at_most(count, "server")}


def time_taken(subject: LeaderWorkers, dispatch: Fraction) -> Fraction:
    """Return the makespan if assigning a task takes ``dispatch`` time units and executing it takes 1.

    Every node acts as early as possible, and a task goes to the worker that has received the fewest.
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
    """Return the number of tasks completed per time unit, once all workers are busy."""
    few, many = (evolve(subject, tasks=rounds * subject.workers) for rounds in (1, 2))
    return subject.workers / (time_taken(many, dispatch) - time_taken(few, dispatch))


def servers_at_work(subject: Stateful, check: Callable[..., Any]) -> list[int]:
    """Return how many servers take part in a change, and how many in a read."""
    path = check(subject, cluster.a_new_value_is_read).verdicts[0].path
    acted = [(visit.action.node, visit.action.handler) for visit in path[1:]]
    return [
        len({node for node, handler in acted if node != "U" and (handler == "read") is is_read})
        for is_read in (False, True)
    ]


def _rule_from_table(table: Mapping[tuple[int, tuple[int, ...]], int]) -> Callable[[int, Any], int]:
    return lambda own, others: table[own, others]


def rules_that_elect(subject: AnonymousElection, check: Callable[..., Any]) -> int:
    """Return how many of the rules for three anonymous, synchronous two-state nodes elect exactly one leader."""
    asked = [(own, others) for own in (0, 1) for others in itertools.combinations_with_replacement((0, 1), 2)]
    count = 0
    for answers in itertools.product((0, 1), repeat=len(asked)):
        table: dict[tuple[int, tuple[int, ...]], int] = dict(zip(asked, answers, strict=True))
        election = evolve(subject, rule=_rule_from_table(table))
        count += check(election, split_brain.anonymous_election).outcome.value != "violated"
    return count


class Store(Message):
    """Request to store a write."""


class Stored(Message):
    """Acknowledges a write."""


@frozen
class Member(Node):
    """Writes without a leader, and stores the writes of other nodes."""

    others: frozenset[NodeId]
    quorum: int
    """Size of a write quorum."""
    writes: bool
    """Whether it writes at all."""
    stored: frozenset[NodeId] = volatile(frozenset())
    """The nodes that have stored its write, including itself."""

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
    """Records the nodes that started a write after the partition began."""

    is_cut: bool = False
    writers: frozenset[NodeId] = frozenset()

    def observe(self, event: Event) -> CutOff:
        if event.action.handler == "write" and event.node and self.is_cut:
            return evolve(self, writers=self.writers | {event.node})
        return evolve(self, is_cut=self.is_cut or event.kind is Kind.PARTITION)


@frozen
class Writers(Protocol):
    """Two of several peers write. A write is acknowledged once a majority has stored it."""

    name = "quorum-write"

    members: int = parameter(4, help="number of nodes", at_least=2)

    @property
    def quorum(self) -> int:
        """Size of a write quorum."""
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
    """Return the nodes whose write started during the partition and was acknowledged."""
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
    """A write that starts during a partition can be acknowledged."""
    return bool(acknowledged(world))


DISTRIBUTION = (
    make_claim(
        "dist.throughput-scales",
        "Distribution raises throughput.",
        Ruling.CONDITIONAL,
        "More workers help only until the leader is saturated. Replicas share the load of reads, but not of "
        "writes.",
        (
            Calculation(
                LeaderWorkers(),
                "tasks completed per task duration by 1, 2, 5 and 8 workers, if assigning a task takes 1/5 "
                "of that time",
                lambda model, _: [
                    throughput(evolve(model, workers=count), Fraction(1, 5)) for count in (1, 2, 5, 8)
                ],
                [1, 2, 5, 5],
            ),
            Calculation(
                Stateful(),
                "servers involved in a change, and in a read",
                servers_at_work,
                [3, 1],
            ),
        ),
        "Tanenbaum & van Steen 2007",
    ),
    make_claim(
        "dist.replication-masks-crashes",
        "Distribution tolerates failures.",
        Ruling.CONDITIONAL,
        "Replication tolerates crashes. But a service that needs k servers, each up with probability p, is "
        "up with only p^k.",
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
                    "probability that the service is available if each server is up with probability 9/10",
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
    make_claim(
        "lw.roles",
        "Every node is either the leader or a worker.",
        Ruling.DEFINITION,
        "The leader assigns tasks, the workers execute them, and no node does both.",
        (holds(Backup(tasks=1), leader_workers.roles, crashes=1),),
        "Dean & Ghemawat 2004",
    ),
    make_claim(
        "lw.only-leader-assigns",
        "Only the leader assigns tasks.",
        Ruling.TRUE,
        "No worker ever sends an assignment.",
        (
            holds(LeaderWorkers(), leader_workers.only_a_leader_assigns, crashes=2, slow=True),
            holds(LeaderWorkers(tasks=1), leader_workers.only_a_leader_assigns, crashes=2),
            holds(
                Backup(tasks=1),
                leader_workers.only_a_leader_assigns,
                suspicions=1,
            ),
        ),
        "Dean & Ghemawat 2004",
    ),
    make_claim(
        "lw.reassign",
        "The tasks of a crashed worker are reassigned and completed.",
        Ruling.CONDITIONAL,
        "True if the leader and one worker stay up, and every crash is eventually detected.",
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
    make_claim(
        "lw.reassign-deadline",
        "A timeout bounds the time until a crashed worker's task is reassigned.",
        Ruling.TRUE,
        "That takes at most the timeout of 3 s. With a heartbeat every second, a partition of 2 s has the "
        "same effect, and the task runs twice.",
        (
            holds(leader_workers.Timed(), leader_workers.reassigned_in_time, crashes=ONE_WORKER),
            violated(leader_workers.Timed(), leader_workers.exactly_once, partitions=1),
        ),
        "Dean & Ghemawat 2004, section 3.3",
    ),
    make_claim(
        "lw.at-least-once",
        "Every task is executed at least once.",
        Ruling.CONDITIONAL,
        "True if the leader and one worker stay up, and every crash is eventually detected.",
        (
            holds(LeaderWorkers(), leader_workers.at_least_once, crashes=ONE_WORKER),
            violated(
                LeaderWorkers(),
                leader_workers.at_least_once,
                crashes=at_most(2, "worker"),
            ),
        ),
        "Dean & Ghemawat 2004, section 3.3",
    ),
    make_claim(
        "lw.exactly-once",
        "Every task is executed exactly once.",
        Ruling.FALSE,
        "A task runs twice if its worker crashes between the effect and the report, or is wrongly suspected.",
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
            holds(
                Idempotent(),
                leader_workers.exactly_once,
                "the store deduplicates by task number",
                suspicions=1,
            ),
            reachable(LeaderWorkers(), leader_workers.all_is_done),
        ),
        "Dean & Ghemawat 2004, section 3.3",
    ),
    make_claim(
        "lw.leader-spof",
        "If the leader crashes, the whole cluster stops.",
        Ruling.CONDITIONAL,
        "Without a leader no new task starts and some stay undone, but workers finish their current tasks.",
        (
            holds(
                LeaderWorkers(),
                leader_workers.no_leader_no_assignment,
                "nothing new starts",
                crashes=ONE_LEADER,
            ),
            violated(
                LeaderWorkers(),
                leader_workers.the_work_goes_on,
                "nobody assigns the next task",
                crashes=ONE_LEADER,
            ),
            violated(
                LeaderWorkers(),
                leader_workers.at_least_once,
                "some tasks stay undone",
                length=1,
                crashes=ONE_LEADER,
            ),
            violated(
                LeaderWorkers(),
                leader_workers.no_leader_no_effect,
                "current tasks finish",
                length=4,
                crashes=ONE_LEADER,
            ),
        ),
        "Dean & Ghemawat 2004, section 3.3",
    ),
    make_claim(
        "lw.leader-bottleneck",
        "A slow leader limits the cluster's throughput.",
        Ruling.TRUE,
        "With W workers, a task duration s and a time d to assign a task, throughput is min(1/d, W/s). More "
        "than s/d workers add nothing.",
        (
            Calculation(
                LeaderWorkers(workers=5),
                "tasks completed per task duration, if assigning a task takes 1/10, 1/5, 1/2 or all of that "
                "time",
                lambda model, _: [throughput(model, 1 / Fraction(least)) for least in (10, 5, 2, 1)],
                [5, 5, 2, 1],
            ),
        ),
        "Dean & Ghemawat 2004",
    ),
    make_claim(
        "lw.backup-restores-progress",
        "Backup leaders keep the cluster running.",
        Ruling.CONDITIONAL,
        "True if one of them survives and has recorded the assignments. Without that record, tasks run twice.",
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
    make_claim(
        "lw.backup-single-active",
        "Only one of the leaders is active.",
        Ruling.FALSE,
        "One wrong suspicion produces two leaders. The fix is a majority quorum, or epochs that fence off "
        "the old leader.",
        (
            holds(Backup(tasks=1), leader_workers.single_active, "a perfect failure detector", crashes=1),
            violated(Backup(), leader_workers.single_active, length=1, suspicions=1),
        ),
        "Budhiraja et al. 1993; Chandra & Toueg 1996",
    ),
    make_claim(
        "lw.stale-leader-harmless",
        "A leader that was replaced does no harm.",
        Ruling.FALSE,
        "Its writes can arrive after the new leader's, unless the store refuses writes from an older epoch.",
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

PEERS = (
    make_claim(
        "decen.symmetric",
        "All nodes are equal.",
        Ruling.DEFINITION,
        "The model is symmetric: permuting the node names maps its transitions onto themselves.",
        (
            Calculation(
                SplitBrain(),
                "whether every permutation of the nodes preserves the transitions",
                lambda model, _: split_brain.is_symmetric(model),
                True,
            ),
        ),
        "Angluin 1980",
    ),
    make_claim(
        "decen.anonymous-election",
        "Identical nodes can elect a leader.",
        Ruling.FALSE,
        "Anonymous deterministic nodes stay in identical states forever. Every rule with two states was "
        "checked.",
        (
            Calculation(
                AnonymousElection(lambda own, _: own),
                "number of the 64 rules for three anonymous nodes that elect one leader",
                rules_that_elect,
                0,
            ),
        ),
        "Angluin 1980",
    ),
    make_claim(
        "decen.election-possible",
        "The members can elect a leader by themselves.",
        Ruling.TRUE,
        "A leader can still be elected from every reachable state.",
        (
            holds(Election(), split_brain.election_possible),
            holds(SplitBrain(), split_brain.heal_recovers, "after the partition heals"),
        ),
        "Fischer et al. 1985",
    ),
    make_claim(
        "decen.election-terminates",
        "The members eventually elect a leader.",
        Ruling.FALSE,
        "Nodes may become candidates at any time, so the vote can be split forever.",
        (violated(Election(), split_brain.election_terminates, length=15),),
        "Fischer et al. 1985",
    ),
    make_claim(
        "split.two-leaders",
        "A partition produces several leaders (split brain).",
        Ruling.POSSIBLE,
        "Without a rule for which side may continue, each side elects its own leader.",
        (reachable(NoRule(), split_brain.two_leaders),),
        "Davidson et al. 1985, section 3.1",
    ),
    make_claim(
        "split.smaller-stops",
        "If the smaller side of a partition stops, one leader remains.",
        Ruling.CONDITIONAL,
        "True with a majority rule, once all nodes have detected the partition. In an even split neither "
        "side is smaller, and both continue.",
        (
            holds(SplitBrain(members=5), split_brain.smaller_stops, slow=True),
            holds(SplitBrain(members=4), split_brain.smaller_stops),
            holds(Textbook(members=3), split_brain.smaller_stops),
            violated(Textbook(members=4), split_brain.smaller_stops, "an even split", length=5),
            holds(TieBreak(members=4), split_brain.smaller_stops, "the half with N1 continues"),
        ),
        "Gifford 1979; Davidson et al. 1985",
    ),
    make_claim(
        "split.no-leader",
        "If every side without a majority stops, there may be no leader at all.",
        Ruling.POSSIBLE,
        "If no side has a majority, no node leads although all are up.",
        (reachable(SplitBrain(members=4), split_brain.no_leader),),
        "Davidson et al. 1985, section 3.1",
    ),
    make_claim(
        "split.lag",
        "With a majority rule there is at most one leader at every moment.",
        Ruling.FALSE,
        "The old leader may detect the partition after the others have elected a new one. Use a lease, or "
        "require a majority to commit.",
        (violated(SplitBrain(), split_brain.one_leader_at_every_instant, length=2),),
        "Davidson et al. 1985, section 3.1",
    ),
    make_claim(
        "split.one-committer",
        "If a write needs a majority of all nodes, only one side of a partition can commit.",
        Ruling.TRUE,
        "Any two majorities of the same nodes intersect.",
        (
            holds(Writers(), one_committer, "regardless of leaders", **PERMANENT_PARTITION),
            violated(HalfQuorum(), one_committer, "half of the nodes form a quorum", **PERMANENT_PARTITION),
            reachable(Writers(), one_side_goes_on, **PERMANENT_PARTITION),
        ),
        "Gifford 1979",
    ),
    make_claim(
        "split.heal-recovers",
        "It does not matter whether the smaller side exits or refuses to serve.",
        Ruling.FALSE,
        "Nodes that refuse serve again when the partition heals. Nodes that exited do not, and all of them "
        "may exit.",
        (
            holds(SplitBrain(), split_brain.heal_recovers, "refuse"),
            violated(Suicide(), split_brain.heal_recovers, "exit", length=1),
        ),
        "Davidson et al. 1985, section 3.1",
    ),
    make_claim(
        "cluster.any-node-serves",
        "In a cluster any server can serve any request.",
        Ruling.CONDITIONAL,
        "True for stateless servers. A stateful server may have stale data.",
        (
            holds(Cluster(), cluster.any_node_serves, "as long as one is up", **_servers(3)),
            holds(Cluster(), cluster.every_call_is_answered, **_servers(2)),
            violated(StatefulLazy(), cluster.reads_are_fresh, "asynchronous replication", length=6),
            holds(Stateful(), cluster.reads_are_fresh, "synchronous replication"),
        ),
        "Tanenbaum & van Steen 2007",
    ),
    make_claim(
        "cluster.stale",
        "Stateful servers may return stale data.",
        Ruling.POSSIBLE,
        "This happens unless a change is replicated everywhere before it is acknowledged.",
        (
            violated(StatefulLazy(), cluster.reads_are_fresh, "asynchronous replication", length=6),
            violated(cluster.Textbook(), cluster.reads_are_fresh, length=6),
            holds(Stateful(), cluster.reads_are_fresh, "synchronous replication"),
            reachable(Stateful(), cluster.a_new_value_is_read),
        ),
        "Gilbert & Lynch 2002",
    ),
    make_claim(
        "dist.every-part-needed",
        "A service that is split into parts works only if all parts are up.",
        Ruling.TRUE,
        "A crash makes exactly one function unavailable, and the others continue.",
        (
            holds(Split(3), cluster.every_call_is_answered),
            violated(Split(3), cluster.every_call_is_answered, **_servers(1)),
            holds(Split(3), cluster.every_part_needed, **_servers(3)),
            violated(
                Cluster(), cluster.every_part_needed, "another server takes over", length=1, **_servers(1)
            ),
        ),
        "Gray & Siewiorek 1991",
    ),
    make_claim(
        "dist.analogy",
        "One server is like one full-stack developer, a cluster like several, and a distributed system like "
        "a team of specialists.",
        Ruling.UNCHECKED,
        "This is an analogy, not a statement that could be false.",
    ),
)

CLAIMS = (*DISTRIBUTION, *LEADER_AND_WORKERS, *PEERS)
