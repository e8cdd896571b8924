"""Two-phase commit. Most tests are named after a claim's id.

The coordinator's decision counts too. It decides first, so conflicts show earlier than among participants
alone.
"""

import pytest
from explored import after, shortest, states, system, verdict

from everyway import Outcome, always, at_most, check
from everyway.invariants.atomic_commit import (
    abort_is_possible,
    agreement,
    commit_is_possible,
    commit_validity,
    decision_stability,
    non_blocking,
    promises,
    recovery,
)
from everyway.models.two_phase_commit import (
    Abort,
    AbortAfterYes,
    Commit,
    CommitAfterYes,
    Cooperative,
    Coordinator,
    NoRetry,
    Participant,
    Phase,
    Prepare,
    Textbook,
    TwoPhaseCommit,
)
from everyway.testing import assert_holds, assert_violated

HOLDS, VIOLATED = Outcome.HOLDS, Outcome.VIOLATED

SAFE = [agreement, commit_validity, decision_stability]
NOT_VACUOUS = [commit_is_possible, abort_is_possible]

BUDGETS = [
    {"crashes": 0, "timeouts": "early"},
    {"crashes": 2, "restarts": 2},
    {"losses": 2},
    {"duplicates": 1},
    {"partitions": 1},
    {"losses": 1, "crashes": at_most(1, "C"), "restarts": 1},
    {"timeouts": "early", "crashes": at_most(1, "C"), "restarts": 1},
]
"""A budget includes every smaller one."""


def text(bounds):
    return ", ".join(f"{name} {value}" for name, value in bounds.items())


def participants(world):
    return world.nodes(Participant)


# Safety.


@pytest.mark.slow
@pytest.mark.parametrize("bounds", BUDGETS, ids=text)
def test_2pc_agreement_and_commit_validity_and_stable(bounds):
    assert_holds(TwoPhaseCommit(2), [*SAFE, *NOT_VACUOUS], **bounds)


@always
def participants_agree(world):
    """No two participants decide differently. The coordinator is ignored."""
    return len({node.decision for node in participants(world)} - {None}) <= 1


@pytest.mark.slow
def test_2pc_vote_is_final_or_agreement_breaks():
    """Aborting alone takes 6 steps, and 7 among participants only; committing alone takes 4 in either."""
    assert_violated(AbortAfterYes(2), "agreement", length=6, timeouts="early")
    assert_violated(AbortAfterYes(2), participants_agree, length=7, timeouts="early")
    world = after(
        system(AbortAfterYes(2), timeouts="early"),
        "C: ask for votes",
        "P1 receives prepare from C: vote yes",
        "C receives yes from P1: count vote",
        "P1 times out: abort alone",
        "P2 receives prepare from C: vote yes",
        "C receives yes from P2: decide to commit",
        "P2 receives commit from C: commit",
    )
    assert (world["P1"].phase, world["P2"].phase) == (Phase.ABORTED, Phase.COMMITTED)
    assert_violated(CommitAfterYes(2), "agreement", length=4, timeouts="early")
    assert shortest(CommitAfterYes(2), participants_agree, timeouts="early") == [
        "C: ask for votes",
        "P1 receives prepare from C: vote yes",
        "P2 receives prepare from C: vote no",
        "P1 times out: commit alone",
    ]


# Blocking.


@pytest.mark.slow
def test_2pc_blocking():
    """After a coordinator crash, a participant that has not voted may abort, but one that voted yes is blocked."""
    assert shortest(TwoPhaseCommit(2), non_blocking, crashes=at_most(1, "C")) == [
        "C: ask for votes but crashes before sending prepare to P2",
        "P1 receives prepare from C: vote yes",
    ]
    as_noted = verdict(Textbook(2), non_blocking, crashes=at_most(1, "C"))
    assert as_noted.outcome is VIOLATED
    assert as_noted.length == 1  # without timeouts, even a participant that has not voted is blocked
    assert as_noted.broken.nodes == ("P1", "P2")
    assert_holds(TwoPhaseCommit(2), "non-blocking", crashes=at_most(1, "Participant"))


def blocked_after(protocol, **bounds):
    """Return the counterexample lengths of non-blocking and of recovery, with None where the property holds."""
    found = check(system(protocol, **bounds), [non_blocking, recovery]).verdicts
    return tuple(one.length if one.outcome is VIOLATED else None for one in found)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("bounds", "textbook", "cooperative", "no_retry"),
    [
        ({"losses": 2}, (None, None), (None, None), (5, 5)),
        ({"losses": 1, "timeouts": "early"}, (None, None), (None, None), (4, 4)),
        ({"crashes": 1, "restarts": 1}, (2, None), (4, None), (2, 4)),
        ({"partitions": 1}, (3, None), (3, None), (3, 5)),
    ],
    ids=str,
)
def test_2pc_retries_recover_from_losses(bounds, textbook, cooperative, no_retry):
    """Participants that ask again recover from lost messages, and those that never ask stay blocked."""
    assert blocked_after(TwoPhaseCommit(), **bounds) == textbook
    assert blocked_after(Cooperative(), **bounds) == cooperative
    assert blocked_after(NoRetry(), **bounds) == no_retry


@pytest.mark.slow
def test_2pc_an_isolated_participant_blocks():
    found = verdict(TwoPhaseCommit(), non_blocking, partitions=1)
    assert found.length == 3
    assert found.broken.reason == "P1 waits forever while the network is split"
    assert_holds(TwoPhaseCommit(), recovery, partitions=1)


@pytest.mark.slow
def test_2pc_blocking_of_the_cooperative_variant():
    """With cooperative termination, participants block exactly when all are prepared and the coordinator is down."""
    bounds = {"crashes": at_most(1, "C")}
    found = verdict(Cooperative(2), non_blocking, **bounds)
    assert found.length == 4
    every = states(Cooperative(2), **bounds)
    undecided = {
        world
        for world in every
        if not world.is_up("C")
        and all(node.phase is Phase.PREPARED for node in participants(world))
        and not (world.in_flight(Commit) or world.in_flight(Abort))
    }
    assert {world for world in every if world in found.trapped} == undecided != set()
    world = after(
        system(Cooperative(2), **bounds),
        "C: ask for votes",
        "C crashes",
        "P1 receives prepare from C: vote yes",
        "P2 receives prepare from C: vote yes",
    )
    assert world in found.trapped


def test_2pc_promises_are_what_a_check_decides_by_default():
    report = check(TwoPhaseCommit())
    assert [v.property.name for v in report.verdicts] == [prop.name for prop in promises]
    assert report.outcome is HOLDS


def test_2pc_messages_are_those_of_the_paper():
    """Without timeouts and inquiries there are five message types."""
    seen = {type(e.message) for world in states(Textbook(2)) for e in world.in_flight()}
    assert {kind.__name__ for kind in seen} == {"Prepare", "Yes", "No", "Commit", "Abort"}
    (start,) = system(Textbook(2)).initial()
    assert not start.in_flight(Prepare)
    assert isinstance(start["C"], Coordinator)


@pytest.mark.parametrize(
    ("variant", "own", "of_module"),
    [("coordinator-log-lost", HOLDS, VIOLATED), ("participant-log-lost", VIOLATED, VIOLATED)],
)
def test_the_models_decision_stability_concerns_only_participants(variant, own, of_module):
    model = TwoPhaseCommit.variants()[variant]()
    assert check(model, "decision stability", crashes=1, restarts=1).outcome is own
    assert check(model, decision_stability, crashes=1, restarts=1).outcome is of_module
