"""A module runs again only for what it read during its import. That loses no patch, and breaks no other test."""

import importlib
import os
import pickle
import sqlite3
import subprocess
import sys
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing
from importlib.util import spec_from_file_location
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import numpy  # noqa: F401 (it has kept Python's open before a model is loaded)
import pytest

from everyway import UsageError
from everyway.testing import load_module

CONFIG = """
LIMIT = 1
connection = None

def limit():
    return LIMIT

def connect():
    global connection
    connection = object()
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KIOSK", "1")
    save("kiosk_config.py", CONFIG)
    yield
    for name in [name for name in sys.modules if "kiosk" in name]:
        del sys.modules[name]


def save(name, text):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text)
    importlib.invalidate_caches()


def load(text=None):
    if text is not None:
        save("kiosk.py", f"import os\nfrom pathlib import Path\n{text}")
    return load_module("kiosk.py")


@pytest.mark.parametrize(
    "expression",
    [
        "dict(os.environ)",
        "os.environ.copy()",
        "[name for name, _ in os.environ.items()]",
        "os.getenv('PYTEST_CURRENT_TEST')",
        "Path('app.log').exists()",
        "Path('app.log').resolve()",
        "Path().resolve()",
        "Path().mkdir(exist_ok=True)",
        "open('app.log', 'a').close()",
    ],
)
def test_the_next_test_changes_nothing_that_a_module_has_read(expression, monkeypatch):
    save("app.log", "")
    os.utime(".", (0, 0))
    module = load(expression)
    monkeypatch.setenv("PYTEST_CURRENT_TEST", "the next test")
    save("app.log", "a line")
    os.utime(".", (1, 1))
    assert load() is module


def test_a_variable_that_only_functions_read_may_change(monkeypatch):
    module = load(
        '"""Uses the connection."""\nimport kiosk_config\nfrom kiosk_config import connect, limit\n'
        "class Till:\n    connection: object\n"
        "    def sell(self):\n        return kiosk_config.connection, kiosk_config.LIMIT\n"
        "TILL = Till()"
    )
    module.connect()
    monkeypatch.setattr("kiosk_config.LIMIT", 2)
    assert load() is module


@pytest.mark.parametrize(
    "text",
    [
        "from kiosk_config import LIMIT as VALUE",
        "from kiosk_config import *\nVALUE = LIMIT\ndel LIMIT",
        "import kiosk_config\ndef read():\n    return kiosk_config.LIMIT\nVALUE = read()",
        "import kiosk_config\nVALUE = getattr(kiosk_config, 'limit'.upper())",
        "import kiosk_config\nVALUE = vars(kiosk_config)['LIMIT']",
        "import kiosk_config\nVALUE = LIMIT = kiosk_config.limit()",
    ],
)
def test_a_variable_that_the_import_has_read_counts(text, monkeypatch):
    assert load(text).VALUE == 1
    monkeypatch.setattr("kiosk_config.LIMIT", 2)
    assert load().VALUE == 2


SETTINGS = """
import collections, dataclasses, types
@dataclasses.dataclass(slots=True)
class Slotted:
    limit: int = 1
class Settings:
    limit = other = 1
    @property
    def derived(self):
        return self.limit
    def method(self):
        return 1
