"""Output to a stream that has a Windows code page, is closed, or is on a full disk."""

import io
import os
import shlex
import subprocess
import sys

import pytest

from everyway.cli.terminal import console, deferring_output_errors

WINDOWS_PIPE = """
import errno, io, os, sys
from everyway.cli import main

class ClosedPipe(io.FileIO):
    def write(self, data):
        if os.path.samestat(os.fstat(1), os.stat(os.devnull)):
            return len(data)
        raise OSError(errno.EINVAL, "Invalid argument")

sys.stdout = io.TextIOWrapper(io.BufferedWriter(ClosedPipe(1, "w", closefd=False)))
main()
"""
FAILING_TEST = """
from everyway.testing import assert_holds

def test_it():
    assert_holds("2pc", "non-blocking", crashes=1)
"""


def python(*words, encoding="utf-8", **options):
    variables = os.environ | {"PYTHONIOENCODING": encoding, "PYTHONUNBUFFERED": ""}
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE} | options
    return subprocess.run([sys.executable, "-P", *words], env=variables, encoding=encoding, **options)


@pytest.mark.parametrize("encoding", ["cp1252", "cp936", "cp437", "ascii"])
def test_the_console_replaces_symbols_in_whatever_it_prints(encoding):
    out = console(io.TextIOWrapper(io.BytesIO(), encoding=encoding))
    with out.capture() as captured:
        out.print("✓ a ≤ b, ✗ ∀ n, 1 → 2")
    assert captured.get() == "+ a <= b, x forall n, 1 -> 2\n"


@pytest.mark.slow
def test_a_failed_test_has_no_escapes_in_a_code_page(tmp_path):
    (tmp_path / "test_it.py").write_text(FAILING_TEST)
    done = python("-m", "pytest", "-v", encoding="cp1252", cwd=tmp_path)
    assert "P1 receives prepare" in done.stdout
    assert "\\u" not in done.stdout


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="imitates Windows")
def test_a_closed_pipe_as_windows_reports_it():
    done = python("-c", WINDOWS_PIPE, "list")
    assert (done.returncode, done.stderr) == (141, "")


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.skipif(not os.path.exists("/dev/full"), reason="needs /dev/full")
@pytest.mark.parametrize(
    "words", ["--help", "check 2pc --crashes 1", "check 2pc --crashes 1 --json", "check nothing --json"]
)
def test_a_full_disk_is_reported_in_one_line(words):
    with open("/dev/full", "w") as full:
        done = python("-m", "everyway", *words.split(), stdout=full)
    assert (done.returncode, done.stderr) == (2, "error: cannot write the output: No space left on device\n")


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="needs a POSIX shell")
@pytest.mark.parametrize(
    ("words", "code"),
    [
        ("check missing.py 2>&-", 2),
        ("check 2pc --no-such-option 2>&-", 2),
        ("check 2pc --crashes 1 -p agreement <&- >&- 2>&-", 0),
        ("check 2pc --quick --on 1 --max-work 1 -p agreement <&- 2>&-", 0),
        ("history - <&-", 2),
    ],
)
def test_closed_streams_do_not_change_the_exit_code(words, code):
    command = f"{shlex.quote(sys.executable)} -P -m everyway {words}"
    done = subprocess.run(command, shell=True, capture_output=True, text=True)
    assert (done.returncode, "Traceback" in done.stderr) == (code, False)


def test_a_command_that_saves_files_writes_to_a_pipe_at_once(capsys):
    with deferring_output_errors():
        console().print("the run")
        assert capsys.readouterr().out == "the run\n"
