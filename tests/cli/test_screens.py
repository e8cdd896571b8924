"""The whole report of plain ``check`` for ten drafts, so that every new line shows up in a diff.

After a change, rewrite all screens or the named ones, and read the diff:

    python tests/cli/test_screens.py [NAME ...]
"""

import os
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import pytest

FOLDER = Path(__file__).with_name("screens")
MAX_LINES, COLUMNS = 16, 80
MAX_ADVICE_LINES = 13
"""An undecided search goes on to print commands for its open cells and for CI, before its verdict."""
ENDINGS = {
    0: ("No bug found", "Known limit"),
    1: ("Bug found",),
    3: ("Probable bug", "Undecided"),
}


class Draft(NamedTuple):
    target: str
    max_work: int
    exit_code: int


DRAFTS = {
    "tutorial": Draft("tutorial.py", 3, 0),
    "transfer": Draft("../../testkit/transfer.py", 1, 1),
    "dgraph_snapshot": Draft("dgraph_snapshot.py:Wrong", 7, 1),
    "hazelcast_demote": Draft("hazelcast_demote.py:Wrong", 7, 1),
    "kafka_resequence": Draft("kafka_resequence.py:Wrong", 7, 1),
    "primary_backup": Draft("primary_backup.py", 7, 1),
    "primary_backup_repaired": Draft("primary_backup_repaired.py", 10, 0),
    "raft_election": Draft("raft_election.py", 7, 3),
    "ricart": Draft("ricart.py", 7, 3),
    "synod": Draft("synod.py", 7, 3),
}
IN_CI = ("tutorial", "transfer")


def run(draft):
    options = ["--quick", "--on=1", f"--max-work={draft.max_work}"]
    return subprocess.run(
        [sys.executable, "-m", "everyway", "check", draft.target, *options],
        cwd=FOLDER,
        env=os.environ | {"COLUMNS": str(COLUMNS), "NO_COLOR": "1", "PYTHONUTF8": "1"},
        capture_output=True,
        encoding="utf-8",
    )


def stored(name):
    return (FOLDER / f"{name}.txt").read_text(encoding="utf-8")


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=() if name in IN_CI else pytest.mark.campaign) for name in DRAFTS]
)
def test_the_screen_is_unchanged(name):
    done = run(DRAFTS[name])
    assert done.stdout == stored(name), f"if this is intended, run: python tests/cli/test_screens.py {name}"
    assert done.returncode == DRAFTS[name].exit_code


@pytest.mark.parametrize("name", DRAFTS)
def test_a_screen_has_one_run_and_few_other_lines(name):
    heading, *parts_of_runs, results = stored(name).split("\n\n")
    assert sum(part.startswith(("✗", "?", "!")) for part in parts_of_runs) <= 1
    before_advice = results.partition("\ntry ")[0]
    assert len(f"{heading}\n\n{before_advice}".splitlines()) <= MAX_LINES
    assert len(results.splitlines()) - len(before_advice.splitlines()) <= MAX_ADVICE_LINES
    assert max(map(len, stored(name).splitlines())) <= COLUMNS
    assert any(line.startswith(ENDINGS[DRAFTS[name].exit_code]) for line in results.splitlines()[-3:])


if __name__ == "__main__":
    for name in sys.argv[1:] or DRAFTS:
        (FOLDER / f"{name}.txt").write_text(run(DRAFTS[name]).stdout, encoding="utf-8")
