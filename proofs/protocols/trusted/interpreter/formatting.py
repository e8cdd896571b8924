"""Conversions to text: ``str``, ``repr``, ``format``, and f-strings.

Only the text of a string or an integer is modelled. Any other is unknown, but making it may run the model's own
``__str__``, ``__repr__`` or ``__format__``. Those methods are interpreted for their exceptions alone.
"""

from collections.abc import Callable, Iterable
from enum import Enum
from typing import Any

from attrs import evolve

from everyway.proofs.protocols.trusted.paths import Paths, Refusal, remembered
from everyway.proofs.protocols.trusted.values import (
    Bag,
    Generator,
    Record,
    Stored,
    Text,
    Unknown,
    Value,
    kind_of,
    known_type,
    listed,
    term_of,
)

from .classes import has_own_field_repr, own_method
from .operators import Calls

Conversion = Callable[[Any], str]
"""``format``, ``str`` or ``repr``."""
_METHODS: dict[Conversion, tuple[str, ...]] = {
    format: ("__format__", "__str__", "__repr__"),
    str: ("__str__", "__repr__"),
    repr: ("__repr__",),
}
"""The methods that each conversion may call. By default, each of them calls the next."""
_PLAIN_TYPES = (type(None), bool, int, float, str)


class Formatting:
    """Converts values to text. ``read`` returns the value of a field in the current state."""

    def __init__(self, paths: Paths, calls: Calls, read: Callable[[Stored], Value]) -> None:
        self.paths, self._calls, self._read = paths, calls, read

    def string(self, value: Value) -> Value:
        """Return ``str(value)``."""
        return self.converted(value, str)

    def represented(self, value: Value) -> Value:
        """Return ``repr(value)``."""
        return self.converted(value, repr)

    def formatted(self, value: Value, specification: Value = "") -> Value:
        """Return ``format(value, specification)``."""
        if specification == "":
            return self.converted(value, format)
        if not _accepts_format(known_type(value), specification):
            self.paths.may_raise(value, specification)
        return self.paths.unknown("a formatted value", of_type=str)

    def converted(self, value: Value, conversion: Conversion) -> Value:
        """Return the result of a conversion."""
        if type(value) in _PLAIN_TYPES:
            return conversion(value)
        if kind_of(value) is int:
            return Text(("", ""), (term_of(value),))
        if kind_of(value) is str and conversion is not repr:
            return value
        self._check(listed([value]).generators, conversion)
        return self.paths.unknown("a formatted value", value, of_type=str)

    @remembered
    def _check(self, members: Iterable[Generator], conversion: Conversion) -> None:
        """Record the exceptions of converting each of some values. The path goes on as if there were none."""
        doubtful = [source for source in members if known_type(source.value) not in _PLAIN_TYPES]
        # More methods are interpreted here than Python may call, so the audit must not insist on running their lines.
        with self.paths.recording(evolve(self.paths.visits, conditions={}, codes=set(), spans=set())):
            for source in self.paths.opened(doubtful):
                self.paths.explore(self._convert, source.value, conversion, given=source.guard)

    def _convert(self, value: Value, conversion: Conversion) -> None:
        if isinstance(value, Stored):
            self._check(listed([self._read(value)]).generators, conversion)
        elif isinstance(value, Unknown):
            self.paths.may_raise(value)
        elif isinstance(value, Enum):
            self._calls.natively(conversion, value)
        elif isinstance(value, Record):
            self._convert_record(value, conversion)
        elif isinstance(value, Bag):
            self._check_parts([*value.generators, *listed([value.default]).generators])
        elif type(value) is tuple:
            self._check_parts(listed(value).generators)

    def _convert_record(self, record: Record, conversion: Conversion) -> None:
        for name in _METHODS[conversion]:
            if (method := own_method(record.cls, name)) is not None:
                self._call(method, record, *([""] if name == "__format__" else []))
                if name != "__repr__" or conversion is repr:
                    return
        if has_own_field_repr(record.cls):
            self.paths.may_raise()
        # The default __str__ of a node or a message shows the fields, even if the class has its own __repr__.
        self._check_parts(listed(record.fields.values()).generators)

    def _check_parts(self, parts: Iterable[Generator]) -> None:
        """Python's containers show their parts with ``repr``, and those of everyway with ``str``."""
        for conversion in (str, repr):
            self._check(parts, conversion)

    def _call(self, method: Value, *arguments: Value) -> None:
        line = self.paths.line
        try:
            result = self._calls.call(method, *arguments)
        except Refusal:
            # This matters only on a reachable path, and the reason for a broken promise is on none.
            result = None
        if known_type(result) is not str:
            self.paths.line = line
            self.paths.may_raise(result)


def _accepts_format(kind: Any, specification: Value) -> bool:
    """Return whether every value of a type can be formatted with a specification."""
    if kind not in (bool, int, float, str) or type(specification) is not str:
        return False
    if specification.endswith("c"):  # only some integers are characters
        return False
    try:
        format(kind(), specification)
    except ValueError:
        return False
    return True
