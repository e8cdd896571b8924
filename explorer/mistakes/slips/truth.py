"""Finds expressions whose truth value is taken although it is always true."""

import ast
from collections.abc import Iterator
from enum import Enum
from numbers import Number
from types import FunctionType, NoneType
from typing import Any

from everyway.invariants.machinery.property import Property
from everyway.language.map import Map
from everyway.language.message import Envelope, Message
from everyway.language.node import Node
from everyway.language.variables import Cells
from everyway.language.world import World

from .advice import advice_on_truth, describe
from .instrumentation import Function
from .operands import Operand, Operands
from .stored import StoredValues

_MAPPINGS = (Cells, Map, dict, frozendict)


def truth_slip(node: ast.expr, function: Function, operands: Operands, stored: StoredValues) -> str:
    """Return why an expression in a function is always true, and what to write; empty if it may be false."""
    operand = operands.of(node)
    match node:
        case ast.UnaryOp(ast.Invert(), inverted) if operands.are_all(inverted, bool):
            return "is always true: ~ turns a bool into -1 or -2. Write 'not'"
        case ast.Name() | ast.Attribute() if any(_is_call_of(node, part) for part in ast.walk(function)):
            return ""  # an optional function, as in "extra and extra(world)"
        case ast.Call(ast.Attribute(owner, "values" | "keys" | "items")) if operands.are_all(owner, Cells):
            return "is always true: every key has a value. Apply any(...) or all(...) to it"
    if _is_item_of_existence_test(node, function) and not _hides_condition(operand):
        return ""
    if operand.values and (
        _is_literal(node)
        or _is_true_by_class(operand, stored)
        or (all(map(_wraps_truth_values, operand.values)) and operands.is_never_empty(node))
    ):
        return f"is always true: it is {describe(operand)}. {advice_on_truth(operand)}"
    reasons = [one for one in operand.values if isinstance(one, str) and " " in one]
    if (
        operand.kinds == {str, Number}
        and all(one is True or one in reasons for one in operand.values)
        and reasons
    ):
        return f"is always true: the reason {reasons[0]!r} is a non-empty string. Return broken(reason), which is false"
    return ""


def truth_slip_in_items(node: ast.expr, operands: Operands) -> str:
    """Return what is wrong with the argument of ``any`` or ``all``. A comprehension's item is judged by itself."""
    if isinstance(node, (ast.GeneratorExp, ast.ListComp)):
        return ""
    if operands.are_all(node, _MAPPINGS):
        values = [value for one in operands.of(node).values for value in one.values()]
        if set(map(type, values)) == {bool}:
            return f"tests the keys, not the values. Write {ast.unparse(node)}.values()"
    items = operands.items_of(node)
    match node:
        case ast.Call(ast.Attribute(owner, "items")) if operands.are_all(owner, _MAPPINGS):
            return f"tests pairs, which are always true. Write {ast.unparse(owner)}.values()"
        case ast.Call(ast.Name(name)) if operands.are_all(node, (zip, enumerate)):
            return f"tests the tuples of {name}, which are always true. Test their parts in a comprehension"
        case ast.Call(ast.Attribute(owner, "nodes")):
            are_nodes = operands.are_all(owner, World)
        case _:
            are_nodes = operands.are_all(node, World)
    if items.values and (are_nodes or items.kinds <= {FunctionType, Iterator, property}):
        return f"tests {describe(items)}, which is always true. {advice_on_truth(items)}"
    return ""


def _is_item_of_existence_test(node: ast.expr, function: Function) -> bool:
    """Return whether an expression is the item of ``any(item for ... if condition)``, where the filter decides."""
    for part in ast.walk(function):
        match part:
            case ast.Call(ast.Name("any"), [ast.GeneratorExp(item, loops) | ast.ListComp(item, loops)]) if (
                item is node
            ):
                return any(loop.ifs for loop in loops)
    return False


def _hides_condition(operand: Operand) -> bool:
    """Return whether an always true value was probably meant as a test: it holds truth values, or is not evaluated."""
    if operand.kinds & {FunctionType, Iterator, Property, property} or bool in operand.classes:
        return True
    collections = (value for value in operand.values if type(value) in (tuple, list, set))
    return any(isinstance(item, bool) for collection in collections for item in collection)


def _is_call_of(function: ast.expr, node: ast.AST) -> bool:
    return isinstance(node, ast.Call) and ast.dump(node.func) == ast.dump(function)


def _is_literal(node: ast.expr) -> bool:
    """Return whether an expression is a non-empty string, tuple, list or set that is written out."""
    match node:
        case ast.Constant(str(text)):
            return bool(text)
        case ast.Tuple(items) | ast.List(items) | ast.Set(items):
            return not all(isinstance(one, ast.Starred) for one in items)
    return False


def _is_true_by_class(operand: Operand, stored: StoredValues) -> bool:
    if operand.kinds <= {FunctionType, Iterator, Property, Cells, World, property}:
        return True
    are_true = all(
        (issubclass(cls, (Node, Envelope, Message, Enum)) or (cls is type and operand.is_constant))
        and not any({"__bool__", "__len__"} & vars(base).keys() for base in cls.__mro__)
        for cls in operand.classes
    )
    # Any other expression may be None, or another false value, in a state outside the sample.
    written = stored.kinds_written(operand.slots)
    is_closed = (
        operand.is_fixed
        or (bool(operand.declared) and NoneType not in written)
        or (operand.is_variable and written <= operand.kinds)
    )
    return are_true and is_closed and stored.kinds_in(operand.slots) <= operand.kinds


def _wraps_truth_values(value: Any) -> bool:
    """Return whether a value is a list of truth values, or a tuple of one with at most a reason."""
    if type(value) is list:
        return set(map(type, value)) == {bool}
    return type(value) is tuple and list(map(type, value)) in ([bool], [bool, str])