settings, slotted, table, sizes = Settings(), Slotted(), collections.OrderedDict(), [1]
nested = types.SimpleNamespace(retry=types.SimpleNamespace(limit=1))
"""
MEMBERS = {
    "Settings.limit": lambda module: mock.patch.object(module.Settings, "limit", 2),
    "settings.limit": lambda module: mock.patch.object(module.settings, "limit", 2),
    "settings.derived": lambda module: mock.patch.object(module.settings, "limit", 2),
    "settings.method()": lambda module: mock.patch.object(module.settings, "method", return_value=2),
    "slotted.limit": lambda module: mock.patch.object(module.slotted, "limit", 2),
    "nested.retry.limit": lambda module: mock.patch.object(module.nested.retry, "limit", 2),
    "table.get('limit', 1)": lambda module: mock.patch.dict(module.table, limit=2),
    "__dict__.get('sizes')[0]": lambda module: mock.patch.object(module, "sizes", [2]),
}


@pytest.mark.parametrize("member", MEMBERS)
@pytest.mark.parametrize("text", ["VALUE = app.{}", "def read():\n    return app.{}\nVALUE = read()"])
def test_a_member_that_the_import_has_read_counts(member, text):
    save("kiosk_app.py", SETTINGS)
    app = load(f"import kiosk_app as app\n{text.format(member)}").app
    with MEMBERS[member](app):
        assert load().VALUE == 2
    assert load().VALUE == 1


def test_a_member_that_only_functions_read_may_change():
    save("kiosk_app.py", SETTINGS)
    module = load(
        "from kiosk_app import settings\nVALUE = settings.limit\ndef read():\n    return settings.other"
    )
    module.settings.other = 2
    assert load() is module


@pytest.mark.parametrize("member", MEMBERS)
def test_a_patch_of_any_member_is_refused_rather_than_lost(member, monkeypatch):
    module = load(f"{SETTINGS}\nos.getenv('KIOSK')")
    monkeypatch.setenv("KIOSK", "2")
    with MEMBERS[member](module), pytest.raises(UsageError, match="would discard the new value of"):
        load()


def test_a_patch_of_a_module_that_has_run_again_is_refused(monkeypatch):
    old = load(f"{CONFIG}\nCACHE = {{}}\nos.getenv('KIOSK')")
    monkeypatch.setenv("KIOSK", "2")
    new = load()
    old.connect()
    old.CACHE["key"] = 1
    assert load() is new
    with (
        mock.patch.object(old, "LIMIT", 2),
        pytest.raises(UsageError, match="value of LIMIT in its old module"),
    ):
        load()
    assert load() is new


def test_a_variable_that_was_absent_counts():
    config = load("import kiosk_config\nVALUE = getattr(kiosk_config, 'SIZE', 1)").kiosk_config
    config.SIZE = 2
    assert load().VALUE == 2


@pytest.mark.parametrize(
    "patch",
    [
        mock.patch("os.environ", {"KIOSK": "2"}),
        mock.patch("os.getenv", return_value="2"),
        mock.patch.dict(sys.modules, kiosk_sizes=SimpleNamespace(SIZE="2")),
    ],
)
def test_a_module_that_got_a_mock_runs_again_without_it(patch):
    save("kiosk_sizes.py", "import os\nSIZE = os.getenv('KIOSK')")
    with patch:
        module = load("from kiosk_sizes import SIZE")
        assert module.SIZE == "2"
    sys.modules["kiosk"] = module  # patch.dict has removed it
    assert load().SIZE == "1"


def test_a_search_for_proxies_or_versions_reads_nothing_else(monkeypatch):
    module = load(
        "import importlib.metadata, urllib.request\n"
        "importlib.metadata.version('attrs'), urllib.request.getproxies_environment()"
    )
    monkeypatch.setenv("KIOSK", "2")
    save("notes.txt", "")
    assert load() is module


def test_a_thread_waits_for_the_import_in_another(monkeypatch):
    gate = SimpleNamespace(reached=threading.Event(), opened=threading.Event())
    monkeypatch.setitem(sys.modules, "kiosk_gate", gate)
    save("kiosk.py", "from kiosk_gate import opened, reached\nreached.set()\nopened.wait()\nVALUE = 1")
    with ThreadPoolExecutor(2) as pool:
        first = pool.submit(load)
        gate.reached.wait(60)
        second = pool.submit(lambda: load().VALUE)
        wait([second], timeout=0.2)
        gate.opened.set()
    assert (first.result().VALUE, second.result()) == (1, 1)


def write_data(number):
    save("data/limit.txt", str(number))
    save(f"data/{number}.flag", "")
    with tarfile.open("data.tar", "w") as archive:
        archive.add("data/limit.txt")
    with closing(sqlite3.connect("data.db")) as connection:
        connection.execute(f"PRAGMA user_version = {number}")


@pytest.mark.parametrize(
    "text",
    [
        "import numpy\nVALUE = numpy.loadtxt('data/limit.txt')",
        "import io\nwith io.open(file='data/limit.txt', mode='r+') as file:\n    VALUE = file.read()",
        "file = os.open('data/limit.txt', os.O_RDONLY)\nVALUE = os.read(file, 1)\nos.close(file)",
        "import tarfile\nwith tarfile.open('data.tar') as tar:\n    VALUE = tar.extractfile('data/limit.txt').read()",
        "import sqlite3\ndb = sqlite3.connect('data.db')\n[[VALUE]] = db.execute('PRAGMA user_version')\ndb.close()",
        "VALUE = len(list(Path('data').glob('*.flag')))",
        "with open('data/limit.txt', 'a+') as file:\n    file.seek(0)\n    VALUE = file.read()",
        "import tokenize\nwith tokenize.open('data/limit.txt') as file:\n    VALUE = file.read()",
        "import pkgutil\nVALUE = pkgutil.get_data('kiosk_files', 'data/limit.txt')",
        "from kiosk_files import listdir\nVALUE = len(listdir('data')) - 1",
    ],
)
def test_a_file_counts_however_it_is_read(text, monkeypatch):
    save("kiosk_files.py", "from os import listdir")
    monkeypatch.syspath_prepend(Path.cwd())
    importlib.import_module("kiosk_files")
    write_data(1)
    module = load(text)
    assert (int(module.VALUE), load()) == (1, module)
    write_data(2)
    assert int(load().VALUE) == 2


def test_a_module_that_keeps_a_function_of_python_gets_one_that_behaves_alike():
    module = load(
        "from os import listdir\nclass Files:\n    opener = open\nHAS_FD = os.open in os.supports_dir_fd\n"
        "import pickle\nTABLE = [open, os.path.exists]\nPICKLED = pickle.dumps(TABLE)"
    )
    assert pickle.loads(pickle.dumps(module.TABLE)) == pickle.loads(module.PICKLED) == [open, os.path.exists]
    module.Files().opener("kiosk.py").close()
    assert module.listdir is os.listdir
    assert (os.open in os.supports_dir_fd) == module.HAS_FD


PATCHABLE = """
import kiosk_config
SIZE = os.getenv('KIOSK')
QUOTA, OVERRIDE, TABLE = 1, None, {'quota': 1}
class Base:
    inherited = 1
