"""Statements and function bodies. A loop over a collection of any size is summarized, not unrolled."""

from __future__ import annotations

import ast
from collections.abc import Sequence
from typing import Any

from attrs import evolve

from everyway.invariants import broken

from . import terms
from .comparisons import as_tuple
from .expressions import Closure, Expressions, Frame
from .paths import Infeasible, Raised, restricted
from .source import (
    Definition,
    assigned_in,
    builds_steps,
    is_generator,
    is_unaliased,
    mutation_in,
    shadowed_builtins,
)
from .values import SEQUENCES, Bag, Growing, Move, Record, Stream, Unknown, is_atom, is_number, kind_of

MAX_CALL_DEPTH = 20
UNFORESEEN = (AttributeError, LookupError, TypeError, ValueError)
"""What the interpreter raises if an operation meets a kind of value that it does not expect."""
_YIELDED = "<yield>"


class Jump(Exception):
    """A ``return``, ``break`` or ``continue``."""

    def __init__(self, kind: type, value: Any = None) -> None:
        self.kind, self.value = kind, value


class Statements(Expressions):
    """Executes statements."""

    _calls = 0

    def run(
        self, closure: Closure, arguments: tuple[Any, ...], named: dict[str, Any], verdict: Any = None
    ) -> Any:
        """Return the result of a function's body."""
        given = [*arguments, *named.values()]
        parts = [
            part for one in given for part in (one.fields.values() if isinstance(one, Record) else [one])
        ]
        is_vague = verdict is None and any(type(one) is Unknown and one.upper is None for one in parts)
        if not is_vague or builds_steps(closure.definition) or any(isinstance(one, Stream) for one in given):
            return self._run(closure, arguments, named, verdict)
        # The paths that guess become one, so that they do not multiply with those of the next call.
        failures, paths = len(self.failures), self.explore(self._run, closure, arguments, named, None)
        vague = [
            one for one in paths if one.guesses and (isinstance(one.value, Unknown) or is_number(one.value))
        ]
        if len(vague) > 1:
            guard = terms.disj(*(terms.exists(one.fresh, one.guard) for one in vague))
            merged = evolve(vague[0], conditions={guard: None}, fresh=[], value=Unknown(vague[0].guesses[0]))
            paths = [*(one for one in paths if one not in vague), merged]
        chosen = self.choose(len(paths) + (len(self.failures) > failures))
        if chosen == len(paths):
            self.path.guesses.append(f"an exception ({self.place})")
            raise Raised
        self.path.fresh += paths[chosen].fresh
        self.path.guesses += paths[chosen].guesses
        self.assume(paths[chosen].guard)
        found = paths[chosen].value
        return evolve(found, depth=self.depth) if isinstance(found, Stream) else found

    def _run(self, closure: Closure, arguments: tuple[Any, ...], named: dict[str, Any], verdict: Any) -> Any:
        definition, line = closure.definition, self.line
        names = self._parameters(closure, arguments, named)
        frame = Frame(closure.frame.function, definition, closure.frame, names, verdict)
        if self._calls > MAX_CALL_DEPTH:
            self.refuse("recursion")
        self._calls, result = self._calls + 1, None
        names[_YIELDED] = []
        try:
            if isinstance(definition, ast.Lambda):
                result = self._result(definition.body, frame)
            else:
                self._block(definition.body, frame)
        except Jump as jump:
            result = jump.value
        except Raised:
            if not is_generator(definition):  # the consumer of a generator may stop before the exception
                raise
        finally:
            self._calls -= 1
        self.line = line
        return Stream(frame.names[_YIELDED], self.depth) if is_generator(definition) else result

    def _parameters(self, closure: Closure, values: tuple[Any, ...], named: dict[str, Any]) -> dict[str, Any]:
        declared = closure.definition.args
        order = [one.arg for one in (*declared.posonlyargs, *declared.args)]
        given = dict(zip(order, values, strict=False))
        found = closure.defaults | given | named
        is_fitting = (len(values) <= len(order) or declared.vararg) and given.keys().isdisjoint(named)
        if (
            declared.kwarg
            or not is_fitting
            or found.keys() != {*order, *(one.arg for one in declared.kwonlyargs)}
        ):
            self.refuse("a call whose arguments do not fit the function, or go to **kwargs")
        if declared.vararg:
            found[declared.vararg.arg] = tuple(map(self.storable, values[len(order) :]))
        return found | ({"<self>": values[0]} if values else {})

    def _result(self, node: ast.expr, frame: Frame) -> Any:
        """Return the value of a returned expression. A promise's reason for being broken is not evaluated."""
        match node if frame.verdict is not None else None:
            case ast.JoinedStr():
                return frame.verdict
            case ast.Call(ast.Name(name)) if self.lookup_name(name, frame) is broken:
                return frame.verdict
            case ast.IfExp(test, then, otherwise):
                return self._result(then if self.truth(self.value(test, frame)) else otherwise, frame)
            case ast.BoolOp(ast.Or(), [*firsts, last]):
                for part in firsts:
                    if self.truth(found := self.value(part, frame)):
                        return True if kind_of(found) is bool else found
                return self._result(last, frame)
        return self.value(node, frame)

    def bind(self, target: ast.expr, value: Any, frame: Frame) -> None:
        """Assign a value to a target."""
        if isinstance(target, ast.Name):
            frame.names[target.id] = self.storable(value)
            return
        if not isinstance(target, (ast.Tuple, ast.List)):
            self.refuse(f"an assignment to {ast.unparse(target)}")
        star = next((k for k, one in enumerate(target.elts) if isinstance(one, ast.Starred)), None)
        if star is None:
            parts = self.unpacked(value, len(target.elts))
        else:
            items, after = self.items(value), len(target.elts) - star - 1
            parts = [self.at(items, k) for k in (*range(star), *range(-after, 0))]
            parts.insert(star, self.collected(list, self.sliced(items, star, -after or None)))
        for one, part in zip(target.elts, parts, strict=True):
            self.bind(one.value if isinstance(one, ast.Starred) else one, part, frame)

    def _block(self, body: Sequence[ast.stmt], frame: Frame) -> None:
        for statement in body:
            self.line = (frame.function.__code__.co_filename, statement.lineno)
            try:
                if mutation := mutation_in(statement):
                    self._mutate(statement, mutation[0].id, mutation[1], frame)
                else:
                    self._statement(statement, frame)
            except UNFORESEEN as error:
                self.line = (frame.function.__code__.co_filename, statement.lineno)
                self.refuse(f"this statement, which gave a {type(error).__name__} in the interpreter")

    def _statement(self, node: ast.stmt, frame: Frame) -> None:
        match node:
            case ast.Pass() | ast.AnnAssign(value=None):
                pass
            case ast.Expr(ast.Yield(ast.expr() as inner) | ast.YieldFrom(inner)):
                found = self.value(inner, frame)
                more = [self.storable(found)] if isinstance(node.value, ast.Yield) else self.items(found)
                frame.names[_YIELDED] = self._extended(frame.names[_YIELDED], "+", more)
            case ast.Expr(inner):
                self.value(inner, frame)
            case ast.Return(returned):
                raise Jump(ast.Return, returned and self._result(returned, frame))
            case ast.Break() | ast.Continue():
                raise Jump(type(node))
            case ast.Raise():
                self.fail()
            case ast.Assert(test):
                if __debug__ and not self.truth(self.value(test, frame)):
                    self.fail()
            case ast.If(test, then, otherwise):
                self._block(then if self.truth(self.value(test, frame)) else otherwise, frame)
            case ast.Assign(value=inner) | ast.AnnAssign(value=ast.expr() as inner):
                found = self.value(inner, frame)
                for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
                    self.bind(target, found, frame)
            case ast.FunctionDef(name, decorator_list=[]):
                frame.names[name] = self.define(node, frame)
            case ast.Match(subject, cases):
                found = self.storable(self.value(subject, frame))
                for case in cases:
                    is_matched = self._matches(case.pattern, found, frame)
                    if is_matched and (case.guard is None or self.truth(self.value(case.guard, frame))):
                        return self._block(case.body, frame)
            case ast.For():
                self._for(node, frame)
            case _:
                self.refuse(f"the statement `{ast.unparse(node).splitlines()[0][:50]}`")

    def _matches(self, pattern: ast.pattern, value: Any, frame: Frame) -> bool:
        match pattern:
            case ast.MatchValue(constant):
                return self.truth(self.compare(ast.Eq, value, self.value(constant, frame)))
            case ast.MatchSingleton(single):
                return self.truth(self.compare(ast.Is, value, single))
            case ast.MatchOr(options):
                return any(self._matches(one, value, frame) for one in options)
            case ast.MatchAs(inner, name):
                if inner is not None and not self._matches(inner, value, frame):
                    return False
                frame.names |= {name: value} if name else {}
                return True
            case ast.MatchClass(named, positional, keywords, patterns):
                cls = self.value(named, frame)
                if not self.truth(self.is_instance(value, cls)):
                    return False
                names = [*getattr(cls, "__match_args__", ())[: len(positional)], *keywords]
                is_plain = isinstance(value, Unknown) or all(
                    name in getattr(value, "fields", ()) for name in names
                )
                if is_plain and len(names) == len(positional) + len(patterns):
                    pairs = zip([*positional, *patterns], names, strict=True)
                    return all(self._matches(one, self.attribute(value, name), frame) for one, name in pairs)
            case ast.MatchSequence(patterns) if not any(isinstance(one, ast.MatchStar) for one in patterns):
                if kind_of(as_tuple(value)) in SEQUENCES:
                    is_fitting = self.truth(self.compare(ast.Eq, self.length(value), len(patterns)))
                    parts = self.unpacked(value, len(patterns)) if is_fitting else []
                    return is_fitting and all(
                        self._matches(*pair, frame) for pair in zip(patterns, parts, strict=True)
                    )
                if is_atom(value) or isinstance(value, Record):
                    return False
        self.refuse(f"the pattern `{ast.unparse(pattern)[:50]}`")

    # Changes in place.

    def _extended(self, old: Any, operation: str, addition: Any) -> Any:
        """Return a value with an addition. This is what one or all iterations of a loop do to an accumulator."""
        if isinstance(old, Growing):
            return self.grown(old, operation, addition)
        if operation == "send":
            return self.with_sends(old, addition)
        if operation in ("add", "append"):  # to the groups of a dict
            kind = set if operation == "add" else list
            before: Any = (kind, []) if old == {} else getattr(old, "grouped", None)
            if before is None or before[0] is not kind:
                return self.unknown("this dict", old)
            pairs = self.joined([before[1], addition])
            found = self.grouped(pairs, lambda values: self.collected(kind, values))
            return found if isinstance(found, Unknown) else evolve(found, grouped=(kind, pairs))
        if (operation == "+" and kind_of(old) is list) or (
            isinstance(old, Unknown) and type(addition) is list
        ):
            return self.collected(list, self.joined([self.items(old), self.items(addition)]))
        return self.binary(ast.Add if operation == "+" else ast.BitOr, old, addition)

    def _mutate(self, node: Any, name: str, how: str, frame: Frame) -> None:
        old = start = self.lookup_name(name, frame)
        while isinstance(start, Growing):
            start = start.before
        kind = kind_of(start)
        operand = self.value(node.value, frame) if isinstance(node, (ast.Assign, ast.AugAssign)) else None
        is_immutable = kind in (int, bool, float, str, tuple, frozenset) and not isinstance(old, Growing)
        is_rebinding = how == "operator" and (
            is_immutable or (is_number(operand) and isinstance(node.op, (ast.Add, ast.Sub)))
        )
        is_local = frame.definition is not None and name in frame.names
        if not is_rebinding and not (
            is_local and is_unaliased(frame.definition, name, shadowed_builtins(frame.function))
        ):
            self.refuse(f"a change in place of {name}, which is not a new list, set or dict with one name")
        if how == "operator":
            is_extension = kind is list and isinstance(node.op, ast.Add)
            new = (
                self._extended(old, "+", self.items(operand))
                if is_extension
                else self.binary(type(node.op), old, operand)
            )
        elif how == "item":
            new = self._with_item(node, old, kind, operand, frame)
        else:
            new = self._with_call(node.value, how, old, kind, frame)
        frame.names[name] = new

    def _with_item(self, node: Any, old: Any, kind: type | None, value: Any, frame: Frame) -> Any:
        target: Any = node.target if isinstance(node, ast.AugAssign) else node.targets[0]
        key = self.value(target.slice, frame)
        if isinstance(node, ast.AugAssign):
            if not is_number(value) or not isinstance(node.op, (ast.Add, ast.Sub)):
                self.refuse("a change in place of a member")
            value = self.binary(type(node.op), self.subscript(old, key), value)
        if kind is dict and not isinstance(node, ast.Delete):
            return self._extended(old, "|", self.mapping([(key, self.storable(value))]))
        return self.without(old, [key]) if kind_of(old) is dict else self.unknown("this change", old)

    def _with_call(self, call: Any, how: str, old: Any, kind: type | None, frame: Frame) -> Any:
        if len(call.args) != 1 or call.keywords:
            self.refuse(f"this call of .{how}")
        if how == "group":
            inner, method = call.func.value, call.func.attr
            empty = self.value(inner.args[1], frame) if len(inner.args) == 2 else None
            if (
                kind_of(empty) is not (set if method == "add" else list)
                or self.formula(empty) is not terms.FALSE
            ):
                self.refuse("this call of .setdefault")
            pair = tuple(self.storable(self.value(one, frame)) for one in (inner.args[0], call.args[0]))
            return self._extended(old, method, [pair])
        argument = self.value(call.args[0], frame)
        if kind is dict and how == "update":
            return self._extended(old, "|", self.call(dict, argument))
        items = self.items(argument) if how in ("extend", "update") else [self.storable(argument)]
        if kind is list and how in ("append", "extend"):
            return self._extended(old, "+", items)
        if kind is set and how in ("add", "update"):
            return self._extended(old, "|", self.collected(set, items))
        if kind is set and how in ("discard", "remove"):
            return self.binary(ast.Sub, old, self.collected(set, items))
        return self.unknown(f"the method .{how}", old)

    # Loops.

    def _for(self, node: ast.For, frame: Frame) -> None:
        source = self.value(node.iter, frame)
        if isinstance(source, Stream) and frame.definition is not None:
            functions = [one for one in ast.walk(frame.definition) if isinstance(one, Definition)][1:]
            parts = [part for one in (node.iter, *functions) for part in ast.walk(one)]
            read, own = {one.id for one in parts if isinstance(one, ast.Name)}, set(assigned_in(node.iter))
            if (read - own) & {name for one in node.body for name in assigned_in(one)}:
                self.refuse("a loop that changes what its iterator reads")
        items = self.items(source)
        if type(items) is not list:
            is_broken = _Loop(self, node, frame).execute(items)
        else:
            is_broken = any(self.iterate(node, one, frame) for one in items)
        if not is_broken:
            self._block(node.orelse, frame)

    def iterate(self, node: ast.For, member: Any, frame: Frame) -> bool:
        """Execute one iteration of a loop, and return whether it ended with ``break``."""
        self.bind(node.target, member, frame)
        try:
            self._block(node.body, frame)
        except Jump as jump:
            if jump.kind is ast.Return:
                raise
            return jump.kind is ast.Break
        return False


