"""Formats parameters and result values for traces, including those in PostgreSQL's binary format."""

import struct
from collections.abc import Callable
from datetime import date, datetime, timedelta
from decimal import Decimal
from uuid import UUID

from ..text import MAX_COMPARED_CHARACTERS, format_bytes

_ORIGIN = datetime(2000, 1, 1)
_BOOLEAN = 16
_NUMBERS = frozenset({20, 21, 23, 26, 700, 701, 1700})
_ARRAYS = frozenset({1000, 1001, 1005, 1007, 1009, 1015, 1016, 1022, 1115, 1185, 1187, 1231, 2951, 3807})


def _integer(data: bytes) -> int:
    return int.from_bytes(data, signed=True)


def _numeric(data: bytes) -> Decimal:
    count, weight, sign, scale = struct.unpack_from("!hhHH", data)
    digits = struct.unpack_from(f"!{count}H", data, 8)
    value: Decimal = sum(
        (Decimal(digit).scaleb(4 * (weight - index)) for index, digit in enumerate(digits)), Decimal(0)
    )
    return round(-value if sign else value, int(scale))


def _interval(data: bytes) -> str:
    microseconds, days, months = struct.unpack("!qii", data)
    return f"{f'{months} months ' if months else ''}{timedelta(days, 0, microseconds)}"


def _array(data: bytes) -> str:
    dimensions, _, element = struct.unpack_from("!iiI", data)
    position, items = 12 + 8 * dimensions, []
    while position < len(data):
        size = _integer(data[position : position + 4])
        value = None if size < 0 else data[position + 4 : position + 4 + size]
        items.append(format_value(value, element, is_binary=True))
        position += 4 + max(size, 0)
    return f"[{', '.join(items)}]"


_DECODERS: dict[int, Callable[[bytes], object]] = {
    _BOOLEAN: lambda data: "true" if data == b"\1" else "false",
    **dict.fromkeys((20, 21, 23, 26), _integer),
    700: lambda data: struct.unpack("!f", data)[0],
    701: lambda data: struct.unpack("!d", data)[0],
    1082: lambda data: f"'{date(2000, 1, 1) + timedelta(_integer(data))}'",
    **dict.fromkeys((1114, 1184), lambda data: f"'{_ORIGIN + timedelta(microseconds=_integer(data))}'"),
    1186: lambda data: f"'{_interval(data)}'",
    1700: _numeric,
    2950: lambda data: f"'{UUID(bytes=data)}'",
    3802: lambda data: format_bytes(data[1:], quote=True, length=MAX_COMPARED_CHARACTERS),
    **dict.fromkeys(_ARRAYS, _array),
}
"""By the type's OID."""


def format_value(data: bytes | None, type_oid: int, *, is_binary: bool) -> str:
    """Return a value as it would be written in SQL."""
    if data is None:
        return "NULL"
    if is_binary and type_oid in _DECODERS:
        try:
            return str(_DECODERS[type_oid](data))
        except ArithmeticError, ValueError, struct.error:  # such as an infinite timestamp
            pass
    if type_oid == _BOOLEAN and data in (b"t", b"f"):
        return "true" if data == b"t" else "false"
    return format_bytes(data, quote=type_oid not in _NUMBERS, length=MAX_COMPARED_CHARACTERS)
