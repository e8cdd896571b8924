"""What all comparisons of random cases have in common."""

import pytest


@pytest.fixture(autouse=True)
def _small_rounds(monkeypatch: pytest.MonkeyPatch) -> None:
    """Look for rounds in a thousand states only: some random cases grow for ever, and cases with rounds are small."""
    monkeypatch.setattr("everyway.language.rounds.MAX_LOOKAHEAD_WORLDS", 1_000)
    monkeypatch.setattr("everyway.explorer.tables.livelocks.MAX_LOOKAHEAD_WORLDS", 1_000)
