"""``everyway resume`` continues a check, and never runs code that only the checkpoint names."""

import json
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from everyway.cli import trust
from everyway.explorer.engines.tables.checkpoints import checkpoint
from everyway.inspection.loading import file_module
from everyway.inspection.ownership import unload_module

STATES = "--max-states"


@pytest.fixture
def mine(counting, monkeypatch) -> Path:
    """Return the file of a model that writes a marker file when it runs."""
    monkeypatch.chdir(counting.parent)
    counting.write_text(f"{counting.read_text()}\nopen('it ran', 'a').close()\n")
    return counting


@pytest.fixture
def kept(everyway, mine, monkeypatch, without_growth_hint) -> Path:
    """Return a checkpoint of that model, outside the directory in which the check started."""
    folder = mine.parent / "far" / "kept"
    assert everyway("check", "counting.py", STATES, 50, "--checkpoint", folder).exit_code == 3
    Path("it ran").unlink()
    unload_module(file_module("counting.py"))  # as in another process
    monkeypatch.chdir(folder.parent)
    return folder


def states(result) -> int:
    return json.loads(result.stdout)["statistics"]["states"]


@pytest.mark.usefixtures("without_growth_hint")
@pytest.mark.parametrize(
    ("asked", "count"),
    [(("gray-lamport", "--crashes", 0, "--managers", 4), 166), (("job-table", "--jobs", 4), 128)],
)
def test_a_library_model_needs_no_confirmation(everyway, tmp_path, asked, count):
    folder = tmp_path / "kept"
    stopped = everyway("check", *asked, STATES, 50, "--json", "--checkpoint", folder)
    assert (stopped.exit_code, states(stopped)) == (3, 50)
    done = everyway("resume", folder, STATES, 1000)
    assert (done.exit_code, states(done), done.stderr) == (0, count, "")


@pytest.mark.usefixtures("without_growth_hint")
def test_the_hint_names_a_model_that_is_not_of_the_library(everyway, tmp_path):
    model, folder = tmp_path / "own_commit.py", tmp_path / "kept"
    model.write_text(
        "from everyway.models import two_phase_commit as base\nclass Own(base.TwoPhaseCommit): pass\n"
    )
    hint = f"everyway resume {folder} {model}\n"
    assert hint in everyway("check", model, "--crashes", 1, STATES, 20, "--checkpoint", folder).stdout
    assert hint in everyway("resume", folder, model, STATES, 40).stdout


@pytest.mark.sampled(1)
@pytest.mark.parametrize("options", [["--crashes", 1, STATES, 20], ["--within", "0s", "--on", 1]])
def test_the_error_for_a_folder_in_use_has_a_resume_command_that_works(everyway, tmp_path, options):
    model, folder = tmp_path / "reused_commit.py", tmp_path / "in use"
    model.write_text(
        "from everyway.models import two_phase_commit as base\nclass Own(base.TwoPhaseCommit): pass\n"
    )
    first = everyway("check", model, *options, "--checkpoint", folder)
    again = everyway("check", model, *options, "--checkpoint", folder)
    assert again.exit_code == 2
    command = shlex.split(again.stderr.splitlines()[-1])
    assert command == ["everyway", "resume", str(folder), str(model)]
    assert everyway(*command[1:]).exit_code == first.exit_code != 2


@pytest.mark.usefixtures("without_growth_hint")
def test_a_stopped_search_prints_the_resume_command(everyway, tmp_path):
    folder = tmp_path / "kept here"
    stopped = everyway("check", "gray-lamport", "--crashes", 0, STATES, 20, "--checkpoint", folder)
    assert f"to go on, add a greater --max-states to:\neveryway resume '{folder}'\n" in stopped.stdout
    assert "to go on" not in everyway("resume", folder, STATES, 1000).stdout
    shallow = everyway(
        "check", "gray-lamport", "--crashes", 0, "--max-depth", 2, "--checkpoint", tmp_path / "shallow"
    )
    assert "to go on" not in shallow.stdout  # the depth remains


def test_without_a_terminal_the_model_must_be_named(everyway, mine, kept):
    refused = everyway.complaint("resume", kept)
    assert f"{kept} holds a check of {mine}" in refused
    assert not Path(mine.parent, "it ran").exists()
    words = shlex.split(refused.splitlines()[-1])
    assert words == ["everyway", "resume", str(kept), str(mine)]
    went_on = everyway(*words[1:], STATES, 60, "--json")
    assert (went_on.exit_code, states(went_on)) == (3, 60)


