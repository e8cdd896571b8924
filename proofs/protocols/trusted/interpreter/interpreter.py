"""The interpreter as a whole: it connects the parts, and runs the bodies of functions."""

import ast
from collections.abc import Callable, Iterator

from everyway.proofs.protocols.trusted.paths import Paths, remembered
from everyway.proofs.protocols.trusted.values import (
    Stored,
    Value,
    any_of,
    common_type,
    kind_of,
    listed,
    scalar,
)

from . import prelude
from .expressions import Expressions
from .frames import SELF, YIELDED, Closure, Definition, Frame, Jump
from .node_names import NodeNames
from .objects import Objects
from .source import is_generator
from .statements import Statements

MAX_RECURSION = 3


def _no_state(field: Stored) -> Value:
    raise TypeError("there is no state yet")


class Interpreter:
    """Runs Python on symbolic values, along the current path of ``paths``."""

    def __init__(self, paths: Paths) -> None:
        self.paths = paths
        self.names = NodeNames()
        self.read: Callable[[Stored], Value] = _no_state
        """Returns the value of a field in the current state. The translation provides it."""
        self.objects = Objects(paths, self.names, self._run, lambda field: self.read(field))
        self.comparisons = self.objects.comparisons
        self.bags = self.objects.bags
        self._expressions = Expressions(self.objects)
        self._statements = Statements(self.objects, self._expressions)
        self._stack: list[Definition] = []
        self._unmerged: set[Definition] = set()

    def call(self, function: Value, /, *arguments: Value, **named: Value) -> Value:
        """Return the result of a call."""
        return self.objects.call(function, *arguments, **named)

    def call_method(self, value: Value, name: str, *arguments: Value) -> Value:
        """Return the result of calling a method."""
        return self.objects.call(self.objects.attribute(value, name), *arguments)

    def _run(self, closure: Closure, arguments: tuple[Value, ...], named: dict[str, Value]) -> Value:
        if closure.frame.function.__module__ == prelude.__name__:
            # The prelude consumes each iterator once, and at once.
            lists = [self.bags.items(value) if kind_of(value) is Iterator else value for value in arguments]
            return self._body(closure, self._parameters(closure, tuple(lists), named))
        names = self._parameters(closure, tuple(map(self.objects.storable, arguments)), named)
        merged = self._merged(closure, names)
        return self._body(closure, names) if merged is None else merged

    def _parameters(
        self, closure: Closure, arguments: tuple[Value, ...], named: dict[str, Value]
    ) -> dict[str, Value]:
        """Return the local variables at the start of a call."""
        declared = closure.definition.args
        positional = [parameter.arg for parameter in declared.posonlyargs + declared.args]
        keywords = [parameter.arg for parameter in declared.args + declared.kwonlyargs]
        names = closure.defaults | dict(zip(positional, arguments, strict=False))
        names |= {name: named[name] for name in keywords if name in named}
        more_arguments = arguments[len(positional) :]
        more_named = [(name, value) for name, value in named.items() if name not in keywords]
        has_too_many = (more_arguments and not declared.vararg) or (more_named and not declared.kwarg)
        has_duplicates = any(name in named for name in positional[: len(arguments)] if name in keywords)
        if has_too_many or has_duplicates or names.keys() != {*positional, *keywords}:
            self.paths.refuse("a call with these arguments")
        if declared.vararg:
            names[declared.vararg.arg] = more_arguments
        if declared.kwarg:
            names[declared.kwarg.arg] = listed(more_named, dict)
        if arguments:
            names[SELF] = arguments[0]
        names[YIELDED] = listed([])
        return names

    def _body(self, closure: Closure, names: dict[str, Value]) -> Value:
        definition, line_of_call = closure.definition, self.paths.line
        frame = Frame(closure.frame.function, definition, closure.frame, dict(names))
        if self._stack.count(definition) > MAX_RECURSION:
            self.paths.refuse("recursion")
        result: Value = None
        self._stack.append(definition)
        try:
            if isinstance(definition, ast.Lambda):
                result = self._expressions.value(definition.body, frame)
            else:
                self._statements.execute(definition.body, frame)
        except Jump as jump:
            result = jump.value
        finally:
            self._stack.pop()
        if self._stack:  # otherwise the result is stored next, and messages about it name the `return`
            self.paths.line = line_of_call
        if not is_generator(definition):
            return result
        if result is not None:  # that is an error in a handler
            self.paths.may_raise()
        return self.bags.collected(Iterator, frame.names[YIELDED])

    @remembered
    def _merged(self, closure: Closure, names: dict[str, Value]) -> Value:
        """Return one value for all paths through a function, so that they do not multiply; None if there is none.

        That is possible if no path raises, and if all give truth values, or numbers of which one is unknown anyway.
        """
        if closure.definition in self._unmerged:
            return None
        known_failures = len(self.paths.failures)
        results = self.paths.explore(self._body, closure, names)
        kinds = {kind_of(result.value) for result in results}
        if not kinds <= {None, int, bool}:
            self._unmerged.add(closure.definition)  # the next attempt would be in vain too
        if len(self.paths.failures) > known_failures:
            return None
        if kinds == {None, int}:
            options = [result.value for result in results]
            return self.paths.unknown("", *options, of_type=common_type(*options))
        has_picks = any(result.variables for result in results)  # z3 may not know that a pick exists
        if kinds != {bool} or has_picks:
            return None
        return scalar(any_of(result.where(self.comparisons.formula(result.value)) for result in results))