class Rules(Base):
    quota = 1
rules = Rules()
rules.own = 1
"""


@pytest.mark.parametrize(
    "name", ["QUOTA", "OVERRIDE", "os", "TABLE.quota", "Rules.quota", "Rules.inherited", "rules.own"]
)
def test_a_patch_is_kept_or_refused(name, monkeypatch):
    module = load(PATCHABLE)
    with monkeypatch.context() as patches:
        if name == "TABLE.quota":
            patches.setitem(module.TABLE, "quota", 2)
        else:
            patches.setattr(f"kiosk.{name}", 2)
        assert load() is module
        monkeypatch.setenv("KIOSK", "2")
        with pytest.raises(
            UsageError, match=rf"kiosk.py must run again because \$KIOSK .* value of {name}\."
        ):
            load()
        assert load_module("kiosk_config.py").LIMIT == 1  # another model is not affected
        assert sys.modules["kiosk"] is module
    assert load().SIZE == "2"


@pytest.mark.parametrize("patched", ["kiosk.QUOTA", "kiosk_sizes.QUOTA"])
def test_a_patch_counts_when_an_imported_module_must_run_again(patched, monkeypatch):
    save("kiosk_sizes.py", "import os\nSIZE = os.getenv('KIOSK')\nQUOTA = 1")
    load("import kiosk_sizes\nQUOTA = 1")
    monkeypatch.setattr(patched, 2)
    monkeypatch.setenv("KIOSK", "2")
    for _ in range(2):
        with pytest.raises(UsageError, match=r"\$KIOSK has changed, but .* the new value of QUOTA"):
            load()


def test_what_a_program_assigns_itself_is_no_patch(monkeypatch):
    save("kiosk_config.py", f"{CONFIG}\nimport os\nSIZE = os.getenv('KIOSK')")
    load("import kiosk_config as config\nconfig.LIMIT = 2").config.connect()
    monkeypatch.setenv("KIOSK", "2")
    assert (load().config.SIZE, load().config.LIMIT) == ("2", 2)


def test_an_edit_overrides_a_patch(monkeypatch):
    load(PATCHABLE).QUOTA = 2
    save("kiosk_config.py", "LIMIT = 3")
    assert (load().kiosk_config.LIMIT, load().QUOTA) == (3, 1)


@pytest.mark.parametrize("expression", ["os.getenv('KIOSK')", "os.environ.copy()"])
def test_a_reload_that_fails_leaves_the_old_modules(expression, monkeypatch):
    save("kiosk_app/__init__.py", "")
    save("kiosk_app/registry.py", "TABLES = []")
    save("kiosk_app/config.py", f"import os\nSETTINGS = {expression}")
    save(
        "kiosk_app/orders.py",
        "from kiosk_app import config, registry\n"
        "assert not registry.TABLES, 'defined twice'\nregistry.TABLES.append('orders')",
    )
    module = load("from kiosk_app import orders")
    monkeypatch.setenv("KIOSK", "2")
    with pytest.raises(UsageError) as refusal:
        load()
    assert str(refusal.value) == (
        "kiosk.py cannot be imported: AssertionError: defined twice (orders.py, line 2, in <module>)."
    )
    assert importlib.import_module("kiosk_app.orders") is module.orders
    assert sys.modules["kiosk_app"].config is module.orders.config
    monkeypatch.setenv("KIOSK", "1")
    assert load() is module


def test_a_setting_of_an_editable_install_counts(monkeypatch):
    file = Path("elsewhere/kiosk_installed.py").resolve()
    save(file, "import os\nSIZE = os.getenv('KIOSK')")
    finder = SimpleNamespace(
        find_spec=lambda name, *_: spec_from_file_location(name, file) if name == file.stem else None
    )
    monkeypatch.setattr(sys, "meta_path", [*sys.meta_path, finder])
    assert load("from kiosk_installed import SIZE").SIZE == "1"
    monkeypatch.setenv("KIOSK", "2")
    assert load().SIZE == "2"


def test_only_the_model_can_import_from_its_folder():
    save("specs/kiosk.py", "import importlib\ndef neighbour(name):\n    return importlib.import_module(name)")
    save("specs/kiosk_neighbour.py", "LIMIT = 2")
    module = load_module("specs/kiosk.py")
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("kiosk_neighbour")
    assert module.neighbour("kiosk_neighbour").LIMIT == 2
    assert importlib.reload(sys.modules["kiosk_neighbour"]).LIMIT == 2


def test_an_attribute_that_an_orm_adds_to_a_class_is_no_change():
    orm = pytest.importorskip("sqlalchemy.orm")
    save(
        "kiosk_users.py",
        "from sqlalchemy import Column, ForeignKey, Integer, orm\nBase = orm.declarative_base()\n"
        "class User(Base):\n    __tablename__ = 'users'\n    id = Column(Integer, primary_key=True)",
    )
    module = load(
        "from kiosk_users import *\nclass Order(Base):\n    __tablename__ = 'orders'\n"
        "    id = Column(ForeignKey('users.id'), primary_key=True)\n"
        "    user = orm.relationship(User, backref='orders')"
    )
    orm.class_mapper(module.Order)  # adds User.orders
    assert load() is module


def test_a_function_that_the_import_only_stores_has_read_nothing():
    save("kiosk_stats.py", 'COUNTS = {"requests": 0}')
    first = load(
        'from kiosk_stats import COUNTS\ndef handle():\n    COUNTS["requests"] += 1\nROUTES = [handle]'
    )
    first.handle()
    assert load() is first


def test_a_library_that_examines_the_functions_of_python_sees_no_difference(monkeypatch):
    text = """
