"""A file has one module under all its names, an edit is noticed, and a promise about twin classes is refused."""

import importlib
import runpy
import sys
from pathlib import Path

import pytest

from everyway import UsageError, check
from everyway.executors.cluster import sources_of
from everyway.explorer import Check
from everyway.explorer.provenance.corrections import corrections_since
from everyway.inspection.loading import file_module

MODEL = """
from attrs import frozen
from everyway import Node, Protocol, choice, volatile

LIMIT = 2

@frozen
class Dial(Node):
    value: int = volatile(0)

    @choice
    def turn(self):
        if self.value < LIMIT:
            return self.become(value=self.value + 1)

class Panel(Protocol):
    def nodes(self):
        return {"D": Dial()}
"""
REPAIRED = MODEL.replace("LIMIT = 2", "LIMIT = 1")
RULES = """
from everyway import always
from dials import Dial

@always
def low(world):
    return all(dial.value < 2 for dial in world.nodes(Dial))
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    save("dials.py", MODEL)
    save("dial_rules.py", RULES)
    yield
    for name in [name for name in sys.modules if "dial_" in name or name.endswith("dials")]:
        del sys.modules[name]


def save(name, text):
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text(text)
    importlib.invalidate_caches()


def outcome(model="dials.py", promises="dial_rules.py"):
    return check(model, promises).outcome.value


@pytest.mark.parametrize("model", ["dials.py", "dials:Panel"])
@pytest.mark.parametrize("promises", ["dial_rules.py", "dial_rules:low"])
def test_an_edit_of_the_model_is_noticed(model, promises):
    outcomes = []
    for text in (REPAIRED, MODEL, MODEL, REPAIRED):
        save("dials.py", text)
        outcomes.append(outcome(model, promises))
    assert outcomes == ["holds", "violated", "violated", "holds"]


def test_an_edit_of_an_imported_file_is_noticed():
    save("dials.py", MODEL.replace("LIMIT = 2", "from dial_limit import LIMIT"))
    save("dial_limit.py", "LIMIT = 1")
    assert outcome() == "holds"
    save("dial_limit.py", "LIMIT = 2")
    assert outcome() == "violated"


def test_an_edit_after_the_users_own_import_is_noticed():
    assert importlib.import_module("dials") is file_module("dials.py")
    save("dials.py", REPAIRED)
    assert outcome() == "holds"


def test_a_later_import_gets_the_module_that_was_loaded_by_path():
    save("dial_models/dials.py", MODEL)
    module = file_module("dial_models/dials.py")
    assert importlib.import_module("dial_models.dials") is module
    assert "class Dial" not in sources_of(module.Panel)["dial_models/dials.py"]  # a cluster gets one copy


def test_projects_with_the_same_file_names_stay_apart():
    for folder, text in {"a": REPAIRED, "b": MODEL, "c": REPAIRED}.items():
        save(f"{folder}/dials.py", text)
        save(f"{folder}/dial_rules.py", RULES)
    outcomes = [outcome(f"{folder}/dials.py", f"{folder}/dial_rules.py") for folder in "abcabc"]
    assert outcomes == ["holds", "violated", "holds"] * 2


def test_a_script_is_the_module_that_its_promises_import():
    save("dials.py", MODEL + "from everyway import check\nreport = check(Panel(), 'dial_rules.py')")
    script = runpy.run_path(str(Path("dials.py").resolve()), run_name="__main__")
    assert script["report"].outcome.value == "violated"


def test_a_promise_from_before_an_edit_is_refused():
    rules = importlib.import_module("dial_rules")
    save("dials.py", MODEL + "# edited")
    with pytest.raises(UsageError, match=r"'low' uses another class Dial .* dials.py has defined it twice"):
        outcome(promises=rules)


def test_a_promise_about_a_copy_of_the_model_is_refused():
    save("dial_copy.py", MODEL)
    with pytest.raises(UsageError, match=r"its own is from .*dials.py, and the model's from .*dial_copy.py"):
        outcome("dial_copy.py")


@pytest.mark.parametrize(("file", "is_repeated"), [("dial_rules.py", False), ("other/dial_rules.py", True)])
def test_a_stored_pass_that_may_rest_on_twins_is_checked_again(file, is_repeated):
    save(file, RULES)
    asked = Check.of("dials.py", file)
    assert bool(corrections_since(6, asked.system, asked.properties)) == is_repeated


def test_a_file_in_utf16_is_refused_with_the_remedy():
    Path("dials.py").write_text(MODEL, encoding="utf-16")
    with pytest.raises(UsageError, match=r"dials.py has null bytes, .* Save it as UTF-8"):
        outcome()
