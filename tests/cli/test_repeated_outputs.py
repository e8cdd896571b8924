"""A repeated option that names an output saves every file."""

import pytest

LOG = '{"node": "C", "event": "crash"}\n'
STALE_READ = """\
{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 0, :type :invoke, :f :read, :value nil}
{:process 0, :type :ok, :f :read, :value 2}
"""


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "C.jsonl").write_text(LOG)
    (tmp_path / "history.txt").write_text(STALE_READ)


def saved(folder):
    return sorted(path.name for path in folder.glob("[ab].*"))


def slow(*values):
    return pytest.param(*values, marks=pytest.mark.slow)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("words", "option", "files"),
    [
        ("check 2pc --crashes 1", "--diagram", ["a.svg", "b.mmd"]),
        ("check 2pc --crashes 1", "--graph", ["a.gv", "b.gv"]),
        ("check 2pc --crashes 1", "--as-test", ["a.py", "b.py"]),
        ("history history.txt --object register", "--diagram", ["a.svg", "b.svg"]),
        ("explain 2pc C.jsonl", "--diagram", ["a.svg", "b.mmd"]),
        slow("check 2pc --crashes 1", "--report", ["a.html", "b.html"]),
        slow("check 2pc -p non-blocking --quick --on 1", "--diagram", ["a.svg", "b.mmd"]),
        slow("simulate 2pc --timeouts early --walks 20", "--diagram", ["a.svg", "b.mmd"]),
        slow("show gray-lamport", "--diagram", ["a.gv", "b.gv"]),
        slow("claims 2pc.blocking --on 1", "--diagram", ["a.svg", "b.mmd"]),
        slow("prove paxos --variant ignore-highest --no-bridge", "--diagram", ["a.svg", "b.svg"]),
    ],
)
def test_every_file_is_saved(everyway, tmp_path, words, option, files):
    done = everyway(*words.split(), option, files[0], option, files[1])
    assert saved(tmp_path) == files, done.output
    assert done.output.count("saved ") == 2


@pytest.mark.usefixtures("without_growth_hint")
def test_a_resumed_check_saves_the_files_that_are_named_again(everyway, tmp_path):
    everyway("check", "2pc", "--crashes", 1, "--max-states", 2, "--checkpoint", "kept", "--diagram", "a.gv")
    everyway("resume", "kept", "--max-states", 999, "--diagram", "a.svg", "--diagram", "b.mmd")
    assert saved(tmp_path) == ["a.svg", "b.mmd"]


def test_every_path_is_validated_before_the_search(everyway, tmp_path):
    words = ["check", "2pc", "--crashes", 1]
    assert "a.doc" in everyway.complaint(*words, "--diagram", "a.doc", "--diagram", "b.svg")
    same = ["--diagram", "a.svg", "--diagram", "b.svg", "--graph", tmp_path / "a.svg"]
    assert "cannot both be saved as a.svg" in everyway.complaint(*words, *same)
    assert saved(tmp_path) == []