import inspect, os, pathlib

def examine():
    members = [*inspect.getmembers(pathlib.Path), *inspect.getmembers(os.path), *inspect.getmembers(os)]
    functions = [(name, one.__code__, inspect.signature(one)) for name, one in members if inspect.isfunction(one)]
    return functions, [repr(one) for _, one in members if inspect.isbuiltin(one)], inspect.getfullargspec(open)

AT_IMPORT = examine()
"""
    save("site-packages/kiosk_tools.py", text)
    monkeypatch.syspath_prepend(Path("site-packages").resolve())
    library = load("import kiosk_tools").kiosk_tools
    assert library.examine() == library.AT_IMPORT


@pytest.mark.parametrize("call", ["Path().glob('*/x.on')", "Path().glob('a/x.on')", "Path().rglob('x.on')"])
def test_a_new_match_of_a_pattern_counts(call):
    Path("a").mkdir()
    assert load(f"COUNT = len(list({call}))").COUNT == 0
    save("a/x.on", "")
    assert load().COUNT == 1


def run_command(*words):
    command = [sys.executable, "-m", "everyway", *words]
    return subprocess.run(command, capture_output=True, text=True, timeout=120).stderr


def test_a_command_replaces_no_function_of_python():
    save("kiosk.py", "raise ValueError(type(open).__name__)")
    assert "ValueError: builtin_function_or_method" in run_command("check", "kiosk.py")


def test_compared_models_get_their_own_settings_of_a_common_helper():
    save("kiosk_config.py", "import os\nLIMIT = os.environ['KIOSK']")
    save("first.py", "import kiosk_config\nfrom everyway import Protocol\nclass First(Protocol): ...")
    save(
        "second.py",
        "import os\nos.environ['KIOSK'] = '2'\nfrom kiosk_config import LIMIT\nprint('limit', LIMIT)",
    )
    assert "limit 2" in run_command("compare", "first.py:First", "second.py")
