"""Claims about the CAP theorem and BASE."""

from collections.abc import Callable
from typing import Any

from everyway.language import at_most
from everyway.models import base_store, cap_policies, cap_register, cluster, crdt, replicated_account
from everyway.models.base_store import (
    Arrival,
    BaseStore,
    Crdt,
    Endless,
    LwwSkewed,
    NoAntiEntropy,
    Roaming,
    SessionStore,
    Sticky,
)
from everyway.models.cap_policies import PARTITION
from everyway.models.cap_register import (
    AnswerAnyway,
    AvailablePartitioned,
    Cap,
    ConsistentPartitioned,
    SinglePrimary,
    WriteAllReadLocal,
)
from everyway.models.cluster import Impartial, LoadShedding
from everyway.models.crdt import MaxMerge, PnCounter
from everyway.models.replicated_account import ReplicatedAccount, WithdrawLocally

from .claim import Calculation, Ruling, holds, make_claim, reachable, unreachable, violated

PERMANENT_PARTITION: dict[str, Any] = {"partitions": 1, "heals": 0}
ONE_WORKER = at_most(1, "worker")


def consistent_and_available(faults: Any = None) -> Callable[[Cap, Callable[..., Any]], list[str]]:
    """Return a calculation that lists the policies that are both consistent and available under ``faults``."""

    def compute(subject: Cap, check: Callable[..., Any]) -> list[str]:
        table = cap_policies.what_gives(check, faults, subject)
        return sorted(str(policy) for policy, broken in table.items() if broken is None)

    return compute


def messages_until(prop: Any) -> Callable[[Any, Callable[..., Any]], int]:
    """Return a calculation that counts the messages delivered on the shortest run to a witness of ``prop``."""

    def compute(subject: Any, check: Callable[..., Any]) -> int:
        path = check(subject, [prop], stop_when_decided=True).verdicts[0].path
        return sum(visit.action.envelope is not None for visit in path[1:])

    return compute


def broken_laws(subject: BaseStore, _: object) -> set[str]:
    """Return the merge laws that a store's replicas violate on three writes, two of which are concurrent."""
    merge = subject.replica("R1", frozenset()).merge
    writes = [base_store.Write(*each) for each in ((1, "R1", 1), (1, "R2", 1), (2, "R1", 2))]
    shown = {frozenset[base_store.Write](), *(frozenset([write]) for write in writes)}
    while more := {merge(one, other) for one in shown for other in shown} - shown:
        shown |= more
    return base_store.broken_laws(merge, sorted(shown, key=str))


POLICIES_WITHOUT_PARTITION = [
    "all/primary/wait",
    "all/write-back/wait",
    "local/primary/wait",
    "majority/primary/wait",
    "majority/write-back/wait",
]

