"""What the notes say of CAP and of BASE (lines 26 to 42)."""

from __future__ import annotations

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

from .claim import Calculation, Claim, Ruling, holds, reachable, unreachable, violated

FOR_EVER: dict[str, Any] = {"partitions": 1, "heals": 0}
ONE_WORKER = at_most(1, "worker")


def kept(faults: Any = None) -> Callable[[Cap, Callable[..., Any]], list[str]]:
    """Return what tells which of the 36 policies are consistent and available."""

    def compute(subject: Cap, check: Callable[..., Any]) -> list[str]:
        table = cap_policies.what_gives(check, faults, subject)
        return sorted(str(policy) for policy, broken in table.items() if broken is None)

    return compute


def messages_until(prop: Any) -> Callable[[Any, Callable[..., Any]], int]:
    """Return what counts the messages received on the shortest run to an answer."""

    def compute(subject: Any, check: Callable[..., Any]) -> int:
        path = check(subject, [prop], stop_when_decided=True).verdicts[0].path
        return sum(visit.action.envelope is not None for visit in path[1:])

    return compute


def broken_laws(subject: BaseStore, _: object) -> set[str]:
    """Return which laws of a merge the replicas break, with three writes, of which two know nothing of each other."""
    merge = subject.replica("R1", frozenset()).merge
    writes = [base_store.Write(*each) for each in ((1, "R1", 1), (1, "R2", 1), (2, "R1", 2))]
    shown = {frozenset[base_store.Write](), *(frozenset([write]) for write in writes)}
    while more := {merge(one, other) for one in shown for other in shown} - shown:
        shown |= more
    return base_store.broken_laws(merge, sorted(shown, key=str))


WHILE_WHOLE = [
    "all/primary/wait",
    "all/write-back/wait",
    "local/primary/wait",
    "majority/primary/wait",
    "majority/write-back/wait",
]

