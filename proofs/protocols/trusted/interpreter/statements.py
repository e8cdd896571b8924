"""Statements. One that is not listed here is refused."""

import ast
import sys
from collections.abc import Sequence

from everyway.language.purity.asserts import may_lack_return
from everyway.proofs.protocols.trusted.paths import Raised
from everyway.proofs.protocols.trusted.values import without_local_functions

from .bags import Items
from .changes import Changes
from .expressions import Expressions
from .frames import YIELDED, Frame, Jump
from .loops import Loops
from .objects import Objects
from .patterns import Patterns
from .source import change_in, is_generator

UNFORESEEN = (ArithmeticError, AssertionError, AttributeError, LookupError, TypeError, ValueError)
"""What the interpreter itself raises if an operation meets a kind of value that it does not expect."""


class Statements:
    """Executes statements."""

    def __init__(self, objects: Objects, expressions: Expressions) -> None:
        self.paths, self._objects, self._expressions = objects.paths, objects, expressions
        self._changes = Changes(objects, expressions)
        self._patterns = Patterns(objects, expressions)
        self._loops = Loops(objects, expressions, self._changes, self.execute)

    def execute(self, block: Sequence[ast.stmt], frame: Frame) -> None:
        """Execute a block. Raises ``Jump`` if it is left early."""
        for statement in block:
            self._expressions.visit(statement, frame)
            try:
                self._statement(statement, frame)
            except UNFORESEEN as error:
                self._expressions.visit(statement, frame)
                self.paths.refuse(f"this statement, which gave a {type(error).__name__} in the interpreter")
            except Raised:
                if frame.definition is not None and is_generator(frame.definition):
                    raise Jump(ast.Return) from None  # the consumer may stop before the exception
                raise

    def _statement(self, node: ast.stmt, frame: Frame) -> None:
        expressions = self._expressions
        if change := change_in(node):
            frame.names[change.variable.id] = self._changes.changed(change, frame)
            return
        match node:
            case ast.Pass() | ast.AnnAssign(value=None):
                pass
            case ast.Expr(ast.Yield(ast.expr() as item)):
                self._yield([self._objects.storable(expressions.value(item, frame))], frame)
            case ast.Expr(ast.YieldFrom(items)):
                self._yield(expressions.value(items, frame), frame)
            case ast.Expr(expression):
                value = expressions.value(expression, frame)
                if value is not None and may_lack_return(node, frame.definition):
                    self.paths.refuse("a value that is neither returned nor asserted")
            case ast.Return(result):
                raise Jump(ast.Return, expressions.value(result, frame))
            case ast.Break() | ast.Continue():
                raise Jump(type(node))
            case ast.Raise(exception):
                named = exception.func if isinstance(exception, ast.Call) else exception
                self.paths.fail(ast.unparse(named) if named else "an exception")
            case ast.Assert(test):
                if not expressions.is_true(test, frame):
                    self.paths.fail("AssertionError")
            case ast.If(test, then, otherwise):
                self.execute(then if expressions.is_true(test, frame) else otherwise, frame)
            case ast.Assign(targets, assigned):
                value = expressions.value(assigned, frame)
                for target in targets:
                    expressions.bind(target, value, frame)
            case ast.AnnAssign(target=annotated, value=initial):
                expressions.bind(annotated, expressions.value(initial, frame), frame)
            case ast.ImportFrom(str() as module, aliases, level=0) if module in sys.modules:
                for alias in aliases:
                    imported = getattr(sys.modules[module], alias.name)
                    frame.names[alias.asname or alias.name] = self._objects.lift(imported)
            case ast.FunctionDef(name, decorator_list=[]):
                frame.names[name] = expressions.define(node, frame)
            case ast.Match():
                self._match(node, frame)
            case ast.For():
                self._loops.loop(node, frame)
            case _:
                self.paths.refuse(f"the statement `{ast.unparse(node).splitlines()[0][:50]}`")

    def _yield(self, items: Items, frame: Frame) -> None:
        """Add to what a generator gives. It is run to its end at once, which a pure generator allows."""
        more = without_local_functions(self._objects.bags.items(items))
        frame.names[YIELDED] = self._objects.operators.binary("__add__", frame.names[YIELDED], more)

    def _match(self, node: ast.Match, frame: Frame) -> None:
        subject = self._objects.storable(self._expressions.value(node.subject, frame))
        for case in node.cases:
            captured = frame.inner()  # a pattern that fails binds nothing
            if not self._patterns.matches(case.pattern, subject, captured):
                continue
            frame.names.update(captured.names)
            if case.guard is None or self._expressions.is_true(case.guard, frame):
                self.execute(case.body, frame)
                return
