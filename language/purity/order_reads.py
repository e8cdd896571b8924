"""Decides from the source whether a model can depend on the order of a mapping in a field of a node.

Equal ``frozendict`` values may iterate in different orders, and a search keeps only one of them. That is sound if every
use of the field gives equal results for both. So each expression ``anything.field`` is followed outwards, through
copies, views and local variables, until it ends in a use that is known to ignore the order, or is stored in the same
field again. Every other use counts as reading the order, and so does code without source.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Collection, Iterable, Mapping
from types import FunctionType
from typing import NamedTuple

from everyway.inspection.source import Definition, definition_of
from everyway.support.errors import ModelError

from .model_code import ModelCode

_ORDER_FREE_FUNCTIONS = frozenset({"len", "bool", "set", "frozenset", "any", "all", "sum"})
_SORTING_FUNCTIONS = frozenset({"sorted", "min", "max"})
"""Without a key, these ignore the order of totally ordered items."""
_REFLECTION = frozenset(
    {"getattr", "vars", "__dict__", "attrgetter", "asdict", "astuple", "str", "repr", "format", "eval"}
)
"""Names through which code can read a field without mentioning it."""


class MergedField(NamedTuple):
    """A field in which a search has met equal mappings with different orders."""

    name: str
    mapping_class: type
    is_totally_ordered: bool
    """Whether its keys and values are. Sets, for one, are not, so ``max`` returns the first of several."""


class OrderReads:
    """The code that can read the nodes of one system, and the fields whose order that code must ignore.

    Either may be added first, because a system keeps its interned states from one check to the next.
    """

    def __init__(self) -> None:
        self._codes: list[ModelCode] = []
        self._new_promises: dict[int, object] = {}
        """By ``id()``. Their code is collected only once a field is merged, which is rare."""
        self._attributes: set[str] = set()
        self._errors: dict[MergedField, str] = {}

    def add_code(self, code: ModelCode) -> None:
        """Add the code of the system. Raises ``ModelError`` if it may read an order that was merged."""
        self._codes.append(code)
        self._refuse_reads(self._errors)

    def add_promises(self, promises: Iterable[object], attributes: Collection[str]) -> None:
        """Like ``add_code``, for promises and the attributes that they read by name."""
        self._new_promises.update((id(promise), promise) for promise in promises)
        self._attributes.update(attributes)
        self._refuse_reads(self._errors)

    def merge(self, field: MergedField, error: str) -> None:
        """Record that the orders of a field are merged. Raises ``ModelError(error)`` if some code may read them."""
        if field not in self._errors:
            self._refuse_reads({field: error})
            self._errors[field] = error

    def _refuse_reads(self, errors: Mapping[MergedField, str]) -> None:
        if errors and self._new_promises:
            self._codes.append(ModelCode(self._new_promises.values(), with_library=True))
            self._new_promises.clear()
        for field, error in errors.items():
            functions = [function for code in self._codes for function in code.functions]
            if field.name in self._attributes or any(may_read_order(one, field) for one in functions):
                raise ModelError(error)


def may_read_order(function: FunctionType, field: MergedField) -> bool:
    """Return whether the result of a function may depend on the order of a field."""
    if function.__name__ in ("__str__", "__repr__"):  # labels decide nothing
        return False
    definition = definition_of(function.__code__)
    return definition is None or _Uses(function, definition, field).may_read_order()


class _Uses:
    """The uses of a field in one function."""

    def __init__(self, function: FunctionType, definition: Definition, field: MergedField) -> None:
        self._function = function
        self._field = field
        body = definition.body if isinstance(definition.body, list) else [definition.body]
        self._nodes = [node for statement in body for node in ast.walk(statement)]
        self._parents = {child: node for node in self._nodes for child in ast.iter_child_nodes(node)}
        self._followed_variables: set[str] = set()

    def may_read_order(self) -> bool:
        name = self._field.name
        for node in self._nodes:
            match node:
                case ast.Attribute(attr=attribute) if attribute == name and not self._is_safe_mapping(node):
                    return True
                case ast.Name(word) | ast.Attribute(attr=word) if word in _REFLECTION:
                    return True
                case ast.Constant(str(text)) if text == name:
                    return True
                case ast.MatchClass() if node.patterns or name in node.kwd_attrs:
                    return True
        return False

    def _is_safe_mapping(self, mapping: ast.AST) -> bool:
        """Return whether the code ignores the order of an expression that is the mapping, or a changed copy."""
        parent = self._parents.get(mapping)
        match parent:
            case ast.Subscript(value=value):
                return value is mapping
            case ast.Attribute(attr="get"):
                return True
            case ast.Attribute(attr="keys" | "values" | "items"):
                view = self._parents.get(parent)
                return isinstance(view, ast.Call) and view.func is parent and self._is_safe_iterable(view)
            case ast.Compare() | ast.UnaryOp(ast.Not()) | ast.If() | ast.While():
                return True
            case ast.IfExp(test=test) if test is mapping:
                return True
            case ast.BinOp(op=ast.BitOr()) | ast.BoolOp() | ast.IfExp():
                return self._is_safe_mapping(parent)
            case ast.Dict(keys, values):
                unpacked = [value for key, value in zip(keys, values, strict=True) if key is None]
                return mapping in unpacked and self._is_safe_mapping(parent)
            case ast.Call(callee, [_]) if self._resolve(callee) in (dict, self._field.mapping_class):
                return self._is_safe_mapping(parent)
            case ast.Assign([ast.Name(variable)]):
                return self._is_safe_variable(variable)
            case ast.keyword(keyword) if keyword == self._field.name:
                call = self._parents[parent]
                return isinstance(call, ast.Call) and getattr(call.func, "attr", "") == "become"
        return self._is_safe_iterable(mapping)

    def _is_safe_variable(self, variable: str) -> bool:
        if variable in self._followed_variables:
            return True
        self._followed_variables.add(variable)
        return all(
            self._is_safe_mapping(node)
            for node in self._nodes
            if isinstance(node, ast.Name) and node.id == variable and isinstance(node.ctx, ast.Load)
        )

    def _is_safe_iterable(self, iterable: ast.AST) -> bool:
        """Return whether the code ignores the order of an expression that iterates in the order of the mapping."""
        parent = self._parents.get(iterable)
        match parent:
            case ast.Compare(ops=[ast.In() | ast.NotIn()], comparators=[container]):
                return container is iterable
            case ast.comprehension(iter=source) if source is iterable:
                result = self._parents[parent]
                if isinstance(result, ast.DictComp) or any(map(_may_have_effect, ast.walk(result))):
                    return False  # the last item would win
                return isinstance(result, ast.SetComp) or self._is_safe_iterable(result)
            case ast.Call(ast.Name(name) as callee, [_], keywords):
                is_builtin = self._resolve(callee) is vars(builtins).get(name)
                if not is_builtin or any(one.arg not in ("default", "reverse") for one in keywords):
                    return False
                if name in _SORTING_FUNCTIONS:
                    return self._field.is_totally_ordered
                return name in _ORDER_FREE_FUNCTIONS
        return False

    def _resolve(self, callee: ast.expr) -> object:
        """Return the value of a global or built-in name; None for any other expression."""
        code = self._function.__code__
        local_names = (*code.co_varnames, *code.co_cellvars, *code.co_freevars)
        if not isinstance(callee, ast.Name) or callee.id in local_names:
            return None
        return self._function.__globals__.get(callee.id, vars(builtins).get(callee.id))


def _may_have_effect(node: ast.AST) -> bool:
    """Return whether an expression assigns a variable, or calls a method that changes a container."""
    if isinstance(node, ast.Attribute):
        return node.attr in ("append", "extend", "insert", "pop", "add", "remove", "update", "setdefault")
    return isinstance(node, ast.NamedExpr)
