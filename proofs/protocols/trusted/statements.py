"""Statements and function bodies. A loop over a collection of any size is summarized, not unrolled."""

from __future__ import annotations

import ast
import operator
import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from attrs import evolve

from . import prelude
from .expressions import Closure, Expressions, Frame
from .operators import OPERATORS
from .paths import Infeasible, Raised, remembered
from .source import YIELDED, Change, Definition, assigned_in, callees_of, change_in, is_generator, is_rebound
from .terms import TRUE
from .values import (
    Bag,
    Growing,
    Unknown,
    any_of,
    as_tuple,
    is_atom,
    kind_of,
    listed,
    renamed,
    scalar,
    unordered,
)

MAX_RECURSION = 3
UNFORESEEN = (ArithmeticError, AssertionError, AttributeError, LookupError, TypeError, ValueError)
"""What the interpreter raises if an operation meets a kind of value that it does not expect."""
_COPYING = (list, set, frozenset, tuple, dict, Counter, sorted, len, any, all, bool)


class Jump(Exception):
    """A ``return``, ``break`` or ``continue``. The arguments are the statement's class and the returned value."""


class Groups:
    """The kind of a bag of the keys and members that ``setdefault(key, default())`` has added to an empty dict."""


class Statements(Expressions):
    """Executes statements."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.closures, self._calls, self._unmerged = {}, list[Definition](), set[Definition]()

    def run(self, closure: Closure, arguments: tuple[Any, ...], named: dict[str, Any]) -> Any:
        """Return the result of a function's body."""
        is_prelude = closure.frame.function.__module__ == prelude.__name__
        passed = (lambda x: self.items(x) if kind_of(x) is Iterator else x) if is_prelude else self.storable
        names = self._parameters(closure, tuple(map(passed, arguments)), named)
        merged = None if is_prelude else self._merged(closure, names)
        return self._run(closure, names) if merged is None else merged

    def _parameters(self, closure: Closure, values: tuple[Any, ...], named: dict[str, Any]) -> dict[str, Any]:
        own = closure.definition.args
        order = [one.arg for one in own.posonlyargs + own.args]
        keywords = [one.arg for one in own.args + own.kwonlyargs]
        rest, extra = values[len(order) :], [pair for pair in named.items() if pair[0] not in keywords]
        found = closure.defaults | dict(zip(order, values, strict=False))
        found |= {name: named[name] for name in keywords if name in named}
        if found.keys() != {*order, *keywords} or (extra and not own.kwarg) or (rest and not own.vararg):
            self.refuse("a call with these arguments")
        found |= {own.vararg.arg: rest} if own.vararg else {}
        found |= {own.kwarg.arg: evolve(listed(extra), kind=dict)} if own.kwarg else {}
        return found | {YIELDED: listed([])} | ({"<self>": values[0]} if values else {})

    @remembered
    def _merged(self, closure: Closure, names: dict[str, Any]) -> Any:
        """Return one value for all paths if they give truth values or unknown numbers, so that they do not multiply."""
        if closure.definition in self._unmerged:
            return None
        failures, paths = len(self.failures), self.explore(self._run, closure, names)
        kinds = {kind_of(one.value) for one in paths}
        if not kinds <= {None, int, bool}:
            self._unmerged.add(closure.definition)
        if self.failures[failures:] or kinds not in ({bool}, {None, int}):
            return None
        if None in kinds:
            return self.unknown("", *(one.value for one in paths))
        is_picking = any(one.variables for one in paths)  # z3 may not know that such members exist
        return None if is_picking else scalar(any_of(one.where(self.formula(one.value)) for one in paths))

    def _run(self, closure: Closure, names: dict[str, Any]) -> Any:
        definition, line, result = closure.definition, self.line, None
        frame = Frame(closure.frame.function, definition, closure.frame, dict(names))
        if self._calls.count(definition) > MAX_RECURSION:
            self.refuse("recursion")
        self._calls.append(definition)
        try:
            if isinstance(definition, ast.Lambda):
                result = self.value(definition.body, frame)
            else:
                self._block(definition.body, frame)
        except Jump as jump:
            result = jump.args[1]
        finally:
            self._calls.pop()
        self.line = line
        return self.collected(Iterator, frame.names[YIELDED]) if is_generator(definition) else result

    def lookup(self, name: str, frame: Frame) -> Any:
        """Return the value of a variable."""
        found = super().lookup(name, frame)
        is_grouped = isinstance(found, Bag) and found.kind is Groups
        return self.call(prelude.grouped, evolve(found, kind=list), found.default) if is_grouped else found

    def bind(self, target: ast.expr, value: Any, frame: Frame) -> None:
        """Assign a value to a target."""
        if isinstance(target, ast.Name):
            frame.names[target.id] = self.storable(value)
            return
        if not isinstance(target, (ast.Tuple, ast.List)):
            self.refuse(f"an assignment to {ast.unparse(target)}")
        items, shift = self.collected(tuple, value), 0
        is_starred = any(isinstance(one, ast.Starred) for one in target.elts)
        test = ast.GtE if is_starred else ast.Eq
        self.require(
            scalar(self.compare(test, self.size(items), len(target.elts) - is_starred)), "ValueError"
        )
        for k, one in enumerate(target.elts):
            if isinstance(one, ast.Starred):
                shift = len(target.elts)
                rest = self.subscript(items, slice(k, k + 1 - shift or None))
                self.bind(one.value, self.collected(list, rest), frame)
            else:
                self.bind(one, self.subscript(items, k - shift), frame)

    def _block(self, body: Sequence[ast.stmt], frame: Frame) -> None:
        for statement in body:
            self.visit(statement, frame)
            try:
                self._statement(statement, frame)
            except UNFORESEEN as error:
                self.visit(statement, frame)
                self.refuse(f"this statement, which gave a {type(error).__name__} in the interpreter")
            except Raised:  # the consumer of a generator may stop before the exception
                raise Jump(ast.Return, None) if is_generator(frame.definition) else Raised from None

    def _statement(self, node: ast.stmt, frame: Frame) -> None:
        match node:
            case _ if change := change_in(node):
                frame.names[change.variable.id] = self._changed(change, frame)
            case ast.Pass() | ast.AnnAssign(value=None):
                pass
            case ast.Expr(ast.Yield(ast.expr() as inner) | ast.YieldFrom(inner)):
                found = self.value(inner, frame)
                more = self.items([self.storable(found)] if isinstance(node.value, ast.Yield) else found)
                more = renamed(more, {TRUE: TRUE})  # a local function would see later values of variables
                frame.names[YIELDED] = self.binary("__add__", frame.names[YIELDED], more)
            case ast.Expr(inner):
                self.value(inner, frame)
            case ast.Return(returned):
                raise Jump(ast.Return, returned and self.value(returned, frame))
            case ast.Break() | ast.Continue():
                raise Jump(type(node), None)
            case ast.Raise(raised):
                self.fail(ast.unparse(getattr(raised, "func", raised)) if raised else "an exception")
            case ast.Assert(test):
                if __debug__ and not self.truth(self.value(test, frame)):
                    self.fail("AssertionError")
            case ast.If(test, then, otherwise):
                self._block(then if self.truth(self.value(test, frame)) else otherwise, frame)
            case ast.Assign(value=inner) | ast.AnnAssign(value=ast.expr() as inner):
                found = self.value(inner, frame)
                for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
                    self.bind(target, found, frame)
            case ast.ImportFrom(str() as module, aliases, 0) if module in sys.modules:
                for one in aliases:
                    frame.names[one.asname or one.name] = self.lift(getattr(sys.modules[module], one.name))
            case ast.FunctionDef(name, decorator_list=[]):
                frame.names[name] = self.define(node, frame)
            case ast.Match(subject, cases):
                found = self.storable(self.value(subject, frame))
                for case in cases:
                    if self._matches(case.pattern, found, captured := Frame(frame.function, None, frame, {})):
                        frame.names.update(captured.names)
                        if case.guard is None or self.truth(self.value(case.guard, frame)):
                            return self._block(case.body, frame)
            case ast.For():
                self._block([] if self._loop(node, frame) else node.orelse, frame)
            case _:
                self.refuse(f"the statement `{ast.unparse(node).splitlines()[0][:50]}`")

    def _matches(self, pattern: ast.pattern, value: Any, frame: Frame) -> bool:
        match pattern:
            case ast.MatchValue(constant):
                return self.holds(self.equal(value, self.value(constant, frame)))
            case ast.MatchSingleton(single):
                return self.holds(self.compare(ast.Is, value, single))
            case ast.MatchOr(options):
                return any(self._matches(one, value, frame) for one in options)
            case ast.MatchAs(inner, name):
                is_matched = inner is None or self._matches(inner, value, frame)
                frame.names.update({name: value} if name and is_matched else {})
                return is_matched
            case ast.MatchClass(named, positional, keywords, patterns):
                if not self.truth(self.is_instance(value, cls := self.value(named, frame))):
                    return False
                names = [*getattr(cls, "__match_args__", ())[: len(positional)], *keywords]
                if isinstance(value, Unknown) or all(name in getattr(value, "fields", ()) for name in names):
                    pairs = zip([*positional, *patterns], names, strict=True)
                    return all(self._matches(one, self.attribute(value, name), frame) for one, name in pairs)
            case ast.MatchSequence(patterns) if not any(isinstance(one, ast.MatchStar) for one in patterns):
                if type(parts := as_tuple(value)) is tuple and len(parts) == len(patterns):
                    return all(self._matches(*pair, frame) for pair in zip(patterns, parts, strict=True))
                if type(parts) is tuple or is_atom(value):
                    return False
        self.refuse(f"the pattern `{ast.unparse(pattern)[:50]}`")

    def _changed(self, change: Change, frame: Frame) -> Any:
        """Return a variable's value after a change in place, which is like an assignment if nothing shares it."""
        name, method = change.variable.id, change.method
        shared = f"a change in place of {name}, which is not a new list, set or dict with one name"
        old = frame.names[name] if name in frame.names else self.refuse(shared)
        kind = old.kind if isinstance(old, Growing) else kind_of(old)
        operands = [self._iterable(one, (name,), frame) for one in change.operands]
        is_arithmetic = change.op in (ast.Add, ast.Sub) and kind_of(operands[-1]) in (int, bool)
        if change.op and not method and (is_arithmetic or kind in (int, bool, str, tuple, frozenset)):
            return self.binary(OPERATORS[change.op], old, *operands)
        callees = callees_of(frame.definition, name)
        if callees is None or any(self.lookup(one, frame) not in _COPYING for one in callees):
            self.refuse(shared)
        if change.op and not method:
            return self.binary(OPERATORS[change.op], old, *operands)
        if (change.op and not is_arithmetic) or any(type(one) is slice for one in operands):
            self.refuse("a change in place of a member or a slice")
        if change.op:
            operands[1] = self.binary(OPERATORS[change.op], self.subscript(old, operands[0]), operands[1])
        if method == "setdefault":
            key, empty, member = map(self.storable, operands)
            return self._accumulated(old, empty.kind.__name__, listed([(key, member)]))
        found = prelude.CHANGES.get((kind, method))
        return self.call(found, old, *operands) if found else self.unmodelled(f"the method .{method}", old)

    def _accumulated(self, old: Any, operation: str, operands: Bag) -> Any:
        if isinstance(old, Growing):
            return self.grown(old, operation, operands)
        if (kind := {"set": set, "list": list}.get(operation)) is None:
            return self.call(prelude.accumulated, old, operation, operands) if kind_of(old) else old
        if (kind_of(old) is Groups and old.default is kind) or (kind_of(old) is dict and not old.generators):
            return Bag(Groups, old.generators + operands.generators, default=kind)
        return self.refuse("a dict that is filled with .setdefault and in another way")

    def _iterable(self, node: ast.expr, changing: Sequence[str], frame: Frame) -> Any:
        """Return the value of an expression. Refuse an iterator that may read variables while they are changing."""
        found = self.value(node, frame)
        if kind_of(found) is Iterator and frame.definition is not None:
            functions = [one for one in ast.walk(frame.definition) if isinstance(one, Definition)][1:]
            read = {getattr(part, "id", "") for one in (node, *functions) for part in ast.walk(one)}
            if (read - set(assigned_in(node))) & set(changing):
                self.refuse("a change of what an iterator reads")
        return found

    def _iterate(self, node: ast.For, member: Any, frame: Frame) -> tuple[Any, ...]:
        """Execute one iteration. Return the arguments of the ``Jump`` with which it leaves the loop, if it does."""
        self.bind(node.target, member, frame)
        try:
            self._block(node.body, frame)
        except Jump as jump:
            return () if jump.args[0] is ast.Continue else jump.args
        return ()

    def _loop(self, node: ast.For, frame: Frame) -> bool:
        """Execute a loop, and return whether it ended with ``break``. Over any number of items, it may leave at any."""
        changing = [name for one in (node.target, *node.body) for name in assigned_in(one)]
        items = self.items(self._iterable(node.iter, changing, frame))
        before, jump = dict(frame.names), tuple[Any, ...]()
        if items.fixed is not None:
            jump = next(filter(None, (self._iterate(node, one, frame) for one in items.fixed)), ())
        elif self.holds(any_of(exits := self._summarize(node, items, frame).generators)):
            jump = exits[0].value
            is_uniform = all(one.value[0] is ast.Return and one.value[1] is jump[1] for one in exits)
            if not is_uniform or not is_atom(jump[1]) or YIELDED in changing:
                last, others = self.the(self.with_others(items), "the order of a loop")
                earlier = unordered(one.where(self.maybe("the order of a loop")) for one in others.generators)
                frame.names.update(before)
                self._summarize(node, earlier, frame)
                if not (jump := self._iterate(node, last, frame)):
                    raise Infeasible
        if jump and jump[0] is ast.Return:
            raise Jump(*jump)
        return bool(jump)

    def _summarize(self, node: ast.For, items: Bag, frame: Frame) -> Bag:
        """Set the variables as the iterations that stay in the loop leave them, and return the jumps of the others.

        The body is explored for an arbitrary item while the variables that the loop assigns are unknown. A variable
        that only grows gets the operands of all items, and a flag is set if any item sets it.
        """
        marks, before = {}, dict(frame.names)
        for name in assigned_in(node):
            why, old = self.located(f"{name}, which a loop changes"), before.get(name)
            kind = None if is_rebound(node, name) else old.kind if isinstance(old, Growing) else kind_of(old)
            marks[name] = Growing(why, kind, self.variable("mark").name, "", listed([]))

        def attempt(member: Any) -> Any:
            frame.names.update(before | marks)
            return [(self._iterate(node, member, frame), *(frame.names[name] for name in marks))]

        outcomes = self.mapped(items, attempt)
        staying = Bag(list, tuple(one for one in outcomes.generators if not one.value[0]), outcomes.length)
        for k, (name, mark) in enumerate(marks.items(), 1):
            old = before.get(name, Unknown(mark.why))
            frame.names[name] = self._summary(old, mark, staying.each(operator.itemgetter(k)))
        return unordered(evolve(one, value=one.value[0]) for one in outcomes.generators if one.value[0])

    def _summary(self, old: Any, mark: Growing, ends: Bag) -> Any:
        def operation(end: Any) -> str | None:
            return end.operation if isinstance(end, Growing) and end.identity == mark.identity else None

        changed = [one for one in ends.generators if operation(one.value) != ""]
        if type(old) is Unknown or not changed:
            return old
        if all(is_atom(one.value) and one.value is changed[0].value for one in changed):
            return changed[0].value if self.holds(any_of(changed)) else old
        operations = {operation(one.value) for one in changed}
        if len(operations) > 1 or (name := operations.pop()) is None:
            return Unknown(mark.why)
        return self._accumulated(old, name, self.mapped(ends, lambda end: end.operands))
