"""Each wrong variant of the library has a bug, and a check that misses it says so."""

import pytest
from typer.testing import CliRunner

from everyway.answer.advice import describe_missed_bug
from everyway.cli.program import app
from everyway.explorer import Check
from everyway.models import paxos
from everyway.support.catalogue import PLACES, model

NO_FAULTS = "--crashes 0"
_RESTART = "--crashes 1 --restarts 1"
_KAFKA_LOSS = "-p no-acknowledged-record-is-lost"
OPTIONS = {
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
        "old-epoch-after-restart": f"--records 1 --crashes 2 --restarts 2 {_KAFKA_LOSS}",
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
        "timed-no-fencing": "--pauses 1 -p no-stale-write",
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
WRONG = [
    (name, variant)
    for name in PLACES
    for variant, kind in model(name).variants().items()
    if kind.__module__ == model(name).__module__ and kind.__doc__.startswith("Wrong")
]
LISTED = [(name, variant) for name in OPTIONS for variant in OPTIONS[name]]


def exit_code(command):
    return CliRunner().invoke(app, f"check {command} --quiet".split(), catch_exceptions=False).exit_code


def test_only_wrong_variants_are_listed():
    assert set(LISTED) <= set(WRONG)


@pytest.mark.slow
def test_a_pass_says_that_it_has_missed_the_bug():
    result = CliRunner().invoke(app, ["check", "2pc", "--variant", "abort-after-yes", "--crashes", "0"])
    assert result.exit_code == 0
    assert "this variant is wrong, but its bug lies outside" in " ".join(result.stdout.split())


def test_other_models_get_no_advice():
    class Mine(paxos.AdoptLowest):
        """Wrong: in another way."""

    for other in (paxos.Paxos(), paxos.AcceptOnce(), Mine()):
        assert describe_missed_bug(Check.of(other)) == []


@pytest.mark.slow
@pytest.mark.sampled(4)
@pytest.mark.parametrize(("name", "variant"), LISTED)
def test_the_listed_options_show_the_bug(name, variant):
    assert exit_code(f"{name} --variant {variant} {OPTIONS[name][variant]}") == 1


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize(("name", "variant"), [one for one in WRONG if one not in LISTED])
def test_the_other_bugs_need_no_faults(name, variant):
    assert exit_code(f"{name} --variant {variant} {NO_FAULTS}") == 1


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize(("name", "variant"), LISTED)
def test_the_right_protocol_passes_with_the_listed_options(name, variant):
    bases = model(name).variants()[variant].__mro__
    base = next(kind for kind in bases if not kind.__doc__.startswith("Wrong"))
    right = f"{name} --variant {base.variant}" if base.variant else name
    assert exit_code(f"{right} {OPTIONS[name][variant]}") == 0
