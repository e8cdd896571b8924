"""Lets a result that an earlier release has pickled load, although its class has gained fields since."""

from __future__ import annotations

from typing import Any, TypeVar

import attrs

T = TypeVar("T")


def unpickled_with_defaults(kind: type[T]) -> type[T]:
    """Decorate an attrs class with slots, so that the fields that a pickle lacks get their defaults."""
    set_stored_fields = vars(kind)["__setstate__"]

    def set_state(self: Any, state: object) -> None:
        set_stored_fields(self, state)
        for declared in attrs.fields(type(self)):
            if declared.default is not attrs.NOTHING and not hasattr(self, declared.name):
                object.__setattr__(self, declared.name, _evaluate_default(declared.default, self))

    kind.__setstate__ = set_state  # type: ignore[attr-defined]
    return kind


def _evaluate_default(default: Any, instance: object) -> object:
    if not isinstance(default, attrs.Factory):  # type: ignore[arg-type]
        return default
    return default.factory(instance) if default.takes_self else default.factory()