def test_on_a_terminal_it_asks_first(everyway, mine, kept, monkeypatch):
    monkeypatch.setattr(trust, "is_interactive", lambda: True)
    for answer, code, ran in (("", 2, False), ("n\n", 2, False), ("y\n", 3, True)):
        result = everyway("resume", kept, STATES, 60, typed=answer)
        assert result.exit_code == code, result.stderr
        assert f"{kept} holds a check of {mine}.\nRun this code? [y/N]" in result.stderr
        assert Path(mine.parent, "it ran").exists() == ran


@pytest.mark.slow
@pytest.mark.parametrize(
    "words", [["counting.py", "--help"], ["-vh", "counting.py"], ["--start", "1", "counting.py"]]
)
def test_stored_arguments_cannot_run_a_file(everyway, mine, kept, words):
    newest = checkpoint.checkpoints_in(kept)[0][0]
    contents = {**newest.contents, "request": {"words": words, "folder": str(mine.parent)}}
    checkpoint.write_contents(newest.folder, contents)
    everyway.complaint("resume", kept)
    assert not Path(mine.parent, "it ran").exists()


@pytest.mark.usefixtures("without_growth_hint")
@pytest.mark.slow
def test_pictures_are_saved_only_if_they_are_asked_for_again(everyway, tmp_path):
    picture, other, folder = tmp_path / "figure.svg", tmp_path / "other.svg", tmp_path / "kept"
    everyway("check", "2pc", "--crashes", 1, STATES, 5, "--diagram", picture, "--checkpoint", folder)
    picture.write_text("mine")
    done = everyway("resume", folder, STATES, 1000)
    assert (done.exit_code, picture.read_text()) == (1, "mine")
    assert done.stderr == "--diagram must be given again, or that file is not saved.\n"
    assert everyway("resume", folder, STATES, 1000, "--diagram", other).exit_code == 1
    assert other.exists()


@pytest.mark.usefixtures("without_growth_hint")
@pytest.mark.parametrize(("option", "name"), [("--report", "run.html"), ("--as-test", "test_it.py")])
def test_no_file_is_written_that_only_the_folder_names(everyway, tmp_path, option, name):
    file, folder = tmp_path / name, tmp_path / "kept"
    everyway("check", "2pc", "--crashes", 1, STATES, 5, option, file, "--checkpoint", folder)
    file.unlink(missing_ok=True)
    assert everyway("resume", folder, STATES, 1000).exit_code == 1
    assert not file.exists()


@pytest.mark.usefixtures("without_growth_hint")
def test_a_search_resumed_with_spill_stays_on_disk(everyway, tmp_path):
    folder, disk = tmp_path / "kept", tmp_path / "states"
    everyway(
        "check", "gray-lamport", "--crashes", 0, "--managers", 4, STATES, 50, "--json", "--checkpoint", folder
    )
    assert states(everyway("resume", folder, STATES, 100, "--spill", disk)) == 100
    assert states(everyway("resume", folder, STATES, 1000)) == 166
    disk.rmdir()
    assert "choose a folder with --spill" in everyway.complaint("resume", folder)


def test_an_automatic_search_resumes_as_one(everyway, tmp_path):
    folder = tmp_path / "kept"
    first = everyway("check", "alternating-bit", "--within", "0s", "--on", 1, "--checkpoint", folder)
    assert "To continue the search, run:\neveryway resume " in first.stdout
    assert str(folder) in first.stdout
    went_on = everyway("resume", folder, "--within", "0s", "--json")
    assert json.loads(went_on.stdout)["schema"] == "everyway-frontier/1"
    assert f"{STATES} is for a single check" in everyway.complaint("resume", folder, STATES, 5)


@pytest.mark.usefixtures("without_growth_hint")
@pytest.mark.slow
def test_max_work_applies_only_to_an_automatic_search(everyway, tmp_path):
    single, automatic = tmp_path / "single", tmp_path / "automatic"
    everyway("check", "gray-lamport", "--crashes", 0, STATES, 20, "--checkpoint", single)
    assert "--max-work is for automatic searches" in everyway.complaint("resume", single, "--max-work", 1)
    first = everyway(
        "check", "2pc", "-p", "agreement", "--max-work", 0.01, "--on", 1, "--json", "--checkpoint", automatic
    )
    resumed = everyway("resume", automatic, "--max-work", 0.1)
    before, after = (json.loads(one.stdout)["states"] for one in (first, resumed))
    assert before < after


