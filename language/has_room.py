"""Finds a protocol's ``has_room``, the deprecated name of ``state_constraint``, however it was defined."""

from __future__ import annotations

from functools import partialmethod
from typing import Any

from .declaration import signature_of

ORIGINAL_HAS_ROOM = "_has_room_at_definition"
"""Class attribute with the ``has_room`` that a protocol had when its class was created."""


def bind(method: Any, instance: object, owner: type) -> Any:
    """Bind a class attribute to an instance, as attribute access does."""
    return method.__get__(instance, owner) if hasattr(type(method), "__get__") else method


def takes_world(method: Any, owner: type) -> bool:
    """Return whether a class attribute can be called with a world alone, unlike a field or a helper of that name."""
    if not callable(method) and not isinstance(method, (classmethod, partialmethod)):
        return False
    try:
        signature_of(bind(method, object(), owner)).bind(None)
    except (TypeError, ValueError):
        return False
    return True


def is_assigned_later(protocol: type, base: type) -> bool:
    """Return whether ``state_constraint`` is overridden by a ``has_room`` assigned after the class was defined."""
    for kind in protocol.__mro__[: protocol.__mro__.index(base)]:
        own = vars(kind)
        method = own.get("has_room")
        is_new = (
            method is not own.get(ORIGINAL_HAS_ROOM)
            if issubclass(kind, base)
            else "state_constraint" not in own
        )
        if is_new and method is not vars(base)["has_room"] and takes_world(method, protocol):
            return True
        if "state_constraint" in own:
            break
    return False
