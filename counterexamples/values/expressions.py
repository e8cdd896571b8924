"""Formats the expressions of a predicate and their values, short enough for a headline."""

import ast
import re
from collections.abc import Hashable, Mapping, MappingView, Sequence
from enum import Enum
from functools import partial
from typing import Any

import attrs

from everyway.language.deadlines import Deadline, label_of
from everyway.language.message import Message
from everyway.language.node import Node
from everyway.language.shared import State
from everyway.language.world import World
from everyway.support.naming import hyphenated, order_key, shown, truncate

from .scope import Scope, stored_names

MAX_VALUE_CHARS = 60
MAX_WHOLE_CHARS = 240
"""A value with a longer text is abbreviated wherever it is shown."""
MAX_SOURCE_CHARS = 90
CONTEXT_CHARS = 12
"""The length of the text that is kept before the first difference of two long values."""
MAX_LOOP_CHARS = 30
"""A longer comprehension is shown without its ``for`` clause."""
_LITERAL = re.compile(r"[-+]?[0-9]+(\.[0-9]+)?|None|True|False")


def inherits_str(value: Any, base: type) -> bool:
    """Return whether a value's ``__str__`` is that of a base class."""
    return next(kind for kind in type(value).__mro__ if "__str__" in vars(kind)) is base


def format_value(value: Any) -> str:
    """Return a value as text for display. A large one is abbreviated, so different values may look the same."""
    return abridge(format_in_full(value))


def abridge(text: str) -> str:
    """Return the two ends of a large value's text, and any other text whole."""
    if len(text) <= MAX_WHOLE_CHARS:
        return text
    return f"{text[: 2 * CONTEXT_CHARS]}…{text[-CONTEXT_CHARS:]}"


def format_pair(left: Any, right: Any) -> tuple[str, str]:
    """Return two values as ``format_value`` does. If that would hide their difference, return the text around it."""
    texts = format_value(left), format_value(right)
    is_hidden = texts[0] == texts[1] and "…" in texts[0]
    return (contrast(left, right) if is_hidden else None) or texts


def format_comparison(values: Sequence[Any], operators: Sequence[str]) -> str:
    """Return a comparison with values in the place of its operands. A chain may end early.

    >>> format_comparison([41, 42], ["=="]), format_comparison(["1", 1], ["=="]), format_comparison([2, 1], "<<")
    ('41 == 42', "'1' == 1", '2 < 1')
    """
    exact = contrast(*values) if len(values) == 2 else None
    first, *others = exact or [format_operand(value) for value in values]
    return first + "".join(f" {operator} {text}" for operator, text in zip(operators, others, strict=False))


def format_operand(value: Any) -> str:
    """Return a short text for a value in a condition, whose outcome may depend on whether it is a string."""
    return shorten_value(format_in_full(value, quotes_literals=True))


def format_in_full(value: Any, *, quotes_literals: bool = False) -> str:
    """Return a value as text of any length, with nodes by their ids.

    With ``quotes_literals``, a string is quoted if it looks like a number, a Boolean or None.
    """
    if quotes_literals and type(value) is str and _LITERAL.fullmatch(value):
        return repr(value)
    if type(value) in (int, str):  # most items of a large value
        return shown(value) or "''"
    if isinstance(value, Node):
        return value.id
    if isinstance(value, Deadline):
        return label_of(value)
    format_item = partial(format_in_full, quotes_literals=True) if quotes_literals else format_in_full
    if isinstance(value, Mapping):
        return f"{{{', '.join(f'{format_item(key)}: {format_item(item)}' for key, item in value.items())}}}"
    if isinstance(value, (set, frozenset)):
        return f"{{{', '.join(map(format_item, sorted(value, key=order_key)))}}}"
    if isinstance(value, (list, MappingView)) or type(value) is tuple:
        items = list(map(format_item, value))  # type: ignore[arg-type]
        return f"({', '.join(items)}{',' * (len(items) == 1)})"
    if attrs.has(type(value)) and inherits_str(value, object):
        names = (field.name for field in attrs.fields(type(value)))
        return f"({', '.join(f'{name}={format_item(getattr(value, name))}' for name in names)})"
    if isinstance(value, Message) and inherits_str(value, Message) and attrs.fields(type(value)):
        names = (field.name for field in attrs.fields(type(value)))
        fields = ", ".join(f"{name}={format_item(getattr(value, name))}" for name in names)
        return f"{hyphenated(type(value).__name__)}({fields})"
    if value is None or isinstance(value, bool):
        return str(value)
    if value is ...:
        return "..."
    return value.__name__ if isinstance(value, type) else shown(value) or "''"


def shorten_value(text: str) -> str:
    """Shorten the text of a value for a headline."""
    return truncate(abridge(text), MAX_VALUE_CHARS)


