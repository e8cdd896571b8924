"""The examples in the README, the documentation and the docstrings run, and their figures are right."""

import doctest
import importlib
import re
import sys
import traceback
import types
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from attrs import evolve
from testkit.random_cases import CAMPAIGN

from everyway import Faults, Outcome, at_most, check
from everyway.cli import manual
from everyway.docs.library_page import library_page
from everyway.docs.listings import apply_listing, stages
from everyway.docs.options_page import options_page
from everyway.invariants import MODULES
from everyway.testing import CounterexampleFound, assert_holds, load_module

ROOT = Path(__file__).resolve().parents[2]
MODELS = (ROOT / "docs" / "how-to/models.md").read_text(encoding="utf-8")


TOP_FOLDERS = ("counterexamples", "explorer", "invariants", "language", "models", "proofs")


def modules() -> list[str]:
    """Return the modules that have a doctest."""
    package = ROOT / "everyway"
    folders = [package, *(ROOT / name for name in TOP_FOLDERS)]
    files = [path for folder in folders for path in folder.rglob("*.py") if ">>>" in path.read_text("utf-8")]
    names = [
        ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__") for path in files
    ]
    return sorted({name if name.startswith("everyway") else f"everyway.{name}" for name in names})


@contextmanager
def saved_as_module(page: str) -> Iterator[types.ModuleType]:
    """Run a page's Python examples one after the other, as in a file that a reader saves."""
    module = types.ModuleType("example")
    sys.modules[module.__name__] = module  # attrs looks up the types of fields there
    try:
        exec(stages(page)[-1], vars(module))
        yield module
    finally:
        del sys.modules[module.__name__]


@pytest.mark.parametrize(
    ("page", "tests"),
    [
        ("README.md", 1),
        ("docs/learn/testing.md", 2),
        ("docs/how-to/checks.md", 0),
        ("docs/learn/tutorial.md", 1),
        ("docs/reference/api.md", 0),
        ("docs/reference/library.md", 0),
        ("docs/applications/consistency.md", 0),
        ("docs/how-to/liveness.md", 0),
        ("docs/applications/check-your-code.md", 0),
        pytest.param("docs/learn/functions.md", 2, marks=CAMPAIGN),
    ],
)
def test_the_examples_of_a_page_run_and_their_tests_pass(page: str, tests: int) -> None:
    with saved_as_module((ROOT / page).read_text(encoding="utf-8")) as module:
        found = [value for name, value in vars(module).items() if name.startswith("test_")]
        assert len(found) == tests
        for test in found:
            test()


@pytest.mark.parametrize(
    ("managers", "states", "transitions"),
    [(3, 288, 1145), pytest.param(5, 8832, 58145, marks=pytest.mark.slow)],
)
def test_the_model_of_the_page_on_models_has_the_published_counts(
    managers: int, states: int, transitions: int
) -> None:
    with saved_as_module(MODELS) as module:
        report = check(module.TwoPhase(managers=managers))
    assert report.outcome is Outcome.HOLDS
    assert (report.statistics.states, report.statistics.transitions) == (states, transitions)
    assert f"{states:,}" in MODELS


@pytest.mark.slow
def test_the_byzantine_sender_needs_a_quorum_of_three() -> None:
    weak, strong = (check(str(ROOT / "examples/byzantine/echo.py"), quorum=quorum) for quorum in (2, 3))
    assert (weak.outcome, strong.outcome) == (Outcome.VIOLATED, Outcome.HOLDS)
    assert [notice.text for notice in strong.notices if "never sent" in notice.text] == []


def test_the_models_on_shared_variables_have_the_stated_results() -> None:
    page = (ROOT / "docs" / "how-to/shared-variables.md").read_text(encoding="utf-8")
    with saved_as_module(page) as module:
        report = check(module.Jobs())
        faults = Faults(crashes=1, restarts=1)
        assert check(module.JobQueue(), faults=faults).outcome is Outcome.HOLDS
        broken = check(module.JobQueue(), faults=Faults(premature=1))
        assert check(module.CarefulQueue(), faults=evolve(faults, premature=2)).outcome is Outcome.HOLDS
    assert report.outcome is Outcome.HOLDS
    assert f"holds in all {report.statistics.states} states" in page
    assert broken["no job twice"].length == 5


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "faults",
    [
        Faults(crashes=at_most(1, "api"), restarts=1),
        Faults(losses=1),
        Faults(premature=1),
        Faults(partitions=1),
    ],
)
def test_the_payment_of_the_page_on_calls_charges_twice_without_a_key(faults: Faults) -> None:
    with saved_as_module((ROOT / "docs" / "how-to/calls.md").read_text(encoding="utf-8")) as module:
        assert check(module.Payment(), faults=Faults(duplicates=1)).outcome is Outcome.UNKNOWN
        assert check(module.WithKey(), faults=faults).outcome is Outcome.HOLDS
        broken = [verdict for verdict in check(module.Payment(), faults=faults).verdicts if verdict.path]
    assert {verdict.property.name for verdict in broken} >= {"charged once", "honest decline"}


