"""No public entry point changes the interpreter for the code that runs after it, whether it succeeds or fails."""

import inspect
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from testkit.entry_points import CALLS

import everyway
from everyway import testing

KNOWN = {"check, with checkpoints": ["audit hooks"], "check, of code": ["audit hooks", "open files"]}
"""What the manual admits: the audit hooks of filelock and the sandbox, and the event loop of the database nodes."""


@pytest.mark.slow
def test_each_entry_point_leaves_the_interpreter_as_it_was(tmp_path):
    search_path = os.pathsep.join([str(Path(__file__).parent), *sys.path])
    done = subprocess.run(
        [sys.executable, "-m", "testkit.entry_points"],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": search_path},
        capture_output=True,
        text=True,
        timeout=600,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    changes = {name: found for name, found in json.loads(done.stdout).items() if found}
    assert {name: list(found) for name, found in changes.items()} == KNOWN, changes


def test_every_function_that_loads_or_searches_is_called():
    public = [getattr(module, name) for module in (everyway, testing) for name in module.__all__]
    functions = [one for one in public if inspect.isfunction(one)]
    declarations = ("everyway.language", "everyway.invariants")
    entry_points = {one.__name__ for one in functions if not one.__module__.startswith(declarations)}
    assert entry_points - {name.partition(",")[0] for name in CALLS} == set()
