"""everyway is not on PyPI, where a stranger could take its name. No instruction may install it by that name."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = (
    "counterexamples",
    "docs",
    "everyway",
    "examples",
    "explorer",
    "invariants",
    "language",
    "models",
    "proofs",
)
BY_NAME = re.compile(r"""(pipx? install|uv add|uv tool install|uvx)( -[\w-]+)* ['"]?everyway\b(?![/-])""")


def test_no_page_or_message_installs_everyway_by_its_bare_name():
    files = [ROOT / "README.md", ROOT / "CONTRIBUTING.md"]
    files += [
        path for folder in FOLDERS for pattern in ("*.py", "*.md") for path in (ROOT / folder).rglob(pattern)
    ]
    assert [path for path in files if BY_NAME.search(path.read_text(encoding="utf-8"))] == []
