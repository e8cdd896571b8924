"""Prints pip constraints that pin each dependency in pyproject.toml to its lower bound."""

import re
import sys
import tomllib
from itertools import chain
from pathlib import Path

project = tomllib.loads((Path(__file__).parent.parent / "pyproject.toml").read_text("utf-8"))["project"]
extras = [
    packages for name, packages in project["optional-dependencies"].items() if name not in ("dev", "docs")
]
for requirement in chain(project["dependencies"], *extras):
    if requirement.startswith("everyway["):
        continue
    bound = re.match(r"([\w.-]+)(?:\[.*\])?>=([\w.]+)", requirement)
    if not bound:
        sys.exit(f"pyproject.toml: {requirement} has no lower bound")
    print(f"{bound[1]}=={bound[2]}")
