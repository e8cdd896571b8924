"""Guards for ``assert`` statements in a model.

An invariant that consists of asserts is true when it returns None. So does one whose ``return`` was forgotten; the
difference is that this one computes a value and discards it. Every evaluation is tested for that, because the value
may be computed only in the few states that violate the invariant.
"""

import ast
import dis
import inspect
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from types import CodeType, EllipsisType, FunctionType
from typing import Any

from everyway.inspection.references import closure_of, names_in
from everyway.inspection.source import SourceFile, definition_of, recompile
from everyway.support.errors import ModelError, Place

from .dropped_steps import discarded_in, is_called_for_effect, own_nodes

_HOOK = "__everyway_discarded__"
"""The global variable through which recompiled functions call ``_refuse_value``."""


def refuse_skipped_asserts(function: FunctionType) -> None:
    """Raise ``ModelError`` if ``python -O`` has removed asserts from a function, or may have."""
    code = function.__code__
    if __debug__ or "@pytest_ar" in names_in(code):  # pytest turns asserts into other statements
        return
    definition, place = definition_of(code), None
    if definition is None:
        problem = f"{function.__qualname__} has no source file and may have an assert"
    elif lines := [node.lineno for node in ast.walk(definition) if isinstance(node, ast.Assert)]:
        place = Place(Path(code.co_filename).name, min(lines))
        problem = f"{place}, has an assert"
    else:
        return
    raise ModelError(
        f"{problem}, which Python skips under -O or PYTHONOPTIMIZE.\nRun without that option.", place=place
    )


def consists_of_asserts(predicate: Any) -> bool:
    """Return whether a function, or the one that it decorates, has ``assert`` statements and returns no value."""
    seen = set()
    while predicate is not None and id(predicate) not in seen:
        seen.add(id(predicate))
        if may_assert(predicate) and _only_asserts(definition_of(predicate.__code__)):
            return True
        predicate = _decorated_function(predicate)
    return False


def may_assert(function: Any) -> bool:
    """Return whether a function's bytecode raises an exception. If not, its file need not be parsed."""
    code = getattr(function, "__code__", None)
    return isinstance(code, CodeType) and dis.opmap["RAISE_VARARGS"] in code.co_code[::2]


def _only_asserts(definition: ast.AST | None) -> bool:
    """Return whether a definition has ``assert`` statements and returns no value."""
    if not isinstance(definition, ast.FunctionDef) or _results(definition):
        return False
    return any(isinstance(node, ast.Assert) for node in own_nodes(definition))


def _results(definition: ast.FunctionDef) -> list[ast.expr]:
    """Return the expressions that a function returns or yields."""
    exits = (ast.Return, ast.Yield, ast.YieldFrom)
    return [node.value for node in own_nodes(definition) if isinstance(node, exits) and node.value]


def _decorated_function(wrapper: Any) -> Any:
    """Return the function to which a wrapper passes its calls; None if it is not known to be a wrapper."""
    if isinstance(wrapper, partial):
        return wrapper.func
    if hasattr(wrapper, "__wrapped__"):
        return wrapper.__wrapped__
    closure = closure_of(wrapper) if inspect.isfunction(wrapper) else {}
    if any(inspect.isfunction(value) and may_assert(value) for value in closure.values()):
        definition = definition_of(wrapper.__code__)
        if isinstance(definition, ast.FunctionDef) and len(_results(definition)) == 1:
            match definition.body[-1]:
                case ast.Return(ast.Call(ast.Name(name))):
                    return closure.get(name)
    return None


class DiscardTest:
    """Tests that an invariant of asserts discards no value, nor does any of its helpers that returns none.

    Args:
        predicate: the invariant.
        functions: the functions of the model that it may call, including itself.
    """

    def __init__(self, predicate: Callable[..., Any], functions: Iterable[FunctionType]) -> None:
        self._predicate = predicate
        self._codes: dict[FunctionType, CodeType] = {}
        for function in functions:
            code = recompile(function.__code__, _with_tests)
            if code is not None and _HOOK in names_in(code):
                function.__globals__[_HOOK] = _refuse_value
                self._codes[function] = code

    def run(self, arguments: Sequence[Any]) -> None:
        """Raise ``ModelError`` if the invariant discards a value when it is called with these arguments."""
        if not self._codes:
            return
        originals = {function: function.__code__ for function in self._codes}
        try:
            for function, code in self._codes.items():
                function.__code__ = code
            with suppress(AssertionError):  # the evaluation that follows reports it
                self._predicate(*arguments)
        finally:
            for function, code in originals.items():
                function.__code__ = code


def may_lack_return(statement: ast.stmt, definition: ast.AST | None) -> bool:
    """Return whether a statement of a function is one whose value ``DiscardTest`` would examine."""
    return any(node is statement for node, _ in _unused_values(definition))


def _unused_values(
    definition: ast.AST | None,
) -> Iterator[tuple[ast.Expr | ast.Assign | ast.AnnAssign, ast.expr]]:
    """Yield the statements of a function without a result that discard a value, each with that value."""
    if not isinstance(definition, ast.FunctionDef) or _results(definition):
        return
    discarded = set(discarded_in(definition))
    for node in own_nodes(definition):
        if not isinstance(node, (ast.Expr, ast.Assign, ast.AnnAssign)) or node.value not in discarded:
            continue
        match node.value:
            case ast.Constant(str()) if node in definition.body:  # a docstring
                continue
            case ast.Constant(EllipsisType()) | ast.NamedExpr():
                continue
            case ast.expr() as value if not is_called_for_effect(value):
                yield node, value


def _with_tests(source: SourceFile) -> ast.Module:
    """Return a file in which the functions without a result pass their unused values to ``_refuse_value``."""
    tree = source.parse()
    for definition in ast.walk(tree):
        for statement, value in _unused_values(definition):
            text = ast.Constant(ast.unparse(value))
            is_assigned = ast.Constant(not isinstance(statement, ast.Expr))
            call = ast.Call(ast.Name(_HOOK, ast.Load()), [value, text, is_assigned], [])
            statement.value = ast.copy_location(call, value)
    return ast.fix_missing_locations(tree)


def _refuse_value(value: Any, text: str, is_assigned: bool) -> Any:
    """Raise ``ModelError`` for a discarded value. A variable that is never read counts only if it is a condition."""
    if value is None or (is_assigned and not isinstance(value, bool)):
        return value
    raise ModelError(
        f"the value of `{text}` is discarded.\nReturn it or assert it. If it does not matter, assign it to _."
    )
