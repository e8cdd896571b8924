"""Leader and workers: one node hands out tasks, the others carry them out.

The leader assigns each task to a worker; the worker carries it out, which is one write to a store, and reports. If a
failure detector says that a worker is down, the leader gives its tasks to others. Backups stand by: an assignment
leaves only after they have noted it. If the leader is down, the next of them leads, under an epoch of its own, once its
own backups have noted what it knows.

Dean & Ghemawat, "MapReduce: simplified data processing on large clusters" (OSDI 2004), section 3.3, for tasks given to
other workers; Budhiraja, Marzullo, Schneider & Toueg, "The primary-backup approach" (1993) for the backups; Chandra &
Toueg, "Unreliable failure detectors for reliable distributed systems" (JACM 1996) for what a detector may say; Gray &
Cheriton, "Leases" (SOSP 1989), and Kleppmann, "How to do distributed locking" (2016) for epochs that fence off.

A detector that is always right is the default. With ``suspicions`` it may wrongly suspect nodes that are up.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, ClassVar

from attrs import evolve, frozen

from everyway.invariants import Property, always, broken, eventually, every_step, leads_to, possible
from everyway.language import (
    Action,
    Message,
    Node,
    NodeId,
    Protocol,
    Step,
    Steps,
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
from everyway.language.assumption import Assumption
from everyway.models import deprecated


@frozen
class Assign(Message):
    """Carry out this task."""

    task: int
    epoch: int

    def __str__(self) -> str:
        return f"assign task {self.task} (epoch {self.epoch})"


@frozen
class Write(Message):
    """The effect of a task, on behalf of the leader of an epoch."""

    task: int
    epoch: int

    def __str__(self) -> str:
        return f"write task {self.task} (epoch {self.epoch})"


@frozen
class Written(Message):
    """The effect is in the store."""

    task: int

    def __str__(self) -> str:
        return f"task {self.task} written"


@frozen
class Done(Message):
    """I have carried out this task."""

    task: int

    def __str__(self) -> str:
        return f"task {self.task} done"


class Back(Message):
    """I was down, and have forgotten what I was doing."""


Holders = tuple[NodeId | None, ...]
"""Who each task was given to; None while nobody has it."""


@frozen
class Leader(Node):
    """Hands out tasks, and gives those of a worker that is down to others."""

    workers: frozenset[NodeId]
    holders: Holders = volatile()
    epoch: int = volatile(0)
    """The epoch in which it leads; 0 if it does not."""
    done: frozenset[int] = volatile(frozenset())
    suspected: frozenset[NodeId] = volatile(frozenset())

    @property
    def leads(self) -> bool:
        """Whether it takes itself for the leader."""
        return self.epoch > 0

    @choice
    def assign(self) -> Steps:
        """Give the first open task to any worker that is not suspected."""
        if self.leads:
            for task in self.open_tasks()[:1]:
                for worker in sorted(self.workers - self.suspected):
                    yield self.give(task, worker).named(f"give task {task} to {worker}")

    def open_tasks(self) -> list[int]:
        """Return the tasks that are not done and that nobody has who is trusted."""
        return [
            task
            for task, holder in enumerate(self.holders, 1)
            if task not in self.done and (holder is None or holder in self.suspected)
        ]

    def give(self, task: int, worker: NodeId) -> Step:
        """Assign a task."""
        noted = self.become(holders=placed(self.holders, task, worker))
        return noted.send(worker, Assign(task, self.epoch))

    @on(Done)
    def finish(self, message: Done) -> Steps:
        return self.become(done=self.done | {message.task})

    @suspect
    def give_up_on(self, node: NodeId) -> Steps:
        """Take the tasks of a worker back that is down."""
        if node in self.workers - self.suspected:
            return self.become(suspected=self.suspected | {node}).named("take its tasks back")

    @on(Back)
    def meet_again(self, _: Back, worker: NodeId) -> Steps:
        """Take the tasks of a worker back that was down, and trust it again."""
        left = tuple(None if holder == worker else holder for holder in self.holders)
        return self.become(holders=left, suspected=self.suspected - {worker})

    @restart
    def come_back(self) -> Steps:
        """Lead no more, as nobody remembers what was given to whom."""
        return self.become(epoch=0)

    def __str__(self) -> str:
        return "LEADS" if self.leads else "STANDS BY"


def placed(holders: Holders, task: int, holder: NodeId | None) -> Holders:
    """Return the table in which a task is given to somebody, or to nobody."""
    return (*holders[: task - 1], holder, *holders[task:])


@frozen
class Worker(Node):
    """Carries out what it is told, each task once, and reports to all leaders."""

    leaders: frozenset[NodeId]
    store: NodeId
    taken: frozenset[int] = volatile(frozenset())
    done: frozenset[int] = volatile(frozenset())

    @on(Assign)
    def carry_out(self, message: Assign) -> Steps:
        if message.task in self.done:
            return self.send(self.leaders, Done(message.task)).named("say again that it is done")
        if message.task not in self.taken:
            taken = self.become(taken=self.taken | {message.task})
            return taken.send(self.store, Write(message.task, message.epoch))

    @on(Written)
    def report(self, message: Written) -> Steps:
        return self.become(done=self.done | {message.task}).send(self.leaders, Done(message.task))

    @restart
    def come_back(self) -> Steps:
        """Tell the leaders, who may not have noticed that it was down."""
        return self.send(self.leaders, Back())

    def __str__(self) -> str:
        return "WORKS" if self.taken - self.done else "IDLE"


@frozen
class Store(Node):
    """Where the effects of tasks are kept, in the order in which they arrived; it masks its own failures."""

    can_fail: ClassVar[bool] = False

    effects: tuple[Write, ...] = durable(())

    @on(Write)
    def store(self, write: Write, worker: NodeId) -> Steps:
        return self.become(effects=(*self.effects, write)).send(worker, Written(write.task))

    def __str__(self) -> str:
        return f"did {', '.join(str(one.task) for one in self.effects)}" if self.effects else "EMPTY"


# What is promised.


def effects(world: World) -> tuple[Write, ...]:
    """Return the effects in the store."""
    (store,) = world.nodes(Store)
    return store.effects


def all_tasks(world: World) -> set[int]:
    """Return all tasks there are."""
    return set(range(1, len(world.nodes(Leader)[0].holders) + 1))


@every_step
def roles(before: World, action: Action, after: World) -> Any:
    """Leaders hand tasks out, workers carry them out, and nobody does the other's work."""
    role_for: dict[type, type[Node]] = {Assign: Leader, Write: Worker}
    for envelope in action.sent:
        if not isinstance(after[envelope.sender], role_for.get(type(envelope.message), Node)):
            return broken(f"{envelope.sender} sends '{envelope.message}'", envelope.sender)
    return True


