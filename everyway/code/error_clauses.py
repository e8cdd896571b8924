"""Finds the ``except`` clauses, and their equivalents, that an exception from an open call would reach.

They decide which connection errors the call may raise. In doubt a clause counts: a real call can raise such an error
anywhere, so a needless one adds only real runs. Python's and everyway's own clauses, as in ``retry``, do not count.
"""

import ast
import asyncio
import gc
from collections.abc import Iterable, Iterator
from contextlib import AsyncExitStack, ExitStack, suppress
from functools import lru_cache
from types import (
    AsyncGeneratorType,
    CodeType,
    CoroutineType,
    FrameType,
    FunctionType,
    GeneratorType,
    MethodType,
)
from typing import Any, NamedTuple

from everyway.inspection.frames import read_frame
from everyway.inspection.ownership import Owner, owner_of
from everyway.inspection.references import closure_of, except_clauses_in
from everyway.inspection.source import current_source, source_of

_SPECIFIC_ERRORS = (BrokenPipeError, ConnectionAbortedError, ConnectionRefusedError, ConnectionResetError)
_PARTS = {
    CoroutineType: ("cr_frame", "cr_await"),
    GeneratorType: ("gi_frame", "gi_yieldfrom"),
    AsyncGeneratorType: ("ag_frame", "ag_await"),
}
"""For each type that can be suspended, the attributes with its frame and with what it awaits."""
_WRAPPERS = frozenset(
    {"async_generator_asend", "async_generator_athrow", "anext_awaitable", "coroutine_wrapper"}
)
"""The awaitables that only pass on to another one."""
_EXIT_METHODS = ("__exit__", "__aexit__")


class Clause(NamedTuple):
    """A place that handles exceptions."""

    classes: tuple[type, ...]
    file: str = ""
    line: int = 0
    guarded: range = range(0)
    """The lines whose exceptions it gets."""
    calls_again: bool = False
    """Whether it is in a loop or has an ``await`` of its own, as a retry does."""


_CATCH_ALL = Clause((BaseException,))


def connection_errors(clauses: Iterable[Clause]) -> tuple[type[ConnectionError], ...]:
    """Return ``ConnectionError`` if a clause catches it, and each of its built-in subclasses that a clause names."""
    caught = tuple(kind for clause in clauses for kind in clause.classes)
    general = [ConnectionError] if issubclass(ConnectionError, caught) else []
    return (*general, *(kind for kind in _SPECIFIC_ERRORS if kind in caught))


def clauses_of(task: Any, request_task: Any) -> Iterator[Clause]:
    """Yield the clauses that an exception may reach from where a task waits, also in the tasks that await this one.

    Args:
        task: the task.
        request_task: the task of the request that it serves, if any.
    """
    tasks = [task]
    for current in tasks:
        yield from _clauses_in(current.get_coro())
        if any(_takes_exception(callback) for callback, _ in current._callbacks or ()):
            yield _CATCH_ALL
        waiters = [one for one in current._asyncio_awaited_by or () if isinstance(one, asyncio.Task)]
        tasks += [one for one in waiters if one not in tasks]
        readers = [one for one in waiters if _is_in_asyncio_wait(one)]
        if not waiters and request_task not in (None, current):  # as with ``asyncio.as_completed``
            readers.append(request_task)
        for reader in readers:
            yield from _clauses_in(reader.get_coro(), anywhere=True)


def _takes_exception(callback: Any) -> bool:
    """Return whether a task's callback is the user's, or that of ``gather(..., return_exceptions=True)``."""
    function = getattr(callback, "__func__", callback)
    if type(function) is not FunctionType:
        return False
    return owner_of(function.__globals__) is Owner.USER or bool(closure_of(function).get("return_exceptions"))


def _is_in_asyncio_wait(task: Any) -> bool:
    return any(frame.f_code is asyncio.wait.__code__ for _, frame in _suspended(task.get_coro()))


def _suspended(running: Any) -> Iterator[tuple[Any, FrameType]]:
    """Yield a suspended coroutine or generator and those that it awaits, each with its frame."""
    if type(running).__name__ in _WRAPPERS:
        for inner in gc.get_referents(running):
            yield from _suspended(inner)
    elif type(running) in _PARTS:
        frame, awaited = (getattr(running, name) for name in _PARTS[type(running)])
        if frame is not None:
            yield running, frame
            yield from _suspended(awaited)


def _clauses_in(outermost: Any, *, anywhere: bool = False) -> Iterator[Clause]:
    """Yield the clauses around the current lines of suspended frames, or ``anywhere`` a task's outcome may be read."""
    for running, frame in _suspended(outermost):
        if not _is_under_test(frame.f_globals):
            continue
        code = frame.f_code
        nodes = _nodes_of(code)
        for line, text in () if nodes else except_clauses_in(code):  # without source, all clauses count
            classes = _classes([_parsed(text)], frame)
            yield Clause(classes, code.co_filename, line, range(code.co_firstlineno, line))
        for node in nodes:
            if anywhere and _reads(node, "exception"):
                yield _CATCH_ALL
            if not isinstance(node, ast.Try | ast.TryStar | ast.With | ast.AsyncWith):
                continue
            guarded = range(node.body[0].lineno, (node.body[-1].end_lineno or 0) + 1)
            is_around = frame.f_lineno in guarded
            if is_around or (anywhere and _may_read_outcome(node)):
                calls_again = _may_call_again(node, nodes[0])
                for line, names in _handlers(node):
                    yield Clause(_classes(names, frame), code.co_filename, line, guarded, calls_again)
            if is_around and isinstance(node, ast.With | ast.AsyncWith):
                content = read_frame(running, code)
                for value in content.objects if content else ():
                    yield from _context_clauses(value)


