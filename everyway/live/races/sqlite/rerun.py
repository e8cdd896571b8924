"""Runs failed tests again on SQLite, to tell which of them fail only because of the switch."""

import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest

KEEP_OPTION = "--races-keep-sqlite"
MAX_TESTS = 100


def find_passing_on_sqlite(
    config: pytest.Config, arguments: Sequence[str], tests: Sequence[str], folder: Path
) -> list[str]:
    """Return those among the first ``MAX_TESTS`` that pass in a new process without the switch.

    Args:
        config: that of this run.
        arguments: its options. They include ``--races``, so the other servers stay private and guarded.
        tests: node ids that begin at the working directory.
        folder: takes pytest's cache and temporary files.
    """
    tests = tests[:MAX_TESTS]
    options = [KEEP_OPTION, "--races-within=0.001s", "-rpE", "--tb=no", "--color=no", "--maxfail=0"]
    options += ["-o", f"cache_dir={folder / 'rerun-cache'}", f"--basetemp={folder / 'rerun'}"]
    for name, option in (("numprocesses", "-n0"), ("no_cov", "--no-cov")):
        if hasattr(config.option, name):
            options.append(option)
    done = subprocess.run(
        [sys.executable, "-m", "pytest", *arguments, *options, *tests],
        cwd=config.invocation_params.dir,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
    )
    lines = {
        line.partition(" - ")[0] if line.startswith("ERROR") else line for line in done.stdout.splitlines()
    }
    return [test for test in tests if f"PASSED {test}" in lines and f"ERROR {test}" not in lines]
