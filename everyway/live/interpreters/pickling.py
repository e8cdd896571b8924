"""Pickles functions and objects for an interpreter that imports the application anew.

cloudpickle alone would copy the global variables that a closure uses, and with them the ids that were made on import.
Here a function keeps its module, and an object that one of the user's modules holds is looked up there.
"""

import inspect
import io
import marshal
import sys
import threading
from collections.abc import Iterable
from functools import partial
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Any

import cloudpickle

from everyway.inspection.attributes import UNSET
from everyway.inspection.references import read_cell

_LOCKS = {type(threading.Lock()): threading.Lock, type(threading.RLock()): threading.RLock}


def dumps(value: Any, namespaces: Iterable[dict[str, Any]] = (), replacements: Iterable[Any] = ()) -> bytes:
    """Pickle a value. It refers by name to the objects in ``namespaces``, except the test's ``replacements``."""
    variables = {
        id(held): (module, name)
        for module in filter(None, map(_module_of, namespaces))
        for name, held in list(vars(module).items())
        if not issubclass(type(held), (ModuleType, type, FunctionType))
    }
    for replacement in replacements:
        variables.pop(id(replacement), None)
    file = io.BytesIO()
    _Pickler(file, variables).dump(value)
    return file.getvalue()


class _Pickler(cloudpickle.Pickler):  # type: ignore[misc]
    def __init__(self, file: io.BytesIO, variables: dict[int, tuple[ModuleType, str]]) -> None:
        super().__init__(file)
        self._variables = variables

    def reducer_override(self, value: Any) -> Any:
        kind = type(value)
        if kind is FunctionType and "<" in value.__qualname__ and (module := _module_of(value.__globals__)):
            state = {name: getattr(value, name) for name in ("__defaults__", "__kwdefaults__", "__dict__")}
            return (
                _make_function,
                (value.__code__, module, value.__closure__),
                state,
                None,
                None,
                _set_attributes,
            )
        if kind is CodeType:  # cloudpickle drops the name of its file
            return marshal.loads, (marshal.dumps(value),)
        if kind is CellType:  # it is filled later, since it may hold its own function
            state = {} if read_cell(value) is UNSET else {"cell_contents": value.cell_contents}
            return CellType, (), state, None, None, _set_attributes
        if id(value) in self._variables:
            return getattr, self._variables[id(value)]
        return _reduce_client(value) or super().reducer_override(value)


def _reduce_client(value: Any) -> Any:
    """Return how to build a client of the servers without its connections, or None for another value."""
    kind = type(value)
    if kind in _LOCKS:
        return _LOCKS[kind], ()
    redis = sys.modules.get("redis.connection")
    # In early versions of redis-py, such as 4.3, the base of all connections is Connection itself.
    if redis and issubclass(kind, getattr(redis, "AbstractConnection", redis.Connection)):
        return object, ()  # in another process, a pool drops its connections
    if (sqlalchemy := sys.modules.get("sqlalchemy")) and kind is sqlalchemy.Engine:
        return partial(sqlalchemy.create_engine, **_read_engine_options(value)), (value.url,)
    return None


def _read_engine_options(engine: Any) -> dict[str, Any]:
    """Return the arguments of SQLAlchemy's ``create_engine`` that decide how an engine's sessions behave."""
    options = {
        "isolation_level": engine.dialect._on_connect_isolation_level,
        "execution_options": dict(engine.get_execution_options()),
    }
    creator = engine.pool._creator
    if getattr(creator, "__module__", None) != "sqlalchemy.engine.create":
        return options | {"creator": creator}
    # Only this closure keeps connect_args, merged with what the dialect derives from the URL.
    merged = inspect.getclosurevars(creator).nonlocals["cparams"]
    _, derived = engine.dialect.create_connect_args(engine.url)
    connect_args = {name: value for name, value in merged.items() if derived.get(name, UNSET) != value}
    return options | {"connect_args": connect_args}


def _module_of(namespace: dict[str, Any]) -> ModuleType | None:
    """Return the module of some global variables, if it can be imported."""
    name = namespace.get("__name__")
    module = sys.modules.get(name) if name and name != "__main__" else None
    return module if getattr(module, "__dict__", None) is namespace else None


def _make_function(code: CodeType, module: ModuleType, closure: tuple[CellType, ...] | None) -> FunctionType:
    return FunctionType(code, vars(module), closure=closure)


def _set_attributes(target: Any, attributes: dict[str, Any]) -> None:
    for name, value in attributes.items():
        setattr(target, name, value)
