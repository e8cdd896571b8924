"""A command saves its files even if the reader of its output has left, as after ``| head``."""

import os
import subprocess
import sys

import pytest

from everyway.cli.terminal import BROKEN_PIPE


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "files"),
    [
        (
            "check 2pc --crashes 1",
            {"--diagram": "run.svg", "--as-test": "test_run.py", "--report": "run.html"},
        ),
        ("check 2pc --crashes 1 --json", {"--graph": "states.gv"}),
        ("check 2pc --on 1 --max-work 0.5", {"--diagram": "run.svg"}),
        ("simulate 2pc --walks 20", {"--diagram": "run.svg"}),
        ("show 2pc", {"--diagram": "roles.svg"}),
    ],
)
def test_files_are_saved_although_the_pipe_is_closed(tmp_path, command, files):
    options = [word for pair in files.items() for word in pair]
    reader, writer = os.pipe()
    os.close(reader)
    done = subprocess.run(
        [sys.executable, "-m", "everyway", *command.split(), *options], cwd=tmp_path, stdout=writer
    )
    os.close(writer)
    assert (done.returncode, set(os.listdir(tmp_path))) == (BROKEN_PIPE, set(files.values()))
