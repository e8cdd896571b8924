"""Finds code of a model or a promise that has no effect, from its source alone."""

import ast
import copy
import dataclasses
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import lru_cache
from pathlib import Path
from types import FunctionType
from typing import Any

import attrs

from everyway.inspection.source import source_of
from everyway.language.finding import Basis, Finding
from everyway.language.purity.dropped_steps import discarded_in, own_nodes

from .assumptions import SLIP
from .expressions import resolve

INEFFECTIVE_CODE = "ineffective-code"
_COPYING = (copy.replace, attrs.evolve, dataclasses.replace)


def find_ineffective_code(
    of_model: Collection[FunctionType],
    of_promises: Collection[FunctionType],
    promises_using: Callable[[FunctionType], Collection[str]],
    is_run: Callable[[FunctionType], bool],
) -> list[Finding]:
    """Return a notice for each replaced definition, unused result, and loop of a promise that cannot repeat.

    In the own code of a promise that is a slip, because the promise does not test what it was meant to. A function
    that the check does not run, such as an overridden one, gets no notice.
    """
    found = []
    for function in dict.fromkeys([*of_model, *of_promises]):
        source = source_of(function.__code__)
        if source is None:
            continue
        definition = source.definition(function.__code__)
        if not isinstance(definition, ast.FunctionDef):
            continue
        slips = _slips_in(definition, source.tree, is_promise=function in of_promises)
        for line, text in [*slips, *_unused_copies(definition, function.__globals__)]:
            text = f"{Path(source.name).name}, line {line}: {text}"
            if promises := promises_using(function):
                found.append(Finding(SLIP, text, rests_on=Basis.SOURCE, promises=promises))
            elif is_run(function):
                found.append(Finding(INEFFECTIVE_CODE, text, rests_on=Basis.SOURCE))
    return list(dict.fromkeys(found))


@lru_cache(maxsize=1024)
def _slips_in(function: ast.FunctionDef, module: ast.Module, *, is_promise: bool) -> list[tuple[int, str]]:
    slips = list(_unused_calculations(function))
    if is_promise:
        slips += _single_pass_loops(function)
    if earlier := _replaced_definitions(module).get(function):
        text = (
            f"{function.name} is defined again in line {function.lineno}, so this one never runs. Rename one"
        )
        slips.append((earlier.lineno, text))
    return slips


def _unused_calculations(function: ast.FunctionDef) -> Iterator[tuple[int, str]]:
    for node in _nodes_unless_catching(function):
        match node:
            case ast.Expr(ast.Compare() | ast.BinOp(op=ast.Add() | ast.Sub())):
                yield _unused(node)


def _unused_copies(function: ast.FunctionDef, names: Mapping[str, Any]) -> Iterator[tuple[int, str]]:
    for call in _discarded_calls(function):
        callee = resolve(call.func, names)
        if any(callee is one for one in _COPYING) or getattr(call.func, "attr", "") == "_replace":
            yield _unused(call)


@lru_cache(maxsize=1024)
def _discarded_calls(function: ast.FunctionDef) -> list[ast.Call]:
    discarded = discarded_in(function) if _nodes_unless_catching(function) else ()
    return [value for value in discarded if isinstance(value, ast.Call)]


def _nodes_unless_catching(function: ast.FunctionDef) -> list[ast.AST]:
    """Return the nodes of a function; none if it may calculate only to see whether that raises."""
    nodes = own_nodes(function)
    return [] if any(isinstance(node, ast.Try | ast.With) for node in nodes) else nodes


def _unused(node: ast.Expr | ast.Call) -> tuple[int, str]:
    return node.lineno, f"the result of `{ast.unparse(node)}` is not used. Is it meant to assign or return?"


def _single_pass_loops(function: ast.FunctionDef) -> Iterator[tuple[int, str]]:
    for loop in own_nodes(function):
        if not isinstance(loop, ast.For) or not _always_answers(loop.body):
            continue
        match loop.body:
            case [ast.Return(ast.Constant())]:
                continue  # it tests whether there is any item
        if not any(isinstance(node, ast.Continue) for node in ast.walk(loop)):
            yield (
                loop.lineno,
                "this loop returns at its first item, and never tests the others. Use all() or any()",
            )


def _always_answers(block: list[ast.stmt]) -> bool:
    """Return whether a block ends by returning a truth value. Returning the first item itself is a common idiom."""
    match block:
        case [*_, ast.Return(ast.Compare() | ast.Constant(bool()) | ast.UnaryOp(ast.Not()))]:
            return True
        case [*_, ast.If(body=then, orelse=otherwise)]:
            return _always_answers(then) and _always_answers(otherwise)
    return False


@lru_cache(maxsize=32)
def _replaced_definitions(module: ast.Module) -> dict[ast.FunctionDef, ast.FunctionDef]:
    """Map each function of a module or class to an earlier one of the same name that nothing has read in between."""
    replaced = {}
    scopes: list[ast.Module | ast.ClassDef] = [module]
    for scope in scopes:
        latest: dict[str, ast.FunctionDef] = {}
        for statement in scope.body:
            if isinstance(statement, ast.ClassDef):
                scopes.append(statement)
            elif isinstance(statement, ast.FunctionDef) and statement.name != "_":
                earlier = latest.get(statement.name)
                if earlier and not _is_kept(earlier, statement, scope):
                    replaced[statement] = earlier
                latest[statement.name] = statement
    return replaced


def _is_kept(earlier: ast.FunctionDef, later: ast.FunctionDef, scope: ast.AST) -> bool:
    """Return whether a definition may stay in use, as in a list, a property with a setter, or ``singledispatch``."""
    decorators = " ".join(map(ast.unparse, earlier.decorator_list))
    if "overload" in decorators or "register" in decorators:
        return True
    names = (node for node in ast.walk(scope) if isinstance(node, ast.Name) and node.id == earlier.name)
    return any(earlier.lineno < name.lineno <= later.lineno for name in names)