def test_the_cache_of_the_backend_patterns_has_its_bug_and_its_fix() -> None:
    with saved_as_module(read_page("how-to/backend.md")) as module:
        assert check(module.Cache()).outcome is Outcome.VIOLATED
        assert check(module.TokenCache()).outcome is Outcome.HOLDS


@pytest.mark.parametrize(
    ("model", "faults", "length"),
    [
        ("Disk", {"crashes": 1}, 2),
        ("SyncingDisk", {"crashes": 0}, 3),
        ("RewritingDisk", {"crashes": "any", "restarts": "any"}, None),
        ("Sessions", {"crashes": 0}, 3),
        ("CheckedSessions", {"crashes": 0}, None),
    ],
)
def test_the_disk_and_the_connection_have_their_bugs_and_their_fixes(model, faults, length):
    with saved_as_module(read_page("how-to/disks.md")) as module:
        report = check(getattr(module, model)(), **faults)
    broken = [verdict.length for verdict in report.verdicts if verdict.outcome is not Outcome.HOLDS]
    assert broken == ([] if length is None else [length])


def read_page(name):
    return (ROOT / "docs" / name).read_text(encoding="utf-8")


def test_every_page_is_plain_markdown_and_can_be_found():
    pages = [*ROOT.glob("docs/*/*.md"), ROOT / "docs/upgrading.md"]
    assert sorted(page.stem for page in pages) == manual.pages()
    for page in pages:
        place = page.relative_to(ROOT / "docs").as_posix()
        assert not re.search(r"<iframe|^::: ", read_page(place), re.M), place
        assert f"({place})" in read_page("README.md")
        assert f'"{place}"' in read_page("../zensical.toml")


def test_the_failure_on_the_page_about_tests_is_real(tmp_path):
    file = tmp_path / "test_transfer.py"
    file.write_text(stages(read_page("../README.md"))[-1], encoding="utf-8")
    with pytest.raises(CounterexampleFound) as failure:
        assert_holds(load_module(file).Transfer(), duplicates=1)
    printed = " ".join("".join(traceback.format_exception_only(failure.value)).split())
    quoted = re.findall(r"^E +(.+?)(?: \.\.\.)?$", read_page("learn/testing.md"), re.M)
    assert quoted
    for line in quoted:
        assert " ".join(line.split()) in printed


def test_symmetry_leaves_as_many_states_as_the_page_on_models_says():
    with saved_as_module(MODELS) as module:

        class Symmetric(module.TwoPhase):
            def interchangeable(self):
                return [["r1", "r2", "r3"]]

        assert f"visits {check(Symmetric(managers=3)).statistics.states} states instead of 288" in MODELS


def test_the_options_are_up_to_date():
    assert options_page() == read_page("reference/options.md"), "run `python docs/generate.py options`"


def test_the_library_is_up_to_date():
    assert library_page() == read_page("reference/library.md"), "run `python docs/generate.py library`"


@pytest.mark.slow
def test_the_test_of_the_tutorial_catches_the_forgotten_timer():
    page = read_page("learn/tutorial.md")
    without_recovery = re.sub(r"\+    @restart\n(\+.*\n)+", "", page)
    with saved_as_module(without_recovery) as module, pytest.raises(AssertionError, match="erases timer_on"):
        module.test_the_seat_is_sold_once_and_every_payment_is_answered()


@pytest.mark.slow
def test_the_tutorial_on_functions_finds_its_bug_and_repairs_it():
    with saved_as_module(read_page("learn/functions.md")) as module:
        module.test_the_promises_catch_a_repeated_delivery()
        assert_holds(module.Final(), crashes=1, restarts=1)


def test_a_diff_must_match_one_place():
    assert apply_listing("a\nb\n", "diff", " a\n-b\n+c\n") == "a\nc\n"
    with pytest.raises(ValueError, match="matches 2 places"):
        apply_listing("b\nb\n", "diff", "-b\n+c\n")


@pytest.mark.parametrize("page", ["classics", "change-a-rule"])
def test_the_translated_lessons_have_the_same_statements_commands_and_pictures(page):
    english, chinese = (
        re.findall(r"(?ms)^## |^> |^```.*?^```|[\w-]+\.svg", read_page(f"learn/{page}{suffix}"))
        for suffix in (".md", ".zh.md")
    )
    assert chinese == english


def test_each_graph_of_the_readme_has_the_command_of_its_picture():
    shown = re.findall(
        r"everyway (.*) --graph .*\s+<img src=.docs/pictures/([\w-]+)\.svg", read_page("../README.md")
    )
    assert shown == [(generator().GRAPHS["2pc-states"], "2pc-states")]


