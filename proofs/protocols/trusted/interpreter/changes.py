"""Changes in place, such as ``xs.append(x)``.

Symbolic values are immutable, so a change is read as an assignment of a new value to the variable. That is right only
if nothing else refers to the old value, and whatever is not shown to be such a case is refused.
"""

import ast
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NoReturn

from everyway.proofs.protocols.trusted.values import Bag, Growing, Value, expect, kind_of, listed

from . import prelude
from .expressions import Expressions, Groups
from .frames import Definition, Frame
from .hashing import check_hashable
from .objects import Objects
from .operators import OPERATORS
from .source import Change, assigned_in, assigns_by_expression, callees_of

_IMMUTABLE = (int, bool, str, tuple, frozenset)
_COPYING = (list, set, frozenset, tuple, dict, Counter, sorted, len, any, all, bool)
"""The functions that keep no reference to their argument, and return a new object or an immutable one."""
_CONVERTING = ((list, ast.Add), (dict, ast.BitOr))
"""The augmented assignments that accept more types than their operators do."""
_GROUP_KINDS: dict[str, type] = {"set": set, "list": list}


def type_of_variable(value: Value) -> type | None:
    """Return the type of a variable's value. Within a loop, it is that of the value before the loop."""
    kind: type | None = value.kind if isinstance(value, Growing) else kind_of(value)
    return kind


class Changes:
    """Evaluates changes in place."""

    def __init__(self, objects: Objects, expressions: Expressions) -> None:
        self.paths, self._objects, self._expressions = objects.paths, objects, expressions
        self._operators = objects.operators

    def changed(self, change: Change, frame: Frame) -> Value:
        """Return a variable's value after a change."""
        name = change.variable.id
        if name not in frame.names:
            self._refuse_shared(name)
        if change.method == "__setitem__" and any(map(assigns_by_expression, change.operands)):
            self.paths.refuse("an assignment expression in a change of an item")  # the value would come first
        old = frame.names[name]
        kind = type_of_variable(old)
        operands = [self.iterable(operand, [name], frame) for operand in change.operands]
        adds_a_number = change.op in (ast.Add, ast.Sub) and kind_of(operands[-1]) in (int, bool)
        if change.op and not change.method:  # such as xs += ys
            if not adds_a_number and kind not in _IMMUTABLE:
                self._require_unshared(name, frame)
            if (kind, change.op) in _CONVERTING:
                operands = [self._objects.call(kind, *operands)]
            return self._operators.binary(OPERATORS[change.op], old, *operands)
        self._require_unshared(name, frame)
        if (change.op and not adds_a_number) or any(isinstance(operand, slice) for operand in operands):
            self.paths.refuse("a change in place of a member or a slice")
        if change.op:  # such as counts[key] += 1
            key, amount = operands
            operands = [
                key,
                self._operators.binary(OPERATORS[change.op], self._operators.subscript(old, key), amount),
            ]
        if change.method == "setdefault":
            key, empty, member = map(self._objects.storable, operands)
            group_kind = expect(Bag, empty).kind
            check_hashable(self.paths, (key, member) if group_kind is set else key)
            return self.accumulated(old, group_kind.__name__, listed([(key, member)]))
        if method := prelude.CHANGES.get((kind, change.method)):
            return self._objects.call(method, old, *operands)
        return self.paths.unmodelled(f"the method .{change.method}", old)

    def _require_unshared(self, name: str, frame: Frame) -> None:
        callees = callees_of(frame.definition, name)
        if callees is None or any(
            self._expressions.lookup(callee, frame) not in _COPYING for callee in callees
        ):
            self._refuse_shared(name)

    def _refuse_shared(self, name: str) -> NoReturn:
        self.paths.refuse(f"a change in place of {name}, which is not a new list, set or dict with one name")

    def accumulated(self, old: Value, operation: str, operands: Bag) -> Value:
        """Return a value after it is combined with a list of operands.

        The operation is an operator, "send", or the type of the groups that ``setdefault`` fills.
        """
        if isinstance(old, Growing):
            return self._operators.grown(old, operation, operands)
        kind = _GROUP_KINDS.get(operation)
        if kind is None:
            is_known = kind_of(old) is not None
            if is_known:
                return self._objects.call(prelude.accumulated, old, operation, operands)
            return self.paths.unknown("", old)
        if isinstance(old, Bag):
            is_empty_dict = old.kind is dict and not old.generators
            if is_empty_dict or (old.kind is Groups and old.default is kind):
                return Bag(Groups, old.generators + operands.generators, default=kind)
        self.paths.refuse("a dict that is filled with .setdefault and in another way")

    def iterable(self, node: ast.expr, changing: Sequence[str], frame: Frame) -> Value:
        """Return the value of an expression. Refuse an iterator that may read variables while they are changing."""
        value = self._expressions.value(node, frame)
        if kind_of(value) is Iterator and frame.definition is not None:
            functions = [part for part in ast.walk(frame.definition) if isinstance(part, Definition)]
            readers = [node, *(function for function in functions if function is not frame.definition)]
            read = {part.id for reader in readers for part in ast.walk(reader) if isinstance(part, ast.Name)}
            if read.difference(assigned_in(node)).intersection(changing):
                self.paths.refuse("a change of what an iterator reads")
        return value
