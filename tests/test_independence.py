"""Test files do not import each other. What they share is in ``testkit``."""

import ast
from pathlib import Path

import pytest

TESTS = Path(__file__).parent


def imported_names(path):
    """Yield each part of each dotted name that a file imports."""
    for node in ast.walk(ast.parse(path.read_bytes())):
        if isinstance(node, ast.ImportFrom) and node.module:
            yield from node.module.split(".")
        if isinstance(node, (ast.Import, ast.ImportFrom)):
            for alias in node.names:
                yield from alias.name.split(".")


@pytest.mark.slow
def test_no_file_imports_another_test_file():
    test_modules = {path.stem for path in TESTS.rglob("test_*.py")}
    imports = [
        f"{path.relative_to(TESTS)} imports {name}"
        for path in sorted(TESTS.rglob("*.py"))
        for name in imported_names(path)
        if name in test_modules and name != path.stem
    ]
    assert imports == []
