"""Runs mypy and pyright on the models of the README and the tutorial, with their default settings."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from everyway.docs.listings import stages

ROOT = Path(__file__).resolve().parents[1]
PAGES = {"transfer": ROOT / "README.md", "tickets": ROOT / "docs/learn/tutorial.md"}
CHECKERS = [["mypy"], ["pyright", "--pythonpath", sys.executable]]


def main() -> int:
    """Check each stage of each model in a folder outside the project; return 1 if a checker fails."""
    # Type checkers cannot follow the import hook of an editable installation. On PYTHONPATH, both treat the package as
    # an installed one.
    environment = os.environ | {"PYTHONPATH": str(ROOT), "PYRIGHT_PYTHON_IGNORE_WARNINGS": "1"}
    with tempfile.TemporaryDirectory() as folder:
        for name, page in PAGES.items():
            for number, code in enumerate(stages(page.read_text(encoding="utf-8")), 1):
                Path(folder, f"{name}_{number}.py").write_text(code, encoding="utf-8")
        exit_codes = [
            subprocess.call([sys.executable, "-m", *checker, "."], cwd=folder, env=environment)
            for checker in CHECKERS
        ]
    return int(any(exit_codes))


if __name__ == "__main__":
    sys.exit(main())