@every_step
def only_a_leader_assigns(before: World, action: Action, after: World) -> Any:
    """Only a node that leads, and is up, assigns tasks."""
    for envelope in action.sent:
        sender = envelope.sender
        if isinstance(envelope.message, Assign):
            who = after[sender]
            if not (isinstance(who, Leader) and who.leads and before.is_up(sender)):
                return broken(f"{sender} assigns, but does not lead", sender)
    return True


@every_step
def no_leader_no_assignment(before: World, action: Action, after: World) -> Any:
    """While no leader is up, nothing is assigned."""
    return bool(before.live(Leader)) or not any(isinstance(one.message, Assign) for one in action.sent)


@every_step
def no_leader_no_effect(before: World, action: Action, after: World) -> Any:
    """While no leader is up, nothing is carried out: not true, as workers finish what they have."""
    return (
        bool(before.live(Leader))
        or effects(before) == effects(after)
        or "no leader is up, and still a task is carried out"
    )


@always
def exactly_once(world: World) -> Any:
    """No task takes effect twice."""
    done = [write.task for write in effects(world)]
    for task in done:
        if done.count(task) > 1:
            return broken(f"task {task} took effect twice", world.nodes(Store))
    return True


@eventually
def at_least_once(world: World) -> bool:
    """Every task takes effect."""
    return {write.task for write in effects(world)} == all_tasks(world)


def a_crashed_worker_has_a_task(world: World) -> bool:
    """A worker is down that was given a task which has not taken effect."""
    undone = all_tasks(world) - {write.task for write in effects(world)}
    return any(
        leader.leads and holder is not None and not world.is_up(holder) and task in undone
        for leader in world.live(Leader)
        for task, holder in enumerate(leader.holders, 1)
    )


