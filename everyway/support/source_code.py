"""Reads and parses the source of running code."""

from __future__ import annotations

import ast
import linecache
import warnings
from functools import lru_cache
from types import CodeType

Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda


def source_of(file: str) -> str:
    """Return the text of a source file; empty if there is none."""
    return "".join(linecache.getlines(file))


def tree_of(file: str) -> ast.Module:
    """Return a file's syntax tree, which callers share; an empty one if the file is not Python or is being edited."""
    return _parse(source_of(file))


@lru_cache(maxsize=32)
def _parse(source: str) -> ast.Module:
    try:
        with warnings.catch_warnings(action="ignore"):  # the import has shown them
            return ast.parse(source)
    except (SyntaxError, ValueError):
        return ast.Module([], [])


def definition_of(code: CodeType) -> Definition | None:
    """Return the node of ``tree_of`` that defines a function; None if its source is not available."""
    found = _definitions(tree_of(code.co_filename)).get((code.co_name, code.co_firstlineno), [])
    if len(found) > 1:  # lambdas on one line: take the outermost whose body the code's instructions are in
        spans = {span for span in code.co_positions() if None not in span and span[2:] != (0, 0)}
        bodies: list[Definition] = [
            one for one in found if isinstance(one, ast.Lambda) and _span(one.body) in spans
        ]
        found = bodies or [one for one in found if spans & set(map(_span, ast.walk(one)))][-1:]
    return found[0] if found else None


def _span(node: ast.AST) -> tuple[int | None, ...]:
    return tuple(
        getattr(node, name, None) for name in ("lineno", "end_lineno", "col_offset", "end_col_offset")
    )


@lru_cache(maxsize=32)
def _definitions(tree: ast.Module) -> dict[tuple[str, int], list[Definition]]:
    """Return the functions of a file by the name and first line of their code, outer ones first."""
    found: dict[tuple[str, int], list[Definition]] = {}
    for node in ast.walk(tree):
        if isinstance(node, Definition):
            first = (getattr(node, "decorator_list", None) or [node])[0]
            found.setdefault((getattr(node, "name", "<lambda>"), first.lineno), []).append(node)
    return found
