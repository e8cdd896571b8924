"""The syntax trees of the model's functions, and which of their locals may be changed in place."""

import ast
from collections.abc import Sequence
from functools import cache
from types import CodeType
from typing import NamedTuple

from everyway.inspection import source
from everyway.proofs.protocols.trusted.paths import refusal_at

from .frames import YIELDED, Definition

_CHANGING_METHODS = (
    "append",
    "add",
    "extend",
    "update",
    "discard",
    "remove",
    "sort",
    "reverse",
    "pop",
    "clear",
)
_READING_METHODS = ("get", "count")
_NEW_OBJECTS = (ast.List, ast.Set, ast.Dict, ast.BinOp, ast.ListComp, ast.SetComp, ast.DictComp)
_READERS = (ast.Compare, ast.BinOp, ast.UnaryOp, ast.Subscript, ast.Starred, ast.comprehension)
"""The syntax that uses a collection without keeping a reference to it."""


def definition_of(code: CodeType) -> Definition:
    """Return the syntax tree of a function. Raises ``Refusal`` unless its source compiles to exactly this code."""
    definition = source.definition_of(code)
    if not isinstance(definition, Definition):
        raise refusal_at(code, f"the function {code.co_name}, whose source is missing or has changed")
    return definition


@cache
def is_generator(node: ast.AST) -> bool:
    """Return whether a function yields. Nested functions do not count."""
    if isinstance(node, (ast.Yield, ast.YieldFrom)):
        return True
    return any(
        is_generator(child) for child in ast.iter_child_nodes(node) if not isinstance(child, Definition)
    )


class Change(NamedTuple):
    """A statement that may change a variable's value in place: with a method, an operator, or both."""

    variable: ast.Name
    method: str
    operands: Sequence[ast.expr]
    op: type | None = None


@cache
def change_in(statement: ast.AST) -> Change | None:
    """Return the change in place that a statement may make."""
    match statement:
        case ast.Expr(ast.Call(ast.Attribute(ast.Name() as name, method), operands, [])) if (
            method in _CHANGING_METHODS
        ):
            return Change(name, method, operands)
        case ast.Expr(ast.Call(ast.Attribute(ast.Call(callee, [key, empty]), "add" | "append"), [member])):
            match callee:  # groups.setdefault(key, set()).add(member)
                case ast.Attribute(ast.Name() as name, "setdefault") if ast.unparse(empty) in (
                    "set()",
                    "list()",
                    "[]",
                ):
                    return Change(name, "setdefault", [key, empty, member])
        case ast.Assign([ast.Subscript(ast.Name() as name, key)], value):
            return Change(name, "__setitem__", [key, value])
        case ast.AugAssign(ast.Subscript(ast.Name() as name, key), op, value):
            return Change(name, "__setitem__", [key, value], type(op))
        case ast.Delete([ast.Subscript(ast.Name() as name, key)]):
            return Change(name, "__delitem__", [key])
        case ast.AugAssign(ast.Name() as name, op, value):
            return Change(name, "", [value], type(op))
    return None


@cache
def assigned_in(node: ast.AST) -> tuple[str, ...]:
    """Return the names that may be bound or changed in place anywhere within a node."""
    names: list[str] = []
    for part in ast.walk(node):
        if change := change_in(part):
            names.append(change.variable.id)
        elif isinstance(part, ast.Name) and not isinstance(part.ctx, ast.Load):
            names.append(part.id)
        elif isinstance(part, ast.alias):
            names.append(part.asname or part.name)
        elif isinstance(part, (ast.MatchAs, ast.FunctionDef)) and part.name:
            names.append(part.name)
        elif isinstance(part, (ast.Yield, ast.YieldFrom)):
            names.append(YIELDED)
    return tuple(dict.fromkeys(names))


def assigns_by_expression(node: ast.AST) -> bool:
    """Return whether a node contains the operator ``:=``."""
    return any(isinstance(part, ast.NamedExpr) for part in ast.walk(node))


@cache
def locals_of(node: ast.AST) -> frozenset[str]:
    """Return the names that a function binds in its own scope, besides its parameters."""
    names: set[str] = set()
    for child in ast.iter_child_nodes(node):
        if isinstance(node, ast.comprehension) and child is node.target:
            continue
        if isinstance(child, ast.Name) and not isinstance(child.ctx, ast.Load):
            names.add(child.id)
        elif isinstance(child, ast.alias):
            names.add(child.asname or child.name)
        elif isinstance(child, (ast.MatchAs, ast.FunctionDef)) and child.name:
            names.add(child.name)
        if not isinstance(child, Definition):
            names |= locals_of(child)
    return frozenset(names)


