"""The state of client libraries that an actor cannot simply inherit from the test."""

import gc
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

from ..errors import UnsupportedError

MIN_DJANGO_VERSION = (4, 1)
"""The first that marks the transactions of a ``TestCase``."""


def _require_supported_django(django: Any) -> None:
    """Raise ``UnsupportedError`` if the module ``django`` is too old."""
    if django.VERSION < MIN_DJANGO_VERSION:
        major, minor = MIN_DJANGO_VERSION
        raise UnsupportedError(
            f"everyway.live needs Django {major}.{minor} or later, but {django.__version__} is installed. Upgrade it."
        )


@contextmanager
def outside_test_transactions() -> Iterator[list[int]]:
    """Replace the connections that Django's ``TestCase`` has wrapped in a transaction, and yield their descriptors.

    On such a connection ``atomic()`` would only set a savepoint, nothing would commit, and ``on_commit`` never run.
    """
    descriptors = []
    with ExitStack() as stack:
        if "django.test" in sys.modules and sys.modules["django.conf"].settings.configured:
            _require_supported_django(sys.modules["django"])
            connections = sys.modules["django.db"].connections
            for one in connections.all(initialized_only=True):
                is_wrapped = any(getattr(block, "_from_testcase", False) for block in one.atomic_blocks[:1])
                if one.vendor == "postgresql" and is_wrapped and one.connection is not None:
                    descriptors.append(one.connection.fileno())
                    stack.callback(connections.__setitem__, one.alias, one)
                    connections[one.alias] = connections.create_connection(one.alias)
        yield descriptors


def find_open_pools() -> list[Any]:
    """Return the open pools of psycopg."""
    if (module := sys.modules.get("psycopg_pool")) is None:
        return []
    return [
        one for one in gc.get_objects() if issubclass(type(one), module.ConnectionPool) and not one.closed
    ]


def restart_pool(pool: Any) -> None:
    """Give a pool new threads, which open and reset its connections. The old ones have not survived the fork."""
    pool._tasks, pool._sched, pool._workers = type(pool._tasks)(), type(pool._sched)(), []
    pool._start_workers()
