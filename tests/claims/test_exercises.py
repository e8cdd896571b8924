"""``everyway exercises`` writes an exercise, grades it, and never overwrites it."""

from pathlib import Path

import pytest


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_an_exercise_is_written_graded_and_solved(everyway):
    assert "two-generals" in everyway("exercises").stdout
    everyway("exercises", "two-generals")
    file = Path("two_generals.py")
    text = file.read_text()
    assert "For the judge" not in text

    judged = everyway("exercises", "check")
    assert judged.exit_code == 1
    assert "loses attack from A to B" in judged.stdout
    assert "hint  How many messengers" in judged.stdout

    file.write_text(text.replace('.send("B", Attack())', '.send("B", Attack()).send("B", Attack())'))
    judged = everyway("exercises", "check")
    assert judged.exit_code == 0
    assert "solved" in judged.stdout
    assert "everyway exercises retry" in judged.stdout


def test_a_file_is_never_overwritten(everyway):
    Path("retry.py").write_text("mine")
    assert "retry.py already exists" in everyway.complaint("exercises", "retry")
    assert Path("retry.py").read_text() == "mine"


def test_usage_errors_are_explained(everyway):
    assert "Did you mean 'raft-vote'?" in everyway.complaint("exercises", "raft-vot")
    assert "Begin with" in everyway.complaint("exercises", "check")
    assert "there is no file" in everyway.complaint("exercises", "check", "mutex")
