"""Fixtures for the tests of proofs. Those of the commands are the same as in ``tests/cli``."""

import pytest
from attrs import evolve
from cli.conftest import counting, environment, everyway, jugs, start

from everyway.proofs.protocols import prover

__all__ = ["counting", "environment", "everyway", "jugs", "start"]


@pytest.fixture
def short_walks(monkeypatch):
    """Limits the search for lemmas to its first stage, with walks that suffice for a model of a few handlers."""
    monkeypatch.setattr(prover, "STAGES", [evolve(prover.STAGES[0], turns=100)])
