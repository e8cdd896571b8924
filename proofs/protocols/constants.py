"""The integer constants of a model. They come from its real code and values, independently of any translation."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from types import FunctionType

from everyway.inspection.attributes import attributes_of
from everyway.inspection.ownership import Owner, namespace_of, owner_of, owner_of_file
from everyway.inspection.references import cells_of, defaults_of, numbers_in, references_of
from everyway.language import Protocol, System

from .trusted.interpreter.classes import is_record

_COLLECTIONS = (tuple, list, set, frozenset)


def constants_of(protocol: Protocol) -> list[int]:
    """Return, in ascending order, the integers that the nodes hold or their code uses, and the sizes of tables."""
    found: set[int] = set()
    waiting: list[object] = list(System(protocol).start.values())
    seen: dict[int, object] = {}  # it keeps the values alive, so that no id is used twice
    while waiting:
        value = waiting.pop()
        if type(value) is int:
            found.add(value)
        elif id(value) not in seen:
            seen[id(value)] = value
            waiting.extend(_parts_of(value))
    return sorted(found)


def _parts_of(value: object) -> Iterator[object]:
    if isinstance(value, _COLLECTIONS):
        yield len(value)
        yield from value
    elif isinstance(value, Mapping):
        yield len(value)
        yield from (*value, *value.values())
    elif isinstance(value, range):
        yield from (value.start, value.stop)
    elif isinstance(value, property):
        yield value.fget
    elif isinstance(value, (staticmethod, classmethod)):
        yield value.__func__
    elif isinstance(value, FunctionType) and _is_in_model(value):
        yield from _used_by(value)
    elif isinstance(value, type):
        for base in filter(_is_in_model, value.__mro__):
            yield from (member for name, member in vars(base).items() if not name.startswith("__"))
    elif is_record(type(value)):
        yield type(value)
        yield from (part for _, part in attributes_of(value))


def _used_by(function: FunctionType) -> Iterator[object]:
    yield from numbers_in(function.__code__)
    yield from defaults_of(function).values()
    for reference in references_of(function, lambda module, file: owner_of_file(file, module) is Owner.USER):
        yield reference.space.get(reference.name)
    for cell in cells_of(function).values():
        with suppress(ValueError):  # the variable has no value
            yield cell.cell_contents


def _is_in_model(definition: type | FunctionType) -> bool:
    is_in_library = str(definition.__module__).startswith("everyway.models.")
    return is_in_library or owner_of(namespace_of(definition)) is not Owner.RUNTIME
