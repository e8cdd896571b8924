"""The files that a model imports: an edit is noticed however they were imported, and a missing package is located."""

import importlib
import sys
from pathlib import Path

import pytest

from everyway.inspection.loading import file_module

MODEL = """
from everyway import Protocol
{top}

class Tank(Protocol):
    def limit():
        {inside}
        return LIMIT
"""
STATEMENT = "from tank_settings import LIMIT"
CALL = "import importlib; LIMIT = importlib.import_module('tank_settings').LIMIT"


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    yield
    for name in [name for name in sys.modules if "tank_" in name]:
        del sys.modules[name]


@pytest.mark.parametrize(
    ("top", "inside", "imported_first"),
    [
        ("", STATEMENT, None),
        (CALL, "", None),
        (STATEMENT, "", "tank_model"),
        (STATEMENT, "", "tank_settings"),
    ],
)
def test_an_edit_is_noticed(top, inside, imported_first):
    Path("tank_model.py").write_text(MODEL.format(top=top, inside=inside))
    Path("tank_settings.py").write_text("from tank_limit import LIMIT")
    for limit in (1, 2, 3):
        Path("tank_limit.py").write_text(f"LIMIT = {limit}")
        if imported_first:
            importlib.import_module(imported_first)
        module = file_module("tank_model.py")
        assert module.Tank.limit() == limit
        assert file_module("tank_model.py") is module
