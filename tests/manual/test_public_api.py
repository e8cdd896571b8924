"""The reference lists exactly the exported names."""

import importlib
import re
from pathlib import Path

import pytest

PAGE = (Path(__file__).resolve().parents[2] / "docs" / "reference/api.md").read_text(encoding="utf-8")
ENTRIES = re.findall(r"^::: (\S+)", PAGE, re.M)


def test_the_reference_has_every_name_of_the_package_and_no_other():
    import everyway

    assert sorted(entry.split(".")[1] for entry in ENTRIES if entry.count(".") == 1) == sorted(
        everyway.__all__
    )


@pytest.mark.parametrize("module", ["everyway.testing", "everyway.code", "everyway.live"])
def test_the_reference_has_every_name_of_a_module(module):
    listed = {entry.rpartition(".")[2] for entry in ENTRIES if entry.startswith(f"{module}.")}
    assert set(importlib.import_module(module).__all__) - listed - {"conforms"} == set()
