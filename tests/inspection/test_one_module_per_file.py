"""A file has one module under all its names, a change is noticed, and namesakes are kept apart or refused."""

import importlib
import runpy
import sys
from pathlib import Path

import pytest

from everyway import EverywayError, UsageError, check
from everyway.explorer import Check
from everyway.explorer.executors.cluster import sources_of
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
    for name in [name for name in sys.modules if "dial_" in name or "dials" in name]:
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
    assert b"class Dial" not in sources_of(module.Panel)["dial_models/dials.py"]  # a cluster gets one copy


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


def test_a_file_in_utf16_is_refused():
    Path("dials.py").write_text(MODEL, encoding="utf-16")
    with pytest.raises(UsageError, match=r"dials.py .*null bytes"):
        outcome()


def with_limit(expression):
    imports = "import os, runpy\nfrom pathlib import Path\n"
    return imports + MODEL.replace("LIMIT = 2", f"LIMIT = int({expression})")


@pytest.mark.parametrize(
    "expression",
    [
        "os.getenv('DIAL', 1)",
        "os.environ.copy().get('DIAL', 1)",
        "1 + ('DIAL' in os.environ)",
        "Path('limit.txt').read_text()",
        "1 + Path('wide.flag').exists()",
        "1 + os.path.isfile('wide.flag')",
        "1 + len(list(Path().glob('*.flag')))",
        "1 + os.access('wide.flag', os.F_OK)",
        "1 + len(__import__('glob').glob('wide.flag'))",
        "runpy.run_path('limit.py')['N']",
        "Path('limit.py').read_text()[-1]",
        "__import__('dial_limit').N",
    ],
)
def test_a_model_runs_again_only_after_its_setting_has_changed(expression, monkeypatch):
    save("dials.py", with_limit(expression))
    save("dial_limit.py", "import os\nN = os.getenv('DIAL', 1)")
    save("limit.txt", "1")
    save("limit.py", "N = 1")
    assert outcome() == "holds"
    assert file_module("dials.py") is file_module("dials.py")
    monkeypatch.setenv("DIAL", "2")
    for name, text in {"limit.txt": "2", "limit.py": "N = 2", "wide.flag": ""}.items():
        save(name, text)
    assert outcome() == "violated"


@pytest.mark.parametrize("expression", ["'wide' in os.listdir()", "any(Path().glob('*/on.flag'))"])
def test_a_new_subfolder_is_noticed(expression):
    save("dials.py", with_limit(f"1 + ({expression})"))
    assert outcome() == "holds"
    save("wide/on.flag", "")
    assert outcome() == "violated"


def test_each_model_gets_its_own_namesake_of_a_standard_module(monkeypatch):
    monkeypatch.setattr("everyway.inspection.ownership._shadowing_modules", {})
    monkeypatch.delitem(sys.modules, "sched", raising=False)
    for folder in "abc":
        save(f"{folder}/dials.py", "import sched\nLIMIT = getattr(sched, 'LIMIT', None)")
    save("a/sched.py", "LIMIT = 1")
    save("b/sched.py", "LIMIT = 2")
    assert [file_module(f"{folder}/dials.py").LIMIT for folder in "abac"] == [1, 2, 1, None]


def test_an_optional_module_that_is_created_later_is_noticed():
    optional = "try:\n    from dial_local import LIMIT\nexcept ImportError:\n    LIMIT = 1"
    save("dials.py", MODEL.replace("LIMIT = 2", optional))
    assert outcome() == "holds"
    save("dial_local.py", "LIMIT = 2")
    assert outcome() == "violated"


def test_the_optional_module_of_an_earlier_model_is_refused():
    optional = "try:\n    from dial_override import LIMIT\nexcept ImportError:\n    LIMIT = 2"
    save("a/dials.py", optional)
    save("a/dial_override.py", "LIMIT = 1")
    save("b/dials.py", optional)
    assert file_module("a/dials.py").LIMIT == 1
    with pytest.raises(UsageError, match=r"optional import of 'dial_override'.*an earlier model"):
        file_module("b/dials.py")
    assert file_module("a/dials.py").LIMIT == 1


