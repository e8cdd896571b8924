"""Settings for all tests."""

import gc

import pytest
from random_cases import ignore_source_constants

ignore_source_constants()
# By default, the collector scans thousands of tests and their modules again and again.
gc.set_threshold(20_000)


@pytest.fixture
def without_reduced_search(monkeypatch):
    """Makes the automatic search leave all promises to the other engines, as it does for a model with calls."""
    monkeypatch.setattr("everyway.automatic.frontier.reduced_plan.obstacle_for_system", lambda _: "it is off")