def is_rebound(loop: ast.For, name: str) -> bool:
    """Return whether a loop has an augmented assignment to a name, and also binds it in another way."""
    augmented = {part.target for part in ast.walk(loop) if isinstance(part, ast.AugAssign)}
    binders = [part for part in ast.walk(loop) if isinstance(part, (ast.Name, ast.MatchAs, ast.alias))]
    is_augmented = [binder in augmented for binder in binders if name in assigned_in(binder)]
    return any(is_augmented) and not all(is_augmented)


@cache
def callees_of(function: Definition, name: str) -> list[str] | None:
    """Return None if something else may refer to a local's value when the function changes it in place.

    Otherwise return the functions that make the value or get it. The caller must check that they keep no reference.
    """
    analysis = _EscapeAnalysis(function, name)
    return analysis.callees if analysis.is_unshared() else None


class _EscapeAnalysis:
    """Checks that a local only ever gets new objects, and that no reference to them is kept until its last change."""

    def __init__(self, function: Definition, name: str) -> None:
        self._function, self._name = function, name
        self._parents = {child: node for node in ast.walk(function) for child in ast.iter_child_nodes(node)}
        self._changes = {
            node: change
            for node in self._parents
            if (change := change_in(node)) and change.variable.id == name
        }
        self.callees: list[str] = []

    def is_unshared(self) -> bool:
        bound_otherwise = {node.arg for node in self._parents if isinstance(node, ast.arg)}
        bound_otherwise |= {getattr(node, "name", "") for node in self._parents}  # def, import or a pattern
        if self._name in bound_otherwise:
            return False
        last_line = self._last_line_with_changes()
        uses = [node for node in self._parents if isinstance(node, ast.Name) and node.id == self._name]
        if not all(self._is_safe(use, last_line) for use in uses):
            return False
        local_names = bound_otherwise.union(assigned_in(self._function))
        return local_names.isdisjoint(self.callees)  # so that a lookup at any time finds the callee

    def _enclosing(self, node: ast.AST) -> list[ast.AST]:
        """Return a node and those around it, within the function."""
        return [] if node is self._function else [node, *self._enclosing(self._parents[node])]

    def _last_line_with_changes(self) -> int:
        """Return the line after which no change can follow. One in a loop may follow anything else in that loop."""
        around = [node for change in self._changes for node in self._enclosing(change)]
        return max(
            getattr(node, "end_lineno", 0)
            for node in around
            if node in self._changes or type(node) is ast.For
        )

    def _is_safe(self, use: ast.Name, last_line: int) -> bool:
        parent, around = self._parents[use], self._enclosing(use)
        if any(isinstance(node, Definition) for node in around):  # a closure may run at any time
            return False
        if isinstance(use.ctx, ast.Store) and not isinstance(parent, ast.AugAssign):
            match parent:
                case ast.AnnAssign(value=value) | ast.Assign([_], value):
                    return self._is_new(value)
            return False
        is_after_changes = use.lineno > last_line or any(isinstance(node, ast.Return) for node in around)
        if is_after_changes or any(use is change.variable for change in self._changes.values()):
            return True
        if any(change.method == "setdefault" for change in self._changes.values()):
            return False  # even a copy of the dict would share its groups
        return self._is_only_read(use) or (use in getattr(parent, "args", ()) and self._is_new(parent))

    def _is_only_read(self, use: ast.Name) -> bool:
        parent = self._parents[use]
        if isinstance(parent, ast.Attribute) and parent.attr in _READING_METHODS:
            call = self._parents[parent]
            return isinstance(call, ast.Call) and call.func is parent
        return isinstance(parent, _READERS) or getattr(parent, "test", None) is use

    def _is_new(self, node: ast.AST | None) -> bool:
        """Return whether an expression makes a new object, provided that the function that it calls copies."""
        match node:
            case ast.Call(ast.Name(callee), [] | [_], keywords):
                self.callees.append(callee)
                return not keywords or callee == "sorted"
            case ast.Call(ast.Attribute(attr="copy")):
                return True
        return isinstance(node, _NEW_OBJECTS)