CAP = (
    Claim(
        "cap.impossible",
        "L26",
        "不能同时满足以下三点",
        "Consistency, availability and tolerance of partitions cannot all be had.",
        Ruling.TRUE,
        "Of 36 policies none is linearizable and answers every request if a partition may come and stay.",
        (
            *(
                Calculation(
                    Cap(replicas),
                    "which of the 36 policies are consistent and available, in a partition",
                    kept(PARTITION),
                    [],
                    is_slow=replicas > 2,
                )
                for replicas in (3, 2)
            ),
        ),
        "Gilbert & Lynch 2002, section 3",
    ),
    Claim(
        "cap.literal-c",
        "L27",
        "从一个一致性状态转移到另一个一致性状态",
        "Consistent means: from one consistent state to another.",
        Ruling.DEFINITION,
        "That is the C of ACID; with it the theorem is false: for some invariants all three can be had.",
        (
            holds(
                ReplicatedAccount(),
                replicated_account.never_overdrawn,
                **FOR_EVER,
            ),
            holds(ReplicatedAccount(), replicated_account.available, **FOR_EVER),
            violated(WithdrawLocally(), replicated_account.never_overdrawn, "withdrawals", length=3),
        ),
        "Bailis et al. 2014",
    ),
    Claim(
        "cap.literal-a",
        "L28",
        "对用户的请求都能在有限时间返回",
        "Available means: every request returns in finite time.",
        Ruling.DEFINITION,
        "An error returns too; then consistency, availability and partitions go together.",
        (
            holds(
                ConsistentPartitioned(reads=1),
                cap_register.linearizable,
                "who is cut off refuses",
                **FOR_EVER,
            ),
            holds(ConsistentPartitioned(reads=1), cap_register.returns, "an error counts", **FOR_EVER),
            violated(
                ConsistentPartitioned(reads=1), cap_register.available, "an error does not count", **FOR_EVER
            ),
        ),
    ),
    Claim(
        "cap.literal-p",
        "L29",
        "在遇到网络分区故障时，仍能对外提供一致性和可用性服务",
        "Tolerant of partitions means: still consistent and available.",
        Ruling.DEFINITION,
        "Then P alone is all of CAP, and nothing is tolerant of partitions.",
        (
            holds(Cap(reads=1), cap_register.partition_tolerant, "while the network is whole"),
            violated(Cap(reads=1), cap_register.partition_tolerant, **FOR_EVER),
        ),
    ),
    Claim(
        "cap.tradeoff-only-under-partition",
        "L31",
        "CAP实际上是在一致性和可用性间权衡",
        "CAP is a trade-off between consistency and availability.",
        Ruling.TRUE,
        "Only in a partition: while the network is whole five of the 36 policies have both.",
        (
            Calculation(
                Cap(),
                "which of the 36 policies are consistent and available, while the network is whole",
                kept(),
                WHILE_WHOLE,
                is_slow=True,
            ),
            Calculation(
                Cap(2),
                "how many seem to be, to one reader",
                lambda model, check: len(kept()(model, check)),
                11,
            ),
        ),
    ),
    Claim(
        "cap.cp-loses-minority",
        "L32",
        "不能访问未同步完成的节点，失去部分可用性",
        "Who stays consistent loses part of the availability.",
        Ruling.POSSIBLE,
        "Requests on the smaller side are never answered.",
        (
            violated(
                Cap(reads=1),
                cap_register.minority_side_available,
                length=2,
                partitions=at_most(1, "N1"),
                heals=0,
            ),
        ),
    ),
    Claim(
        "cap.cp-keeps-majority",
        "L32",
        "失去部分可用性",
        "Who stays consistent loses only part of it: the larger side goes on.",
        Ruling.TRUE,
        "Requests on the side with a majority are answered, and linearizable.",
        (
            holds(Cap(reads=1), cap_register.majority_side_available, **FOR_EVER),
            holds(Cap(reads=1), cap_register.linearizable, **FOR_EVER),
        ),
    ),
    Claim(
        "cap.ap-always-answers",
        "L33",
        "允许访问全部节点",
        "Who stays available answers everywhere.",
        Ruling.TRUE,
        "Every replica answers from what it has.",
        (holds(AvailablePartitioned(), cap_register.available, **FOR_EVER),),
    ),
    Claim(
        "cap.ap-stale",
        "L33",
        "但数据可能不一致",
        "Who stays available may show inconsistent data.",
        Ruling.POSSIBLE,
        "Also while the network is whole: then consistency was given up for nothing.",
        (
            reachable(AvailablePartitioned(), cap_register.stale_read, length=2),
            violated(AvailablePartitioned(), cap_register.linearizable, length=2),
        ),
    ),
    Claim(
        "cap.partial-synchrony",
        "L28",
        "在有限时间返回",
        "With clocks and a bound on delays CAP is no better (implied).",
        Ruling.TRUE,
        "Who waits long enough knows that messages are lost, which does not bring them back.",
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
                **FOR_EVER,
            ),
        ),
        "Gilbert & Lynch 2002, section 4",
    ),
    Claim(
        "cap.pacelc",
        "L31",
        "在一致性和可用性间权衡",
        "Without a partition the price of consistency is latency (implied).",
        Ruling.TRUE,
        "Messages on the shortest run to an answer; two are a round trip.",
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
    Claim(
        "cap.two-readers",
        "L27",
        "一致性",
        "One reader is enough to tell whether a register is consistent (a trap).",
        Ruling.FALSE,
        "A register can look consistent to one reader while two see the new value, and then the old one.",
        (
            holds(WriteAllReadLocal(replicas=2), cap_register.linearizable),
            violated(WriteAllReadLocal(), cap_register.linearizable, "two readers", length=4),
        ),
    ),
)

