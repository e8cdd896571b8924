"""Support for read tracking: copies that load each field on first access, which records the fields that were read."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .declaration import check_class_body


class Watchable:
    """Base of nodes, observers and actions, of which the explorer makes read-tracking copies."""

    __slots__ = ("_watch",)

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        check_class_body(cls)

    if not TYPE_CHECKING:  # type checkers would otherwise accept any attribute

        def __getattr__(self, name):
            """Load a field that is not set yet. Python calls this only after normal lookup fails."""
            watch = None if name == "_watch" else getattr(self, "_watch", None)
            if watch is None:
                raise AttributeError(
                    f"'{type(self).__name__}' object has no attribute '{name}'", name=name, obj=self
                )
            return watch.look(self, name)
