"""Moves values to the standard keys, as ``--field event=msg.action`` requests."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from attrs import evolve

from everyway.language import UsageError

from .layouts import CONTAINERS, CONTEXTS, SHARED_CONTAINERS, TEXT_KEYS, flatten, has_event, merge
from .paths import find_key, is_index, look_up, open_value, pairs_as_object, parse_path, select
from .record import KEYS, Record, parse_time

FIELD_KEYS = (*KEYS, "time", "record")
_UNWRAPPED = frozenset({"record", "formattedmessage", *CONTAINERS, *CONTEXTS, *SHARED_CONTAINERS, *TEXT_KEYS})
"""Keys that may be in the file, but no longer in the record."""


def apply_fields(records: Iterable[Record], fields: Mapping[str, str]) -> Iterator[Record]:
    """Yield the records with their values moved. A path through a list of steps gives one record for each.

    Raises ``UsageError`` for an unknown key, or a path that no record has.
    """
    for key in sorted(fields.keys() - set(FIELD_KEYS)):
        raise UsageError(f"--field: unknown key '{key}'. The keys are {', '.join(FIELD_KEYS)}.")
    for key in (key for key, path in fields.items() if not parse_path(path)):
        raise UsageError(f"--field {key} needs a path, as in {key}=data.{key}.")
    paths = {key: parse_path(path) for key, path in fields.items() if key != "record"}
    unused = dict(fields)
    for whole in records:
        if "record" in unused and whole.route[: len(route := parse_path(fields["record"]))] == route:
            del unused["record"]
        for record in _split(whole, paths) if paths else [whole]:
            for key in _move(record, paths):
                unused.pop(key, None)
            yield record
    for key, path in unused.items():
        raise UsageError(f"--field {key}={path}: no line has the key '{path}'. Check its spelling.")


def _suffixes(record: Record, path: Sequence[str]) -> Iterator[Sequence[str]]:
    """Yield a path, and what remains of it without each level that has been unwrapped."""
    for start, part in enumerate(path):
        yield path[start:]
        if part not in record.route and part not in _UNWRAPPED and not is_index(part):
            return


def _split(record: Record, paths: Mapping[str, Sequence[str]]) -> list[Record]:
    """Return a record for each element of the list through which a path leads to several values."""
    for key, whole in paths.items():
        for path in _suffixes(record, whole):
            if key == "event" or not has_event(record.values):
                count = sum(is_found for _, _, is_found in select(record.values, path))
                for end in range(1, len(path) if count > 1 else 0):
                    if len(items := list(select(record.values, path[:end]))) > 1:
                        outer, route = items[0][1][-1], (*record.route, *path[:end])
                        return [
                            part
                            for entry, (item, parents, _) in enumerate(items, 1)
                            for part in _split(_element(record, entry, outer, item, parents, route), paths)
                        ]
    return [record]


def _element(
    record: Record, entry: int, outer: Any, item: Any, parents: Any, route: tuple[str, ...]
) -> Record:
    inner = open_value(item)
    values = flatten(inner) if isinstance(inner, dict) else {"msg": inner}
    element = evolve(record, entry=(*record.entry, entry), route=route, parents=(*parents, *record.parents))
    element.assign(outer | values)
    return element


def _move(record: Record, paths: Mapping[str, Sequence[str]]) -> Iterable[str]:
    """Move the values of one record, and return the keys that were found."""
    found: dict[str, Any] = {}
    step: tuple[str, dict[str, Any]] | None = None
    for key, whole in paths.items():
        for path in _suffixes(record, whole):
            if places := list(_places(record.values, path)):
                if len(places) > 1:
                    raise UsageError(
                        f"{record.place}: --field {key}={'.'.join(whole)} leads to several values. "
                        "Choose one with an index, as in items.0.name."
                    )
                parent, name = places[0]
                value, parent[name] = parent[name], None
                if isinstance(parent, dict):
                    del parent[name]
                if key == "event" and isinstance(parent, dict) and parent is not record.values:
                    step = path[0], parent
            else:
                value = look_up(record.parents, ".".join(path))
            if value is not None:
                found[key] = value
                break
    if step and {"node", "state", "message"} & set(
        map(str.lower, step[1])
    ):  # the rest of the step is beside it
        inner = dict(step[1])
        step[1].clear()
        if not record.values.get(step[0], True):
            del record.values[step[0]]
        merge(record.values, inner)
        record.assign(record.values)
    if "time" in found:
        record.time = parse_time(found["time"])
        record.has_unread_time = record.time is None
    merge(record.values, found)
    return found.keys()


def _places(value: Any, path: Sequence[str]) -> Iterator[tuple[Any, Any]]:
    """Yield the object or list, and the key, of each value at a path. Strings on the way are parsed in place."""
    rest: Sequence[str]
    if isinstance(value, dict) and (found := find_key(value, path)):
        key: Any
        key, rest = found
    elif isinstance(value, list) and is_index(path[0]):
        key, rest = int(path[0]), path[1:]
        if not -len(value) <= key < len(value):
            return
    else:
        for item in range(len(value)) if isinstance(value, list) else ():
            yield from _places(value, (str(item), *path))
        return
    if not rest:
        yield value, key
        return
    inner = open_value(value[key])
    inner = inner if is_index(rest[0]) else pairs_as_object(inner)
    if places := list(_places(inner, rest)):
        value[key] = inner
        yield from places
