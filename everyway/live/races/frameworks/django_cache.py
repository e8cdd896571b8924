"""Shares Django's cache in memory between the actors, as the cache server that it stands for would be."""

from __future__ import annotations

import functools
import pickle
import sys
from pathlib import Path
from typing import Any

_METHODS = ("add", "get", "set", "touch", "incr", "has_key", "delete", "clear")


def share_cache(path: Path) -> None:
    """In an actor, keep the caches in a file. Only one actor runs at a time, so each call is atomic."""
    if (module := sys.modules.get("django.core.cache.backends.locmem")) is None:
        return

    def shared(method: Any) -> Any:
        @functools.wraps(method)
        def call(*arguments: Any, **options: Any) -> Any:
            stores = (module._caches, module._expire_info)
            for own, saved in zip(
                stores, pickle.loads(path.read_bytes()) if path.exists() else (), strict=False
            ):
                for name, content in saved.items():
                    own.setdefault(name, type(content)()).clear()
                    own[name].update(content)
            try:
                return method(*arguments, **options)
            finally:
                path.write_bytes(pickle.dumps(stores))

        return call

    for name in _METHODS:
        setattr(module.LocMemCache, name, shared(getattr(module.LocMemCache, name)))
