"""The memory that an actor may change although the check reaches it, because it carries nothing to the check."""

import functools
import os
import sys
import threading
from types import ModuleType
from typing import Any

from everyway.inspection.attributes import instance_dict, per_class
from everyway.inspection.ownership import Owner, owner_of_class

_HARMLESS = frozenset({"logging", "loguru", "structlog", "random", "jinja2", "mako"})
"""Packages whose objects only write logs, draw random numbers or cache compiled templates."""
SERVER_VARIABLES = frozenset({"DATABASE_URL", "REDIS_URL", "PGHOST", "PGPORT", "PGUSER", "PGDATABASE"})
"""Environment variables that only lead to the servers."""
_DRIVERS = frozenset(
    {"psycopg", "psycopg2", "asyncpg", "pg8000", "redis", "valkey", "sqlalchemy", "django", "peewee"}
)
_NETWORKING = frozenset({"socket", "ssl", "asyncio", "http", "urllib3", "httpcore"})


def is_harmless_module(name: str) -> bool:
    """Return whether a module is known to keep nothing that could change a verdict."""
    return name.partition(".")[0] in _HARMLESS


@per_class
def is_harmless_class(kind: type) -> bool:
    """Return whether instances need no watching. A subclass may collect records, so the class itself decides."""
    if kind in (type(os.environ), threading.Condition):  # watched by variable, and by threads.py
        return True
    return is_harmless_module(str(kind.__module__)) and not hasattr(
        kind, "shouldFlush"
    )  # a buffer of records


def is_computed_on_first_use(kind: type, attribute: str) -> bool:
    """Return whether an attribute is a cached property, which the check would compute for itself."""
    return any("cached" in type(vars(base).get(attribute)).__name__.lower() for base in kind.__mro__)


def is_client_class(kind: type) -> bool:
    """Return whether a class belongs to a client of the servers, which changes with every request."""
    package = str(kind.__module__).partition(".")[0]
    return package in _DRIVERS | _NETWORKING or (
        owner_of_class(kind) is Owner.LIBRARY and _imports_driver(package)
    )


@functools.cache
def _imports_driver(package: str) -> bool:
    return any(
        _origin(value).partition(".")[0] in _DRIVERS
        for name, module in list(sys.modules.items())
        if name.partition(".")[0] == package
        for value in list((instance_dict(module) or {}).values())
    )


def _origin(value: Any) -> str:
    if issubclass(type(value), type):
        return str(value.__module__)
    return str(value.__name__) if type(value) is ModuleType else ""
