"""Refuses a model that is built from random numbers or clocks, because a check would cover only one draw.

The constructor and each declaration, such as ``nodes``, run three more times. Two plain calls must give the same data,
which exposes draws inside libraries. One call of instrumented code (``determinism.py``) names the function that draws.
Defaults and global variables were computed at import, so their source is read instead.
"""

import ast
import inspect
import random
from collections.abc import Callable, Iterator, Mapping
from datetime import date
from enum import Enum
from functools import partial
from numbers import Number
from pathlib import Path
from typing import Any, NoReturn
from uuid import UUID

import attrs

from everyway.inspection.factories import omitted_factories
from everyway.inspection.ownership import namespace_of
from everyway.inspection.places import error_place, member_place
from everyway.inspection.references import names_in
from everyway.inspection.source import current_source, methods_of
from everyway.language.arguments import given_parameters
from everyway.language.copying import construct
from everyway.language.declaration import Watchable, call_declaration
from everyway.language.model import Model
from everyway.language.node import Node
from everyway.language.variables import cached_by_identity
from everyway.support.errors import ModelError, Place

from .determinism import SetOrder, nondeterministic_callee, set_order_was_used, source_name
from .model_code import ModelCode

DECLARATIONS = ("nodes", "variables", "in_flight", "observers", "interchangeable", "promises")
_ADVICE = (
    "A check would cover only one result. List the alternatives (nodes() may return several mappings), or use a "
    "generator of your own with a seed, as in random.Random(1)."
)
_PLAIN_VALUES = (Number, str, bytes, Enum, UUID, date)


@cached_by_identity
def refuse_random_declarations(model: Model) -> None:
    """Raise ``ModelError`` if a model's parameters or declarations depend on random numbers or clocks."""
    kind = type(model)
    if not ModelCode([kind]).functions:  # a library model
        return
    nodes = _result(partial(call_declaration, model, "nodes"))
    code = ModelCode([kind, model, *(nodes.values() if isinstance(nodes, Mapping) else ())])
    arguments = given_parameters(model)
    for name, factory in omitted_factories(kind, (), arguments).items():
        if found := nondeterministic_callee(factory, (), {}):
            _refuse(
                f"the default of {kind.__name__}.{name} calls {source_name(found[0])}()",
                member_place(kind, name),
            )
    _repeat(f"{kind.__name__}()", partial(construct, kind, arguments), code, None)
    for name in DECLARATIONS:
        if inspect.ismethod(getattr(model, name, None)):
            call = partial(call_declaration, model, name)
            _repeat(f"{kind.__name__}.{name}", call, code, member_place(model, name))
    used = {name for method in methods_of(kind) for name in names_in(method.__code__)}
    for one in code.classes():
        if issubclass(one, (Model, Watchable)):
            _refuse_draws_at_import(one, used if issubclass(one, Model) else set())


def _repeat(title: str, call: Callable[[], Any], code: ModelCode, place: Place | None) -> None:
    """Raise ``ModelError`` if the result of a call depends on a draw."""
    first = _data(_result(call))  # also fills the model's caches, which must not hold instrumented results
    generators = [one for one in code.values() if type(one) is random.Random]
    states = [one.getstate() for one in generators]
    second = _data(_result(call))
    has_drawn = states != [one.getstate() for one in generators]
    try:
        with code.instrumented(SetOrder.FORWARDS):
            call()
    except Exception as error:  # the check itself reports any other error
        if isinstance(error, ModelError) and error.code == "impure":
            _refuse(str(error).partition("\n")[0].removesuffix("."), error_place(error))
    finally:
        set_order_was_used()
    if first != second:
        _refuse(f"{title} returned something else when called again", place)
    if has_drawn:
        _refuse(
            f"{title} draws from a generator that it did not create, so each call gets other numbers", place
        )


def _result(call: Callable[[], Any]) -> Any:
    try:
        return call()
    except Exception:  # reported when the check needs the result
        return None


def _data(value: Any) -> Any:
    """Return the plain values in a value, with their structure. Functions and other objects may be new in each call."""
    if isinstance(value, _PLAIN_VALUES):
        return repr(value)
    if isinstance(value, Mapping):
        return frozenset(map(_data, value.items()))
    if isinstance(value, set | frozenset):
        return frozenset(map(_data, value))
    if isinstance(value, tuple | list):
        return tuple(map(_data, value))
    if attrs.has(type(value)) and not (isinstance(value, Node) and value._runs()):
        return tuple(_data(getattr(value, one.name, None)) for one in attrs.fields(type(value)) if one.eq)
    return None


def _refuse_draws_at_import(kind: type, used: set[str]) -> None:
    """Raise ``ModelError`` if an attribute of a class was drawn, or a global variable that it or ``used`` names."""
    namespace = namespace_of(kind)
    source = current_source(namespace.get("__file__") or "")
    if ".seed(" in source.text:  # the draws may be the same in each process
        return
    classes = [
        one for one in ast.walk(source.tree) if isinstance(one, ast.ClassDef) and one.name == kind.__name__
    ]
    body = classes[0].body if len(classes) == 1 else []
    assignments = [one for one in body if isinstance(one, ast.Assign | ast.AnnAssign)]
    wanted = used.union(*(_names(one, ast.Load) for one in assignments))
    for statement in reversed(source.tree.body):
        if isinstance(statement, ast.Assign | ast.AnnAssign) and wanted & _names(statement, ast.Store):
            assignments.append(statement)
            wanted |= _names(statement, ast.Load)
    for call in (call for one in assignments for call in _unconditional_calls(one)):
        function = _global_value(call.func, namespace)
        if nondeterministic_callee(function, (*call.args, *call.keywords), {}):
            place = Place(Path(source.name).name, call.lineno)
            _refuse(f"{place}, calls {source_name(function)}() for a value that {kind.__name__} uses", place)


def _names(statement: ast.stmt, context: type[ast.expr_context]) -> set[str]:
    return {
        one.id for one in ast.walk(statement) if isinstance(one, ast.Name) and isinstance(one.ctx, context)
    }


def _unconditional_calls(node: ast.AST) -> Iterator[ast.Call]:
    if isinstance(node, ast.Call):
        yield node
    if not isinstance(node, ast.Lambda | ast.IfExp | ast.BoolOp):
        for child in ast.iter_child_nodes(node):
            yield from _unconditional_calls(child)


def _global_value(node: ast.expr, namespace: Mapping[str, Any]) -> Any:
    """Return the value of a name, or of an attribute of a module or a class; None for any other expression."""
    if isinstance(node, ast.Attribute):
        owner = _global_value(node.value, namespace)
        return getattr(owner, node.attr, None) if inspect.ismodule(owner) or inspect.isclass(owner) else None
    return namespace.get(node.id) if isinstance(node, ast.Name) else None


def _refuse(problem: str, place: Place | None) -> NoReturn:
    raise ModelError(f"{problem}.\n{_ADVICE}", code="impure", place=place)