def _is_under_test(variables: dict[str, Any]) -> bool:
    """Return whether a module's clauses count. Like asyncio, anyio only passes exceptions on."""
    return owner_of(variables) is not Owner.RUNTIME and not str(variables.get("__name__")).startswith(
        "anyio."
    )


@lru_cache(maxsize=1 << 10)
def _nodes_of(code: CodeType) -> tuple[ast.AST, ...]:
    """Return the nodes of a function's syntax tree that concern exceptions, after its own; none without source."""
    source = source_of(code) or current_source(code.co_filename)  # a mutant has only the lines of its source
    kinds = ast.Try, ast.TryStar, ast.With, ast.AsyncWith, ast.Return
    for function in ast.walk(source.tree):
        if not isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef):
            continue
        first = function.decorator_list[0] if function.decorator_list else function
        if first.lineno == code.co_firstlineno:
            nodes = ast.walk(function)
            return function, *(one for one in nodes if isinstance(one, kinds) or _reads(one, "exception"))
    return ()


def _reads(node: ast.AST, attribute: str) -> bool:
    return isinstance(node, ast.Attribute) and node.attr == attribute


def _may_read_outcome(statement: ast.Try | ast.TryStar | ast.With | ast.AsyncWith) -> bool:
    nodes = (node for child in statement.body for node in ast.walk(child))
    return any(isinstance(node, ast.Await) or _reads(node, "result") for node in nodes)


@lru_cache(maxsize=1 << 10)
def _may_call_again(statement: ast.stmt, function: ast.AST) -> bool:
    loops = (node for node in ast.walk(function) if isinstance(node, ast.For | ast.AsyncFor | ast.While))
    in_handlers = (node for handler in getattr(statement, "handlers", ()) for node in ast.walk(handler))
    is_in_loop = any(statement in ast.walk(loop) for loop in loops)
    return is_in_loop or any(isinstance(node, ast.Await) for node in in_handlers)


def _tested_classes(handler: ast.ExceptHandler) -> list[ast.expr]:
    """Return the expressions for the classes with which a handler tests its exception by ``isinstance``."""
    classes = []
    for node in ast.walk(handler):
        match node:
            case ast.Call(ast.Name("isinstance"), [ast.Name(name), tested]) if name == handler.name:
                classes.append(tested)
    return classes


def _handlers(
    statement: ast.Try | ast.TryStar | ast.With | ast.AsyncWith,
) -> Iterator[tuple[int, list[ast.expr]]]:
    """Yield the line of each ``except`` or ``suppress`` of a statement, with the expressions for its classes."""
    if isinstance(statement, ast.Try | ast.TryStar):
        for handler in statement.handlers:
            yield handler.lineno, [handler.type or _parsed("BaseException")]
            if tested := _tested_classes(handler):
                yield handler.lineno, tested
        return
    for call in (item.context_expr for item in statement.items):
        if isinstance(call, ast.Call) and ast.unparse(call.func).rpartition(".")[2] == "suppress":
            yield call.lineno, call.args


def _classes(expressions: Iterable[ast.expr], frame: FrameType) -> tuple[type, ...]:
    """Return the classes that expressions name in a frame. One that calls a function or fails stands for any class."""
    classes: list[type] = []
    for expression in expressions:
        value: Any = BaseException
        if (code := _compiled(expression)) is not None:
            with suppress(Exception):
                value = eval(code, frame.f_globals, frame.f_locals)
        classes += _flattened(value)
    return tuple(classes)


@lru_cache(maxsize=1 << 10)
def _parsed(text: str) -> ast.expr:
    return ast.parse(text, mode="eval").body


@lru_cache(maxsize=1 << 10)
def _compiled(expression: ast.expr) -> CodeType | None:
    if any(isinstance(node, ast.Call | ast.Await | ast.NamedExpr) for node in ast.walk(expression)):
        return None
    return compile(f"[{ast.unparse(expression)}]", "<except>", "eval", dont_inherit=True)


def _flattened(value: Any) -> list[type]:
    if isinstance(value, tuple | list):
        return [kind for item in value for kind in _flattened(item)]
    if not isinstance(value, type):
        return []
    return [Exception if issubclass(value, BaseExceptionGroup) else value]  # a group may hold any error


def _context_clauses(value: Any) -> Iterator[Clause]:
    """Yield the clauses of a value in a frame, if it is a context manager or its exit method."""
    kind = type(value)
    if kind is MethodType and value.__name__ in _EXIT_METHODS:
        yield from _context_clauses(value.__func__)
        yield from _context_clauses(value.__self__)
    elif kind is FunctionType and value.__name__ in _EXIT_METHODS and _may_swallow(value):
        yield _CATCH_ALL
    elif kind is suppress:
        yield Clause(tuple(_flattened(vars(value)["_exceptions"])))
    elif kind in (ExitStack, AsyncExitStack):
        for _, callback in vars(value)["_exit_callbacks"]:
            yield from _context_clauses(callback)
    elif kind.__module__ == "contextlib" and hasattr(value, "gen"):  # made by ``contextmanager``
        yield from _clauses_in(value.gen)


def _may_swallow(exit_method: FunctionType) -> bool:
    """Return whether an ``__exit__`` method may return a true value."""
    if not _is_under_test(exit_method.__globals__):
        return False
    nodes = _nodes_of(exit_method.__code__)
    results = [node.value for node in nodes if isinstance(node, ast.Return) and node.value]
    return not nodes or any(not isinstance(one, ast.Constant) or one.value for one in results)
