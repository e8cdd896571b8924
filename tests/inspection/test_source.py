"""A function's source is the text that compiles to its code, whatever has happened to its file since."""

import __future__

import ast
import inspect
import linecache
import runpy

import pytest

from everyway import check, climb
from everyway.inspection.references import nested_codes
from everyway.inspection.source import (
    SourceFile,
    definition_of,
    differs_from_its_file,
    function_name,
    recompile,
    source_of,
)
from everyway.testing import assert_holds

MODEL = """
from attrs import frozen
from everyway import Node, Protocol, always, choice

@frozen
class Meter(Node):
    count: int = 0

    @choice
    def tick(self):
        if self.count < 3:
            return self.become(count=self.count + 1)

@always
def small(world):
    return world["meter"].count <= 3

class Metering(Protocol):
    def nodes(self):
        return {"meter": Meter()}

    def promises(self):
        return [small]
"""


def run(path, text):
    path.write_text(text)
    return runpy.run_path(str(path))


def body_of(function):
    definition = definition_of(function.__code__)
    return definition and ast.unparse(definition.body)


@pytest.mark.parametrize(
    "edit",
    [
        ("+ 1", "+ 2"),
        ("<= 3", "<= 2"),
        ("<= 3", "== 'three'"),
        ("return self.become", "self.become"),
        ("from attrs", "\nfrom attrs"),
        ("class Meter", "class ("),
    ],
    ids=str,
)
def test_a_function_that_differs_from_its_file_leaves_a_pass_undecided(tmp_path, edit):
    path = tmp_path / "meter.py"
    model = run(path, MODEL)["Metering"]()
    path.write_text(MODEL.replace(*edit))
    report = check(model)
    assert (report.outcome.value, [notice.code for notice in report.findings]) == (
        "unknown",
        ["source-differs"],
    )
    assert report.findings[0].text.endswith("from meter.py. Delete __pycache__, and start Python again")


def test_no_route_passes_a_function_that_differs_from_its_file(tmp_path):
    path = tmp_path / "meter.py"
    model = run(path, MODEL)["Metering"]()
    path.write_text(MODEL.replace("<= 3", "<= 4"))
    assert climb(model, max_work=0.1, workers=1).outcome.value == "unknown"
    with pytest.raises(AssertionError, match="__pycache__"):
        assert_holds(model, crashes=0)


def test_a_mutant_does_not_count_as_stale_code(tmp_path):
    code = run(tmp_path / "one.py", "def f():\n    return lambda: 1")["f"].__code__
    source = source_of(code)
    [number] = [node for node in ast.walk(source.tree) if isinstance(node, ast.Constant)]
    assert not any(map(differs_from_its_file, nested_codes(source.mutated(code, number, "value", 2))))


GUARDED = "def f():\n    try:\n        yield 1\n        yield 2\n    finally:\n        pass\n"


@pytest.mark.parametrize(
    "change",
    [
        lambda code: code.replace(co_exceptiontable=b""),
        lambda code: code.replace(co_name="renamed", co_qualname="renamed"),
        lambda code: code.replace(co_flags=code.co_flags | inspect.CO_ITERABLE_COROUTINE),
    ],
    ids=["another patch release", "a decorator", "types.coroutine"],
)
def test_code_keeps_its_source_if_only_its_exception_table_name_or_flag_differs(tmp_path, change):
    code = change(run(tmp_path / "guarded.py", GUARDED)["f"].__code__)
    assert definition_of(code).name == "f"
    assert recompile(code, SourceFile.parse).co_flags == code.co_flags


def test_another_extent_of_a_try_block_is_another_source(tmp_path):
    code = run(tmp_path / "guarded.py", GUARDED)["f"].__code__
    edited = GUARDED.replace("    try:\n        yield 1\n", "    yield 1\n    try:\n")
    assert not SourceFile("guarded.py", edited).defines(code)


def test_each_version_of_a_reloaded_file_keeps_its_source(tmp_path):
    old = run(tmp_path / "twice.py", "f = lambda: 1")["f"]
    assert body_of(old) == "1"
    new = run(tmp_path / "twice.py", "f = lambda: True")["f"]
    assert (body_of(new), body_of(old)) == ("True", "1")


def test_nested_lambdas_on_one_line():
    outer = lambda a: lambda b: a and b  # noqa: E731
    assert (function_name(outer), function_name(outer(1))) == ("lambda b: a and b", "a and b")


def test_a_function_whose_assertions_pytest_has_rewritten():
    def positive(number):
        assert number > 0

    assert body_of(positive) == "assert number > 0"


def test_a_cell_of_a_notebook(monkeypatch):
    cell = "import math\ndef root(x):\n    return math.sqrt(x)\n"
    monkeypatch.setitem(
        linecache.cache, "<cell>", (len(cell), None, cell.splitlines(keepends=True), "<cell>")
    )
    names = {}
    for statement in ast.parse(cell).body:
        exec(
            compile(ast.Module([statement], []), "<cell>", "exec", __future__.annotations.compiler_flag),
            names,
        )
    assert body_of(names["root"]) == "return math.sqrt(x)"


def test_a_closure_of_recompiled_code_has_its_source(tmp_path):
    def doubled(source):
        tree = source.parse()
        tree.body[0].body[0].value.body.value *= 2
        return tree

    make = run(tmp_path / "closure.py", "def make():\n    return lambda: 21")["make"]
    make.__code__ = recompile(make.__code__, doubled)
    assert (make()(), body_of(make())) == (42, "21")