def functions_of_the_readme():
    # The language "py" keeps this block out of the file that the reader saves, whose lines the pictures cite.
    [code] = re.findall(r"(?ms)^```py\n(.*?)^```", read_page("../README.md"))
    return code


@pytest.mark.slow
@pytest.mark.parametrize(
    "faults", [{"partitions": 1}, pytest.param({}, marks=CAMPAIGN)], ids=["partition", "quick"]
)
def test_the_functions_of_the_readme_pass(tmp_path, faults):
    file = tmp_path / "payments.py"
    file.write_text(functions_of_the_readme(), encoding="utf-8")
    assert_holds(load_module(file).Payments(), **faults)


def test_the_functions_of_the_readme_pay_twice_without_their_condition(tmp_path):
    file = tmp_path / "paying_twice.py"
    code = functions_of_the_readme().replace("if payment not in self.credits:\n            ", "")
    file.write_text(code, encoding="utf-8")
    with pytest.raises(CounterexampleFound, match="credited once violated"):
        assert_holds(load_module(file).Payments(), crashes=0)


def test_each_classic_of_the_readme_has_the_command_of_its_picture():
    readme = read_page("../README.md")
    shown = re.findall(r"/([\w-]+)\.svg\) \| `(.*?)(?: --diagram \S+)?` \|", readme)
    assert len(shown) == readme.count(".svg) |") > 0
    assert shown == [(picture, generator().PICTURES[picture]) for picture, _ in shown]


@pytest.mark.parametrize(
    "module",
    [pytest.param(name, marks=[pytest.mark.slow] if ".models." in name else []) for name in modules()],
)
def test_the_examples_in_docstrings(module: str) -> None:
    assert doctest.testmod(importlib.import_module(module)).failed == 0


def generator() -> Any:
    """Return ``docs/generate.py``."""
    return importlib.import_module("everyway.docs.generate")


def anchors(document: Path) -> set[str]:
    """Return the fragments by which links reach a document's headings, as GitHub makes them."""
    headings = re.findall(r"^#+ (.+)$", document.read_text(encoding="utf-8"), re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_every_link_has_a_target() -> None:
    for document in [
        *ROOT.glob("*.md"),
        *(ROOT / "docs").rglob("*.md"),
        *(ROOT / "benchmarks").glob("*.md"),
        *ROOT.glob("*/README.md"),
        *ROOT.glob("explorer/*/**/README.md"),
    ]:
        text = document.read_text(encoding="utf-8")
        for target, fragment in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", text):
            place = document.parent / target if target else document
            assert place.exists(), f"{document.name} links to {target}"
            assert not fragment or fragment in anchors(place), f"{document.name} links to {target}#{fragment}"


def test_the_classic_counterexamples_have_the_commands_of_their_pictures() -> None:
    page = (ROOT / "counterexamples" / "README.md").read_text(encoding="utf-8")
    shown = re.findall(r"\$ everyway (.*) --diagram .*\n```\s+!\[.*/([\w-]+)\.svg\)", page)
    assert shown == [(generator().PICTURES[name], name) for name in ("2pc-blocking", "3pc-partition")]


@pytest.mark.slow
def test_a_command_that_draws_nothing_fails_the_generator(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(generator(), "PICTURES", {"stale": "check 2pc --crashes 0 -p agreement"})
    (tmp_path / "stale.svg").touch()
    with pytest.raises(SystemExit, match=r"did not draw stale\.svg"):
        generator().draw_pictures(tmp_path)


@pytest.mark.campaign
@pytest.mark.slow
def test_the_committed_pictures_are_up_to_date(tmp_path: Path) -> None:
    generator().draw_pictures(tmp_path)
    committed = {path.name: path.read_text() for path in (ROOT / "docs" / "pictures").iterdir()}
    del committed[
        "live-lost-update.svg"
    ]  # it needs servers, so tests/live/test_live_applications.py checks it
    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == committed


def test_the_readme_of_the_invariants_has_every_module_with_its_guarantee():
    text = (ROOT / "invariants/README.md").read_text(encoding="utf-8")
    assert dict(re.findall(r"\((\w+)\.py\) \| (.*) \|", text)) == MODULES


def test_the_map_of_the_tests_has_every_folder_that_is_not_named_after_a_package():
    text = (ROOT / "tests/README.md").read_text(encoding="utf-8")
    folders = {path.parent.name for path in ROOT.glob("tests/*/*.py")}
    packages = {path.parent.name for path in (ROOT / "everyway").glob("**/__init__.py")} | set(TOP_FOLDERS)
    assert folders - packages <= set(re.findall(r"`(\w+)/`", text))
