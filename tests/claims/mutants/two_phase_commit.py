"""Mutants for the claims about two-phase commit."""

from everyway import REMOVED
from everyway.models import gray_lamport
from everyway.models.three_phase_commit import Textbook
from everyway.models.two_phase_commit import (
    AbortAfterYes,
    CommitAfterYes,
    CommitOnMajority,
    Coordinator,
    No,
    Participant,
    Phase,
    Vote,
)


class Unwilling(Participant):
    """Always votes no."""

    def cast_vote(self):
        if self.phase is Phase.INITIAL:
            return self.become(phase=Phase.ABORTED, vote=Vote.NO).send(self.coordinator, No())


class Undecided(Participant):
    """Ignores the decision."""

    commit = REMOVED
    abort = REMOVED
    stop_waiting = REMOVED


class Hesitant(Coordinator):
    """Never has enough votes."""

    def is_enough(self, yes_votes):
        return False


class Obedient(gray_lamport.ResourceManager):
    """Never aborts of its own accord."""

    choose_to_abort = REMOVED


MUTANTS = {
    "2pc.coordinator-decides": [CommitAfterYes],
    "2pc.agreement": [AbortAfterYes, Hesitant],
    "2pc.vote-is-final": [AbortAfterYes],
    "2pc.commit-validity": [CommitOnMajority],
    "2pc.abort-validity": [Hesitant],
    "2pc.sync-blocking": [AbortAfterYes, Unwilling],
    "2pc.blocking": [AbortAfterYes],
    "2pc.all-block-forever": [Undecided, Unwilling],
    "2pc.fundamental": [Unwilling, CommitOnMajority, Textbook],
    "2pc.partial-commit-visible": [Hesitant],
    "2pc.one-failure-aborts": [CommitOnMajority, Unwilling],
    "2pc.abort-probability": [CommitOnMajority],
    "2pc.messages": [Hesitant],
    "2pc.oracle": [Obedient],
}
