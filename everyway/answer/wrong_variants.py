"""The options of ``everyway check`` that show the bug of each wrong variant of the library."""

from __future__ import annotations

from collections.abc import Mapping

from everyway.counterexamples.explaining.headline import describe_variant
from everyway.counterexamples.wording.labels import library_original
from everyway.language.model import Model
from everyway.support.catalogue import PLACES

NO_FAULTS = "--crashes 0"
_RESTART = "--crashes 1 --restarts 1"
_KAFKA_LOSS = "-p no-acknowledged-record-is-lost"
OPTIONS: Mapping[str, Mapping[str, str]] = {
    "2pc": {
        "abort-after-yes": "--losses 1 -p agreement",
        "commit-after-yes": "--losses 1 -p agreement",
        "coordinator-log-lost": f"{_RESTART} -p agreement",
        "participant-log-lost": f"{_RESTART} -p agreement",
    },
    "abd": {
        "forget-on-crash": f"{_RESTART} -p linearizable",
        "no-tie-break": f"--reads 2 {NO_FAULTS} -p linearizable",
    },
    "acid": {"volatile-log": f"{_RESTART} -p durability"},
    "alternating-bit": {
        "no-bit": "--losses 1",
        "no-bit-in-acknowledgements": "--duplicates 1",
        "reordering": "--duplicates 1",
        "no-retransmission": "--losses 1",
    },
    "base-store": {"no-anti-entropy": "--losses 1 -p eventual"},
    "chain-replication": {
        "read-at-head": "--crashes 1:server -p linearizable",
        "no-resend": "--crashes 1:server -p available",
    },
    "election": {"forgotten-votes": f"{_RESTART} -p two-are-elected"},
    "kafka-isr": {
        "high-watermark-truncation": f"--records 1 --crashes 2 --restarts 1 {_KAFKA_LOSS}",
        "unclean-election": f"--records 1 --crashes 2 --restarts 1 {_KAFKA_LOSS}",
        "leader-acknowledges": f"--crashes 1 {_KAFKA_LOSS}",
        "pending-not-counted": f"--records 1 --crashes 2 --restarts 1 {_KAFKA_LOSS}",
    },
    "leader-workers": {
        "state-lost": "--crashes 1:leader -p exactly-once",
        "no-state-transfer": "--leaders 3 --tasks 1 --crashes 2:leader -p exactly-once",
        "notes-without-epochs": "--leaders 3 --tasks 1 --crashes 2:leader -p exactly-once",
    },
    "lease-lock": {
        "forget-on-crash": "--crashes 1:L --restarts 1 -p no-stale-write",
        "no-lease": "--crashes 1:client -p everybody-ends",
    },
    "multi-paxos": {
        "reuse-own": f"--acceptors 2 {NO_FAULTS}",
        "skip-gap": f"--acceptors 2 {NO_FAULTS}",
        "overwrites-with-no-op": f"--acceptors 2 {NO_FAULTS}",
    },
    "outbox": {
        "noted-separately": f"{_RESTART} -p exactly-once",
        "volatile-broker": f"{_RESTART} -p no-loss",
        "database-first": f"{_RESTART} -p eventual",
    },
    "paxos": {
        "adopt-lowest": f"--proposers 3 --learners 0 {NO_FAULTS} -p agreement",
        "no-promise-on-accept": f"--proposers 3 --learners 0 {NO_FAULTS} -p agreement",
        "forget-on-crash": f"{_RESTART} -p agreement",
        "reuse-number": f"{_RESTART} -p one-value-per-number",
    },
    "pn-counter": {"sum-merge": f"--replicas 2 --updates 1 {NO_FAULTS}"},
    "raft": {
        "volatile-vote": f"{_RESTART} -p election-safety",
        "volatile-log": f"{_RESTART} -p leader-completeness",
        "commit-old-terms": f"{NO_FAULTS} -p leader-completeness",
    },
    "redlock": {"no-elapsed-check": "--servers 1 --partitions 1 -p mutual-exclusion"},
    "saga": {
        "fire-and-forget": "--losses 1",
        "volatile-log": "--crashes 1:O --restarts 1",
        "not-idempotent": "--losses 1",
    },
}
"""The options by model and variant, where ``NO_FAULTS`` does not show the bug, or only after a long search."""


def options_showing_bug(model: object) -> str:
    """Return the options that show the bug of a wrong variant of the library, and "" for any other model."""
    _, is_wrong = describe_variant(model)
    if not is_wrong or not isinstance(model, Model):
        return ""
    # A user's subclass has another module, and may have repaired the bug.
    place = f"{type(model).__module__}:{model.textbook().__name__}"
    for name in PLACES:
        if PLACES[name] == place:
            return OPTIONS.get(name, {}).get(model.variant, NO_FAULTS)
    return ""


def describe_missed_bug(model: object) -> list[str]:
    """Return the advice for a check that has passed, if the model is a wrong variant of the library or its copy."""
    subject = "this variant"
    original = library_original(type(model))
    if original is not None and issubclass(original, Model) and original.variant:
        subject = "the library's version of this variant"  # an edit may have repaired the copy
        model = original()
    options = options_showing_bug(model)
    return [f"{subject} is wrong; to see its bug, use only these options: {options}"] if options else []
