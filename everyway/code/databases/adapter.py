"""Calls the methods of a database adapter on a real event loop, and prevents it from opening its own connections."""

import asyncio
import gc
import inspect
import os
import sys
from collections.abc import Callable, Coroutine, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import cache, lru_cache
from typing import Any

from everyway.code.messages import Failure, Request, Result, failure_of, method_of, result_of
from everyway.code.runtime.exclusion import RUN_LOCK
from everyway.code.state.snapshot import ValueSnapshot
from everyway.inspection.attributes import attributes_of
from everyway.inspection.outer_loop import OuterLoop
from everyway.language import EverywayError, ModelError

from .interruptions import reraising_interruptions
from .nondeterminism import refusing_nondeterminism

CONNECT_FUNCTIONS = (
    ("sqlite3", "connect"),
    ("sqlite3.dbapi2", "connect"),
    ("psycopg", "connect"),
    ("psycopg", "Connection.connect"),
    ("psycopg", "AsyncConnection.connect"),
    ("psycopg2", "connect"),
    ("asyncpg", "connect"),
    ("asyncpg.connection", "connect"),
)
"""The (module, function) pairs with which the supported drivers open a connection."""
MAX_DEPTH = 3
"""Number of references to follow from an adapter to its cursors, and from a cache to its keys."""


async def call_method(
    adapter: Any, request: Request, explain: Callable[[Exception], str | None]
) -> Result | Failure:
    """Call a method of an adapter and return the answer.

    Args:
        adapter: the adapter.
        request: the method and its arguments.
        explain: returns None for an exception that the caller should receive, or else advice (possibly empty).

    Raises ``ModelError`` for an exception that ``explain`` has advice for, such as a syntax error in the SQL.
    """
    method = method_of(adapter, request)
    try:
        with refusing_connections(request.method), refusing_nondeterminism(request.method):
            value = await resolve(request.on(method, {}))
    except EverywayError, MemoryError:
        raise
    except Exception as error:
        if (advice := explain(error)) is not None:
            raise ModelError(f"{request.method} raises {type(error).__name__}: {error}.{advice}") from None
        return failure_of(error)
    return result_of(value, request.method)


def construct(make: Callable[..., Any], connection: Any) -> Any:
    """Return the adapter for a connection."""
    try:
        with refusing_connections("the constructor"):
            return make(connection)
    except ModelError:
        raise
    except Exception as error:
        raise ModelError(
            f"{getattr(make, '__name__', make)}(connection) raises {type(error).__name__}: {error}."
        ) from error


def require_one_transaction(method: str, first_statements: Sequence[str]) -> None:
    """Raise ``ModelError`` if a call made several transactions, given the first statement of each."""
    if len(first_statements) > 1:
        raise ModelError(
            f"{method} makes {len(first_statements)} transactions, which other calls could interleave with: "
            f"{'; then '.join(first_statements)}.\nA call must be atomic: put all of it between BEGIN and COMMIT, "
            f"or split it into several methods."
        )


async def snapshot_adapter(adapter: Any, connections: Sequence[Any]) -> tuple[Any, frozenset[str]]:
    """Return a snapshot of an adapter's attributes, and the names of the types in it that cannot be compared.

    A cursor counts as the rows that remain to be fetched. This fetches them, so the adapter must not be used again.
    """
    known: dict[int, Any] = {id(one): "connection" for one in connections}
    for number, cursor in enumerate(_cursors(adapter, known, MAX_DEPTH)):
        rows = []
        with suppress(Exception):  # closed, or without a result
            rows = [row if isinstance(row, dict) else tuple(row) for row in await resolve(cursor.fetchall())]
        known.setdefault(id(cursor), ("cursor", number, repr(rows)))
    snapshot = ValueSnapshot(known, "unknown")
    taken = snapshot.of(adapter)
    return taken, frozenset([*snapshot.unknown, *_function_caches(adapter, connections)])


def _function_caches(adapter: Any, connections: Sequence[Any]) -> Iterator[str]:
    """Yield the caches outside an adapter that hold its results: cached methods, or caches keyed by its connection."""
    keys = {id(one) for one in (adapter, *connections)}
    kind: Any = type(adapter)
    for name, function, is_method in _cached_functions(kind):
        if is_method or _refers_to(function, keys, MAX_DEPTH):
            yield f"the cache of {name}"


