"""Plain ``check`` of each model of the library, with its whole default budget.

The test pins the exit code and the cells that fail. How far the other cells get may change. Most models take one or two
minutes, and belong to the campaign; a single check confirms each of their pinned cells. To read the reports:

    pytest tests/plain_check -rP -k 3pc
"""

import os
import re
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from testkit.random_cases import campaign_except

from everyway import Outcome, check
from everyway.support.catalogue import PLACES, model

pytestmark = pytest.mark.slow

FAILING_CELLS = tomllib.loads(Path(__file__).with_name("failing_cells.toml").read_text(encoding="utf-8"))
BROKEN_BY_DESIGN = ("duel",)
IN_EVERY_RUN = ("2pc", "3pc", "alternating-bit", "duel", "gray-lamport")
SMALLER = {"abd": {"reads": 1}}
"""Parameters with which a single check needs fewer states."""
BUDGETS_OF_COLUMNS = {
    "loss": ("losses",),
    "duplicate": ("duplicates",),
    "crash": ("crashes",),
    "restart": ("crashes", "restarts"),
    "partition": ("partitions",),
    "timeout": ("premature",),
    "suspicion": ("suspicions",),
}
PINNED_CELLS = [
    (name, promise, column)
    for name, rows in FAILING_CELLS.items()
    for promise, row in rows.items()
    for column in row
]


def failing_cells(report):
    """Return the cells of a report's table that fail or stall, by promise and by the last word of their heading."""
    table = report.partition("Faults survived")[2].splitlines()
    cells, headings, promise = {}, {}, None
    for line in table[1:]:
        if row := re.match(r"[✓✗?!] (.+?)(?:  | any| ok to| fails at| stalls at|$)", line):
            promise = row[1]
        elif line.endswith("changed these rows:"):  # they have headings of their own
            promise = None
        elif promise is None:
            headings = {word.end(): word[0] for word in re.finditer(r"\S+", line)}
        elif ":" in line:  # a footnote
            continue
        for cell in re.finditer(r"(fails|stalls) at ≤?(\d+)", line):
            cells.setdefault(promise, {})[headings[cell.end()]] = f"{cell[1]} at {cell[2]}"
    return cells


@pytest.mark.parametrize(("name", "promise", "column"), PINNED_CELLS)
def test_a_single_check_finds_the_violation_of_a_pinned_cell(name, promise, column):
    count = int(FAILING_CELLS[name][promise][column].removeprefix("fails at "))
    budgets = dict.fromkeys(BUDGETS_OF_COLUMNS[column], count)
    subject = model(name)(**SMALLER.get(name, {}))
    report = check(subject, promise, max_states=100_000, stop_when_decided=True, **budgets)
    assert report[promise].outcome is Outcome.VIOLATED


@pytest.mark.parametrize("name", campaign_except(PLACES, *IN_EVERY_RUN))
def test_plain_check_finds_only_the_known_limits(name):
    done = subprocess.run(
        [sys.executable, "-m", "everyway", "check", name, "--on", "1"],
        env=os.environ | {"COLUMNS": "80", "NO_COLOR": "1", "PYTHONUTF8": "1"},
        stdout=subprocess.PIPE,
        encoding="utf-8",
    )
    print(done.stdout)
    assert done.returncode == (1 if name in BROKEN_BY_DESIGN else 0)
    assert failing_cells(done.stdout) == FAILING_CELLS.get(name, {})


def test_failing_cells_are_read_from_wrapped_rows_but_not_from_footnotes():
    report = """\
Faults survived, one kind at a time:
                             crash +
                  loss       restart     partition
✓ validity         any       ok to 3           any
! agreement fails at 2           any   fails at ≤3
    if partitions heal: fails at 1
? a promise with a long name
                   any   stalls at 1           any
The rest of the search has changed these rows:
                  loss
! validity  fails at 3
"""
    assert failing_cells(report) == {
        "validity": {"loss": "fails at 3"},
        "agreement": {"loss": "fails at 2", "partition": "fails at 3"},
        "a promise with a long name": {"restart": "stalls at 1"},
    }


def test_only_models_of_the_library_are_pinned():
    assert FAILING_CELLS.keys() <= PLACES.keys()
