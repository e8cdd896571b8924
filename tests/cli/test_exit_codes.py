"""What a shell script sees: exit codes, and what goes to which stream."""

import json
import signal
import subprocess
import sys
import time

import pytest

import everyway as package
from everyway.explorer.engines.tables.kernel import load_library
from everyway.explorer.engines.tables.search import TableSearch


def test_zero_when_everything_holds(everyway):
    result = everyway("check", "2pc", "--crashes", "0")
    assert result.exit_code == 0
    assert "All 5 promises hold without faults (all 39 states, " in result.stdout
    assert result.stderr == ""


def test_two_for_misuse(everyway):
    assert everyway("check").exit_code == 2
    assert everyway("check", "nothing-of-that-name").exit_code == 2
    assert everyway("no-such-command").exit_code == 2


def test_three_when_a_limit_leaves_it_unknown(everyway):
    result = everyway("check", "2pc", "--max-states", "10")
    assert result.exit_code == 3
    assert "undecided" in result.stdout
    assert "raise --max-states to see more" in result.stdout


def test_a_violation_takes_precedence_over_a_limit(everyway):
    result = everyway("check", "2pc", "--variant", "commit-on-majority", "--max-depth", "12")
    assert (result.exit_code, result.stderr) == (1, "")


def test_possible_promises_affect_the_exit_code(everyway, jugs):
    result = everyway("check", jugs)
    assert result.exit_code == 0
    assert "reached in 6 steps" in result.stdout
    assert " hold (all 16 states, " in result.stdout


def test_an_infinite_space_stops_and_names_what_grows(everyway, counting):
    result = everyway("check", counting, "--max-states", "50")
    assert result.exit_code == 3
    assert "N.count keeps growing" in result.stdout
    assert "stopped" in result.stdout


def test_a_depth_limit_is_reported(everyway, counting):
    result = everyway("check", counting, "--max-depth", "5")
    assert result.exit_code == 3
    assert "raise --max-depth to see more" in result.stdout


def test_a_time_limit_is_reported(everyway, counting):
    result = everyway("check", counting, "--max-seconds", "0.05")
    assert result.exit_code == 3
    assert "stopped after 0.05 s" in result.stdout


@pytest.mark.parametrize("option", ["--max-depth", "--max-states", "--max-seconds"])
def test_negative_limits_are_refused(everyway, option):
    assert option in everyway.complaint("check", "2pc", option, "-1")


@pytest.mark.sampled(1)
@pytest.mark.skipif(sys.platform == "win32", reason="no SIGINT for a child on Windows")
@pytest.mark.parametrize(
    ("pressed", "options"),
    [
        (signal.SIGINT, []),
        pytest.param(signal.SIGINT, ["--search", "dfs"], marks=pytest.mark.slow),
        pytest.param(signal.SIGTERM, ["--json"], marks=pytest.mark.slow),
    ],
)
def test_ctrl_c_reports_partial_results(start, counting, tmp_path, pressed, options):
    started = tmp_path / "started"
    counting.write_text(
        counting.read_text().replace(
            "        return self.become(count=self.count + 1)",
            "        if self.count == 1000:\n"
            f"            open({str(started)!r}, 'w').close()\n"
            "        return self.become(count=self.count + 1)",
        )
    )
    process = start("check", counting, "--max-states", "100000000", *options)
    while not started.exists():
        assert process.poll() is None, process.stderr.read()
        time.sleep(0.02)
    process.send_signal(pressed)
    stdout, stderr = process.communicate(timeout=50)
    assert process.returncode == 130
    assert "interrupt" in stdout
    if "--json" in options:
        report = json.loads(stdout)
        assert (report["exit_code"], report["stopped_by"], report["outcome"]) == (130, "interrupt", "unknown")
    else:
        assert "undecided" in stdout
    assert "Traceback" not in stderr


@pytest.mark.skipif(sys.platform == "win32", reason="pipes differ")
@pytest.mark.parametrize(
    "words",
    [
        ["list"],
        ["--help"],
        pytest.param(["check", "2pc", "--crashes", "0", "--json"], marks=pytest.mark.slow),
    ],
)
def test_a_broken_pipe_is_not_an_error(start, words):
    process = start(*words)
    process.stdout.close()
    assert process.stderr.read() == ""
    process.stderr.close()
    assert process.wait(timeout=50) == 141


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="needs a POSIX shell")
def test_the_exit_code_is_right_when_stdout_is_closed():
    command = f'"{sys.executable}" -P -m everyway check 2pc --crashes 0 >&-'
    done = subprocess.run(command, shell=True, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")


def test_version_is_printed(everyway, start):
    result = everyway("--version")
    assert (result.exit_code, result.stdout) == (0, f"everyway {package.__version__}\n")


def test_no_command_prints_the_help(everyway):
    result = everyway()
    assert "check" in result.output
    assert "Traceback" not in result.output


@pytest.mark.parametrize("words", [["--help"], ["-h"], ["check", "--help"], ["show", "-h"], ["list", "-h"]])
def test_help_is_printed(everyway, words):
    result = everyway(*words)
    assert result.exit_code == 0
    assert "Usage: everyway" in result.stdout.replace("root", "everyway")
    assert max(map(len, result.stdout.splitlines())) <= 80


def test_doctor_runs(everyway):
    result = everyway("doctor")
    assert result.exit_code == 0
    assert "resvg-py" in result.stdout
    assert package.__version__ in result.stdout


def test_a_missing_kernel_is_an_ordinary_error(everyway, monkeypatch, tmp_path):
    monkeypatch.setattr(TableSearch, "__init__", lambda *_, **__: load_library(tmp_path))
    for options in (["--crashes", "1"], ["--max-work", "1", "--on", "1"]):
        message = everyway.complaint("check", "2pc", *options)
        assert "kernel.c has not been compiled. Install everyway again" in message
    assert json.loads(everyway("check", "2pc", "--crashes", "1", "--json").stdout)["code"] == "installation"


@pytest.mark.parametrize("inner", ["[0]", ".row"])
def test_a_very_long_bound_is_an_ordinary_error(everyway, inner):
    message = everyway.complaint("check", "2pc", "--crashes", "0", "--bound", f"C.votes{inner * 3000}=1")
    assert "has more than 100 nested fields and positions" in message
