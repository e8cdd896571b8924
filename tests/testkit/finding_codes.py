"""Reads the codes of all findings from the source of the core."""

import ast
from functools import cache
from importlib import import_module
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ("language", "invariants", "explorer", "counterexamples", "everyway/api", "everyway/automatic")


@cache
def finding_codes():
    """Return for each code whether it is that of an assumption."""
    codes = {}
    for path in (path for folder in FOLDERS for path in (ROOT / folder).rglob("*.py")):
        source = path.read_text(encoding="utf-8")
        if "Finding(" not in source:
            continue
        name = ".".join(path.relative_to(ROOT).with_suffix("").parts).removeprefix("everyway.")
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Call) and ast.unparse(node.func) == "Finding" and node.args:
                code = eval(ast.unparse(node.args[0]), vars(import_module(f"everyway.{name}")))
                codes[code] = any(keyword.arg == "is_assumption" for keyword in node.keywords)
    return codes
