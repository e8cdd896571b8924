"""The limits on time and memory cover building the model and its system."""

import itertools

import pytest
from attrs import frozen

from everyway import Limits, Protocol, UsageError, check
from everyway.api.check import run
from everyway.explorer import Check
from everyway.explorer.control import building
from everyway.explorer.engines.tables.symmetry.symmetry import Symmetry
from everyway.models.two_phase_commit import TwoPhaseCommit


def spin():
    while True:
        pass


@frozen
class EndlessNodes(Protocol):
    def nodes(self):
        spin()


@frozen
class EndlessConstructor(EndlessNodes):
    def __attrs_post_init__(self):
        spin()


@pytest.mark.parametrize(
    ("command", "model", "options"),
    [
        ("check", "EndlessNodes", "--max-seconds 0"),
        ("check", "EndlessConstructor", "--max-seconds 0"),
        ("check", "EndlessNodes", "--within 1ms"),
        ("check", "EndlessNodes", "--max-seconds 0 --drift 1%"),
        ("strength", "EndlessNodes", "--within 1ms"),
        ("compare", "EndlessNodes", "2pc --within 1ms"),
        ("simulate", "EndlessNodes", "--max-seconds 0"),
        ("explore", "EndlessNodes", "--max-seconds 0 --no-browser"),
        ("timing", "EndlessNodes", "--max-seconds 0 --property any"),
    ],
)
def test_the_time_limit_ends_building(everyway, monkeypatch, command, model, options):
    monkeypatch.setattr(building, "FREE_CPU_SECONDS", 0.05)
    complaint = everyway.complaint(command, f"{__file__}:{model}", *options.split())
    assert "building the model exceeded the time limit, so nothing was searched" in complaint


def test_the_memory_limit_ends_building(monkeypatch):
    monkeypatch.setattr(building, "in_use", itertools.count(step=1 << 29).__next__)
    with pytest.raises(UsageError, match=r"exceeded the memory limit of 1\.0 GiB") as raised:
        check(EndlessNodes(), limits=Limits(max_memory="1G"))
    assert raised.value.code == "build-limit"


def test_the_time_limit_ends_the_setup_of_symmetry(monkeypatch):
    asked = Check.of(TwoPhaseCommit(), "agreement", limits=Limits(max_seconds=0.01))
    monkeypatch.setattr(building, "FREE_CPU_SECONDS", 0.05)
    monkeypatch.setattr(Symmetry, "check_starts", lambda _: spin())
    report = run(asked)
    assert report.stopped_by == "max_seconds"
    assert report.statistics.asymmetry == "setting it up exceeded the limit on time or memory"


def test_an_ordinary_model_gets_a_report_under_a_tiny_limit():
    assert check(TwoPhaseCommit(), limits=Limits(max_seconds=0)).stopped_by == "max_seconds"
    assert check(TwoPhaseCommit(), limits=Limits(max_memory=1)).stopped_by == "max_memory"


def test_the_search_gets_only_the_time_that_building_has_left():
    asked = Check.of(TwoPhaseCommit(), limits=Limits(max_seconds=1000))
    assert run(asked, spent_seconds=1000).stopped_by == "max_seconds"