def test_a_helper_gets_the_setting_that_the_model_passes_to_it(monkeypatch):
    monkeypatch.setenv("DIAL", "")
    save("dial_limit.py", "import os\nLIMIT = int(os.environ['DIAL'])")
    outcomes = []
    for limit in "121":
        save("dials.py", importing("dial_limit", f"import os\nos.environ['DIAL'] = '{limit}'"))
        outcomes.append(outcome())
    assert outcomes == ["holds", "violated", "holds"]


def test_promises_that_import_themselves_are_refused():
    save("invariants/dials.py", RULES)
    with pytest.raises(UsageError, match=r"dials.py cannot be imported: cannot import name"):
        outcome(promises="invariants/dials.py")


def test_a_default_that_the_model_sets_is_no_change(monkeypatch):
    monkeypatch.setenv("DIAL", "")  # so that it is removed afterwards
    monkeypatch.delenv("DIAL")
    save("dials.py", with_limit("os.environ.setdefault('DIAL', '1')"))
    assert file_module("dials.py") is file_module("dials.py")


def test_a_model_that_is_built_keeps_its_setting(monkeypatch):
    save("dials.py", with_limit("os.getenv('DIAL', 2)"))
    panel = file_module("dials.py").Panel()
    monkeypatch.setenv("DIAL", "1")
    assert [outcome(panel), outcome()] == ["violated", "holds"]


def test_a_module_that_the_user_has_imported_keeps_its_setting(monkeypatch):
    save("dial_own.py", with_limit("os.getenv('DIAL', 1)"))
    module = importlib.import_module("dial_own")
    monkeypatch.setenv("DIAL", "2")
    assert file_module("dial_own.py") is module


def test_a_patched_variable_of_an_imported_module_is_noticed(monkeypatch):
    save("dials.py", MODEL.replace("LIMIT = 2", "from dial_limit import LIMIT"))
    save("dial_limit.py", "LIMIT = 1")
    assert outcome() == "holds"
    monkeypatch.setattr("dial_limit.LIMIT", 2)
    assert outcome() == "violated"


def test_the_promises_follow_a_reloaded_model():
    module = importlib.import_module("dials")
    assert outcome() == "violated"
    save("dials.py", REPAIRED + "# edited")
    importlib.reload(module)
    assert [outcome(), outcome(module.Panel())] == ["holds", "holds"]


def test_the_promises_may_have_the_name_of_their_model():
    save("dial_models/dials.py", MODEL)
    save("invariants/dials.py", RULES.replace("from dials", "from dial_models.dials"))
    assert outcome("dial_models/dials.py", "invariants/dials.py") == "violated"


def test_namesakes_may_be_loaded_long_before_their_promises():
    panels = {}
    for folder, text in {"a": REPAIRED, "b": MODEL, "c": REPAIRED}.items():
        save(f"{folder}/dials.py", text)
        save(f"{folder}/dial_rules.py", RULES)
        panels[folder] = file_module(f"{folder}/dials.py").Panel()
    outcomes = [outcome(panel, f"{folder}/dial_rules.py") for folder, panel in panels.items()]
    assert outcomes == ["holds", "violated", "holds"]


def importing(module, preamble=""):
    return preamble + MODEL.replace("LIMIT = 2", f"from {module} import LIMIT")


LATE_IMPORT = MODEL.replace("def turn(self):", "def turn(self):\n        from dial_limit import LIMIT")
OWN_PATH = "import os, sys\nsys.path.append(os.path.join(os.path.dirname(__file__), 'src'))"


def save_version(folder, model, files):
    save(f"{folder}/dials.py", model)
    save(f"{folder}/dial_rules.py", RULES)
    for file in files:
        save(f"{folder}/{file}", f"LIMIT = {1 if folder == 'old' else 2}")
    return f"{folder}/dials.py", f"{folder}/dial_rules.py"