reassign: Property = leads_to(
    a_crashed_worker_has_a_task,
    lambda world: {write.task for write in effects(world)} == all_tasks(world),
    name="reassign",
)
"""If a worker that was given a task is down, another does it."""


@always
def single_active(world: World) -> Any:
    """At most one node that is up leads."""
    leading = [leader for leader in world.live(Leader) if leader.leads]
    return len(leading) <= 1 or broken(f"{' and '.join(one.id for one in leading)} both lead", leading)


@always
def stale_leader_is_harmless(world: World) -> Any:
    """Nothing takes effect on behalf of an earlier epoch after something of a later one did."""
    epochs = [write.epoch for write in effects(world)]
    return epochs == sorted(epochs) or broken(
        f"epoch {min(epochs)} wrote after epoch {max(epochs)}", world.nodes(Store)
    )


@possible
def all_is_done(world: World) -> bool:
    """A leader can learn that every task is done."""
    return any(leader.leads and leader.done == all_tasks(world) for leader in world.live(Leader))


@frozen
class LeaderWorkers(Protocol):
    """One leader hands out tasks to workers, and to others if one is down; if the leader itself is down, that is it.

    Who comes up again says so: a worker gets new tasks, a leader has missed too much to lead. Messages are taken to
    arrive, and one worker that is up to be trusted; else tasks stay undone.
    """

    name: ClassVar[str] = "leader-workers"
    tones: ClassVar[dict[str, str]] = {
        "LEADS": "near",
        "STANDS BY": "idle",
        "IDLE": "idle",
        "WORKS": "wait",
        "EMPTY": "idle",
    }
    worker_class: ClassVar[type[Worker]] = Worker
    store_class: ClassVar[type[Store]] = Store
    assumes: ClassVar[tuple[Assumption, ...]] = (
        assume(losses=0, partitions=0),
        assume("at least once", "exactly once", crashes=0, suspicions=0),
    )
    may_be_unused = (Back,)

    tasks: int = parameter(2, help="how many tasks there are", at_least=1)
    workers: int = parameter(2, help="how many workers there are", at_least=1)

    def nodes(self) -> dict[NodeId, Node]:
        leaders = self.leaders_at_the_start()
        workers = {
            name: self.worker_class(leaders=frozenset(leaders), store="S") for name in self.worker_names
        }
        return {**leaders, **workers, "S": self.store_class()}

    def leaders_at_the_start(self) -> dict[NodeId, Leader]:
        """Return the leaders by name."""
        return {"L": Leader(frozenset(self.worker_names), (None,) * self.tasks, epoch=1)}

    @property
    def worker_names(self) -> list[NodeId]:
        """The workers' names."""
        return [f"W{k}" for k in range(1, self.workers + 1)]

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return [self.worker_names]

    def promises(self) -> Iterable[Property]:
        return [
            only_a_leader_assigns,
            single_active,
            exactly_once,
            at_least_once,
            all_is_done,
        ]


# Variants. Each is the protocol above with one deviation.


@frozen
class Note(Message):
    """These workers have, or are about to get, these tasks."""

    holders: Holders
    epoch: int

    def __str__(self) -> str:
        given = [f"{task} for {holder}" for task, holder in enumerate(self.holders, 1) if holder]
        return f"task {', '.join(given)} (epoch {self.epoch})"


class Noted(Message):
    """I have noted it."""


