"""Schedules that release 0.7 stored are followed exactly, although the library's steps have been reworded."""

import pytest

from everyway.api.schedules import follow
from everyway.explorer.check import as_system

BLOCKING = """C: ask for votes
P1 receives prepare from C: vote yes
P1 times out: stop waiting
P2 times out: stop waiting
P1 crashes
P1 restarts: recover"""
TERMINATION = """C: ask for votes
P1 receives can-commit from C: vote yes
P2 receives can-commit from C: vote yes
C receives yes from P1: count vote
C receives yes from P2: make all ready but crashes before sending pre-commit to P1
P2 receives pre-commit from C: get ready
P1 times out: take over
P2 receives state-request from P1: report
P1 receives state-report precommitted from P2: make survivors ready"""
ADOPTION = """P1: prepare
A1 receives prepare 1 from P1: promise
P1 receives promise 1 from A1: propose v1
A1 receives accept (1, v1) from P1: accept
P2: prepare
A1 receives prepare 2 from P2: promise
P2 receives promise 2, has (1, v1) from A1: propose v1"""
REPLICATION = """S1 times out: stand for election
S2 receives vote for me in term 1 from S1: vote
S1 receives yes, term 1 from S2: become leader
S1: take command
S2 receives append 1 after 0, term 1 from S1: append
S1 receives same up to 1, term 1 from S2: commit 1
S2 receives heartbeat, term 1, committed 1 from S1: append
S3 receives heartbeat, term 1 from S1: append
S3 times out: stand for election
S3 receives vote for me in term 1 from S1: refuse
S3 receives append 1 after 0, term 1 from S1: refuse
S1 receives refused at 0, term 2 from S3: note failure"""


@pytest.mark.parametrize(
    ("model", "options", "schedule"),
    [
        ("2pc", {"crashes": 1, "restarts": 1, "timeouts": "early"}, BLOCKING),
        ("3pc", {"crashes": 1, "timeouts": "early"}, TERMINATION),
        ("paxos", {"acceptors": 1}, ADOPTION),
        ("raft", {"refusals": True}, REPLICATION),
    ],
    ids=["2pc", "3pc", "paxos", "raft"],
)
def test_every_step_is_recognized(model, options, schedule):
    steps = schedule.splitlines()
    runs = follow(as_system(model, **options), steps)
    followed = max(len(run.path) - 1 for run in runs if run.is_exact)
    assert steps[followed:] == []