BASE = (
    Claim(
        "base.convergence-needs-merge",
        "L37",
        "采用适当方式使系统达到最终一致性",
        "In a suitable way every application can get to eventual consistency.",
        Ruling.CONDITIONAL,
        "True if replicas merge what they hear in a way that does not depend on the order of arrival.",
        (
            holds(BaseStore(), base_store.eventual, "the latest write wins"),
            holds(Crdt(), base_store.eventual, "sets are united"),
            violated(Arrival(), base_store.eventual, "what arrives last wins"),
        ),
    ),
    Claim(
        "base.core-available",
        "L40",
        "系统出现故障时，保证核心可用",
        "In a failure the core stays available.",
        Ruling.TRUE,
        "True if what is not of the core is refused first, and there is enough left for the core.",
        (
            holds(LoadShedding(), cluster.core_available, crashes=ONE_WORKER),
            violated(Impartial(), cluster.core_available, "any job may be refused", length=5),
        ),
        "Pritchett 2008",
    ),
    Claim(
        "base.degrades",
        "L40",
        "允许损失部分可用性",
        "Part of the availability may be lost.",
        Ruling.POSSIBLE,
        "A job that is not of the core is refused.",
        (reachable(LoadShedding(), cluster.degrades),),
    ),
    Claim(
        "base.soft-state",
        "L41",
        "数据存在中间状态",
        "Replicas may differ for a while.",
        Ruling.POSSIBLE,
        "A single write is enough.",
        (reachable(BaseStore(), base_store.soft_state, length=1),),
    ),
    Claim(
        "base.eventual",
        "L42",
        "最终能达到一致的状态",
        "In the end all replicas are alike.",
        Ruling.CONDITIONAL,
        "True if writing ends, lost updates are made up for, and the merge does not depend on the order.",
        (
            holds(BaseStore(), base_store.eventual, "no update is lost"),
            holds(BaseStore(), base_store.eventual, losses=1),
            violated(NoAntiEntropy(replicas=2), base_store.eventual, losses=1),
            violated(Arrival(replicas=2), base_store.eventual, "what arrives last wins", length=6),
            reachable(BaseStore(), base_store.every_write_has_arrived),
        ),
        "Vogels 2009",
    ),
    Claim(
        "base.sec",
        "L42",
        "最终能达到一致的状态",
        "Replicas that have heard of the same are alike (implied).",
        Ruling.CONDITIONAL,
        "True of merges that commute: strong eventual consistency.",
        (
            holds(BaseStore(), base_store.strong_eventual_consistency),
            holds(Crdt(), base_store.strong_eventual_consistency, "sets are united"),
            violated(Arrival(), base_store.strong_eventual_consistency, "what arrives last wins", length=4),
        ),
        "Shapiro et al. 2011",
    ),
    Claim(
        "base.crdt-laws",
        "L37",
        "采用适当方式",
        "The suitable way is a merge that is commutative, associative, idempotent, and never goes back (implied).",
        Ruling.CONDITIONAL,
        "Uniting sets is such a merge, and so is keeping the latest; keeping what arrived last is not.",
        (
            *(
                Calculation(model, "which laws its merge breaks", broken_laws, laws)
                for model, laws in ((Crdt(), set()), (BaseStore(), set()), (Arrival(), {"commutative"}))
            ),
            holds(PnCounter(updates=1), crdt.strong_convergence, "a counter"),
            violated(MaxMerge(updates=1), crdt.nothing_is_made_up, "a counter merged by taking the higher"),
            reachable(PnCounter(updates=1), crdt.everything_is_seen),
        ),
        "Shapiro et al. 2011",
    ),
    Claim(
        "base.no-quiescence",
        "L42",
        "在一段时间的同步后",
        "Some time later they are alike, although writing goes on (implied).",
        Ruling.FALSE,
        "A copy may lag behind for ever. Eventual consistency promises nothing while writes go on.",
        (violated(Endless(), base_store.no_quiescence),),
        "Vogels 2009",
    ),
    Claim(
        "base.lww-lost-update",
        "L42",
        "最终一致",
        "The write that was made in knowledge of another wins over it (implied).",
        Ruling.CONDITIONAL,
        "True with Lamport clocks, not with clocks that run apart. Of concurrent writes one is lost anyway.",
        (
            holds(BaseStore(), base_store.no_lost_update, "Lamport clocks"),
            violated(LwwSkewed(), base_store.no_lost_update, "skewed clocks", length=3),
            reachable(BaseStore(replicas=2), base_store.a_concurrent_write_is_lost, "concurrent writes"),
            unreachable(Crdt(replicas=2), base_store.a_concurrent_write_is_lost, "concurrent writes"),
        ),
    ),
    Claim(
        "base.read-your-writes",
        "L41",
        "数据同步存在时延",
        "A client sees what it has written (implied).",
        Ruling.CONDITIONAL,
        "True if it stays with its replica, or carries the version it has seen.",
        (
            holds(SessionStore(readers=0), base_store.reads_own_writes, "carries a version"),
            holds(Sticky(readers=0), base_store.reads_own_writes, "stays with its replica"),
            violated(Roaming(readers=0), base_store.reads_own_writes, "goes from one to another", length=6),
        ),
        "Terry et al. 1994",
    ),
    Claim(
        "base.monotonic-reads",
        "L41",
        "数据同步存在时延",
        "A client never sees older data than before (implied).",
        Ruling.CONDITIONAL,
        "True if it stays with its replica, or carries the version it has seen.",
        (
            holds(Sticky(), base_store.reads_never_go_back, "stays with its replica", slow=True),
            holds(SessionStore(), base_store.reads_never_go_back, "carries a version", slow=True),
            violated(Roaming(), base_store.reads_never_go_back, "goes from one to another", length=8),
        ),
        "Terry et al. 1994",
    ),
)

CLAIMS = (*CAP, *BASE)
