"""Plain ``check`` of each model of the library, with its whole default budget. Most take one or two minutes.

The test pins the exit code and the cells that fail. How far the other cells get may change. To read the reports:

    pytest tests/plain_check -rP -k 3pc
"""

import os
import re
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from everyway.support.catalogue import PLACES

ROOT = Path(__file__).resolve().parents[2]
FAILING_CELLS = tomllib.loads(Path(__file__).with_name("failing_cells.toml").read_text(encoding="utf-8"))
BROKEN_BY_DESIGN = ("duel",)
IN_EVERY_RUN = ("2pc", "3pc")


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


def source_files(module):
    """Return the file of a module in ``models/``, and those of the models that it imports."""
    path = f"models/{module}.py"
    source = (ROOT / path).read_text(encoding="utf-8")
    imports = re.findall(r"^from everyway\.models(?:\.| import )(\w+)", source, re.MULTILINE)
    return {path}.union(*map(source_files, imports))


def case(name):
    module = PLACES[name].partition(":")[0].removeprefix("everyway.models.")
    files = ["*"] if name in IN_EVERY_RUN else source_files(module)
    return pytest.param(name, marks=pytest.mark.covers(*files))


@pytest.mark.slow
@pytest.mark.parametrize("name", [case(name) for name in PLACES])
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


def test_a_model_is_checked_after_a_change_to_a_model_that_it_imports():
    assert source_files("acid") == {
        "models/acid.py",
        "models/two_phase_commit.py",
        "models/commit_promises.py",
    }


def test_only_models_of_the_library_are_pinned():
    assert FAILING_CELLS.keys() <= PLACES.keys()
