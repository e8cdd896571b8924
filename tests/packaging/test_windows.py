"""Simulates what differs on Windows: drives in paths, quotes in commands, and a checkout without symbolic links."""

import shutil
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from everyway import UsageError, check
from everyway.cli.target import may_be_target, split_target
from everyway.support import shell

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.parametrize("path", ["C:/specs/lock.py", "C:\\specs\\lock.py"])
def test_a_path_may_begin_with_a_drive(path):
    assert split_target(path) == (path, "")
    assert split_target(f"{path}:Lock") == (path, "Lock")
    assert may_be_target(path)
    assert may_be_target(f"{path}:Lock")


def test_suggested_commands_use_double_quotes(monkeypatch):
    monkeypatch.setattr(shell, "sys", SimpleNamespace(platform="win32"))
    words = ["everyway", "C:\\specs\\lock.py", "one leader", "1:C,P1", "my runs\\", 'a"b']
    assert shell.command_line(words) == r'everyway C:\specs\lock.py "one leader" "1:C,P1" "my runs\\" "a""b"'


def test_powershell_expands_nothing_in_a_suggested_command(monkeypatch):
    monkeypatch.setattr(shell, "sys", SimpleNamespace(platform="win32"))
    words = ["price-$5", "$(echo hi)", "`now`", "“paid”"]
    assert shell.command_line(words) == '"price-`$5" "`$(echo hi)" "``now``" "`“paid`”"'


def test_everyway_knows_its_files_in_a_checkout_without_links(tmp_path):
    package = tmp_path / "everyway"
    (package / "inspection").mkdir(parents=True)
    (package / "language").write_text("../language")
    shutil.copy(ROOT / "everyway/inspection/ownership.py", package / "inspection")
    program = "import ownership, sys; print(*(ownership.owner_of_file(file).name for file in sys.argv[1:]))"
    files = [tmp_path / "language/node.py", tmp_path / "examples/bank.py"]
    printed = subprocess.check_output(
        [sys.executable, "-c", program, *files], cwd=package / "inspection", text=True
    )
    assert printed.split() == ["RUNTIME", "USER"]


@pytest.mark.parametrize("line", ['name = "节点"', "节点 = 1", 'name = f"节点{1}"', "LIMIT = 2  # 节点"])
def test_a_model_saved_as_gbk_is_refused(tmp_path, line):
    (tmp_path / "nodes.py").write_text(f"pass\npass\n{line}\n", encoding="gbk")
    with pytest.raises(UsageError, match=r"nodes\.py has a syntax error in line 3: (?i:.*utf-8)"):
        check(str(tmp_path / "nodes.py"))