class _Loop:
    """A loop over any number of items, in an unknown order.

    The body is explored for an arbitrary item while the variables that the loop changes are unknown. A variable that
    only grows gets the additions of all items. The loop either has no exit, or leaves at an arbitrary item.
    """

    def __init__(self, machine: Statements, node: ast.For, frame: Frame) -> None:
        self.machine, self.node, self.frame, self.before = machine, node, frame, dict(frame.names)
        self.changing = {
            name: Growing(
                f"{name}, which a loop changes ({machine.place})", None, self.before.get(name), object()
            )
            for name in assigned_in(node)
        }

    def _attempt(self, member: Any) -> tuple[Jump | None, dict[str, Any]]:
        """Return how an iteration leaves the loop, if it does, and the variables after it."""
        self.frame.names = self.before | self.changing
        try:
            return Jump(ast.Break) if self.machine.iterate(
                self.node, member, self.frame
            ) else None, self.frame.names
        except Jump as jump:
            return jump, self.frame.names
        finally:
            self.frame.names = dict(self.before)

    def execute(self, items: Any) -> bool:
        """Execute the loop, and return whether it ended with ``break``."""
        machine, failures = self.machine, len(self.machine.failures)
        generators = machine.opened(machine.generators(items))
        probes = [
            path.value
            for one in generators
            for path in machine.explore(self._attempt, one.value, given=one.guard)
        ]
        ends = {name: [names[name] for jump, names in probes if jump is None] for name in self.changing}
        ends = {
            name: [one for one in found if one is not self.changing[name]] for name, found in ends.items()
        }
        has_failed = len(machine.failures) > failures
        del machine.failures[failures:]
        self.changing = {
            name: one for name, one in self.changing.items() if ends[name] or name not in self.before
        }
        may_end = has_failed or any(jump for jump, _ in probes)
        exits = machine.mapped(items, lambda one: [0] if self._attempt(one)[0] else []) if may_end else []
        if has_failed and self.frame.definition and is_generator(self.frame.definition):
            items = Unknown("a loop that may raise", Bag(list, machine.generators(items)))
        if not any(jump for jump, _ in probes) or not machine.truth(exits):
            self.frame.names = self.before | {
                name: self._summary(name, ends[name], items) for name in self.changing
            }
            return False
        jumps = [jump for jump, _ in probes if jump]
        is_uniform = all(one.kind is ast.Return and one.value is jumps[0].value for one in jumps)
        if (
            is_uniform
            and is_atom(jumps[0].value)
            and _YIELDED not in self.changing
            and not isinstance(exits, Unknown)
        ):
            raise jumps[0]
        why = f"the order of a loop ({machine.place})"
        chosen = machine.guess(why, len(generators))
        last, others = generators[chosen], machine.opened(machine.generators(items))
        machine.path.fresh += last.variables
        machine.assume(last.guard)
        if not isinstance(items, Unknown):
            is_last = terms.conj(*map(terms.equal, others[chosen].variables, last.variables))
            others[chosen] = restricted(others[chosen], terms.negate(is_last))
        earlier = Unknown(why, Bag(list, tuple(others)))
        self.frame.names = self.before | {
            name: self._summary(name, ends[name], earlier) for name in self.changing
        }
        if not machine.iterate(self.node, last.value, self.frame):
            raise Infeasible
        return True

    def _summary(self, name: str, ends: list[Any], items: Any) -> Any:
        """Return a variable's value after the iterations for some items. ``ends`` are its values after one."""
        machine, marker, before = self.machine, self.changing[name], self.before.get(name)
        if name not in self.before:
            return Unknown(marker.why)

        def over_items(contribution: Any) -> Any:
            def each(member: Any) -> Any:
                jump, names = self._attempt(member)
                return [] if jump or names[name] is marker else contribution(names[name])

            return machine.mapped(items, each)

        if is_atom(ends[0]) and all(one is ends[0] for one in ends):  # a flag
            return ends[0] if machine.truth(over_items(lambda _: [0])) else before
        if not all(isinstance(one, Growing) and one.identity is marker.identity for one in ends):
            return Unknown(marker.why)
        start, operations = before, {operation for one in ends for operation, _ in one.additions}
        while isinstance(start, Growing):
            start = start.before
        kind = kind_of(start.upper if isinstance(start, Unknown) and start.upper else start)
        operation = min(operations)
        allowed = {"+": (int, list, tuple), "|": (set, frozenset, dict), "add": (dict,), "append": (dict,)}
        if len(operations) > 1 or not (
            isinstance(start, Move) if operation == "send" else kind in allowed[operation]
        ):
            return Unknown(marker.why)

        def additions(end: Any) -> Any:
            if not isinstance(end, Growing) or end.identity is not marker.identity:
                return Unknown(marker.why)
            parts = [part for _, part in end.additions]
            if kind is int:
                return parts
            return machine.joined(
                [(machine.pairs if (kind, operation) == (dict, "|") else machine.items)(one) for one in parts]
            )

        total = over_items(additions)
        if operation in ("+", "|") and kind is not None:
            total = (
                machine.sum(total)
                if kind is int
                else machine.mapping(total)
                if kind is dict
                else machine.collected(kind, total)
            )
        return machine._extended(before, operation, total)