def contrast(left: Any, right: Any) -> tuple[str, str] | None:
    """Return texts that tell two values apart, if they differ but their usual texts do not.

    >>> contrast("1", 1), contrast([1], (1,)), contrast(1, 2)
    (("'1'", '1'), ('[1]', '(1,)'), None)
    >>> import numpy
    >>> contrast(numpy.int64(1), 1), contrast(numpy.zeros(2), numpy.zeros(2))
    (None, None)
    """
    one, other = format_in_full(left), format_in_full(right)
    if shorten_value(one) != shorten_value(other):
        return None
    equality = left == right
    if (
        isinstance(equality, Hashable) and equality
    ):  # an array of answers has neither a hash nor a truth value
        return None
    if one == other:
        one, other = _format_exactly(left), _format_exactly(right)
    if max(len(one), len(other)) > MAX_VALUE_CHARS:
        differences = (at for at, (a, b) in enumerate(zip(one, other, strict=False)) if a != b)
        start = next(differences, min(len(one), len(other))) - CONTEXT_CHARS
        if start > 0:
            one, other = f"…{one[start:]}", f"…{other[start:]}"
    return (truncate(one, MAX_VALUE_CHARS), truncate(other, MAX_VALUE_CHARS)) if one != other else None


def _format_exactly(value: Any) -> str:
    if isinstance(value, (set, frozenset)):  # the order of ``repr`` differs between runs
        return f"{{{', '.join(sorted(map(_format_exactly, value)))}}}" if value else "set()"
    return f"{type(value).__name__}.{value.name}" if isinstance(value, Enum) else repr(value)


def format_source(expression: ast.expr, scope: Scope) -> str:
    """Return an expression's source, with nodes called by their ids and the state's name left out."""
    copy = ast.parse(ast.unparse(expression), mode="eval").body
    text = ast.unparse(_Simplifier(scope, set(stored_names(copy))).visit(copy))
    return truncate(text, MAX_SOURCE_CHARS)


class _Simplifier(ast.NodeTransformer):
    """Rewrites an expression for display. ``bound`` are the variables of its comprehensions."""

    def __init__(self, scope: Scope, bound: set[str]) -> None:
        self.scope, self.bound = scope, bound
        self.states = {name: one for name, one in scope.values.items() if isinstance(one, (World, State))}

    def _is_only_state(self, node: ast.expr) -> bool:
        return isinstance(node, ast.Name) and list(self.states) == [node.id]

    def _is_free(self, node: ast.expr) -> bool:
        return not any(isinstance(one, ast.Name) and one.id in self.bound for one in ast.walk(node))

    def _node_name(self, node: Node) -> ast.Name:
        """Return a node's id; in a step property, with the name of the state that it is from."""
        worlds = [
            name for name, one in self.states.items() if isinstance(one, World) and one[node.id] == node
        ]
        is_ambiguous = len(self.states) > 1 and len(worlds) == 1
        return ast.Name(f"{worlds[0]}.{node.id}" if is_ambiguous else node.id)

    def visit_Name(self, node: ast.Name) -> ast.expr:
        value = self.scope.values.get(node.id)
        return (
            self._node_name(value) if isinstance(value, Node) and value.id and self._is_free(node) else node
        )

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        return ast.Name(node.attr) if self._is_only_state(node.value) else self.generic_visit(node)

    def visit_Subscript(self, node: ast.Subscript) -> ast.AST:
        is_of_state = isinstance(node.value, ast.Name) and node.value.id in self.states
        if self._is_free(node.slice) and (is_of_state or isinstance(node.slice, ast.Name)):
            key = self.scope.evaluate(node.slice)
            if is_of_state:
                return ast.Name(
                    key if self._is_only_state(node.value) else f"{ast.unparse(node.value)}.{key}"
                )
            if isinstance(key, (int, str)):
                node.slice = ast.Name(str(key))
        return self.generic_visit(node)

    def visit_Call(self, node: ast.Call) -> ast.AST:
        match node:
            case ast.Call(func=ast.Attribute(attr="query"), args=[ast.Constant(value=str(sql)), *_]):
                table = re.search(r"\bfrom\s+([\w.]+)", sql, re.IGNORECASE)  # the whole query is in a note
                node.args = [ast.Name(f"…{table[1]}…" if table else "…")]
            case ast.Call(args=[ast.GeneratorExp() as loop], keywords=[]):
                node.args = [ast.Name(self._loop(loop))]
        return self.generic_visit(node)

    def visit_ListComp(self, node: ast.ListComp) -> ast.expr:
        return ast.Name(f"[{self._loop(node)}]")

    def visit_SetComp(self, node: ast.SetComp) -> ast.expr:
        return ast.Name(f"{{{self._loop(node)}}}")

    def _loop(self, node: ast.GeneratorExp | ast.ListComp | ast.SetComp) -> str:
        whole = ast.unparse(self.generic_visit(node))[1:-1]
        if len(whole) <= MAX_LOOP_CHARS:
            return whole
        if not isinstance(node.elt, (ast.Name, ast.Constant)):
            return f"{ast.unparse(node.elt)} for …"
        last = node.generators[-1]
        clause = f"if {ast.unparse(last.ifs[-1])}" if last.ifs else f"in {ast.unparse(last.iter)}"
        return f"{ast.unparse(node.elt)} … {clause}"
