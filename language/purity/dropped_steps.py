"""Detects steps that a handler makes and then drops, usually because ``return`` is missing.

A step is a value and has no effect until it is returned. Two checks find dropped ones:

- Before the search, the source of the node classes is searched for ``self.become(...)`` and the like as a statement.
- When handlers are repeated with instrumented code (``determinism.py``), every discarded value is inspected. That also
  finds the steps that helper functions return.
"""

import ast
import itertools
import linecache
import sys
from collections.abc import Iterator
from functools import lru_cache
from pathlib import Path
from types import FunctionType, GeneratorType
from typing import Any, NoReturn

from everyway.inspection.references import walk_statements
from everyway.inspection.source import source_of
from everyway.language.node import Node, Process
from everyway.language.step import LATER, Step
from everyway.support.errors import ModelError, Place

_NODE_METHODS = frozenset({"become", "send", "stay", "call", "answer", "hang_up"})
"""The methods of a node that return a step."""
_REMOVING = frozenset({"pop", "popleft", "popitem", "setdefault", "next", "heappop"})
"""Functions that are called for their effect on a container, although they return an item."""


def discarded_expressions(tree: ast.AST) -> Iterator[ast.expr]:
    """Yield the expressions in functions whose value is never used; assigning to ``_`` counts as a use."""
    for function in walk_statements(tree):
        if isinstance(function, ast.FunctionDef):
            for value in discarded_in(function):
                if _may_be_a_step(value):
                    yield value


def discarded_in(function: ast.FunctionDef) -> Iterator[ast.expr]:
    """Yield the expressions in one function whose value is never used."""
    nodes = own_nodes(function)
    read = (
        _names_read(function)
        if any(isinstance(node, (ast.Assign, ast.AnnAssign)) for node in nodes)
        else set()
    )
    if not read.isdisjoint({"locals", "vars", "eval"}):
        read |= {node.id for node in ast.walk(function) if isinstance(node, ast.Name)}
    for node in nodes:
        if isinstance(node, ast.Expr):
            yield node.value
        elif isinstance(node, ast.BoolOp) and isinstance(node.op, ast.And):
            yield from (value for value in node.values[:-1] if _first_method(value))
        elif (assigned := _assignment(node)) and assigned[0] not in read:
            yield assigned[1]
    for node in [function, *nodes]:
        if isinstance(node, (ast.FunctionDef, ast.If, ast.For, ast.While, ast.match_case)):
            for block in (node.body, getattr(node, "orelse", [])):
                yield from _overwritten(block)


def _overwritten(block: list[ast.stmt]) -> Iterator[ast.expr]:
    """Yield the steps that are assigned to a name which the next statement overwrites without reading it."""
    for one, other in itertools.pairwise(map(_assignment, block)):
        if (
            one
            and other
            and one[0] == other[0]
            and _first_method(other[1])
            and one[0] not in _names_read(other[1])
        ):
            yield one[1]


def own_nodes(function: ast.AST) -> list[ast.AST]:
    """Return the nodes of a function's body, without operators and those of nested functions and classes."""
    nodes = [function]
    for parent in nodes:
        for node in ast.iter_child_nodes(parent):
            if node._fields and not isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
                nodes.append(node)
    return nodes[1:]


def _names_read(tree: ast.AST) -> set[str]:
    """Return the names whose values may be used in a piece of code, or outside of it."""
    names = {"_"}
    for node in ast.walk(tree):
        match node:
            case ast.Name(name, ast.Load()) | ast.AugAssign(target=ast.Name(name)):
                names.add(name)
            case ast.Global(declared) | ast.Nonlocal(declared):
                names.update(declared)
    return names


def _assignment(node: ast.AST) -> tuple[str, ast.expr] | None:
    """Return the name and the value of a simple assignment."""
    match node:
        case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, ast.expr() as value):
            return name, value
    return None


def _may_be_a_step(value: ast.expr) -> bool:
    match value:
        case ast.Constant() | ast.Yield() | ast.YieldFrom() | ast.NamedExpr():
            return False
        case ast.Name(name):
            return name == "LATER"
    return not is_called_for_effect(value)


def is_called_for_effect(value: ast.expr) -> bool:
    """Return whether an expression is a call that changes a container, so that its result may be ignored."""
    match value:
        case ast.Call(
            ast.Name("next"), [ast.GeneratorExp() | ast.Call(), *_]
        ):  # a new iterator is not used again
            return False
        case ast.Call(ast.Attribute(attr=name) | ast.Name(name)):
            return name in _REMOVING
    return False


def _first_method(value: ast.expr) -> str:
    """Return the first method of a chain such as ``self.become(...).send(...)``; empty for other expressions."""
    match value:
        case ast.Call(ast.Attribute(ast.Name("self"), name)) if name in _NODE_METHODS:
            return name
        case ast.Call(ast.Attribute(inner, name)) if callable(vars(Step).get(name)):
            return _first_method(inner)
    return ""


def check_discarded(value: Any, line: int) -> Any:
    """Return a value that instrumented code does not use; raise ``ModelError`` if it is a step, or several."""
    items = value if type(value) in (list, tuple) else (value,)
    if any(type(item) is Step or item is LATER or _generates_steps(item) for item in items):
        _refuse(sys._getframe(1).f_code.co_filename, line)
    return value


def _generates_steps(value: Any) -> bool:
    """Return whether a value is an unfinished generator of a node method that makes steps."""
    if type(value) is not GeneratorType or (frame := value.gi_frame) is None:
        return False
    is_of_node = issubclass(type(frame.f_locals.get("self")), Node)
    return is_of_node and not _NODE_METHODS.isdisjoint(frame.f_code.co_names)


def check_methods(kind: type[Node], functions: dict[FunctionType, None]) -> None:
    """Raise ``ModelError`` if a method of a node class drops a step, even in code that the search never reaches.

    Args:
        kind: the class.
        functions: the functions of the model; other methods are not examined.
    """
    for method in (value for base in kind.__mro__ for value in vars(base).values()):
        if (
            type(method) is FunctionType
            and method in functions
            and _NODE_METHODS & set(method.__code__.co_names)
            and (source := source_of(method.__code__)) is not None
        ):
            code = method.__code__
            lines = {line for _, _, line in code.co_lines()}
            for line, name in _dropped_chains(source.tree):
                is_inherited = getattr(kind, name, None) is getattr(Process, name)
                if line in lines and name in code.co_names and is_inherited:
                    _refuse(code.co_filename, line)


@lru_cache(maxsize=32)
def _dropped_chains(tree: ast.Module) -> list[tuple[int, str]]:
    """Return the line and the first method of each discarded chain such as ``self.become(...)`` in a file."""
    return sorted(
        (value.lineno, name) for value in discarded_expressions(tree) if (name := _first_method(value))
    )


def _refuse(file: str, line: int) -> NoReturn:
    raise ModelError(
        f"{Path(file).name}, line {line}, makes a step and drops it: {linecache.getline(file, line).strip()}\n"
        f"A step has no effect unless the handler returns or yields it. To do several things in one step, chain them: "
        f"return self.become(...).send(...).",
        code="no-step",
        place=Place(Path(file).name, line),
    )
