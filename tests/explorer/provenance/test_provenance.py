"""A stored search is not continued after anything that its model read has changed."""

import importlib
import re
import shutil
import sys
import types

import pytest

from everyway import UsageError, check, climb
from everyway.explorer import Check, explore
from everyway.explorer.automatic.frontier.results.progress import stop_after
from everyway.explorer.provenance.fingerprint import Constants, Fingerprints

MODEL = """
import functools, importlib, json, os, types
from pathlib import Path
from attrs import frozen
from everyway import Node, Protocol, always, choice, volatile
from everyway.code import client, sqlite

HERE = Path(__file__).parent

def from_file():
    return json.loads((HERE / "top.json").read_text())

{top}

@frozen
class Counter(Node):
    top: int = 0
    count: int = volatile(0)

    @choice
    def add(self):
        if self.count < 9 and (self.count < 3 or {handler}):
            return self.become(count=self.count + 1)

@frozen
class Counting(Protocol):
    def nodes(self):
        return {{"A": Counter(top={nodes}), {more}}}

    def promises(self):
        return [always(lambda world: world["A"].count <= {promise}, name="low")]
"""
USERS = """
class Users:
    def __init__(self, connection):
        self.connection = connection
"""
# Each case: the parts of the model, and the input that the error must name. No edit changes a stored state.
CASES = {
    "a global": ({"top": "TOP = from_file()", "promise": "TOP"}, "TOP"),
    "a settings object": (
        {
            "top": "class Settings: pass\nS = Settings()\nS.tops = {'a': [from_file()]}",
            "promise": "S.tops['a'][0]",
        },
        "S",
    ),
    "a class attribute": (
        {"top": "class Config:\n    TOP = from_file()", "promise": "Config.TOP"},
        "Config.TOP",
    ),
    "a default": (
        {"top": "def top(n=from_file()):\n    return n", "promise": "top()"},
        "the defaults of top",
    ),
    "a closure": ({"top": "top = (lambda n: lambda: n)(from_file())", "promise": "top()"}, "n in"),
    "another module": ({"top": "import settings", "promise": "settings.TOP"}, "TOP"),
    "a variable at import": ({"top": "TOP = int(os.environ['TOP'])", "promise": "TOP"}, "TOP"),
    "nodes()": ({"nodes": "from_file()"}, "top.json"),
    "a handler": ({"handler": "from_file()"}, "top.json"),
    "a promise": ({"promise": "from_file()"}, "top.json"),
    "a variable in a handler": ({"handler": "os.getenv('TOP')"}, "$TOP"),
    "a variable that was not set": ({"handler": "'NEW' not in os.environ"}, "$NEW"),
    "a folder": ({"handler": "list((HERE / 'migrations').iterdir())"}, "migrations"),
    "a folder, by an imported function": (
        {"top": "from os import listdir", "handler": "listdir(HERE / 'migrations')"},
        "migrations",
    ),
    "a module by its name": ({"nodes": "importlib.import_module('lim' + 'it').top() * 0"}, "limit.py"),
    "an installed package": ({"top": "import vendored", "handler": "vendored.top()"}, "package vendored"),
    "a schema": ({"top": USERS, "more": "'db': sqlite(Users, HERE / 'schema.sql')"}, "schema.sql"),
    "a file that production code reads": (
        {
            "top": "from io import open\nasync def read():\n    open(HERE / 'top.json').close()",
            "more": "'c': client(read)",
        },
        "top.json",
    ),
    "production code": (
        {"more": "'c': client(importlib.import_module('lim' + 'it').work)"},
        "limit.py",
    ),
}
MODULES = ("counting_model", "settings", "limit", "vendored")


class Project:
    """A model and what it reads, in a folder."""

    def __init__(self, folder, monkeypatch, parts):
        self.folder, self._monkeypatch = folder, monkeypatch
        (folder / "migrations").mkdir(parents=True)
        (folder.parent / "site-packages").mkdir()
        defaults = {"top": "", "handler": "True", "nodes": "0", "promise": "99", "more": ""}
        (folder / "counting_model.py").write_text(MODEL.format(**defaults | parts))
        (folder / "settings.py").write_text("import os\nTOP = int(os.getenv('TOP'))\n")
        self.write(50)

    def write(self, top):
        self._monkeypatch.setenv("TOP", str(top))
        if top != 50:
            self._monkeypatch.setenv("NEW", "")
        (self.folder / "top.json").write_text(str(top))
        (self.folder / "migrations" / f"{top}.txt").touch()
        (self.folder / "schema.sql").write_text(f"CREATE TABLE users (age INTEGER CHECK (age < {top}))")
        source = f"def top():\n    return {top}\n\nasync def work():\n    return {top}\n"
        (self.folder / "limit.py").write_text(source)
        (self.folder.parent / "site-packages" / "vendored.py").write_text(source)

    def model(self):
        """Import the model as a new process would."""
        for name in MODULES:
            sys.modules.pop(name, None)
        self._monkeypatch.syspath_prepend(self.folder.parent / "site-packages")
        self._monkeypatch.syspath_prepend(self.folder)
        return importlib.import_module("counting_model").Counting()


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    monkeypatch.delenv("NEW", raising=False)
    yield lambda parts: Project(tmp_path / "project", monkeypatch, parts)
    for name in MODULES:
        sys.modules.pop(name, None)


def search(model, folder, **options):
    explored = explore(Check.of(model, max_states=7), checkpoints=folder, **options)
    assert explored.statistics.checkpoint_error == ""