CAP = (
    make_claim(
        "cap.impossible",
        "No system has consistency, availability and partition tolerance at once.",
        Ruling.TRUE,
        "If a partition can be permanent, none of 36 policies is linearizable and answers every request.",
        (
            *(
                Calculation(
                    Cap(replicas),
                    "the policies, out of 36, that are consistent and available under a partition",
                    consistent_and_available(PARTITION),
                    [],
                    is_slow=replicas > 2,
                )
                for replicas in (3, 2)
            ),
        ),
        "Gilbert & Lynch 2002, section 3",
    ),
    make_claim(
        "cap.literal-c",
        "Consistency in CAP means moving from one valid state to another.",
        Ruling.DEFINITION,
        "That is the C of ACID. With this definition the theorem is false: for some invariants all three "
        "are achievable.",
        (
            holds(
                ReplicatedAccount(),
                replicated_account.never_overdrawn,
                **PERMANENT_PARTITION,
            ),
            holds(ReplicatedAccount(), replicated_account.available, **PERMANENT_PARTITION),
            violated(WithdrawLocally(), replicated_account.never_overdrawn, "withdrawals", length=3),
        ),
        "Bailis et al. 2014",
    ),
    make_claim(
        "cap.literal-a",
        "Availability in CAP means that every request returns in finite time.",
        Ruling.DEFINITION,
        "An error response also returns. With this definition all three properties are achievable.",
        (
            holds(
                ConsistentPartitioned(reads=1),
                cap_register.linearizable,
                "an isolated replica refuses",
                **PERMANENT_PARTITION,
            ),
            holds(
                ConsistentPartitioned(reads=1), cap_register.returns, "an error counts", **PERMANENT_PARTITION
            ),
            violated(
                ConsistentPartitioned(reads=1),
                cap_register.available,
                "an error does not count",
                **PERMANENT_PARTITION,
            ),
        ),
        "Gilbert & Lynch 2002",
    ),
    make_claim(
        "cap.literal-p",
        "Partition tolerance means staying consistent and available during a partition.",
        Ruling.DEFINITION,
        "With this definition P alone is all of CAP, and no system is partition tolerant.",
        (
            holds(Cap(reads=1), cap_register.partition_tolerant, "without a partition"),
            violated(Cap(reads=1), cap_register.partition_tolerant, **PERMANENT_PARTITION),
        ),
        "Gilbert & Lynch 2002",
    ),
    make_claim(
        "cap.tradeoff-only-under-partition",
        "CAP is a trade-off between consistency and availability.",
        Ruling.TRUE,
        "Only during a partition: without one, five of the 36 policies have both.",
        (
            Calculation(
                Cap(),
                "the policies, out of 36, that are consistent and available without a partition",
                consistent_and_available(),
                POLICIES_WITHOUT_PARTITION,
                is_slow=True,
            ),
            Calculation(
                Cap(2),
                "number of policies that appear to have both, to a single reader",
                lambda model, check: len(consistent_and_available()(model, check)),
                11,
            ),
        ),
        "Gilbert & Lynch 2002; Brewer 2012",
    ),
    make_claim(
        "cap.cp-loses-minority",
        "A system that stays consistent loses some availability.",
        Ruling.POSSIBLE,
        "Requests on the minority side are never answered.",
        (
            violated(
                Cap(reads=1),
                cap_register.minority_side_available,
                length=2,
                partitions=at_most(1, "N1"),
                heals=0,
            ),
        ),
        "Gilbert & Lynch 2002",
    ),
    make_claim(
        "cap.cp-keeps-majority",
        "A system that stays consistent loses only some availability: the majority side continues.",
        Ruling.TRUE,
        "Requests on the majority side are answered, and are linearizable.",
        (
            holds(Cap(reads=1), cap_register.majority_side_available, **PERMANENT_PARTITION),
            holds(Cap(reads=1), cap_register.linearizable, **PERMANENT_PARTITION),
        ),
        "Gilbert & Lynch 2002",
    ),
    make_claim(
        "cap.ap-always-answers",
        "A system that stays available answers at every node.",
        Ruling.TRUE,
        "Every replica answers from its local copy.",
        (holds(AvailablePartitioned(), cap_register.available, **PERMANENT_PARTITION),),
        "Gilbert & Lynch 2002",
    ),
    make_claim(
        "cap.ap-stale",
        "A system that stays available may return inconsistent data.",
        Ruling.POSSIBLE,
        "This happens even without a partition, when consistency need not have been given up.",
        (
            reachable(AvailablePartitioned(), cap_register.stale_read, length=2),
            violated(AvailablePartitioned(), cap_register.linearizable, length=2),
        ),
        "Gilbert & Lynch 2002",
    ),
    make_claim(
        "cap.partial-synchrony",
        "Clocks and bounded message delays do not avoid the CAP theorem.",
        Ruling.TRUE,
        "A timeout reveals that messages were lost, but does not recover their contents.",
        (
            holds(
                AnswerAnyway(replicas=2),
                cap_register.linearizable,
                "nothing is lost",
                timeouts="late",
                fairness="weak",
            ),
            violated(
                AnswerAnyway(replicas=2),
                cap_register.linearizable,
                length=7,
                timeouts="late",
                fairness="weak",
                **PERMANENT_PARTITION,
            ),
        ),
        "Gilbert & Lynch 2002, section 4",
    ),
    make_claim(
        "cap.deadline",
        "In a long partition, an AP store answers in bounded time, and a CP store does not.",
        Ruling.TRUE,
        "Both wait 1 s for their peers. Then AP answers, and CP refuses.",
        (
            holds(cap_register.TimedAp(), cap_register.answered_in_time, partitions=1),
            violated(cap_register.TimedCp(), cap_register.answered_in_time, partitions=1),
        ),
        "Gilbert & Lynch 2002, section 4",
    ),
    make_claim(
        "cap.pacelc",
        "Without a partition, the price of consistency is latency.",
        Ruling.TRUE,
        "Consistent operations need more messages before they return; two messages are one round trip.",
        (
            Calculation(
                Cap(),
                "messages until a write is acknowledged",
                messages_until(cap_register.a_write_is_acknowledged),
                2,
            ),
            *(
                Calculation(
                    model,
                    "messages until a read is answered",
                    messages_until(cap_register.a_read_is_answered),
                    count,
                )
                for model, count in ((Cap(), 4), (SinglePrimary(), 2), (AvailablePartitioned(), 0))
            ),
        ),
        "Abadi 2012",
    ),
    make_claim(
        "cap.two-readers",
        "One reader is enough to test whether a register is consistent.",
        Ruling.FALSE,
        "A register can look consistent to one reader, while with two readers the new value is read before "
        "the old one.",
        (
            holds(WriteAllReadLocal(replicas=2), cap_register.linearizable),
            violated(WriteAllReadLocal(), cap_register.linearizable, "two readers", length=4),
        ),
        "Herlihy & Wing 1990; Attiya et al. 1995",
    ),
)