@lru_cache(maxsize=64)
def _cached_functions(kind: Any) -> list[tuple[str, Any, bool]]:
    """Return the cached methods of a class and the cached functions of its modules, as (name, function, is_method)."""
    found = []
    for base in kind.__mro__[:-1]:
        for space, is_method in (
            (vars(base), True),
            (getattr(inspect.getmodule(base), "__dict__", {}), False),
        ):
            for name, value in list(space.items()):
                function = value.fget if isinstance(value, property) else value
                if inspect.getattr_static(function, "cache_clear", None) and not isinstance(function, type):
                    found.append((name, function, is_method))
    return found


def _refers_to(value: Any, ids: set[int], depth: int) -> bool:
    return any(
        id(one) in ids
        or (
            depth > 1
            and isinstance(one, dict | frozendict | tuple | list)
            and _refers_to(one, ids, depth - 1)
        )
        for one in gc.get_referents(value)
    )


def _cursors(value: Any, known: dict[int, Any], depth: int) -> Iterator[Any]:
    if id(value) in known or isinstance(value, type) or inspect.ismodule(value):
        return
    modules = {base.__module__.partition(".")[0] for base in type(value).__mro__}
    if modules & {"sqlite3", "aiosqlite", "psycopg", "psycopg2"} and hasattr(value, "fetchall"):
        yield value
    elif depth:
        for _, attribute in attributes_of(value):
            yield from _cursors(attribute, known, depth - 1)


@contextmanager
def wrapping(
    functions: Sequence[tuple[str, str]], wrap: Callable[[Callable[..., Any], str], Callable[..., Any]]
) -> Iterator[None]:
    """Temporarily replace functions of already imported modules with ``wrap(function, module name)``."""
    with ExitStack() as stack:
        for module, path in functions:
            owner: Any = sys.modules.get(module)
            *classes, name = path.split(".")
            for part in classes:
                owner = getattr(owner, part, None)
            original = getattr(owner, "__dict__", {}).get(name)
            if original is None:
                continue
            stack.callback(setattr, owner, name, original)
            if isinstance(original, classmethod):
                setattr(owner, name, classmethod(wrap(original.__func__, module)))
            else:
                setattr(owner, name, wrap(original, module))
        yield


@contextmanager
def refusing_connections(who: str) -> Iterator[None]:
    """Raise ``ModelError`` if the block opens a database connection, even if the code catches that error."""
    errors: list[ModelError] = []

    def wrap(_connect: Callable[..., Any], module: str) -> Callable[..., Any]:
        def refuse(*_arguments: Any, **_named: Any) -> Any:
            errors.append(
                ModelError(
                    f"{who} opens a connection of its own with {module.partition('.')[0]}, which could reach real "
                    f"data.\nUse the connection that the adapter's constructor is given."
                )
            )
            raise errors[0]

        return refuse

    try:
        with wrapping(CONNECT_FUNCTIONS, wrap):
            yield
    finally:
        if errors:
            raise errors[0] from None


async def resolve(value: Any) -> Any:
    """Return a value, or its result if it is awaitable."""
    return await value if inspect.isawaitable(value) else value


def run_on_event_loop[T](work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine on a real event loop, which drivers need for threads and sockets. Works inside another task."""
    outer = OuterLoop()
    with RUN_LOCK:
        try:
            outer.replace(None)
            return _run_until_complete(work)
        finally:
            outer.restore()


def _run_until_complete[T](work: Coroutine[Any, Any, T]) -> T:
    loop = _event_loop(os.getpid())
    task = loop.create_task(work)

    def handle_error(_loop: Any, context: dict[str, Any]) -> None:
        if interruptions.record(context.get("exception")):
            task.cancel()
        else:
            loop.default_exception_handler(context)

    try:
        with reraising_interruptions() as interruptions:
            loop.set_exception_handler(handle_error)
            return loop.run_until_complete(task)
    finally:
        if task.cancel():  # interrupted by Ctrl-C or a time limit: let it close its connections
            loop.run_until_complete(asyncio.wait([task]))


@cache
def _event_loop(process: int) -> asyncio.AbstractEventLoop:
    """Return the event loop of an operating system process: a fork cannot use that of its parent."""
    return asyncio.new_event_loop()
