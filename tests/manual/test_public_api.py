"""The reference lists exactly the exported names."""

import importlib
import re
from pathlib import Path

import pytest

PAGE = (Path(__file__).resolve().parents[2] / "docs" / "reference/api.md").read_text(encoding="utf-8")


def listed_names(module):
    sections = [section for section in PAGE.split("\n## ") if f"\nFrom `{module}`." in section]
    return set(re.findall(r"^### `(\w+)", "".join(sections), re.M))


def test_the_reference_has_every_name_of_the_package_and_no_other():
    assert listed_names("everyway") == set(importlib.import_module("everyway").__all__)


@pytest.mark.parametrize("module", ["everyway.testing", "everyway.code", "everyway.live"])
def test_the_reference_has_every_name_of_a_module(module):
    assert set(importlib.import_module(module).__all__) - listed_names(module) == set()


@pytest.mark.slow
def test_the_reference_is_up_to_date():
    pytest.importorskip("griffe")
    from everyway.docs.api_page import api_page

    assert api_page() == PAGE, "run `python docs/generate.py api`"