BASE = (
    make_claim(
        "base.convergence-needs-merge",
        "With a suitable method, any application can reach eventual consistency.",
        Ruling.CONDITIONAL,
        "True if replicas merge updates in a way that does not depend on the order of arrival.",
        (
            holds(BaseStore(), base_store.eventual, "last writer wins"),
            holds(Crdt(), base_store.eventual, "set union"),
            violated(Arrival(), base_store.eventual, "last arrival wins"),
        ),
        "Shapiro et al. 2011",
    ),
    make_claim(
        "base.core-available",
        "During a failure the core functions stay available.",
        Ruling.TRUE,
        "True if non-core jobs are refused first, and enough workers remain for the core jobs.",
        (
            holds(LoadShedding(), cluster.core_available, crashes=ONE_WORKER),
            violated(Impartial(), cluster.core_available, "any job may be refused", length=5),
        ),
        "Pritchett 2008",
    ),
    make_claim(
        "base.degrades",
        "Some availability may be lost.",
        Ruling.POSSIBLE,
        "A non-core job is refused.",
        (reachable(LoadShedding(), cluster.degrades),),
        "Brewer 2001",
    ),
    make_claim(
        "base.soft-state",
        "Replicas may differ for a while.",
        Ruling.POSSIBLE,
        "A single write is enough.",
        (reachable(BaseStore(), base_store.soft_state, length=1),),
        "Pritchett 2008",
    ),
    make_claim(
        "base.eventual",
        "All replicas eventually converge.",
        Ruling.CONDITIONAL,
        "True if writes stop, lost updates are repaired, and the merge does not depend on the order of arrival.",
        (
            holds(BaseStore(), base_store.eventual, "no update is lost"),
            holds(BaseStore(), base_store.eventual, losses=1),
            reachable(
                base_store.OneWriter(replicas=2), base_store.the_replicas_agree_again, length=4, losses=1
            ),
            violated(NoAntiEntropy(replicas=2), base_store.eventual, losses=1),
            violated(Arrival(replicas=2), base_store.eventual, "last arrival wins", length=8),
            reachable(BaseStore(), base_store.every_write_has_arrived),
        ),
        "Vogels 2009",
    ),
    make_claim(
        "base.sec",
        "Replicas that have seen the same updates have the same state.",
        Ruling.CONDITIONAL,
        "True if merges commute; this is strong eventual consistency.",
        (
            holds(BaseStore(), base_store.strong_eventual_consistency),
            holds(Crdt(), base_store.strong_eventual_consistency, "set union"),
            violated(Arrival(), base_store.strong_eventual_consistency, "last arrival wins", length=4),
        ),
        "Shapiro et al. 2011",
    ),
    make_claim(
        "base.crdt-laws",
        "Replicas converge if their merge is commutative, associative, idempotent and inflationary.",
        Ruling.CONDITIONAL,
        "Set union and last-writer-wins are such merges. Keeping the last arrival is not.",
        (
            *(
                Calculation(model, "the laws that its merge violates", broken_laws, laws)
                for model, laws in ((Crdt(), set()), (BaseStore(), set()), (Arrival(), {"commutative"}))
            ),
            holds(PnCounter(updates=1), crdt.strong_convergence, "a counter"),
            violated(MaxMerge(updates=1), crdt.nothing_is_made_up, "a counter merged by maximum"),
            reachable(PnCounter(updates=1), crdt.everything_is_seen),
        ),
        "Shapiro et al. 2011",
    ),
    make_claim(
        "base.no-quiescence",
        "Replicas converge after some time, even while writes continue.",
        Ruling.FALSE,
        "A copy may lag behind forever. Eventual consistency guarantees nothing while writes continue.",
        (violated(Endless(), base_store.no_quiescence),),
        "Vogels 2009",
    ),
    make_claim(
        "base.lww-lost-update",
        "With last-writer-wins, a write overrides the writes that its replica had already seen.",
        Ruling.CONDITIONAL,
        "True with Lamport clocks, but not with skewed clocks. One of two concurrent writes is lost in "
        "either case.",
        (
            holds(BaseStore(), base_store.no_lost_update, "Lamport clocks"),
            violated(LwwSkewed(), base_store.no_lost_update, "skewed clocks", length=3),
            reachable(BaseStore(replicas=2), base_store.a_concurrent_write_is_lost, "concurrent writes"),
            unreachable(Crdt(replicas=2), base_store.a_concurrent_write_is_lost, "concurrent writes"),
        ),
        "Shapiro et al. 2011",
    ),
    make_claim(
        "base.read-your-writes",
        "A client reads its own writes.",
        Ruling.CONDITIONAL,
        "True if it stays with one replica, or sends the newest version that it has seen with each read.",
        (
            holds(SessionStore(readers=0), base_store.reads_own_writes, "tracks its version"),
            holds(Sticky(readers=0), base_store.reads_own_writes, "stays with its replica"),
            violated(Roaming(readers=0), base_store.reads_own_writes, "moves between replicas", length=6),
        ),
        "Terry et al. 1994",
    ),
    make_claim(
        "base.monotonic-reads",
        "A client never reads older data than it has read before.",
        Ruling.CONDITIONAL,
        "True if it stays with one replica, or sends the newest version that it has seen with each read.",
        (
            holds(Sticky(), base_store.reads_never_go_back, "stays with its replica", slow=True),
            holds(SessionStore(), base_store.reads_never_go_back, "tracks its version", slow=True),
            violated(Roaming(), base_store.reads_never_go_back, "moves between replicas", length=8),
        ),
        "Terry et al. 1994",
    ),
)

CLAIMS = (*CAP, *BASE)