@pytest.mark.parametrize(
    ("model", "files"),
    [
        (importing("dial_parts.limit"), ["dial_parts/__init__.py", "dial_parts/limit.py"]),
        (importing("dial_parts.limit"), ["dial_parts/limit.py"]),
        (importing("dial_limit", OWN_PATH), ["src/dial_limit.py"]),
        (importing("dial_common"), ["dial_limit.py"]),
        (LATE_IMPORT, ["dial_limit.py"]),
    ],
    ids=["package", "namespace package", "own path", "common module", "import in a handler"],
)
def test_a_namesake_that_cannot_be_kept_apart_is_refused(model, files):
    save("dial_common.py", "from dial_limit import LIMIT")
    old, new = save_version("old", model, files), save_version("new", model, files)
    file_module(old[0])
    for _ in range(2):
        with pytest.raises(UsageError, match=r"cannot import .*new.* already uses the name 'dial_"):
            outcome(*new)
        assert outcome(*old) == "holds"


def test_private_namesakes_stay_apart():
    versions = [
        save_version(folder, importing("_dial_limit"), ["_dial_limit.py"]) for folder in ("old", "new")
    ]
    assert [outcome(*version) for version in versions] == ["holds", "violated"]


@pytest.mark.parametrize("order", [("old", "new"), ("new", "old")])
def test_an_import_in_a_handler_gets_the_file_of_its_own_folder(order):
    save_version("old", MODEL if order[0] == "old" else importing("dial_limit"), ["dial_limit.py"])
    save_version("new", LATE_IMPORT, ["dial_limit.py"])
    panels = {folder: file_module(f"{folder}/dials.py").Panel() for folder in order}
    assert check(panels["new"], deadlock=False).statistics.states == 3


def test_the_current_folder_hides_no_standard_module(monkeypatch):
    save("project/colorsys.py", "raise SystemExit")
    save("project/specs/dials.py", "from colorsys import ONE_THIRD")
    monkeypatch.chdir("project")
    monkeypatch.delitem(sys.modules, "colorsys", raising=False)
    assert file_module("specs/dials.py").ONE_THIRD == 1 / 3


VALUE = "from attrs import frozen\n@frozen\nclass Mark:\n    value: int\n"
SHARED = """
from everyway import Shared, action

class Panel(Shared):
    def variables(self):
        return {"mark": Mark(0)}

    @action
    def turn(self, now):
        now.mark = Mark(1)

    def promises(self):
        from dial_rules import unmarked
        return [unmarked]
"""
MARKED = MODEL.replace("volatile(0)", "volatile(0)\n    mark: object = None")


@pytest.mark.parametrize(
    "model",
    [
        MARKED.replace("= None", "= volatile(None)").replace("become(", "become(mark=Mark(1), "),
        MARKED.replace("Dial()", "Dial(mark=Mark(1))"),
        SHARED,
    ],
    ids=["handler", "initial value", "shared"],
)
def test_a_twin_of_a_value_class_is_refused(model):
    save("dials.py", VALUE + model)
    save("dial_copy.py", VALUE + model)
    mark = "world.mark" if model is SHARED else "world['D'].mark"
    imports = "from everyway import always\nfrom dials import Mark\n"
    save("dial_rules.py", f"{imports}unmarked = always(lambda world: {mark} != Mark(1), name='unmarked')")
    assert outcome() == "violated"
    with pytest.raises(EverywayError, match="uses another class Mark"):
        outcome("dial_copy.py")


def test_a_class_with_other_fields_is_no_twin():
    save("dials.py", VALUE + MARKED.replace("Dial()", "Dial(mark=Mark(1))"))
    rules = RULES.replace("dial.value < 2", "Mark(dial.value) != Mark(2)")
    save("dial_rules.py", VALUE.replace("value", "height") + rules)
    assert outcome() == "violated"
    save("dial_rules.py", VALUE + rules)
    with pytest.raises(UsageError, match="uses another class Mark"):
        outcome()
