"""A lazy import has the same effect on a check as an ordinary one."""

import importlib
import subprocess
import sys
from pathlib import Path

import pytest

from everyway import ModelError, Outcome, UsageError, check
from everyway.testing import load_module

MODEL = """
{statement}
lazy import gauge_absent
from attrs import frozen
from everyway import Node, Protocol, always, choice, durable

@frozen
class Gauge(Node):
    level: int = durable(0)

    @choice
    def rise(self):
        if self.level < 0:
            gauge_absent.report()
        if self.level < {limit}:
            return self.become(level=self.level + 1)

@always
def stays_low(world):
    return world["gauge"].level <= 3

class Rising(Protocol):
    def nodes(self):
        return dict(gauge=Gauge())

    def promises(self):
        return [stays_low]
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    for name in [name for name in sys.modules if "gauge" in name]:
        del sys.modules[name]


def save(name, text):
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text(text)
    importlib.invalidate_caches()


@pytest.mark.parametrize(
    ("statement", "limit"),
    [
        ("lazy from gauge_config import LIMIT", "LIMIT"),
        ("lazy import gauge_config", "gauge_config.LIMIT"),
        ("__lazy_modules__ = ['gauge_config']\nfrom gauge_config import LIMIT", "LIMIT"),
    ],
)
def test_a_check_follows_the_source_and_the_settings_of_the_imported_module(statement, limit, monkeypatch):
    save("gauge_config.py", "import os\nLIMIT = int(os.getenv('GAUGE', 3))")
    save("gauge.py", MODEL.format(statement=statement, limit=limit))
    assert check("gauge.py", crashes=0).outcome is Outcome.HOLDS
    monkeypatch.setenv("GAUGE", "4")
    assert check("gauge.py", crashes=0).outcome is Outcome.VIOLATED
    save("gauge_config.py", "LIMIT = 2")
    assert check("gauge.py", crashes=0).outcome is Outcome.HOLDS


def test_an_impure_helper_is_refused():
    save("gauge_config.py", "CALLS = []\ndef limit():\n    CALLS.append(1)\n    return 3")
    save("gauge.py", MODEL.format(statement="lazy from gauge_config import limit", limit="limit()"))
    with pytest.raises(ModelError, match=r"'CALLS' of gauge_config\.py changed"):
        check("gauge.py", crashes=0)


def test_a_model_does_not_get_the_module_of_another_folder():
    for folder in ("old", "new"):
        save(f"{folder}/gauge_config.py", f"FOLDER = {folder!r}")
        save(f"{folder}/gauge.py", "lazy from gauge_config import FOLDER")
    load_module("old/gauge.py")
    with pytest.raises(UsageError, match="already uses the name 'gauge_config'"):
        load_module("new/gauge.py")


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        ["-m", "everyway", "check", "gauge.py", "--crashes", "0"],
        ["-c", "from everyway import check; raise SystemExit(not check('gauge.py', crashes=0))"],
    ],
)
@pytest.mark.parametrize(("limit", "exit_code"), [(3, 0), (4, 1)])
def test_a_model_is_checked_if_all_imports_are_lazy(command, limit, exit_code):
    save("gauge_config.py", f"LIMIT = {limit}")
    # The model's own imports stay lazy, so a module that it never uses may be missing.
    statement = "from gauge_config import LIMIT\nimport gauge_missing"
    save("gauge.py", MODEL.format(statement=statement, limit="LIMIT"))
    done = subprocess.run(
        [sys.executable, "-X", "lazy_imports=all", *command], capture_output=True, text=True
    )
    assert (done.returncode, done.stderr) == (exit_code, "")


@pytest.mark.parametrize("module", ["gauges.config", "gauges.inner.config"])
def test_the_import_of_a_submodule_is_no_change_of_its_package(module):
    save("gauges/__init__.py", "")
    save(f"{module.replace('.', '/')}.py", "LIMIT = 3")
    save("gauge.py", MODEL.format(statement=f"lazy import {module}", limit=f"{module}.LIMIT"))
    assert check("gauge.py", crashes=0).outcome is Outcome.HOLDS


RULES = """
from everyway import always
lazy import gauge_absent
lazy from gauge_common import {name}

@always
def is_natural(world):
    return world["gauge"].level >= 0
"""


def save_rules(name):
    save("gauge.py", MODEL.format(statement="", limit=3))
    save(
        "gauge_common.py",
        "from everyway import always\nrests = always(lambda w: not w['gauge'].level, name='rests')",
    )
    save("gauge_rules.py", RULES.format(name=name))


@pytest.mark.parametrize(
    ("word", "names"), [("gauge_rules.py", {"rests", "is natural"}), ("gauge_rules.py:Rests", {"rests"})]
)
def test_a_file_of_promises_includes_those_that_it_imports(word, names):
    save_rules("rests")
    report = check("gauge.py", word, crashes=0)
    assert report.outcome is Outcome.VIOLATED
    assert names <= {verdict.property.name for verdict in report.verdicts}


def test_a_promise_that_cannot_be_imported_is_an_error():
    save_rules("misspelt")
    with pytest.raises(
        UsageError, match=r"gauge_rules\.py: the lazy import of 'misspelt' raised ImportError"
    ):
        check("gauge.py", "gauge_rules.py", crashes=0)


def test_an_imported_model_is_found_by_its_name_in_any_case():
    save("gauge.py", MODEL.format(statement="", limit=3))
    save("gauge_index.py", "lazy from gauge import Rising")
    assert check("gauge_index.py:rising", crashes=0).outcome is Outcome.HOLDS