@frozen
class BackedLeader(Leader):
    """Has its backups note each assignment before it leaves; a backup takes over once all before it are suspected."""

    number: int = 1
    before: frozenset[NodeId] = frozenset()
    """The leaders who come first."""
    after: frozenset[NodeId] = frozenset()
    """The leaders who stand by for this one."""
    offer: frozenset[int] = volatile(frozenset())
    """The tasks that leave once all backups have noted who gets them."""
    unaware: frozenset[NodeId] = volatile(frozenset())
    """The backups that have not noted it yet."""
    latest: int = volatile(0)
    """The latest epoch of which it has noted something."""

    @choice
    def assign(self) -> Steps:
        return None if self.offer else super().assign()

    def give(self, task: int, worker: NodeId) -> Step:
        return evolve(self, holders=placed(self.holders, task, worker)).offered(frozenset([task]))

    def offered(self, tasks: frozenset[int]) -> Step:
        """Have the backups note who has which task; once they have, these tasks leave."""
        backups = self.after - self.suspected
        if not (tasks and backups):
            return self.sent(tasks)
        return self.become(offer=tasks, unaware=backups).send(backups, Note(self.holders, self.epoch))

    def sent(self, tasks: frozenset[int]) -> Step:
        """Assign tasks to those who have them; nobody has a task any more whose worker was down in the meantime."""
        step = self.become(offer=frozenset(), unaware=frozenset())
        for task in sorted(tasks):
            holder = self.holders[task - 1]
            step = step.send(holder, Assign(task, self.epoch)) if holder else step
        return step

    @on(Note)
    def note(self, note: Note, leader: NodeId) -> Steps:
        """Note what a leader is about to do, unless a later one has said otherwise."""
        if self.leads or note.epoch < self.latest:
            return self.send(leader, Noted()).named("know better")
        return self.become(holders=note.holders, latest=note.epoch).send(leader, Noted())

    @on(Noted)
    def count_noted(self, _: Noted, backup: NodeId) -> Steps:
        return self.counted(backup, self.suspected)

    def counted(self, backup: NodeId, suspected: frozenset[NodeId]) -> Step:
        """Wait no longer for a backup; once all have noted the assignment, it leaves."""
        now = evolve(self, unaware=self.unaware - {backup}, suspected=suspected)
        return now.stay() if now.unaware or not now.offer else now.sent(now.offer).named("send tasks")

    @suspect
    def give_up_on(self, node: NodeId) -> Steps:
        """Take the tasks of a worker back that is down; take over from a leader that is."""
        if node in self.workers:
            return super().give_up_on(node)
        if node in self.suspected or node not in self.before | self.after:
            return None
        suspected = self.suspected | {node}
        if node in self.before and self.before <= suspected and not self.leads:
            return self.taken_over(suspected).named("take over")
        return self.counted(node, suspected)

    @on(Back)
    def meet_again(self, message: Back, node: NodeId) -> Steps:
        """Do without a leader that was down: it has missed what was noted."""
        return super().meet_again(message, node) if node in self.workers else self.give_up_on(node)

    @restart
    def come_back(self) -> Steps:
        """Neither lead nor take over."""
        others = self.before | self.after
        return self.become(epoch=0, suspected=others).send(others, Back())

    def taken_over(self, suspected: frozenset[NodeId]) -> Step:
        """Lead, and assign once more what may have been noted but not sent: a worker does not do it twice."""
        return evolve(self, epoch=self.number, suspected=suspected).offered(self.held(suspected))

    def held(self, suspected: frozenset[NodeId]) -> frozenset[int]:
        """Return the tasks that somebody has who is trusted, and has not reported."""
        return frozenset(
            task
            for task, holder in enumerate(self.holders, 1)
            if task not in self.done and holder is not None and holder not in suspected
        )


@frozen
class Backup(LeaderWorkers):
    """A second leader stands by; with ``--suspicions 1`` both may lead at once, and tasks be done twice."""

    variant: ClassVar[str] = "backup"
    leader_class: ClassVar[type[BackedLeader]] = BackedLeader

    tasks: int = parameter(2, help="how many tasks there are", at_least=1)
    workers: int = parameter(2, help="how many workers there are", at_least=1)
    leaders: int = parameter(
        2, help="how many leaders there are, all but the first of them backups", at_least=1
    )

    def leaders_at_the_start(self) -> dict[NodeId, Leader]:
        names = [f"L{k}" for k in range(1, self.leaders + 1)]
        return {
            name: self.leader_class(
                workers=frozenset(self.worker_names),
                holders=(None,) * self.tasks,
                epoch=1 if number == 1 else 0,
                number=number,
                before=frozenset(names[: number - 1]),
                after=frozenset(names[number:]),
            )
            for number, name in enumerate(names, 1)
        }


@frozen
class Refused(Message):
    """The store has heard of a later epoch, and refuses an earlier one."""

    task: int
    epoch: int

    def __str__(self) -> str:
        return f"refused, as epoch {self.epoch} has begun"


