"""Mutants for the claims about three-phase commit."""

from everyway import REMOVED
from everyway.models.three_phase_commit import (
    LonelyParticipant,
    Participant,
    Phase,
    Survivor,
)


class Silent(Participant):
    """Does not answer an inquiry."""

    cast_vote = REMOVED


class Rash(Participant):
    """Commits as soon as it receives PreCommit."""

    def get_ready(self):
        if not self.decision:
            return self.become(phase=Phase.COMMITTED)


class Patient(LonelyParticipant):
    """Never decides alone."""

    stop_waiting = REMOVED


class Timid(LonelyParticipant):
    """Aborts on a timeout, even when precommitted."""

    def stop_waiting(self):
        if not self.decision:
            return self.become(phase=Phase.ABORTED)


class Trusting(Survivor):
    """Never times out on its leader."""

    give_up_leader = REMOVED


MUTANTS = {
    "3pc.nonblocking": [Silent, Trusting],
    "3pc.inquiry-not-binding": [Patient],
    "3pc.inquiry": [Silent],
    "3pc.default-commit": [Timid],
    "3pc.inconsistent-on-timeout": [Rash],
    "3pc.no-timeout-no-conflict": [Rash],
    "3pc.delayed-abort": [Patient],
    "3pc.timeout-dilemma": [Patient],
    "3pc.partition": [Trusting],
    "3pc.messages": [Rash],
}