def climb_up(model, folder, workers=1, **options):
    climb(model, within=600, workers=workers, checkpoints=folder, on_progress=stop_after(2, 10**9), **options)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("run", [search, pytest.param(climb_up, marks=pytest.mark.slow)])
@pytest.mark.parametrize("case", CASES)
def test_a_search_resumes_only_while_its_inputs_are_unchanged(project, tmp_path, run, case):
    parts, named = CASES[case]
    made, folder = project(parts), tmp_path / "kept"
    run(made.model(), folder)
    run(made.model(), folder, resumes=True)
    made.write(600)
    with pytest.raises(UsageError, match=rf"the model has changed .*\(.*{re.escape(named)}"):
        run(made.model(), folder, resumes=True)
    assert not (folder / "restarted").exists()


@pytest.mark.slow
def test_a_file_that_only_a_worker_process_read_counts(project, tmp_path):
    made = project({"handler": "from_file()"})
    climb_up(made.model(), tmp_path / "kept", workers=2)
    made.write(600)
    with pytest.raises(UsageError, match=r"top\.json"):
        climb_up(made.model(), tmp_path / "kept", workers=2, resumes=True)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("run", [search, climb_up])
def test_a_project_can_be_moved_and_its_files_still_count(project, tmp_path, run):
    made = project({"top": "WHERE = str(HERE)", "handler": "WHERE and from_file()"})
    run(made.model(), tmp_path / "kept")
    made.folder = shutil.copytree(made.folder, tmp_path / "moved")
    run(made.model(), shutil.copytree(tmp_path / "kept", tmp_path / "copy"), resumes=True)
    (made.folder / "top.json").write_text("600")
    for folder in ("kept", "copy"):
        with pytest.raises(UsageError, match=r"moved.top\.json"):
            run(made.model(), tmp_path / folder, resumes=True)


@pytest.mark.usefixtures("without_growth_hint")
def test_a_model_that_is_edited_while_it_is_checked_is_refused(project, tmp_path):
    made = project({"handler": "(HERE / 'counting_model.py').open('a').write('#') "})
    check(made.model(), max_states=7, checkpoints=tmp_path / "kept")
    with pytest.raises(UsageError, match=r"the model has changed .*counting_model\.py"):
        check(made.model(), max_states=7, checkpoints=tmp_path / "kept", resumes=True)


def test_changed_handler_results_are_noticed_whatever_their_cause(project, tmp_path):
    made = project({"handler": "(HERE / 'flag').exists()"})  # a checkpoint does not record this
    (made.folder / "flag").touch()
    search(made.model(), tmp_path / "search")
    climb_up(made.model(), tmp_path / "climb")
    (made.folder / "flag").unlink()
    with pytest.raises(UsageError, match="its handlers answer differently"):
        search(made.model(), tmp_path / "search", resumes=True)
    with pytest.raises(UsageError, match="a check ends differently"):
        climb_up(made.model(), tmp_path / "climb", resumes=True)


def test_unused_inputs_may_change(project, tmp_path):
    made = project({"top": "UNUSED = from_file()", "handler": "os.environ.copy()"})
    search(made.model(), tmp_path / "kept")
    made.write(600)
    search(made.model(), tmp_path / "kept", resumes=True)


def test_a_temporary_file_of_the_model_is_not_an_input(project, tmp_path):
    top = "import tempfile\ndef echo():\n    with tempfile.NamedTemporaryFile('w') as file:\n"
    top += "        print(1, file=file, flush=True)\n        return len(Path(file.name).read_text())"
    made = project({"top": top, "nodes": "echo()"})
    search(made.model(), tmp_path / "kept")
    search(made.model(), tmp_path / "kept", resumes=True)


@pytest.mark.parametrize("run", [search, pytest.param(climb_up, marks=pytest.mark.slow)])
def test_a_model_without_a_file_counts_by_its_code(tmp_path, monkeypatch, run):
    def typed(promise):
        module = types.ModuleType("notebook")
        monkeypatch.setitem(sys.modules, "notebook", module)
        source = MODEL.format(top="", handler="True", nodes="0", promise=promise, more="")
        exec(compile(source.replace("__file__", "''"), "<cell>", "exec"), vars(module))
        return module.Counting()

    run(typed(99), tmp_path / "kept")
    run(typed(99), tmp_path / "kept", resumes=True)
    with pytest.raises(UsageError, match=r"the model has changed .*the code of Counting\.promises"):
        run(typed(98), tmp_path / "kept", resumes=True)


def test_code_without_a_file_counts_by_the_extent_of_its_try_blocks():
    def typed(body):
        namespace = {"__name__": "notebook"}
        exec(compile(f"def run(first, second):\n{body}", "<cell>", "exec"), namespace)
        return Constants(lambda name, _: name == "notebook", "").collect({"the nodes": namespace["run"]})

    wide = " try:\n  first()\n  second()\n except KeyError: pass"
    narrow = " try:\n  first()\n except KeyError: pass\n else:\n  second()"
    assert typed(wide) == typed(wide)
    assert typed(wide)["the try blocks of run"] != typed(narrow)["the try blocks of run"]
    # Release 0.18 stored only this digest, and the names that a checkpoint lacks are not compared.
    assert typed(wide)["the code of run"] == "5f9206eb5f75b2ec9d75dfe07c707c31"


def test_fingerprints_distinguish_values_but_not_set_order():
    values = [5, 5.0, True, "5", (5,), [5], {5}, {5: 5}, {5: 6}, ((5,), 6), (5, (6,)), 0.0, -0.0, None]
    assert len({Fingerprints()(value) for value in values}) == len(values)
    assert Fingerprints()({0, 8}) == Fingerprints()({8, 0})