def test_resuming_without_a_checkpoint_is_a_usage_error(everyway, tmp_path):
    assert "there is no checkpoint" in everyway.complaint("resume", tmp_path)


# In subprocesses.


def run(folder: Path, *words: object) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-P", *map(str, words)]
    return subprocess.run(command, capture_output=True, text=True, cwd=folder, check=False)


KILLED_AFTER_FOUR = """
import os, signal
from everyway.explorer.engines.tables.checkpoints import checkpoint
from everyway.cli import main
left = 4
def count(self, search, save=checkpoint.Checkpoints.save):
    global left
    save(self, search)
    left -= 1
    if not left:
        os.kill(os.getpid(), signal.SIGKILL)
checkpoint.Checkpoints.save = count
checkpoint.Checkpoints.is_due = True
main()
"""


@pytest.mark.slow
def test_a_killed_search_can_be_resumed(everyway, tmp_path):
    words = ("check", "2pc", "--participants", 3, "--crashes", 1, "--json")
    assert (
        run(tmp_path, "-c", KILLED_AFTER_FOUR, *words, "--checkpoint", "kept").returncode == -signal.SIGKILL
    )
    resumed, whole = everyway("resume", tmp_path / "kept"), everyway(*words)
    assert (resumed.exit_code, whole.exit_code) == (1, 1)
    reports = [json.loads(done.stdout) for done in (resumed, whole)]
    for report in reports:
        for name in ("seconds", "memory", "peak_memory"):
            del report["statistics"][name]
    assert reports[0] == reports[1]


@pytest.mark.usefixtures("without_growth_hint")
@pytest.mark.slow
def test_a_module_that_the_model_imports_counts_as_its_source(everyway, counting, monkeypatch):
    monkeypatch.chdir(counting.parent)
    package = counting.parent / "widths"
    package.mkdir()
    (package / "__init__.py").write_text("")
    (package / "steps.py").write_text("from .sizes import WIDTH\n\ndef width():\n    return WIDTH\n")
    (package / "sizes.py").write_text("WIDTH = 1\n")
    source = counting.read_text().replace("self.count + 1", "self.count + width()")
    counting.write_text(
        source.replace("return self", "from widths.steps import width\n\n        return self")
    )
    stopped = run(package.parent, "-m", "everyway", "check", counting, STATES, 50, "--checkpoint", "kept")
    assert stopped.returncode == 3, stopped.stderr
    # Python reuses the bytecode of a file that has kept its size and the second of its last change.
    (package / "sizes.py").write_text("WIDTH = 20\n")
    refused = everyway.complaint("resume", "kept", counting)
    assert "the model has changed since" in refused
    assert "(widths/sizes.py)" in refused
    (package / "sizes.py").write_text("WIDTH = 1\n")
    assert everyway("resume", "kept", counting, STATES, 60).exit_code == 3


SLOW_TO_SAVE = """
import functools, os, signal
from everyway.cli import main
from everyway.explorer.engines.tables.checkpoints import checkpoint
def save(self, search, save=checkpoint.Checkpoints.save):
    if search.store.count and not search.stopped_by:
        os.kill(os.getpid(), signal.SIGTERM)
        search.time_limit.reason = "interrupt"
    elif search.stopped_by:
        # The alarm rings in every fsync, without a Python function of this script being at work.
        os.fsync = functools.partial(next, map(signal.raise_signal, iter(lambda: signal.SIGALRM, None)))
    save(self, search)
checkpoint.Checkpoints.save = save
checkpoint.Checkpoints.is_due = True
main()
"""


@pytest.mark.slow
def test_the_alarm_after_a_signal_does_not_cut_a_checkpoint_short(tmp_path):
    ended = run(
        tmp_path, "-c", SLOW_TO_SAVE, "check", "2pc", "--crashes", 1, "--json", "--checkpoint", "kept"
    )
    assert ended.returncode == 130
    assert (
        checkpoint.checkpoints_in(tmp_path / "kept")[0][0].contents["values"]["states"] == states(ended) > 1
    )
