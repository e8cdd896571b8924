"""Every case of every claim has its expected result, and no released claim is missing."""

import importlib.util
import re
from pathlib import Path

import pytest

from everyway import Outcome, System, always, check, possible
from everyway.claims import CLAIMS, Calculation, Case, Expected, Ruling, claims_of
from everyway.claims.claim import holds, reachable, unreachable, violated
from everyway.claims.deciding import decide, judge
from everyway.claims.page import as_html, as_json
from everyway.claims.references import REFERENCES
from everyway.explorer.check import as_system
from everyway.invariants import PropertyKind
from everyway.models.two_phase_commit import TwoPhaseCommit

ROOT = Path(__file__).resolve().parents[2]

# The ids of claims that must exist.
REQUIRED_IDS = """
dist.throughput-scales dist.replication-masks-crashes lw.roles lw.only-leader-assigns lw.reassign lw.exactly-once
lw.leader-spof lw.leader-bottleneck lw.backup-restores-progress lw.backup-single-active decen.symmetric
decen.anonymous-election decen.election-possible decen.election-terminates split.two-leaders split.smaller-stops
split.heal-recovers cluster.any-node-serves cluster.stale dist.every-part-needed cap.impossible cap.literal-c
cap.literal-a cap.literal-p cap.tradeoff-only-under-partition cap.cp-loses-minority cap.cp-keeps-majority
cap.ap-always-answers acid.atomic acid.distributed acid.durable acid.isolated outbox.atomic outbox.coupling-necessary
outbox.duplicate-delivery outbox.eventual outbox.exactly-once-effect outbox.no-loss outbox.row-iff-message
cap.ap-stale base.convergence-needs-merge base.core-available base.degrades base.soft-state base.eventual
2pc.coordinator-decides 2pc.vote-is-final 2pc.commit-validity 2pc.abort-validity 2pc.star-topology 2pc.sync-blocking
2pc.blocking 2pc.all-block-forever 2pc.partial-commit-visible 2pc.agreement 2pc.one-failure-aborts 2pc.lock-hold-time
2pc.abort-probability 3pc.nonblocking 3pc.inquiry-not-binding 3pc.inquiry 3pc.prepare-aborts 3pc.default-commit
3pc.inconsistent-on-timeout 3pc.delayed-abort paxos.agreement paxos.validity paxos.learner-passive paxos.unique-numbers
paxos.prepare-to-all paxos.promise-monotone paxos.set-on-prepare paxos.accept-after-majority
paxos.notes-strict-chooses-nothing paxos.learn-by-proposal paxos.acceptor-accepts-once paxos.termination
paxos.can-finish raft.scope raft.role-transitions raft.heartbeat-keeps-leader raft.timeout-starts-election
raft.request-all raft.election-safety raft.split-vote-retry raft.split-repeat-probability raft.leader-append-only
raft.log-matching raft.state-machine-safety raft.all-equal-at-commit raft.eventual-equality
lw.reassign-deadline cap.deadline 3pc.bounded-wait raft.election-deadline
"""


HEAVY = ("cap", "lw", "paxos", "raft")
"""Systems with many states. The quick run checks only the first case of each of their claims."""


LONG_CASES = ("raft.election-deadline-0",)
"""Cases of ``everyway claims --quick`` that take seconds, and are sampled like the slow ones."""

TOO_SLOW = (
    *(
        "paxos.agreement-1",
        "paxos.learn-by-proposal-4",
        "paxos.promise-monotone-5",
        "paxos.accept-after-majority-5",
    ),
    *("raft.commit-quorum-0", "raft.commit-quorum-2", "3pc.timeout-dilemma-1"),
)
"""Cases that are too slow for the test suite. ``everyway claims`` runs them."""


def searches():
    """Return the cases as pytest parameters, grouping those that need a full search of the same state space.

    A case that expects a counterexample or witness ends its search early, so it runs alone.
    """
    together = {}
    for claim in CLAIMS:
        for number, case in enumerate(claim.cases):
            key = name = f"{claim.id}-{number}"
            if name in TOO_SLOW:
                continue
            if isinstance(case, Case) and case.expected in (Expected.HOLDS, Expected.UNREACHABLE):
                is_temporal = case.property.kind is PropertyKind.TEMPORAL
                key = (case.subject, case.faults, case.timeouts, case.network, case.fairness, is_temporal)
            is_slow = case.is_slow or name in LONG_CASES or (claim.system in HEAVY and number > 0)
            together.setdefault((key, is_slow), {})[name] = case
    return [
        pytest.param([*named.values()], id=next(iter(named)), marks=[pytest.mark.slow] if is_slow else [])
        for (_, is_slow), named in together.items()
    ]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("cases", searches())
