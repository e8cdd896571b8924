"""Mutants of a model: each has one small change to its code that imitates a common bug.

Promises that no mutant violates are weak (DeMillo, Lipton and Sayward, "Hints on test data selection", 1978).
"""

import ast
import copy
import inspect
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import cache, lru_cache, partial
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any

import attrs
from attrs import frozen

from everyway.explorer.check import as_system
from everyway.inspection.attributes import cached_property_functions
from everyway.inspection.source import SourceFile, source_of
from everyway.language import Model, Node, System
from everyway.language.declaration import own_annotations
from everyway.language.node import SURVIVES, survives
from everyway.language.purity.model_code import ModelCode
from everyway.language.shared import Shared
from everyway.support.naming import truncate

MAX_QUOTE_LENGTH = 60
"""The maximum length of quoted source code."""
SWAPPED: dict[type[ast.cmpop], type[ast.cmpop]] = {
    ast.Lt: ast.LtE,
    ast.LtE: ast.Lt,
    ast.Gt: ast.GtE,
    ast.GtE: ast.Gt,
}
"""The replacement for each comparison operator."""


@frozen
class Mutant:
    """One change to the code of a model."""

    words: str
    """A description of the change, e.g. "does not write voted_for"."""
    method: str
    """The changed method, e.g. "Server.vote"."""
    file: str
    line: int
    _change: Callable[[], Callable[[], object] | None]

    @property
    def place(self) -> str:
        """The file and the line."""
        return f"{Path(self.file).name}:{self.line}"

    @contextmanager
    def applied(self) -> Iterator[bool]:
        """Apply the change for the duration of the context; yield whether it could be applied."""
        undo = self._change()
        try:
            _clear_caches(self.file)  # this takes long enough for a time limit to abort it
            yield undo is not None
        finally:
            if undo is not None:
                undo()
            _clear_caches(self.file)


@lru_cache(maxsize=4)
def mutants_of(model: Model) -> tuple[Mutant, ...]:
    """Return the mutants of a model, in source order.

    They change its nodes and the production code that these run, or its actions on shared variables.

    Raises ``ModelError`` if the model is invalid.
    """
    system = as_system(model)
    kinds = system.node_classes if isinstance(system, System) else (type(model),)
    found: dict[Any, Mutant] = {}
    functions = [(f"{kind.__name__}.{one.__name__}", one) for kind in kinds for one in _methods(kind)]
    if isinstance(system, System):
        functions += [(function.__qualname__, function) for function in _production_code(system)]
    for name, function in functions:
        for mutant in _mutants_in(name, function):
            key = mutant.file, mutant.line, mutant.method.rpartition(".")[2], mutant.words
            found.setdefault(key, mutant)
    for kind in kinds:
        if issubclass(kind, Node) and not kind.__module__.startswith(_FRAMEWORK_MODULES):
            found |= {
                (kind, field.name): _volatile_mutant(kind, field)
                for field in attrs.fields(kind)
                if survives(field)
            }
    return tuple(found.values())


def _methods(kind: type) -> Iterator[FunctionType]:
    """Yield the methods and properties of a class, except those inherited from everyway."""
    for base in reversed(kind.__mro__):
        if base in (object, Node, Shared, Model) or base.__module__.startswith(_FRAMEWORK_MODULES):
            continue
        cached = cached_property_functions(base)
        for name, value in vars(base).items():
            function = value.fget if isinstance(value, property) else cached.get(name, value)
            is_valid = inspect.getattr_static(kind, name) is value and not name.startswith("__")
            if is_valid and isinstance(function, FunctionType):
                yield function


_FRAMEWORK_MODULES = ("everyway.language", "everyway.code")


def _production_code(system: System) -> Iterable[FunctionType]:
    """Return the functions that are under test, and those that they call."""
    nodes = [node for node in system.start.values() if node._is_under_test]
    return ModelCode([one for node in nodes for one in node._runs()]).functions


def _mutants_in(name: str, function: FunctionType) -> Iterator[Mutant]:
    source = source_of(function.__code__)
    definition = None if source is None else source.definition(function.__code__)
    if source is None or definition is None or isinstance(definition, ast.Lambda):
        return
    for number, (node, words, _, _) in enumerate(_edits(definition)):
        yield Mutant(words, name, source.name, node.lineno, partial(_apply, source, function, number))


def _apply(source: SourceFile, function: FunctionType, number: int) -> Callable[[], object] | None:
    """Change a function's code, and return what undoes that; None if the result does not fit its closure."""
    plain = function.__code__
    mutated = _mutated_code(source, plain, number)
    if mutated is None:
        return None
    function.__code__ = mutated
    return lambda: setattr(function, "__code__", plain)


def _volatile_mutant(kind: type[Node], field: attrs.Attribute[Any]) -> Mutant:
    """Return the mutant that loses a field in a crash."""
    fields = attrs.fields(kind)

    def change() -> Callable[[], object]:
        lost = field.evolve(metadata={**field.metadata, SURVIVES: False})
        changed: Any = kind
        changed.__attrs_attrs__ = type(fields)([lost if one is field else one for one in fields])
        return lambda: setattr(kind, "__attrs_attrs__", fields)

    owner = next(base for base in kind.__mro__ if field.name in own_annotations(base))
    file, line = inspect.getsourcefile(owner) or "", inspect.getsourcelines(owner)[1]
    return Mutant(f"loses {field.name} in a crash", kind.__name__, file, line, change)


