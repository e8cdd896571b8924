"""Checks the real system's logs against the model."""

import asyncio
from pathlib import Path

import pytest
from logged_commit import Participant, transact

from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.testing import CounterexampleFound, assert_explained


def test_the_model_explains_what_happened(tmp_path: Path) -> None:
    asyncio.run(transact(tmp_path))
    account = assert_explained(TwoPhaseCommit(), *tmp_path.glob("*.jsonl"))
    assert account.reached()["messages"]["prepare"]


class Hasty(Participant):
    """Commits as soon as it is asked."""

    votes = ("yes",)

    async def receive(self, message: str, sender: str) -> None:
        await super().receive(message, sender)
        if self.phase == "prepared":
            self.phase = "committed"
            self.log_event("stop waiting")


def test_a_participant_that_does_not_wait_is_detected(tmp_path: Path) -> None:
    asyncio.run(transact(tmp_path, Hasty))
    with pytest.raises(CounterexampleFound, match=r"Nothing explains .*P\d.jsonl, line 2"):
        assert_explained(TwoPhaseCommit(), *tmp_path.glob("*.jsonl"))
