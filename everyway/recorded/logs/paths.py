"""Paths into JSON data, such as ``items.body.event``. They reach into lists, and into objects within strings."""

import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import Any

from .text import exceeds_limits, parse_fields, parse_line, parse_structured

Parents = tuple[Any, ...]
"""The objects and lists around a value, innermost first."""


@lru_cache(maxsize=1 << 8)
def parse_path(path: str) -> tuple[str, ...]:
    """Return the keys and indices of a path. Marks for "every element" are optional, and dropped.

    >>> parse_path("$.data.result[].values[*][1]")
    ('data', 'result', 'values', '1')
    """
    return tuple(part for part in re.split(r"""[.\[\]"']+""", path.lower()) if part not in ("", "*", "$"))


def is_index(part: str) -> bool:
    """Return whether a part of a path can be the index of a list."""
    return bool(re.fullmatch(r"-?[0-9]{1,9}", part))


def pairs_as_object(value: Any) -> Any:
    """Convert a list of pairs, ``[{"key": k, "value": v}]`` or ``[{k: v}]``, to an object; keep other values."""
    if not isinstance(value, list) or not value or not all(isinstance(item, dict) for item in value):
        return value
    for name in ("key", "field", "name"):
        if all(item.keys() == {name, "value"} for item in value):
            return {str(item[name]): item["value"] for item in value}
    merged = {key: one for item in value for key, one in item.items()}
    return merged if len(merged) == len(value) and all(len(item) == 1 for item in value) else value


def open_value(value: Any) -> Any:
    """Return the object or list that a value holds in any form, or else the value."""
    value = parse_structured(value)
    if isinstance(value, str):
        inner = parse_fields(value) or parse_line(value)
        return value if inner is None or exceeds_limits(inner) else inner
    return value


def find_key(values: dict[str, Any], path: Sequence[str]) -> tuple[str, Sequence[str]] | None:
    """Return the key with which a path starts, and the rest of the path. A key may contain dots."""
    for length in range(len(path), 0, -1):
        name = ".".join(path[:length])
        key = name if name in values else next((key for key in values if key.lower() == name), None)
        if key is not None:
            return key, path[length:]
    return None


def select(value: Any, path: Sequence[str], parents: Parents = ()) -> Iterator[tuple[Any, Parents, bool]]:
    """Yield each value at a path with its parents, and True.

    A list on the way or at the end stands for each of its elements. An index applies to the innermost list. An element
    that lacks the rest of the path is yielded itself, with False, so that no entry of an export is lost.
    """
    value = open_value(value) if path else parse_structured(value)
    if isinstance(value, list) and isinstance(merged := pairs_as_object(value), dict):
        value = merged if len(value) > 1 or not path or find_key(merged, path) else value
    if isinstance(value, list):
        if path and is_index(path[0]) and not all(isinstance(item, list) for item in value):
            if -len(value) <= int(path[0]) < len(value):
                yield from select(value[int(path[0])], path[1:], (value, *parents))
            return
        for item in value:
            yield from list(select(item, path, parents)) or [(item, parents, False)]
    elif not path:
        yield value, parents, True
    elif isinstance(value, dict) and (found := find_key(value, path)):
        rest = {key: one for key, one in value.items() if key != found[0]}
        yield from select(value[found[0]], found[1], (rest, *parents))


def look_up(parents: Parents, path: str) -> Any:
    """Return the value at a path within the innermost of some objects that has it; None if none does."""
    found = (
        value for parent in parents for value, _, is_found in select(parent, parse_path(path)) if is_found
    )
    return next((value for value in found if value is not None), None)