# Changes to the code.

_Edit = tuple[Any, str, str, Any]
"""A node of the syntax tree, a description of the change, and the attribute to change with its new value."""


def _edits(definition: ast.AST) -> Iterator[_Edit]:
    """Yield all mutations of a function. None overrides a switch, because that would run code that is switched off."""
    variables = _variables_of(definition)
    for node in ast.walk(definition):
        match node:
            case ast.Call(func=ast.Attribute(attr="become"), keywords=written):
                for one in written:
                    if one.arg:
                        left = [other for other in written if other is not one]
                        yield node, f"does not write {one.arg}", "keywords", left
            case ast.Call(func=ast.Attribute(attr="send"), args=[_, message]):
                no_receivers = ast.copy_location(ast.Tuple([], ast.Load()), node)
                yield node, f"does not send {_quoted(message)}", "args", [no_receivers, message]
            case ast.Expr(value=ast.Await(value=call)):
                yield node, f"leaves out {_quoted(call)}", "value", _constant(None, call)
            case ast.Assign(targets=[(ast.Attribute() | ast.Subscript()) as target]):
                yield node, f"does not write {_quoted(target)}", "value", _current_value(target)
            case ast.Assign(targets=[ast.Tuple(elts=targets)], value=ast.Tuple(elts=values) as value):
                for place, variable in enumerate(targets):
                    if isinstance(variable, ast.Attribute | ast.Subscript):
                        others = [*values[:place], _current_value(variable), *values[place + 1 :]]
                        yield value, f"does not write {_quoted(variable)}", "elts", others
            case ast.AugAssign(op=ast.Add() | ast.Sub(), target=target):
                yield node, f"does not write {_quoted(target)}", "value", _constant(0, node)
            case ast.If(test=test) | ast.IfExp(test=test) if not _has_switch(test, variables):
                for constant in (True, False):
                    yield node, _describe_constant(test, constant), "test", _constant(constant, test)
            case ast.BoolOp(op=op, values=values):
                for place, part in enumerate(values):
                    constant = isinstance(op, ast.And)  # the neutral element, so the other operands decide
                    others = [*values[:place], _constant(constant, part), *values[place + 1 :]]
                    if not _has_switch(part, variables):
                        yield node, _describe_constant(part, constant), "values", others
            case ast.Compare(ops=[op], left=left, comparators=[right]) if type(op) in SWAPPED:
                swapped = SWAPPED[type(op)]()
                now = ast.Compare(left, [swapped], [right])
                if not _has_switch(node, variables):
                    yield node, f"compares {_quoted(now)} instead of {_quoted(node)}", "ops", [swapped]
            case ast.BinOp(op=ast.Add() | ast.Sub(), right=ast.Constant(value=1) as right):
                yield node, f"takes {_quoted(node.left)} for {_quoted(node)}", "right", _constant(0, right)


def _variables_of(definition: ast.AST) -> set[str]:
    """Return the names through which a function reads the state: its arguments, its local variables and ``super``."""
    variables = {"super"}
    for node in ast.walk(definition):
        match node:
            case ast.arg(name) | ast.Name(name, ast.Store()) | ast.MatchAs(name=str(name)):
                variables.add(name)
    return variables


def _has_switch(test: ast.expr, variables: set[str]) -> bool:
    """Return whether a condition has an operand that no step can change, such as ``DRY_RUN`` or ``self.DEBUG``."""
    match test:
        case ast.BoolOp(values=operands):
            return any(_has_switch(operand, variables) for operand in operands)
        case ast.UnaryOp(ast.Not(), operand):
            return _has_switch(operand, variables)
        case ast.Attribute(attr=name) if name.isupper():
            return True
    return variables.isdisjoint(node.id for node in ast.walk(test) if isinstance(node, ast.Name))


def _current_value(target: ast.Attribute | ast.Subscript) -> ast.expr:
    """Return an expression that reads an assignment target, which makes the assignment a no-op."""
    value = copy.deepcopy(target)
    value.ctx = ast.Load()
    return value


def _describe_constant(test: ast.expr, value: bool) -> str:
    return f"takes {_quoted(test)} for {str(value).lower()}"


def _constant(value: Any, place: ast.expr | ast.stmt) -> ast.Constant:
    return ast.copy_location(ast.Constant(value), place)


def _quoted(node: ast.AST) -> str:
    text = " ".join(ast.unparse(node).split())
    return f"'{truncate(text, MAX_QUOTE_LENGTH)}'"


@lru_cache(maxsize=64)
def _mutated_code(source: SourceFile, code: CodeType, number: int) -> CodeType | None:
    """Return a function's code with one of its ``_edits`` applied."""
    definition = source.definition(code)
    assert definition is not None  # the edit was found in it
    node, _, attribute, value = list(_edits(definition))[number]
    return source.mutated(code, node, attribute, value)


def _clear_caches(file: str) -> None:
    """Clear the caches of the memoised functions in a model's file."""
    for function in _memoised_functions(file):
        function.cache_clear()


@cache
def _memoised_functions(file: str) -> tuple[Any, ...]:
    modules = [module for module in list(sys.modules.values()) if getattr(module, "__file__", None) == file]
    return tuple(
        value
        for module in modules
        for value in vars(module).values()
        if callable(getattr(value, "cache_clear", None))
    )