@frozen
class Failed(Message):
    """I could not carry out this task, as a later epoch has begun."""

    task: int
    epoch: int

    def __str__(self) -> str:
        return f"task {self.task} failed, epoch {self.epoch} has begun"


class DeposableLeader(BackedLeader):
    """Steps down when it hears that a later epoch has begun."""

    @on(Failed)
    def take_back(self, message: Failed, worker: NodeId) -> Steps:
        """Step down if another leads by now; otherwise the task is open again."""
        if self.leads and self.epoch < message.epoch:
            return self.become(epoch=0, offer=frozenset(), unaware=frozenset()).named("step down")
        if self.holders[message.task - 1] == worker:
            return self.become(holders=placed(self.holders, message.task, None))


class FencedWorker(Worker):
    """Reports that its write was refused."""

    @on(Refused)
    def report_failure(self, message: Refused) -> Steps:
        failed = self.become(taken=self.taken - {message.task})
        return failed.send(self.leaders, Failed(message.task, message.epoch))


class FencedStore(Store):
    """Refuses what comes on behalf of an earlier epoch than the latest it has heard of."""

    def newest(self) -> int:
        """Return the latest epoch of which there is an effect."""
        return max((write.epoch for write in self.effects), default=0)

    @on(Write)
    def store(self, write: Write, worker: NodeId) -> Steps:
        if write.epoch < self.newest():
            return self.send(worker, Refused(write.task, self.newest())).named("refuse")
        return super().store(write, worker)


class BackupFenced(Backup):
    """The store refuses writes of an earlier epoch: a replaced leader does no harm, even with ``--suspicions 1``."""

    variant = "backup-fenced"
    assumes = (*LeaderWorkers.assumes, assume("single active", suspicions=0))
    leader_class = DeposableLeader
    worker_class = FencedWorker
    store_class = FencedStore

    def promises(self) -> Iterable[Property]:
        return [*super().promises(), stale_leader_is_harmless]


class IdempotentStore(Store):
    """Knows tasks by their number, and keeps the effect of each once."""

    @on(Write)
    def store(self, write: Write, worker: NodeId) -> Steps:
        if any(one.task == write.task for one in self.effects):
            return self.send(worker, Written(write.task)).named("it is there already")
        return super().store(write, worker)


class Idempotent(LeaderWorkers):
    """The store knows each task by its number: it may be carried out twice, but takes effect once."""

    variant = "idempotent"
    store_class = IdempotentStore


class ForgetfulLeader(BackedLeader):
    """Has noted nothing when it takes over."""

    def taken_over(self, suspected: frozenset[NodeId]) -> Step:
        nothing: Holders = (None,) * len(self.holders)
        return self.become(epoch=self.number, suspected=suspected, holders=nothing, done=frozenset())


class StateLost(Backup):
    """Wrong: a backup takes over with nothing noted, and hands out again what was done; with ``--crashes 1:leader``."""

    variant = "state-lost"
    leader_class = ForgetfulLeader


class HastyLeader(BackedLeader):
    """Hands out again what was noted before its own backups have noted it."""

    def taken_over(self, suspected: frozenset[NodeId]) -> Step:
        return evolve(self, epoch=self.number, suspected=suspected).sent(self.held(suspected))


class NoStateTransfer(Backup):
    """Wrong: who takes over does not tell its own backups what it knows; with ``--leaders 3 --crashes 2:leader``."""

    variant = "no-state-transfer"
    leader_class = HastyLeader


class GullibleLeader(BackedLeader):
    """Believes what arrives last, whatever its epoch."""

    def note(self, note: Note, leader: NodeId) -> Steps:
        return super().note(evolve(note, epoch=self.latest), leader)


class NotesWithoutEpochs(Backup):
    """Wrong: a late note of the first leader undoes what the second said; with ``--leaders 3 --crashes 2:leader``."""

    variant = "notes-without-epochs"
    leader_class = GullibleLeader


class AsNoted(Backup):
    """The study notes' telling: backups of the leader, and an election of which no majority and no epoch is told."""

    variant = "as-noted"


makespan, throughput = deprecated.makespan, deprecated.leader_throughput
