"""The advice to install a package reaches the environment that everyway runs in."""

import sys

import pytest

from everyway.support.shell import install_command


@pytest.mark.parametrize(
    ("marker", "command"),
    [
        ("pyvenv.cfg", "pip install typst"),
        ("uv-receipt.toml", "uv pip install --python everyway typst"),
        ("pipx_metadata.json", "pipx inject everyway typst"),
    ],
)
def test_the_command_is_that_of_the_installer(tmp_path, monkeypatch, marker, command):
    (tmp_path / "everyway").mkdir()
    (tmp_path / "everyway" / marker).touch()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "prefix", "everyway")
    assert install_command("typst") == command
