"""Shares caches in memory between the actors, as the cache server that each stands for would be."""

import functools
import inspect
import pickle
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple

Stores = dict[object, Any]
"""The dictionaries that hold a cache's content, each under a key that is the same in all actors."""


class _Backend(NamedTuple):
    modules: tuple[str, ...]
    """Where different versions define the class."""
    class_name: str
    methods: str
    find_stores: Callable[[Any], Stores]


def _find_own_store(cache: Any) -> Stores:
    return {id(cache): cache._cache}  # the actors are forks, so an object has the same id in both


def _find_django_stores(cache: Any) -> Stores:
    """Each thread has a cache object of its own, and those with the same name share their dictionaries."""
    named = sys.modules["django.core.cache.backends.locmem"]._caches
    name = next((name for name, store in named.items() if store is cache._cache), "")
    return {(name, "values"): cache._cache, (name, "expiry"): cache._expire_info}


def _find_fakeredis_stores(connection: Any) -> Stores:
    return {(id(connection._server), connection._db_num): connection._db._dict}


_BACKENDS = (
    _Backend(
        ("django.core.cache.backends.locmem",),
        "LocMemCache",
        "add get set touch incr has_key delete clear",
        _find_django_stores,
    ),
    _Backend(
        ("cachelib.simple", "flask_caching.backends.simplecache"),
        "SimpleCache",
        "add get set has inc dec delete clear",
        _find_own_store,
    ),
    _Backend(
        ("dogpile.cache.backends.memory",),
        "MemoryBackend",
        "get get_multi set set_multi delete delete_multi",
        _find_own_store,
    ),
    _Backend(
        ("aiocache.backends.memory",),
        "SimpleMemoryBackend",
        "_add _get _multi_get _set _multi_set _exists _increment _delete _clear _redlock_release",
        _find_own_store,
    ),
    _Backend(
        ("fakeredis._socket._base", "fakeredis._basefakesocket"),
        "BaseFakeSocket",
        "_process_command",
        _find_fakeredis_stores,
    ),
)


class _SharedFile:
    """Holds the content of all caches. Only one actor runs at a time, so each call is atomic."""

    def __init__(self, path: Path) -> None:
        self._path, self._lock, self._is_in_use = path, threading.RLock(), False

    @contextmanager
    def using(self, find_stores: Callable[[], Stores]) -> Iterator[None]:
        """Load the content of a cache before a call, and save it afterwards."""
        with self._lock:
            if self._is_in_use:  # one method calls another
                yield
                return
            saved = pickle.loads(self._path.read_bytes()) if self._path.exists() else {}
            for key, store in find_stores().items():
                if key in saved:
                    store.clear()
                    store.update(saved[key])
            self._is_in_use = True
            try:
                yield
            finally:
                self._is_in_use = False
                with suppress(pickle.PicklingError, TypeError, AttributeError):  # no server could hold it
                    self._path.write_bytes(pickle.dumps(saved | find_stores()))

    def wrap(self, method: Callable[..., Any], find_stores: Callable[[Any], Stores]) -> Callable[..., Any]:
        """Return a method that works on the shared content. An async one must not suspend."""

        def call(cache: Any, *arguments: Any, **options: Any) -> Any:
            with self.using(lambda: find_stores(cache)):
                return method(cache, *arguments, **options)

        async def call_async(cache: Any, *arguments: Any, **options: Any) -> Any:
            with self.using(lambda: find_stores(cache)):
                return await method(cache, *arguments, **options)

        return functools.wraps(method)(call_async if inspect.iscoroutinefunction(method) else call)


def share_caches(path: Path) -> None:
    """In an actor, keep the content of the known kinds of cache in a file."""
    file = _SharedFile(path)
    for backend in _BACKENDS:
        for module in map(sys.modules.get, backend.modules):
            kind: Any = getattr(module, backend.class_name, None)
            for name in backend.methods.split():
                if hasattr(kind, name):
                    setattr(kind, name, file.wrap(getattr(kind, name), backend.find_stores))
