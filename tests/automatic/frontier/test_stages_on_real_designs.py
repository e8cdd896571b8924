"""Runs ``benchmarks/stages.py`` on designs that were not written for the plan, with its usual limits."""

import math
import runpy

import pytest
from testkit.random_cases import CAMPAIGN
from testkit.source_files import ROOT

from everyway import climb
from everyway.explorer.automatic.frontier.checks.work import DEFAULT_WORK
from everyway.explorer.automatic.frontier.planning.plan import STAGES

BENCHMARK = runpy.run_path(str(ROOT / "benchmarks/stages.py"))
PAIRS, DRAFTS = "tests/designs/pairs", "tests/designs/drafts"
MAX_STAGES = 25
FIRST_TO_DECIDE = {
    "single faults": (f"{PAIRS}/endless_refusals.py:Wrong", "bugs"),
    "cells with durations": (f"{PAIRS}/timed_attempts.py:Wrong", "raised"),
    "safety": (f"{DRAFTS}/dhcp.py:Right", "cells"),
    "cheap cells": ("benchmarks/mistakes.py:AcceptedNotOnDisk", "bugs"),
    "probes": ("benchmarks/mistakes.py:MostFrequentValue", "bugs"),
    "all faults at once": (f"{PAIRS}/chain_repair.py:Right", "raised"),
    "pairs of faults": (f"{PAIRS}/endless_refusals.py:Right", "raised"),
    "two copies": (f"{PAIRS}/sweeper.py:Wrong", "bugs"),
    "any number of faults": (f"{PAIRS}/lock_order.py:Right", "raised"),
    "more faults": (f"{PAIRS}/endless_refusals.py:Right", "raised"),
    "larger sizes": ("benchmarks/mistakes.py:HalfIsMajority", "bugs"),
    "the table": ("benchmarks/zab.py:EarlyAcknowledgement", "bugs"),
    "pairs of sizes": ("benchmarks/famous_bugs.py:OneBallot", "bugs"),
    "deep bugs": ("benchmarks/famous_bugs.py:Figure8", "bugs"),
    "undecided neighbours": ("models/tcc.py:Tcc", "scope"),
}
"""For a stage: a design, and the column of the benchmark in which the stage is the first to decide something there."""
COSTLY = {
    "safety",
    "cheap cells",
    "probes",
    "larger sizes",
    "the table",
    "pairs of sizes",
    "deep bugs",
    "undecided neighbours",
}
WITHOUT_DESIGN = {
    "no narrowing",
    "a larger bound",
    "undecided cells",
    "smaller bounds",
    "long runs",
    "more copies",
    "combinations",
    "the largest bound",
    "remaining cells",
    "undecided sizes",
}
"""Most of these run only on large models, or late in the search of a right one. Add no stage here."""


class _DecidedError(Exception):
    pass


def test_a_new_stage_needs_a_design():
    assert sorted(stage.name for stage in STAGES) == sorted([*FIRST_TO_DECIDE, *WITHOUT_DESIGN])
    assert len(STAGES) <= MAX_STAGES


@pytest.mark.slow
@pytest.mark.parametrize(
    "stage", [pytest.param(stage, marks=CAMPAIGN if stage in COSTLY else ()) for stage in FIRST_TO_DECIDE]
)
def test_the_stage_is_the_first_to_decide_something(stage):
    design, column = FIRST_TO_DECIDE[stage]
    if column == "bugs":
        assert BENCHMARK["measure"](f"{ROOT}/{design}", is_quick=False)["bug_stage"] == stage
        return
    ledger = BENCHMARK["Ledger"]()

    def stop_when_decided(search):
        ledger.on_progress(search)
        if ledger.stages[stage][column]:
            raise _DecidedError

    model, promises = BENCHMARK["load_design"](f"{ROOT}/{design}")
    with pytest.raises(_DecidedError):
        climb(
            model, promises, within=math.inf, max_work=DEFAULT_WORK, workers=1, on_progress=stop_when_decided
        )
