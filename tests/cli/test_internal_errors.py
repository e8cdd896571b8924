"""No failure of everyway itself exits with 1, which means that a promise is violated."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

SCRIPT = """
import sys
from everyway.cli import main

__name__ = "everyway.faulty"  # so that it does not count as a model

def fail(*arguments, **options):
    import typer
    raise {error}

{setup}
sys.argv[1:] = ["check", "2pc", "--crashes", "0", *sys.argv[1:]]
main()
"""
BEFORE_THE_COMMAND = "from everyway.cli import program; program.load = fail"
IN_THE_COMMAND = "from everyway.cli import single_check; single_check.run = fail"


def run(setup, error, *options):
    command = [sys.executable, "-c", SCRIPT.format(setup=setup, error=error), *options]
    return subprocess.run(command, capture_output=True, text=True, timeout=50)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("setup", "error"),
    [
        (BEFORE_THE_COMMAND, "KeyError('lost')"),
        (BEFORE_THE_COMMAND, "EOFError"),
        (IN_THE_COMMAND, "KeyError('lost')"),
        (IN_THE_COMMAND, "BaseException"),
        (IN_THE_COMMAND, "SystemExit(1)"),
        (IN_THE_COMMAND, "SystemExit('no')"),
        (IN_THE_COMMAND, "typer.Abort"),
    ],
)
def test_an_internal_error_exits_with_2(setup, error):
    done = run(setup, error)
    assert (done.returncode, done.stdout) == (2, "")
    assert "error: internal error, which is a bug in everyway" in done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.parametrize("setup", [BEFORE_THE_COMMAND, IN_THE_COMMAND])
def test_debug_adds_the_traceback_and_keeps_the_exit_code(setup):
    done = run(setup, "KeyError('lost')", "--debug")
    assert done.returncode == 2
    assert "Traceback" in done.stderr
    assert "KeyError: 'lost'" in done.stderr


def test_a_missing_dependency_is_named():
    done = run("sys.modules['typer'] = None", "None")
    assert (done.returncode, done.stderr) == (
        2,
        "error: the module 'typer' is not installed. Install everyway again.\n",
    )


@pytest.mark.skipif(sys.platform == "win32", reason="the stand-in for mpiexec is a shell script")
def test_a_failure_of_mpiexec_is_no_violation(tmp_path):
    pytest.importorskip("mpi4py")
    launcher = tmp_path / "mpiexec"
    launcher.write_text("#!/bin/sh\necho no slots >&2; exit 1\n")
    launcher.chmod(0o755)
    setup = f"from everyway.cli import ranks; ranks.Path = lambda _, Path=ranks.Path: Path({str(launcher)!r})"
    done = run(setup, "None", "--on", "mpi:2")
    assert (done.returncode, done.stderr) == (2, "no slots\n")
