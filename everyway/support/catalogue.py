"""The library's models, indexed by their command-line names."""

import importlib
from collections.abc import Mapping
from typing import Any

from .errors import UsageError, did_you_mean
from .library_files import MODELS, folder_of

GROUPS: Mapping[str, Mapping[str, str]] = {
    "The classics": {
        "2pc": "everyway.models.two_phase_commit:TwoPhaseCommit",
        "3pc": "everyway.models.three_phase_commit:ThreePhaseCommit",
        "outbox": "everyway.models.outbox:Outbox",
        "paxos": "everyway.models.paxos:Paxos",
        "raft": "everyway.models.raft:Raft",
        "leader-workers": "everyway.models.leader_workers:LeaderWorkers",
        "split-brain": "everyway.models.split_brain:SplitBrain",
        "cap": "everyway.models.cap_register:Cap",
        "base-store": "everyway.models.base_store:BaseStore",
    },
    "Transactions": {
        "acid": "everyway.models.acid:Acid",
        "gray-lamport": "everyway.models.gray_lamport:TwoPhase",
        "paxos-commit": "everyway.models.paxos_commit:PaxosCommit",
        "saga": "everyway.models.saga:Saga",
        "tcc": "everyway.models.tcc:Tcc",
    },
    "Consensus and elections": {
        "multi-paxos": "everyway.models.multi_paxos:MultiPaxos",
        "duel": "everyway.models.duel:Duel",
        "raft-membership": "everyway.models.raft_membership:RaftMembership",
        "raft-reads": "everyway.models.raft_reads:RaftReads",
        "raft-leases": "everyway.models.raft_leases:RaftLeases",
        "split-vote": "everyway.models.split_vote:SplitVote",
        "election": "everyway.models.split_brain:Election",
        "ring-election": "everyway.models.ring_election:RingElection",
        "bully": "everyway.models.bully:Bully",
    },
    "Replicated data": {
        "replicated-account": "everyway.models.replicated_account:ReplicatedAccount",
        "session-store": "everyway.models.base_store:SessionStore",
        "chain-replication": "everyway.models.chain_replication:ChainReplication",
        "abd": "everyway.models.abd:Abd",
        "kafka-isr": "everyway.models.kafka_isr:KafkaIsr",
        "pn-counter": "everyway.models.crdt:PnCounter",
        "or-set": "everyway.models.crdt:OrSet",
        "lww-map": "everyway.models.crdt:LwwMap",
    },
    "Locks, jobs and messaging": {
        "lease-lock": "everyway.models.lease_lock:LeaseLock",
        "redlock": "everyway.models.redlock:Redlock",
        "lamport-mutex": "everyway.models.lamport_mutex:LamportMutex",
        "job-table": "everyway.models.job_table:JobTable",
        "cluster": "everyway.models.cluster:Cluster",
        "load-shedding": "everyway.models.cluster:LoadShedding",
        "alternating-bit": "everyway.models.alternating_bit:AlternatingBit",
        "termination": "everyway.models.termination:Termination",
    },
}
"""The models under their headings in ``everyway list``."""
PLACES: Mapping[str, str] = {name: place for group in GROUPS.values() for name, place in group.items()}
"""The module and class of each model. A module is imported only when its model is requested."""
FULL_NAMES = {"two-phase-commit": "2pc", "three-phase-commit": "3pc", "local-message-table": "outbox"}
SUMMARIES = folder_of(MODELS) / "summaries.txt"
"""The text of ``everyway list``, stored to avoid importing every model. ``docs/generate.py summaries`` writes it."""


def library_name(word: str) -> str | None:
    """Return the name in ``PLACES`` that a word stands for, or None if it names no model of the library."""
    name = word.lower().replace("_", "-").replace(" ", "-")
    name = FULL_NAMES.get(name, name)
    return name if name in PLACES else None


def model(name: str) -> type[Any]:
    """Return the model with this name, ignoring case.

    Raises ``UsageError``, with a suggestion, if the name is unknown.
    """
    known = library_name(name)
    if known is None:
        suggestion = did_you_mean(name, [*PLACES, *FULL_NAMES])
        raise UsageError(f"unknown model '{name}'.{suggestion} `everyway list` shows all {len(PLACES)}.")
    module, _, kind = PLACES[known].partition(":")
    found: type[Any] = getattr(importlib.import_module(module), kind)
    return found
