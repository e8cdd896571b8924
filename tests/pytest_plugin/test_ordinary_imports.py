"""pytest does not rewrite everyway's own modules, although their distribution has a plugin."""

import subprocess
import sys

CONFTEST = """
import pytest
pytest.register_assert_rewrite("everyway.language", "helper")  # as pytest does for an installed wheel
import everyway.language.world
"""
TEST = """
import everyway.language.world, helper

def test_loaders():
    assert type(everyway.language.world.__loader__).__name__ == "SourceFileLoader"
    assert type(helper.__loader__).__name__ == "AssertionRewritingHook"
"""


def test_only_the_modules_of_the_project_are_rewritten(tmp_path):
    for name, source in {"conftest": CONFTEST, "helper": "", "test_loaders": TEST}.items():
        (tmp_path / f"{name}.py").write_text(source)
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-q",
        "--disable-plugin-autoload",
        "-p",
        "everyway.pytest_plugin",
    ]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout
