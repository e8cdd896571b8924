"""``docs/reference/library.md`` matches what the automatic search finds."""

from __future__ import annotations

import importlib.util
import re
from pathlib import Path
from types import ModuleType

import pytest

from everyway import Protocol
from everyway.models.catalogue import PLACES, model

DOCS = Path(__file__).resolve().parent.parent / "docs"
PAGE = (DOCS / "reference/library.md").read_text(encoding="utf-8").partition("## State counts")[0]
ROWS = dict(re.findall(r"^\| ([a-z0-9-]+ \| [a-z0-9-]+) \| (.*) \|$", PAGE.rpartition("--:|")[2], re.M))
"""The table cells of each wrong variant."""
SMALL = ["2pc", "split-vote", "alternating-bit"]
QUICK_BUGS = [
    "2pc | commit-on-majority",
    "2pc | participant-log-lost",
    "alternating-bit | no-bit",
    "tcc | hanging-try",
]


@pytest.fixture(scope="module")
def generate() -> ModuleType:
    specification = importlib.util.spec_from_file_location("generate_docs", DOCS / "generate.py")
    assert specification is not None
    assert specification.loader is not None
    module = importlib.util.module_from_spec(specification)
    specification.loader.exec_module(module)
    return module


def test_every_protocol_and_every_wrong_variant_is_listed(generate: ModuleType) -> None:
    protocols = [name for name in PLACES if issubclass(model(name), Protocol)]
    assert re.findall(r"^### ([a-z0-9-]+)$", PAGE, re.M) == protocols, (
        "run `python docs/generate.py frontiers --model NAME`"
    )
    assert sorted(ROWS) == sorted(" | ".join(pair) for pair in generate.wrong_variants())


def test_regenerating_one_section_keeps_the_other(generate: ModuleType) -> None:
    assert generate.library_page() == (DOCS / "reference/library.md").read_text(encoding="utf-8")
    assert generate.library_page(state_counts="new") == PAGE + "new"


def test_regenerating_one_model_keeps_the_others(generate, monkeypatch):
    page = generate.library_page()
    monkeypatch.setattr(generate, "frontier_of", lambda name: [f"### {name}", "", "new", ""])
    monkeypatch.setattr(generate, "bug_of", lambda *_: "new")
    monkeypatch.setattr(generate, "state_count", lambda _: "new")

    def regenerated(*names):
        return generate.library_page(generate.frontiers_section(names), generate.state_counts_section(names))

    assert regenerated() == page
    expected = re.sub(r"^(\| 2pc \| \S* \|) .*", r"\1 new |", page, flags=re.M)
    assert regenerated("2pc") == re.sub(r"### 2pc\n[^#]*", "### 2pc\n\nnew\n\n", expected)


def test_nearly_all_bugs_of_the_library_are_found() -> None:
    missed = [name for name, row in ROWS.items() if row.startswith("not found")]
    assert len(missed) <= len(ROWS) // 10, missed


@pytest.mark.slow
@pytest.mark.parametrize("name", SMALL)
def test_the_frontier_of_a_small_protocol_is_as_listed(generate: ModuleType, name: str) -> None:
    assert "\n".join(generate.frontier_of(name)) in PAGE


@pytest.mark.slow
@pytest.mark.parametrize("name", QUICK_BUGS)
def test_a_bug_is_found_as_listed(generate: ModuleType, name: str) -> None:
    assert generate.bug_of(*name.split(" | ")) == ROWS[name]
