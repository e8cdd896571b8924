"""``for`` loops. One over a fixed list is unrolled, and one over any number of items is summarized.

For a summary, the body is explored once, for an arbitrary item, while every variable that the loop assigns is unknown.
Whatever holds then holds in every iteration. Afterwards, each such variable is:

- unchanged, if no iteration changes it;
- a constant or unchanged, if all iterations that change it set that constant (a flag);
- its old value combined with the operands of all iterations, if they all apply one operation to it (an accumulator);
- and otherwise unknown.

A loop may leave at any item for which the body may jump out. The items before that one are then any of the others.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Sequence
from operator import itemgetter
from typing import Any

from everyway.proofs.protocols.trusted.paths import Infeasible
from everyway.proofs.protocols.trusted.values import (
    Bag,
    Generator,
    Growing,
    Unknown,
    Value,
    any_of,
    is_atom,
    listed,
    unordered,
)

from .changes import Changes, type_of_variable
from .expressions import Expressions
from .frames import YIELDED, Frame, Jump
from .objects import Objects
from .source import assigned_in, is_rebound

Exit = tuple[type[ast.stmt], Value] | None
"""How an iteration leaves its loop: ``ast.Break`` or ``ast.Return``, and the returned value. None if it stays."""
CHANGED_BY_LOOP = "which a loop changes"
_ORDER = "the order of a loop"


class Loops:
    """Executes loops. ``execute`` runs a block of statements."""

    def __init__(
        self,
        objects: Objects,
        expressions: Expressions,
        changes: Changes,
        execute: Callable[[Sequence[ast.stmt], Frame], None],
    ) -> None:
        self.paths, self._bags, self._comparisons = objects.paths, objects.bags, objects.comparisons
        self._expressions, self._changes, self._execute = expressions, changes, execute

    def loop(self, node: ast.For, frame: Frame) -> None:
        """Execute a loop with its ``else`` block."""
        changing = [name for part in (node.target, *node.body) for name in assigned_in(part)]
        items = self._bags.items(self._changes.iterable(node.iter, changing, frame))
        if (fixed := items.fixed) is not None:
            left = self._unrolled(node, fixed, frame)
        else:
            left = self._summarized(node, items, frame, yields=YIELDED in changing)
        if left is None:
            self._execute(node.orelse, frame)
        elif left[0] is ast.Return:
            raise Jump(*left)

    def _unrolled(self, node: ast.For, items: list[Value], frame: Frame) -> Exit:
        for item in items:
            if left := self._iterate(node, item, frame):
                return left
        return None

    def _iterate(self, node: ast.For, item: Value, frame: Frame) -> Exit:
        self._expressions.bind(node.target, item, frame)
        try:
            self._execute(node.body, frame)
        except Jump as jump:
            if jump.statement is not ast.Continue:
                return jump.statement, jump.value
        return None

    def _summarized(self, node: ast.For, items: Bag, frame: Frame, *, yields: bool) -> Exit:
        before = dict(frame.names)
        exits = self._summarize(node, items, frame)
        if not self.paths.holds(any_of(exits)):
            return None
        # If every exit returns the same constant, neither the item nor the variables matter.
        _, result = exits[0].value
        is_uniform = all(source.value[0] is ast.Return and source.value[1] is result for source in exits)
        if is_uniform and is_atom(result) and not yields:
            return ast.Return, result
        last, others = self._bags.the(self._comparisons.with_others(items), _ORDER)
        earlier = unordered(source.where(self.paths.maybe(_ORDER)) for source in others.generators)
        frame.names.update(before)
        self._summarize(node, earlier, frame)
        left = self._iterate(node, last, frame)
        if left is None:  # the executions that stay in the loop are on the path above
            raise Infeasible
        return left

    def _summarize(self, node: ast.For, items: Bag, frame: Frame) -> tuple[Generator, ...]:
        """Set the variables as the iterations that stay in the loop leave them, and return the exits of the others."""
        before = dict(frame.names)
        marks = {name: self._mark(node, name, before.get(name)) for name in assigned_in(node)}

        def iteration(item: Value) -> list[Any]:
            frame.names.update(before | marks)
            left = self._iterate(node, item, frame)
            return [(left, *(frame.names[name] for name in marks))]

        outcomes = self._bags.mapped(items, iteration)
        stays = tuple(source for source in outcomes.generators if source.value[0] is None)
        for column, (name, mark) in enumerate(marks.items(), 1):
            ends = Bag(list, stays, outcomes.length).each(itemgetter(column))
            frame.names[name] = self._summary(before.get(name, Unknown(mark.why)), mark, ends)
        return unordered(
            source.of(source.value[0]) for source in outcomes.generators if source.value[0]
        ).generators

    def _mark(self, node: ast.For, name: str, old: Value) -> Growing:
        """Return the unknown value that a variable has at the start of an iteration."""
        why = self.paths.located(f"{name}, {CHANGED_BY_LOOP}")
        kind = None if is_rebound(node, name) else type_of_variable(old)
        return Growing(
            why, kind, identity=self.paths.variable("mark").name, operation="", operands=listed([])
        )

    def _summary(self, old: Value, mark: Growing, ends: Bag) -> Value:
        """Return a variable's value after the loop, given its values at the ends of the iterations."""

        def operation_of(end: Value) -> str | None:
            """Return how a value was made from the mark: "" if it is the mark, and None if in no known way."""
            return end.operation if isinstance(end, Growing) and end.identity == mark.identity else None

        changed = [source for source in ends.generators if operation_of(source.value) != ""]
        if not changed:
            return old
        if type(old) is Unknown:
            return Unknown(old.why)  # the loop may also have changed its type
        first: Value = changed[0].value
        if is_atom(first) and all(source.value is first for source in changed):
            return first if self.paths.holds(any_of(changed)) else old
        operation = operation_of(first)
        if operation is None or any(operation_of(source.value) != operation for source in changed):
            return Unknown(mark.why)
        return self._changes.accumulated(old, operation, self._bags.mapped(ends, lambda end: end.operands))
