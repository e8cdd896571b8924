"""launch.py in a minimal clone, with a stand-in for uv that records its arguments and needs no network."""

import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="the stand-in for uv is a shell script")

ROOT = Path(__file__).resolve().parents[2]
UV = """#!/bin/sh
bin=$(dirname "$4")
shift 4
echo "$*" >> installations
echo "output of the installer"
[ ! -e before-install ] || . ./before-install
for name in everyway pytest; do
  printf '#!/bin/sh\\necho "%s $*"\\nexit 7\\n' $name > "$bin/$name"
  chmod +x "$bin/$name"
done
touch explorer/engines/tables/_kernel.so explorer/engines/decision_diagrams/_kernel.so
"""
INSTALL = "--reinstall-package everyway --editable {} pip --only-binary=z3-solver"


class Clone:
    def __init__(self, folder):
        self.root, self.tools = folder / "a clone", folder / "tools"
        for engine in ("tables", "decision_diagrams"):
            (self.root / "explorer/engines" / engine).mkdir(parents=True)
        (self.root / "everyway" / "live").mkdir(parents=True)
        for name in (
            "launch.py",
            "pyproject.toml",
            "setup.py",
            "explorer/engines/tables/kernel.c",
            "explorer/engines/decision_diagrams/kernel.c",
            "everyway/live/shim.c",
        ):
            shutil.copy(ROOT / name, self.root / name)
        self.tools.mkdir()
        (self.tools / "uv").write_text(UV)
        (self.tools / "uv").chmod(0o755)

    def start(self, *arguments, prelude=""):
        script = (
            f"{prelude}\nimport runpy\nrunpy.run_path({str(self.root / 'launch.py')!r}, run_name='__main__')"
        )
        return subprocess.Popen(
            [sys.executable, "-c", script, *arguments],
            cwd=self.tools,
            env=os.environ | {"PATH": f"{self.tools}{os.pathsep}{os.defpath}"},
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def run(self, *arguments, prelude=""):
        with self.start(*arguments, prelude=prelude) as process:
            stdout, stderr = process.communicate(timeout=300)
        return process.returncode, stdout, stderr

    @property
    def installations(self):
        return (self.root / "installations").read_text().splitlines()


@pytest.fixture
def clone(tmp_path):
    return Clone(tmp_path)


def test_the_first_command_installs_and_the_second_only_runs(clone):
    code, stdout, stderr = clone.run("check", "2pc")
    assert (code, stdout) == (7, "everyway check 2pc\n")
    assert "Installing everyway in .venv" in stderr
    assert clone.run("check", "2pc") == (7, "everyway check 2pc\n", "")
    assert clone.installations == [INSTALL.format(".")]


def test_an_installation_compiles_the_modules_even_if_python_writes_no_bytecode(clone, monkeypatch):
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    monkeypatch.delenv("PYTHONPYCACHEPREFIX", raising=False)
    (clone.root / "explorer/__init__.py").touch()
    (clone.root / "before-install").write_text(
        "(cd .venv/lib/*/site-packages; touch library.py; echo '(' > broken.py)"
    )
    assert clone.run("list")[:2] == (7, "everyway list\n")
    compiled = {path.name.partition(".")[0]: path for path in clone.root.rglob("*.pyc")}
    assert compiled.keys() == {"__init__", "library"}
    compiled["library"].unlink()
    clone.run("list")
    assert not compiled["library"].exists()


def test_an_unexpected_error_does_not_have_the_exit_code_of_a_violation(clone):
    code, _, stderr = clone.run("list", prelude="import hashlib; hashlib.sha256 = None")
    assert code == 2
    assert "TypeError" in stderr


def test_without_a_compiler_the_launcher_says_so_and_shows_each_step_once(clone):
    (clone.root / "before-install").write_text(
        'for step in unpacking unpacking compiling; do echo $step >> "$EVERYWAY_LAUNCHER_PROGRESS"; done'
    )
    no_compiler = "import shutil; shutil.which = lambda name: name == 'uv'"
    assert clone.run("list", prelude=no_compiler)[2].splitlines() == [
        "Installing everyway in .venv ...",
        "There is no C compiler, so one is downloaded. That can take ten minutes.",
        "  unpacking ...",
        "  compiling ...",
    ]
    assert "compiler" not in clone.run("install", "pdf", prelude=no_compiler)[2]


def test_extras_are_added_on_demand_and_kept(clone):
    assert clone.run("install", "pdf")[:2] == (0, "")
    (clone.tools / "test_mine.py").touch()
    assert clone.run("test", "test_mine.py", "-x")[:2] == (7, "pytest test_mine.py -x\n")
    assert clone.run("test", "-x")[1].startswith("pytest -n ")
    assert clone.installations == [INSTALL.format(".[pdf]"), INSTALL.format(".[pdf,test]")]


def test_a_changed_build_input_or_a_missing_kernel_reinstalls(clone):
    clone.run("list")
    for name in ("pyproject.toml", "setup.py", "explorer/engines/tables/kernel.c"):
        with open(clone.root / name, "a") as file:
            file.write("\n")
        clone.run("list")
    (clone.root / "explorer/engines/tables/_kernel.so").unlink()
    clone.run("list")
    assert clone.installations == [INSTALL.format(".")] * 5


def test_a_killed_installation_is_repaired_and_the_users_packages_stay(clone):
    clone.run("list")
    (clone.root / ".venv" / "mine.py").touch()
    (clone.root / "before-install").write_text("rm before-install; kill -9 $PPID; exit")
    assert clone.run("test")[0] == -signal.SIGKILL
    assert clone.run("list")[:2] == (7, "everyway list\n")
    assert clone.installations[2:] == ["--reinstall --editable . pip --only-binary=z3-solver"]
    assert (clone.root / ".venv" / "mine.py").exists()


def test_an_environment_without_its_python_is_recreated(clone):
    clone.run("list")
    (clone.root / ".venv/bin/python").unlink()
    (clone.root / ".venv/bin/python").symlink_to("uninstalled")
    assert clone.run("list")[:2] == (7, "everyway list\n")
    assert (clone.root / ".venv/bin/python").exists()


def test_an_environment_of_an_older_python_is_recreated_with_its_extras(clone):
    clone.run("install", "pdf")
    [packages] = clone.root.glob(".venv/lib/python*/site-packages")
    (packages / "older.pth").write_text("import sys; sys.version_info = (3, 11, 7)\n")
    with open(clone.root / "pyproject.toml", "a") as file:  # as after `git pull`
        file.write("\n")
    assert clone.run("list")[:2] == (7, "everyway list\n")
    assert not (packages / "older.pth").exists()
    assert clone.installations == [INSTALL.format(".[pdf]")] * 2


def test_a_foreign_environment_is_left_alone(clone):
    (clone.root / ".venv").mkdir()
    (clone.root / ".venv" / "pyvenv.cfg").touch()
    assert clone.run("list")[:2] == (7, "everyway list\n")
    assert os.listdir(clone.root / ".venv") == ["pyvenv.cfg"]
    assert (clone.root / ".venv-everyway/bin/everyway").exists()


def test_a_second_launcher_waits_for_the_first(clone):
    os.mkfifo(clone.root / "gate")
    (clone.root / "before-install").write_text("read line < gate")
    with clone.start("list") as first:
        with open(clone.root / "gate", "w"):  # opens once the installer runs, and holds it there
            second = clone.start("list")
            message = second.stderr.readline()
        assert first.communicate()[0] == second.communicate()[0] == "everyway list\n"
    assert message.startswith("Waiting for another launch.py")
    assert clone.installations == [INSTALL.format(".")]


def test_without_an_installer_the_error_names_the_package_and_other_commands_still_work(clone):
    clone.run("list")
    (clone.root / "before-install").write_text("exit 1")
    no_pip = """
import subprocess
run = subprocess.run
subprocess.run = lambda command, **options: run(["false"] if "-m" in command else command, **options)
"""
    code, stdout, stderr = clone.run("test", prelude=no_pip)
    assert (code, stdout) == (2, "")
    assert "apt install python3-venv" in stderr.splitlines()[-1]
    assert clone.run("list") == (7, "everyway list\n", "")


@pytest.mark.parametrize(
    ("arguments", "prelude", "message"),
    [
        (["list"], "import sys; sys.version_info = (3, 14, 0)", "error: everyway needs Python 3.15 or newer"),
        (["install", "pfd"], "", "error: there is no extra 'pfd'. Choose from: "),
    ],
)
def test_errors_leave_nothing_behind(clone, arguments, prelude, message):
    code, stdout, stderr = clone.run(*arguments, prelude=prelude)
    assert (code, stdout, stderr[: len(message)]) == (2, "", message)
    assert not (clone.root / ".venv").exists()
