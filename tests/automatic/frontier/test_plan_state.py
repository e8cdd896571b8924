"""Each field of ``PlanState`` has one module that changes it."""

import ast
from collections import defaultdict
from pathlib import Path

import everyway.explorer.automatic.frontier


def assigned_fields(path):
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        is_assigned = isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)
        if is_assigned and ast.unparse(node.value).endswith("state"):
            yield node.attr


def test_each_field_is_written_by_the_module_that_its_comment_names():
    package = Path(everyway.explorer.automatic.frontier.__file__).parent
    writers = defaultdict(set)
    for path in package.rglob("*.py"):
        for field in assigned_fields(path):
            writers[field].add(path.relative_to(package).as_posix().removeprefix("planning/"))

    declared, writer = {}, None
    for line in map(str.strip, (package / "planning/state.py").read_text(encoding="utf-8").splitlines()):
        if line.startswith("# Written by "):
            writer = line.removeprefix("# Written by ").removesuffix(".")
        elif line.startswith("def "):
            writer = None
        elif writer and line.startswith("self."):
            declared[line.split()[0].removeprefix("self.").removesuffix(":")] = {writer}
    assert writers == declared
