"""``for`` loops. One over a fixed list is unrolled, and one over any number of items is summarized.

For a summary, the body is explored once, for an arbitrary item, while every variable that the loop assigns is unknown.
Whatever holds then holds in every iteration. Afterwards, each such variable is:

- unchanged, if no iteration changes it;
- a constant or unchanged, if all iterations that change it set that constant (a flag);
- its old value combined with the operands of all iterations, if they all apply one operation to it (an accumulator);
- and otherwise unknown.

A loop may leave at any item for which the body may jump out. The items before that one are then any of the others.

The summary describes the iterations that raise no exception. With unknown variables, most operations might raise one.
So if a loop changes variables, one more arbitrary iteration is explored for its exceptions alone, after a summary of
any of the other items. The first iteration that really raises is among those, because none before it has raised.
"""

import ast
from collections.abc import Callable, Sequence
from operator import itemgetter
from typing import Any

from attrs import evolve

from everyway.proofs.protocols.trusted.paths import Infeasible, remembered
from everyway.proofs.protocols.trusted.values import (
    Bag,
    Generator,
    Growing,
    Unbound,
    Unknown,
    Value,
    any_of,
    common_type,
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
        if _changes_variables(node, frame):
            self._explore_exceptions(node, items, frame)
        exits = self._summarize(node, items, frame)
        if not self.paths.holds(any_of(exits)):
            return None
        # If every exit returns the same constant, neither the item nor the variables matter.
        _, result = exits[0].value
        is_uniform = all(source.value[0] is ast.Return and source.value[1] is result for source in exits)
        if is_uniform and is_atom(result) and not yields:
            return ast.Return, result
        left = self._any_iteration(node, items, frame, before)
        if left is None:  # the executions that stay in the loop are on the path above
            raise Infeasible
        return left

    @remembered
    def _explore_exceptions(self, node: ast.For, items: Bag, frame: Frame) -> None:
        before = dict(frame.names)
        self.paths.explore(self._any_iteration, node, items, frame, before)
        frame.reset(before)

    def _any_iteration(self, node: ast.For, items: Bag, frame: Frame, before: dict[str, Value]) -> Exit:
        """Execute the body for an arbitrary item, after any of the others. ``before`` has the initial variables."""
        last, others = self._bags.the(self._comparisons.with_others(items), _ORDER)
        earlier = unordered(source.where(self.paths.maybe(_ORDER)) for source in others.generators)
        frame.reset(before)
        self._summarize(node, earlier, frame)
        return self._iterate(node, last, frame)

    def _summarize(self, node: ast.For, items: Bag, frame: Frame) -> tuple[Generator, ...]:
        """Set the variables as the iterations that stay in the loop leave them, and return the exits of the others."""
        visits = self.paths.visits
        if _changes_variables(node, frame):  # ``_explore_exceptions`` then finds what may raise
            visits = evolve(visits, unchecked={})
        with self.paths.recording(visits):
            return self._summarize_variables(node, items, frame)

    def _summarize_variables(self, node: ast.For, items: Bag, frame: Frame) -> tuple[Generator, ...]:
        before = dict(frame.names)
        marks: dict[str, Growing] = {}
        unbound: dict[str, Value] = {}
        for name in assigned_in(node):
            why = self.paths.located(f"{name}, which a loop changes")
            if frame.is_bound(name):
                marks[name] = self._mark(node, name, before[name], why)
            else:
                unbound[name] = Unbound(why)

        def iteration(item: Value) -> list[Any]:
            frame.reset(before | unbound | marks)
            left = self._iterate(node, item, frame)
            return [(left, *(frame.names[name] for name in marks))]

        outcomes = self._bags.mapped(items, iteration)
        frame.reset(before | unbound)
        stays = tuple(source for source in outcomes.generators if source.value[0] is None)
        for column, (name, mark) in enumerate(marks.items(), 1):
            ends = Bag(list, stays, outcomes.length).each(itemgetter(column))
            frame.names[name] = self._summary(before[name], mark, ends)
        exits = (source.of(source.value[0]) for source in outcomes.generators if source.value[0])
        return unordered(exits).generators

    def _mark(self, node: ast.For, name: str, old: Value, why: str) -> Growing:
        """Return the unknown value that a variable has at the start of an iteration."""
        kind = None if is_rebound(node, name) else type_of_variable(old)
        identity = self.paths.variable("mark").name
        return Growing(why, kind, identity=identity, operation="", operands=listed([]))

    def _summary(self, old: Value, mark: Growing, ends: Bag) -> Value:
        """Return a variable's value after the loop, given its values at the ends of the iterations."""

        def operation_of(end: Value) -> str | None:
            """Return how a value was made from the mark: "" if it is the mark, and None if in no known way."""
            return end.operation if isinstance(end, Growing) and end.identity == mark.identity else None

        changed = [source for source in ends.generators if operation_of(source.value) != ""]
        if not changed:
            return old
        known_type = common_type(old, *(source.value for source in changed))
        if type(old) is Unknown:
            return Unknown(old.why, known_type=known_type)
        first: Value = changed[0].value
        if is_atom(first) and all(source.value is first for source in changed):
            return first if self.paths.holds(any_of(changed)) else old
        operation = operation_of(first)
        if operation is None or any(operation_of(source.value) != operation for source in changed):
            return Unknown(mark.why, known_type=known_type)
        return self._changes.accumulated(old, operation, self._bags.mapped(ends, lambda end: end.operands))


def _changes_variables(loop: ast.For, frame: Frame) -> bool:
    """Return whether a loop may change a variable that has a value before it. Yielding cannot raise."""
    return any(name != YIELDED and frame.is_bound(name) for name in assigned_in(loop))
