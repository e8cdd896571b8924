"""``everyway simulate`` reports random walks in the format of a check."""

import json
import re
import signal
import sys
import time

import pytest

BROKEN = ("simulate", "3pc", "--timeouts", "early", "--walks", "1000")


@pytest.mark.slow
def test_the_report_of_a_simulation(everyway):
    result = everyway("simulate", "2pc", "--crashes", "1", "--walks", "500", "--quiet")
    assert (result.exit_code, result.stderr) == (1, "")
    assert re.sub(r"\d+\.\d s", "0.1 s", result.stdout) == (
        "2pc, 2 participants; crashes ≤ 1\n"
        "\n"
        "? agreement, commit validity, decision stability: undecided: not violated in 500\n"
        "  random walks of at most 200 steps\n"
        "✗ non-blocking: violated in 2 steps: P1 and P2 wait forever while C is down\n"
        "✓ commit is possible: reached in 7 steps\n"
        "covered   not the whole space: 500 random walks of at most 200 steps, seed 0,\n"
        "          fault rate 0.1\n"
        "          a violating walk is shrunk; a shorter schedule may exist, and\n"
        "          `everyway check` would find it\n"
        "1 of 5 violated (non-blocking), 3 undecided with crashes ≤ 1 (287 states)\n"
    )
    verbose = everyway("simulate", "2pc", "--crashes", "1", "--walks", "500", "-qv").stdout
    assert "walked    500 walks, 3,175 steps, the longest 8\n" in verbose
    assert "crashes ≤ 1: used up in 215 of 287 states\n" in verbose


@pytest.mark.slow
@pytest.mark.parametrize(
    "words", [BROKEN, ("simulate", "2pc", "--crashes", "1"), ("simulate", "3pc", "--help")]
)
def test_the_report_fits_80_columns(everyway, words):
    result = everyway(*words)
    assert max(map(len, result.stdout.splitlines())) <= 80
    assert result.stderr == ""


def test_exit_code_is_one_when_a_promise_is_violated(everyway):
    result = everyway(*BROKEN)
    assert result.exit_code == 1
    assert "agreement: violated in 8 steps: C committed although P1 aborted" in result.stdout
    assert "  Expected: No two nodes decide differently" in result.stdout
    assert "a shorter schedule may exist" in result.stdout
    assert "┃" not in everyway(*BROKEN, "--quiet").stdout


@pytest.mark.slow
def test_the_same_seed_gives_the_same_report(everyway):
    def text(*words):
        report = json.loads(everyway(*BROKEN, "--walks", "200", "--json", *words).stdout)
        for name in ("seconds", "memory", "peak_memory", "handler_calls", "values"):
            report["statistics"].pop(name, None)
        return report

    first = text("--seed", "5")
    assert first == text("--seed", "5", "--engine", "reference")
    assert first != text("--seed", "6")


@pytest.mark.slow
def test_json_has_the_fields_of_a_check_and_of_the_walks(everyway):
    result = everyway(*BROKEN, "--json")
    report = json.loads(result.stdout)
    checked = json.loads(everyway("check", "3pc", "--timeouts", "early", "--crashes", 0, "--json").stdout)
    assert [*checked, "simulation"] == list(report)
    assert (report["exit_code"], result.exit_code) == (1, 1)
    assert (report["search"], report["stopped_by"], report["is_complete"]) == ("walks", "walks", False)
    assert report["simulation"] == {
        "walks": 1000,
        "unfinished": 0,
        "seed": 0,
        "fault_rate": 0.1,
        "steps_taken": 8807,
        "distinct_states": 869,
    }
    assert report["verdicts"][0]["is_shortest"] is False
    assert len(report["verdicts"][0]["trace"]["steps"]) == 8


def test_an_invalid_fault_rate_is_refused(everyway):
    result = everyway("simulate", "2pc", "--fault-rate", "1.5")
    assert result.exit_code == 2
    assert "--fault-rate must be from 0 to 1, not 1.5" in result.stderr


def test_pictures_are_saved(everyway, tmp_path):
    result = everyway(*BROKEN, "--diagram", tmp_path / "walk.svg", "--graph", tmp_path / "around.svg")
    assert result.stderr == ""
    assert (tmp_path / "walk.svg").read_text().startswith("<")
    assert (tmp_path / "around.svg").exists()


def test_other_options_are_those_of_a_check(everyway, counting):
    result = everyway(
        "simulate", "--participants", "3", "2pc", "--variant", "commit-on-majority", "-p", "agreement"
    )
    assert result.exit_code == 1
    assert "commit validity" not in result.stdout
    text = everyway("simulate", counting, "--steps", "30", "--walks", "5", "--verbose", "--ascii").stdout
    assert "0 ran to completion, 5 cut off at 30 steps" in text
    assert "how often each kind of step was taken" in text
    assert text.isascii()


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        (["2pcc"], "Did you mean '2pc'"),
        (["2pc", "--walks", "0"], "--walks must be 1 or more, not 0"),
        (["2pc", "--steps", "-3"], "--steps must be 1 or more, not -3"),
        (["2pc", "--seed", "-1"], "--seed must be 0 or more, not -1"),
        (["2pc", "--max-seconds", "-1"], "--max-seconds must be 0 or more"),
        (["2pc", "--crashes", "x"], "--crashes needs a number"),
        (["2pc", "--timeouts", "soon"], "--timeouts is one of late, early, never"),
        (["2pc", "--property", "agrement"], "Did you mean 'agreement'"),
        (["2pc", "--walk", "5"], "Did you mean '--walks'"),
        (["2pc", "--diagram", "x.doc"], ".svg"),
        (["2pc", "--diagram", "x.svg", "--graph", "x.svg"], "two pictures"),
        (["2pc", "--deadlock"], "is_final"),
        (["--participants", "3"], "no model is named"),
    ],
)
def test_two_for_misuse(everyway, words, complaint):
    assert complaint in everyway.complaint("simulate", *words)


def test_help_lists_parameters_and_exit_codes(everyway):
    text = everyway("simulate", "2pc", "--help").stdout
    assert "--participants  how many participants vote (whole number; default 2)" in text
    assert "Never 0" in text
    for option in ("--walks", "--steps", "--seed", "--max-seconds", "--crashes", "--diagram"):
        assert option in text
    assert "--max-states" not in text


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="no SIGINT for a child on Windows")
def test_ctrl_c_reports_partial_results(start, counting, tmp_path):
    started = tmp_path / "started"
    counting.write_text(
        counting.read_text().replace(
            "        return self.become(count=self.count + 1)",
            "        if self.count == 1000:\n"
            f"            open({str(started)!r}, 'w').close()\n"
            "        return self.become(count=self.count + 1)",
        )
    )
    process = start("simulate", counting, "--walks", "10", "--steps", "100000000", "-v")
    while not started.exists():
        assert process.poll() is None, process.stderr.read()
        time.sleep(0.02)
    process.send_signal(signal.SIGINT)
    stdout, stderr = process.communicate(timeout=50)
    assert process.returncode == 130
    assert "interrupted after" in stdout
    assert "0 walks and 10 unfinished" in stdout
    assert "Traceback" not in stderr


def test_a_terminated_walk_can_violate_a_liveness_property(everyway):
    result = everyway("simulate", "ring-election", "-p", "all-know-at-last", "--losses", "1", "--walks", "50")
    assert result.exit_code == 1
    assert "all know at last: violated in 6 steps" in result.stdout
    assert "P1 never learns who leads, after the loss of" in " ".join(result.stdout.split())
    assert "premise" not in result.stdout
