"""Saving a file never loses the user's source or the previous result."""

import ast
import errno
import os
import stat
import subprocess
import sys
import threading
from pathlib import Path

import pytest
from testkit.source_files import FILES

from everyway import UsageError
from everyway.support.output_files import write_file, write_python

resource = pytest.importorskip("resource")

SOURCE = "def test_it():\n    pass\n"

WRITE_THEIR_OWN_FILES = {
    "everyway.support.output_files",
    "everyway.explorer.automatic.frontier.storage.journal",  # appends to the journal in a locked checkpoint folder
    "everyway.explorer.engines.tables.checkpoints.checkpoint",  # arrays, in a locked checkpoint folder
    "everyway.live.file_locks",  # opens a file only to test its lock
    # These write only to temporary files and folders that everyway has created.
    "everyway.cli.commands.mcp",
    "everyway.explorer.executors.cluster",
    "everyway.live.actors",
    "everyway.live.connection_log",
    "everyway.live.interpreters",
    "everyway.live.races.frameworks",
    "everyway.live.races.isolation",
    "everyway.live.races.ledger",
    "everyway.live.races.twin",
    "everyway.live.server_process",
    "everyway.live.shim",
    "everyway.counterexamples.drawing.raster",
}
WRITING_METHODS = {"write_text", "write_bytes", "tofile"}
WRITING_FUNCTIONS = {
    *("os.replace", "os.rename", "os.truncate", "np.save", "np.savez", "np.savetxt"),
    *("shutil.copy", "shutil.copy2", "shutil.copyfile", "shutil.copytree", "shutil.move"),
}


def writes_a_file(call):
    name = getattr(call.func, "attr", None) or getattr(call.func, "id", None)
    if name != "open":
        owner = getattr(getattr(call.func, "value", None), "id", None)
        return name in WRITING_METHODS or f"{owner}.{name}" in WRITING_FUNCTIONS
    text = ast.unparse(call)
    arguments = [*call.args, *(keyword.value for keyword in call.keywords)]
    words = [set(argument.value) for argument in arguments if isinstance(getattr(argument, "value", 0), str)]
    has_writing_mode = any(letters <= set("rwaxbt+") and letters & set("wax+") for letters in words)
    return (has_writing_mode or "O_WRONLY" in text or "O_RDWR" in text) and "os.devnull" not in text


@pytest.mark.slow
def test_no_other_module_writes_an_output():
    calls = [
        (module, node)
        for module, path in FILES.items()
        if not module.startswith((*WRITE_THEIR_OWN_FILES, "everyway.docs"))
        for node in ast.walk(ast.parse(path.read_bytes()))
        if isinstance(node, ast.Call)
    ]
    offenders = [f"{module}:{call.lineno}" for module, call in calls if writes_a_file(call)]
    assert offenders == [], (
        "save an output with write_file; list a module that writes only private files above"
    )


@pytest.mark.parametrize(
    "call", ["path.write_text(x)", "open(x, 'w')", "path.open(mode='ab')", "os.replace(x, y)"]
)
def test_the_ways_to_write_are_recognised(call):
    assert writes_a_file(ast.parse(call, mode="eval").body)


def write_to_a_full_disk(path, content):
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    with pytest.raises(OSError, match="too large") as raised:  # noqa: PT012
        resource.setrlimit(resource.RLIMIT_FSIZE, (100, limits[1]))
        try:
            write_file(path, content)
        finally:
            resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert raised.value.filename == str(path)


def contents(folder):
    return {path.name: path.read_text() for path in folder.iterdir()}


def test_a_full_disk_leaves_the_folder_as_it_was(tmp_path):
    write_file(tmp_path / "old.svg", "old")
    write_to_a_full_disk(tmp_path / "old.svg", "new" * 100)
    write_to_a_full_disk(tmp_path / "new.svg", "new" * 100)
    assert contents(tmp_path) == {"old.svg": "old"}


def test_a_file_that_cannot_be_renamed_is_overwritten_safely(tmp_path, monkeypatch):
    def refuse(*_):
        raise OSError(errno.EBUSY, "Device or resource busy")

    path = tmp_path / "mounted.svg"
    write_file(path, "a long text")
    monkeypatch.setattr("everyway.support.output_files._write_and_rename", refuse)
    write_file(path, "short")
    write_to_a_full_disk(path, "new" * 100)
    assert contents(tmp_path) == {"mounted.svg": "short"}
    write_file(path, "longer again")
    assert contents(tmp_path) == {"mounted.svg": "longer again"}


def test_links_and_permissions_are_kept(tmp_path):
    link, target, plain = tmp_path / "link.svg", tmp_path / "folder" / "run.svg", tmp_path / "plain"
    link.symlink_to(target)
    plain.touch()
    write_file(link, "first")
    assert target.stat().st_mode == plain.stat().st_mode
    target.chmod(0o640)
    os.utime(target, (0, 0))
    write_file(link, "second")
    assert (link.is_symlink(), target.read_text(), stat.S_IMODE(target.stat().st_mode)) == (
        True,
        "second",
        0o640,
    )
    assert target.stat().st_mtime > 0


@pytest.mark.skipif(os.geteuid() == 0, reason="root may write anywhere")
def test_a_read_only_file_is_not_replaced(tmp_path):
    (tmp_path / "run.svg").touch(mode=0o444)
    with pytest.raises(PermissionError):
        write_file(tmp_path / "run.svg", "new")


def test_a_named_pipe_stays_a_pipe(tmp_path):
    pipe, received = tmp_path / "run.svg", []
    os.mkfifo(pipe)
    reader = threading.Thread(target=lambda: received.append(pipe.read_text()), daemon=True)
    reader.start()
    write_file(pipe, "picture")
    reader.join(60)
    assert (received, pipe.is_fifo()) == (["picture"], True)


@pytest.mark.parametrize("name", ["/dev/stdout", "/dev/fd/1"])
def test_a_redirected_standard_output_keeps_what_was_printed(tmp_path, name):
    program = (
        "import pathlib; from everyway.support.output_files import write_file\n"
        f"print('before'); write_file(pathlib.Path('{name}'), 'file '); print('after')"
    )
    with (tmp_path / "log").open("w") as log:
        subprocess.run([sys.executable, "-P", "-c", program], stdout=log, check=True)
    assert contents(tmp_path) == {"log": "before\nfile after\n"}


@pytest.mark.parametrize("write", [write_file, write_python])
@pytest.mark.parametrize("name", ["model.py", "link.svg", "script"])
def test_the_users_source_is_not_replaced(tmp_path, write, name):
    (tmp_path / "model.py").write_text(SOURCE)
    (tmp_path / "link.svg").symlink_to("model.py")
    (tmp_path / "script").write_text("#!/usr/bin/env python3\n")
    before = contents(tmp_path)
    with pytest.raises(UsageError, match="not overwritten"):
        write(tmp_path / name, "new")
    assert contents(tmp_path) == before


def test_generated_source_is_replaced_until_it_is_edited(tmp_path):
    path = tmp_path / "test_it.py"
    path.touch()
    write_python(path, "first = 1\n")
    path.write_bytes(path.read_bytes().replace(b"\n", b"\r\n"))
    write_python(path, SOURCE)
    assert path.read_text().endswith(f"\n{SOURCE}")
    path.write_text(path.read_text() + "# mine\n")
    with pytest.raises(UsageError, match="content that everyway did not write"):
        write_python(path, SOURCE)


def test_a_folder_is_reported_by_its_name(tmp_path):
    with pytest.raises(IsADirectoryError) as raised:
        write_file(tmp_path, "text")
    assert Path(raised.value.filename) == tmp_path
