"""Finds guards that test a method without calling it, as in ``if self.is_free:``, from the source alone."""

import ast
import inspect
from collections.abc import Iterator, Mapping
from functools import lru_cache
from pathlib import Path
from types import FunctionType
from typing import Any

from everyway.inspection.classes import with_subclasses
from everyway.inspection.ownership import Owner, owner_of_class
from everyway.inspection.source import definition_of, methods_of
from everyway.language.finding import Basis, Finding
from everyway.language.handler import handlers_of
from everyway.language.node import Node
from everyway.language.purity.dropped_steps import own_nodes
from everyway.language.shared import Shared
from everyway.language.transition_system import TransitionSystem, initial_nodes

from .instrumentation import tested_by

UNCALLED_METHOD = "method-not-called"


def uncalled_methods(system: TransitionSystem) -> Iterator[Finding]:
    """Yield a notice for each test of a method of a node, of one of its fields, or of the message that it handles."""
    owners = [system] if isinstance(system, Shared) else initial_nodes(system).values()
    # Several roles may inherit a guard, and one of them may define the name otherwise.
    is_always_method: dict[tuple[str, ast.expr], bool] = {}
    for owner in owners:
        for method in methods_of(type(owner)):
            for test, value in _tested_values(owner, method):
                key = Path(method.__code__.co_filename).name, test
                is_always_method[key] = is_always_method.get(key, True) and value is not None
    for (file, test), is_method in is_always_method.items():
        if is_method:
            name = ast.unparse(test)
            text = (
                f"{file}, line {test.lineno}: `{name}` is a method, so it is always true. Call it: {name}()"
            )
            yield Finding(UNCALLED_METHOD, text, rests_on=Basis.SOURCE)


def _tested_values(owner: Any, method: FunctionType) -> Iterator[tuple[ast.expr, Any]]:
    """Yield each attribute whose truth a method tests, with the function that it is; otherwise with None."""
    definition = definition_of(method.__code__)
    if not isinstance(definition, ast.FunctionDef):
        return
    names = [argument.arg for argument in definition.args.args if argument.arg != "now"]
    handlers = handlers_of(type(owner)) if isinstance(owner, Node) else ()
    messages: list[type | None] = [
        kind for handler in handlers if handler.name == method.__name__ for kind in handler.trigger.messages
    ]
    tests, assigned = _tests_and_assigned_names(definition)
    for message in messages or [None]:
        arguments = {
            name: value for name, value in zip(names, [owner, message], strict=False) if name not in assigned
        }
        for test in tests:
            yield test, _function_at(test, arguments)


@lru_cache(maxsize=256)
def _tests_and_assigned_names(definition: ast.FunctionDef) -> tuple[list[ast.Attribute], set[str]]:
    """Return the attributes whose truth a method tests, and the names that it assigns. Many nodes share a method."""
    nodes = own_nodes(definition)
    tests = [test for node in nodes for test in tested_by(node) if isinstance(test, ast.Attribute)]
    assigned = {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    return tests, assigned


def _function_at(attribute: ast.Attribute, arguments: Mapping[str, Any]) -> FunctionType | None:
    """Return the method that ``argument.name`` or ``argument.field.name`` refers to. No code of the model runs."""
    match attribute.value:
        case ast.Name(name):
            owner = arguments.get(name)
        case ast.Attribute(ast.Name(name), field):
            owner = inspect.getattr_static(arguments.get(name), field, None)
            if inspect.ismemberdescriptor(owner):  # a slot
                owner = getattr(arguments[name], field, None)
        case _:
            return None
    cls = owner if isinstance(owner, type) else type(owner)
    relatives = (*cls.__mro__, *(with_subclasses(cls) if owner_of_class(cls) is Owner.USER else ()))
    if any(vars(one).get(attribute.attr, ...) is None for one in relatives):
        return None  # an optional hook
    found = inspect.getattr_static(cls, attribute.attr, None)
    found = found.__func__ if isinstance(found, (staticmethod, classmethod)) else found
    return found if isinstance(found, FunctionType) else None
