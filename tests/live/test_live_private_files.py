"""An actor never writes a real file. It changes private copies, which behave like the real ones."""

import ctypes
import mmap
import os
import platform
import random
import shutil
import sqlite3
import subprocess
from pathlib import Path

import pytest
from live_support import connect_redis

from everyway.live import UnsupportedError

NAMES = ["a", "b", "d", "d/a", "d/e", "d/e/a", "n", "n/a", "link", "link/a", "d/../a", "d/up"]


def make_tree(root):
    (root / "d/e").mkdir(parents=True)
    for name in ("a", "b", "d/a", "d/e/a"):
        (root / name).write_text(name)
    (root / "link").symlink_to("d")
    (root / "d/up").symlink_to("../b")
    return root


def describe(root):
    return {
        str(path.relative_to(root)): os.readlink(path)
        if path.is_symlink()
        else path.is_dir() or path.read_bytes()
        for path in root.rglob("*")
    }


def run_actor(live, function):
    """Return what a function returns in an actor."""

    def actor():
        connect_redis().ping()
        return function()

    report = live.verify({"a": actor}, lambda run: [run.results["a"]], ignore_files=["/*"], on=1)
    [[result]] = report.returned
    return result


def append(path):
    with open(path, "a") as file:
        file.write("+")


def rename_file(source, target):
    if os.path.islink(source) or not os.path.isdir(source):
        os.rename(source, target)


OPERATIONS = [
    lambda path, _: Path(path).write_text("new"),
    lambda path, _: Path(path).read_text(),
    lambda path, _: open(path, "x").close(),
    lambda path, _: append(path),
    lambda path, _: os.truncate(path, 1),
    lambda path, _: os.unlink(path),
    lambda path, _: os.mkdir(path),
    lambda path, _: os.rmdir(path),
    lambda path, _: sorted(os.listdir(path)),
    lambda path, _: shutil.rmtree(path),
    lambda path, _: (os.path.isfile(path), os.path.isdir(path), os.path.islink(path)),
    lambda path, other: os.symlink(os.path.basename(other), path),
    lambda path, other: shutil.copy2(path, other),
    rename_file,
]


def change_at_random(root, seed):
    """Return the result of each operation, and the tree at the end."""
    generator, results = random.Random(seed), []
    os.chdir(root)
    for _ in range(25):
        operation, paths = generator.choice(OPERATIONS), generator.sample(NAMES, 2)
        try:
            results.append(operation(*paths))
        except OSError:
            results.append("fails")
    return results, describe(root)


def test_private_files_behave_like_real_ones(live, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    seeds = range(60)
    expected = [change_at_random(make_tree(tmp_path / f"real{seed}"), seed) for seed in seeds]
    roots = [make_tree(tmp_path / f"private{seed}") for seed in seeds]
    before = describe(tmp_path)
    assert run_actor(live, lambda: list(map(change_at_random, roots, seeds, strict=True))) == expected
    assert describe(tmp_path) == before


def test_a_program_changes_copies(live, tmp_path):
    before = describe(make_tree(tmp_path))
    script = """
        sed -i s/a/x/ a; rm -r d; mkdir n; cd n; mv ../b .; cp ../a c; echo 'cat b c' > run; chmod +x run; ./run
        echo; /bin/pwd; ls ..
    """
    output = run_actor(live, lambda: subprocess.check_output(["sh", "-ec", script], cwd=tmp_path, text=True))
    assert output.split() == ["bx", str(tmp_path / "n"), "a", "link", "n"]
    assert describe(tmp_path) == before


def test_what_the_test_has_opened_is_not_written(live, tmp_path):
    db = sqlite3.connect(tmp_path / "db", isolation_level=None)
    db.executescript("PRAGMA journal_mode = WAL; CREATE TABLE t (n)")
    db.close()
    (tmp_path / "counter").write_bytes(b"0")
    with (tmp_path / "log").open("a") as log, (tmp_path / "counter").open("r+b") as counter:
        memory, before = mmap.mmap(counter.fileno(), 1), describe(tmp_path)

        def write():
            print("line", file=log, flush=True)
            memory[:] = b"1"
            own = sqlite3.connect(tmp_path / "db", isolation_level=None)
            own.execute("INSERT INTO t VALUES (1)")
            rows = own.execute("SELECT n FROM t").fetchall()
            return (tmp_path / "log").read_text(), (tmp_path / "counter").read_text(), rows

        assert run_actor(live, write) == ("line\n", "1", [(1,)])
    assert describe(tmp_path) == before


def test_the_actors_of_one_schedule_share_their_files(live, tmp_path):
    def actor():
        connect_redis().incr("n")
        append(tmp_path / "log")

    def check():
        assert (connect_redis().get("n"), (tmp_path / "log").read_text()) == (b"2", "++")

    live.verify({"a": actor, "b": actor}, check, ignore_files=[tmp_path], on=1)
    assert describe(tmp_path) == {}


def test_a_real_folder_cannot_be_renamed(live, tmp_path):
    make_tree(tmp_path)
    with pytest.raises(UnsupportedError, match=f"a tried to rename the folder {tmp_path}/d"):
        run_actor(live, lambda: os.rename(tmp_path / "d", tmp_path / "n"))


def test_the_kernel_refuses_a_write_that_bypasses_the_c_library(live, tmp_path):
    system_call, landlock_version = ctypes.CDLL(None).syscall, (444, 0, 0, 1)
    if system_call(*landlock_version) < 2:
        pytest.skip("needs Landlock")
    unlinkat = {"x86_64": 263, "aarch64": 35}[platform.machine()]
    path = make_tree(tmp_path) / "a"
    assert (run_actor(live, lambda: system_call(unlinkat, 0, bytes(path), 0)), path.exists()) == (-1, True)