def test_cases_have_their_expected_results(cases):
    first, *others = cases
    if others:
        given = {"faults": first.faults, "timeouts": first.timeouts, "network": first.network}
        system = first.subject
        if isinstance(as_system(system), System):
            system = as_system(system, fairness=first.fairness, **given)
        properties = dict.fromkeys(case.property for case in cases)
        verdicts = check(system, [*properties], deadlock=False).verdicts
        found = dict(zip(properties, verdicts, strict=True))
        for case in cases:
            is_good = found[case.property].outcome is Outcome.HOLDS
            assert (case.property.name, is_good) == (case.property.name, case.expected is Expected.HOLDS)
        return
    decision = decide(first)
    assert decision.found == decision.expected
    assert decision.is_met, (decision.steps, decision.expected_steps)


def test_claim_ids_are_unique_and_complete():
    ids = [claim.id for claim in CLAIMS]
    assert sorted(set(ids)) == sorted(ids)
    assert set(REQUIRED_IDS.split()) <= set(ids)


@pytest.mark.parametrize("claim", CLAIMS, ids=lambda claim: claim.id)
def test_a_claim_has_a_reason_cases_and_a_known_reference(claim):
    assert re.fullmatch(r"[a-z0-9]+\.[a-z0-9-]+", claim.id)
    assert claim.sentence.endswith(".")
    assert claim.why.endswith(".")
    assert claim.reference or claim.id == "dist.analogy"
    assert {one.partition(",")[0] for one in claim.reference.split("; ") if one} <= REFERENCES.keys()
    assert claim.cases or claim.ruling in (Ruling.UNCHECKED, Ruling.DEFINITION)


# Deciding claims.


@always
def nothing(world):
    """Always false."""
    return False


@possible
def anything(world):
    """Always true."""
    return True


@pytest.mark.parametrize(
    ("case", "is_met"),
    [
        (violated(TwoPhaseCommit(2), nothing, length=0), True),
        (violated(TwoPhaseCommit(2), nothing, length=1), False),
        (holds(TwoPhaseCommit(2), nothing), False),
        (reachable(TwoPhaseCommit(2), anything), True),
        (unreachable(TwoPhaseCommit(2), anything), False),
        (Calculation(None, "a sum", lambda model, check: 1 + 1, 2), True),
        (Calculation(None, "a sum", lambda model, check: 1 + 1, 3), False),
    ],
)
def test_an_unexpected_result_is_reported(case, is_met):
    assert decide(case).is_met is is_met


@pytest.mark.slow
def test_several_processes_give_the_same_judgements():
    def without_seconds(judgements):
        values = as_json(list(judgements))
        for claim in values["claims"]:
            for case in claim["cases"]:
                del case["seconds"]
        return values

    asked = claims_of("2pc.blocking") + claims_of("raft.split-repeat-probability")
    assert without_seconds(judge(asked, workers=2)) == without_seconds(judge(asked, workers=1))


@pytest.mark.slow
def test_the_page_has_a_diagram_of_every_counterexample_and_every_witness():
    judged = list(judge(claims_of("2pc.blocking") + claims_of("2pc.stable"), pictures=True, workers=1))
    page = as_html(judged)
    shown = [
        decision for judgement in judged for decision in judgement.decisions if decision.steps is not None
    ]
    assert shown
    assert page.count("data:image/svg+xml;base64,") == len(shown)
    assert "http" not in page.replace("http://www.w3.org", "").replace("<meta http-equiv=", "")


# The generated documentation.


def test_the_documentation_of_the_claims_is_up_to_date():
    spec = importlib.util.spec_from_file_location("generate", ROOT / "docs" / "generate.py")
    generate = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(generate)
    assert (ROOT / "docs" / "reference/claims.md").read_text(encoding="utf-8") == generate.claims_page(), (
        "run `python docs/generate.py claims`"
    )
