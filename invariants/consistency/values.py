"""Brings recorded calls and results into the form that the built-in objects use."""

from typing import Any

from attrs import evolve

from .history import Operation

_UPDATES = ("write", "put", "append", "enqueue")


class FrozenDict(dict[Any, Any]):
    """A hashable dict, which must not be changed."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))


def freeze(value: Any) -> Any:
    """Return a hashable form of a value: lists become tuples, and sets and dicts are frozen."""
    if isinstance(value, list) or type(value) is tuple:
        return tuple(map(freeze, value))
    if isinstance(value, dict | frozendict):
        return FrozenDict({key: freeze(item) for key, item in value.items()})
    return frozenset(value) if isinstance(value, set) else value


def normalize(operation: Operation) -> Operation:
    """Freeze an operation's values, and treat a result that echoes an update's argument as its acknowledgement."""
    call, result = operation.call, freeze(operation.result)
    argument, key = freeze(call.argument), freeze(call.key)
    if call.name in (*_UPDATES, "cas") and result == argument:
        result = True if call.name == "cas" else None
    if argument is call.argument and key is call.key and result is operation.result:
        return operation
    return evolve(operation, call=evolve(call, argument=argument, key=key), result=result)
