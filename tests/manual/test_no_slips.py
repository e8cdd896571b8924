"""No model of the manual, the exercises or the examples gets a notice about a slip in a promise."""

import re
import sys
from pathlib import Path

import pytest

from everyway import Limits, Protocol, Shared, check
from everyway.docs.listings import stages
from everyway.explorer.mistakes.slips import SLIP
from everyway.testing import load_module

ROOT = Path(__file__).resolve().parents[2]
PAGES = [
    "README.md",
    "docs/learn/tutorial.md",
    "docs/learn/functions.md",
    *(f"docs/how-to/{name}.md" for name in ("backend", "calls", "models", "shared-variables")),
    "docs/applications/check-your-code.md",
]
FILES = [
    str(path.relative_to(ROOT))
    for pattern in ("examples/*/*.py", "docs/exercises/*.py")
    for path in sorted(ROOT.glob(pattern))
    if re.search(r"^class \w+\((Protocol|Shared)\)", path.read_text(encoding="utf-8"), re.M)
]


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize("name", [*PAGES, *FILES])
@pytest.mark.usefixtures("without_growth_hint")
def test_the_promises_have_no_slips(name, tmp_path, monkeypatch):
    text = (ROOT / name).read_text(encoding="utf-8")
    # A copy outside the package counts as the user's code, which alone is examined.
    copy = tmp_path / f"copy_of_{re.sub(r'[^a-z]', '_', name.lower())}.py"
    copy.write_text(stages(text)[-1] if name in PAGES else text, "utf-8")
    monkeypatch.setattr(sys, "path", [str((ROOT / name).parent), *sys.path])
    module = load_module(copy)
    classes = [
        one for one in vars(module).values() if isinstance(one, type) and one.__module__ == module.__name__
    ]
    models = [one for one in classes if issubclass(one, (Protocol, Shared))]
    assert models
    for model in models:
        report = check(model, limits=Limits(max_states=100))
        assert [one.text for one in report.notices if one.code == SLIP] == []
