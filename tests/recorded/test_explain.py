"""``everyway explain``."""

import base64
import gzip
import json
import re
import zlib

import pytest

CORRECT = {
    "C": '{"event": "ask_for_votes"}\n{"event": "no", "from": "P1"}\n',
    "P1": '{"event": "prepare", "from": "C", "state": {"phase": "aborted"}}\n',
    "P2": '{"event": "prepare", "from": "C"}\n{"event": "abort", "from": "C"}\n',
}


@pytest.fixture
def logs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in CORRECT.items():
        (tmp_path / f"{name}.jsonl").write_text(text)
    return [f"{name}.jsonl" for name in CORRECT]


def test_correct_logs_are_explained(everyway, logs):
    result = everyway("explain", "2pc", *logs)
    assert result.exit_code == 0, result.output
    assert "✓ all 5 lines explained by a run of 5 steps" in result.stdout
    assert "3 of 6 messages; never: yes, inquire, commit" in result.stdout


def test_the_run_is_saved_for_mermaid(everyway, logs, tmp_path):
    assert everyway("explain", "2pc", *logs, "--diagram", "run.mmd").exit_code == 0
    assert "n1->>n2: prepare" in (tmp_path / "run.mmd").read_text(encoding="utf-8")


def test_an_unmatched_line_is_reported_and_drawn(everyway, logs, tmp_path):
    (tmp_path / "P2.jsonl").write_text(
        '{"event": "prepare", "from": "C"}\n{"event": "commit", "from": "C"}\n'
    )
    result = everyway("explain", "2pc", *logs, "--report", "run.html", "--diagram", "run.svg")
    assert result.exit_code == 1
    assert "✗ Nothing explains P2.jsonl, line 2" in result.stdout
    assert "No commit from C is in flight to P2." in result.stdout.replace("\n  ", " ")
    assert "instead   P2 receives abort from C" in result.stdout
    assert max(map(len, result.stdout.splitlines())) <= 80
    page = (tmp_path / "run.html").read_text()
    packed = max(re.findall(r"[A-Za-z0-9+/=]{200,}", page), key=len)
    data = json.loads(zlib.decompress(base64.b64decode(packed)))[0]
    assert data["command"].startswith("everyway explain 2pc C.jsonl P1.jsonl P2.jsonl")
    picture = (tmp_path / "run.svg").read_text()
    assert "Nothing explains" in picture
    assert "Before it" in picture
    assert "The violation occurs here" not in picture


def test_an_unmatched_line_is_reported_as_json(everyway, logs, tmp_path):
    (tmp_path / "P1.jsonl").write_text('{"event": "restart", "state": {"phase": "committed"}}\n')
    data = json.loads(everyway("explain", "2pc", *logs, "--json").stdout)
    assert (data["schema"], data["outcome"], data["exit_code"]) == ("everyway-logs/1", "unexplained", 1)
    assert data["line"]["place"] == "P1.jsonl, line 1"
    assert data["instead"] == ["P1 restarts, but phase would be initial, not committed"]


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ('{"event": "abort", "node": "P7x"}\n', "P2.jsonl, line 1: 2pc has no node 'P7x'"),
        ('{"event": "abort", "from": "shop"}\n', "P2.jsonl, line 1: 2pc has no node 'shop'"),
        ('{"event": "abort", "sends": [{"to": "shop"}]}\n', "P2.jsonl, line 1: 2pc has no node 'shop'"),
        ('{"event": "abort", "sends": ["yes"]}\n', "P2.jsonl, line 1: sends is a list of objects"),
        ('{"resourceSpans": 3}\n', "P2.jsonl, line 1: this is not a valid OpenTelemetry"),
    ],
)
def test_an_invalid_line_is_a_usage_error(everyway, logs, tmp_path, text, complaint):
    (tmp_path / "P2.jsonl").write_text(text)
    assert complaint in everyway.complaint("explain", "2pc", *logs)


def test_logs_without_steps_are_refused(everyway, logs, tmp_path):
    (tmp_path / "all.jsonl").write_text('{"event": "GET /health", "node": "C"}\n')
    complaint = everyway.complaint("explain", "2pc", "all.jsonl")
    assert "no line is a step of 2pc; no event 'GET /health'" in complaint
    assert "Its events are receive, timeout" in complaint


def test_a_damaged_step_makes_the_answer_unknown(everyway, logs, tmp_path):
    (tmp_path / "P2.jsonl").write_text('{"event": "abort"}\n{"event": \n')
    result = everyway("explain", "2pc", *logs)
    assert result.exit_code == 3
    assert "P2.jsonl, line 2: not JSON or logfmt" in result.stdout


def test_model_parameters_can_be_mixed_with_log_files(everyway, logs):
    result = everyway("explain", "2pc", "--participants", "3", *logs)
    assert result.exit_code == 0, result.output
    assert "2pc, 3 participants" in result.stdout


@pytest.mark.parametrize(
    "command", [("explain", "2pc"), ("history", "--object", "register")], ids=lambda one: one[0]
)
@pytest.mark.parametrize("compress", [bytes, gzip.compress])
def test_input_that_exceeds_the_memory_is_refused(everyway, command, compress, tmp_path, monkeypatch):
    monkeypatch.setattr("everyway.explorer.control.memory.available_memory", lambda: 20 << 20)
    (tmp_path / "run.log").write_bytes(compress(b"a line\n" * 100_000))
    complaint = everyway.complaint(*command, str(tmp_path / "run.log"))
    assert "is too large for the available memory (20.0 MiB)" in complaint
