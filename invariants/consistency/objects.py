"""Sequential objects: the specifications that replicated objects are compared with."""

from collections.abc import Hashable, Iterable, Sequence
from typing import Any, ClassVar, Protocol

from attrs import frozen

from everyway.support.errors import UsageError
from everyway.support.naming import enumerated

from .history import Call, Operation
from .values import freeze, normalize


class SequentialObject(Protocol):
    """A sequential specification with hashable states.

    Optional members make long histories faster to check:

    - ``part(call)``: the independent part of the object that a call accesses, such as a key;
    - ``is_reading(call, result)``: whether an operation with this result never changes the state;
    - ``knows_clients = False``: results do not depend on the client;
    - ``foreseen(state, reading, others)``: a state equivalent to this one until ``reading`` returns, if only ``others``
      may take effect before; ``HOPELESS`` if the read can no longer get its result.
    """

    def begin(self) -> Hashable:
        """Return the initial state."""
        ...

    def apply(self, state: Any, call: Call) -> Iterable[tuple[Any, Hashable]]:
        """Return the possible results of a call, each with the next state; none if the call blocks."""
        ...


class _Mark:
    """A unique sentinel with a readable repr."""

    def __init__(self, words: str) -> None:
        self._words = words

    def __repr__(self) -> str:
        return self._words


HOPELESS = _Mark("hopeless")
"""Returned by ``foreseen`` if a recorded result has become impossible."""
OVERWRITTEN = _Mark("overwritten")
"""Replaces a value that is overwritten before anyone reads it."""


def _unknown(kind: object, call: Call, *known: str) -> UsageError:
    return UsageError(
        f"{type(kind).__name__} has no operation '{call.name}'; it has {enumerated(list(known))}."
    )


@frozen
class Register:
    """A register with ``read``, ``write(v)`` and ``cas((old, new))`` (compare and set)."""

    value: Hashable = None
    """The initial value."""

    knows_clients: ClassVar[bool] = False

    def begin(self) -> Hashable:
        """Return the initial value."""
        value: Hashable = freeze(self.value)
        return value

    def is_reading(self, call: Call, result: Any) -> bool:
        """Return whether an operation with this result has changed nothing."""
        if call.name == "cas":
            old, new = call.argument
            return result is False or old == new
        return call.name == "read"

    def apply(self, state: Any, call: Call) -> Iterable[tuple[Any, Hashable]]:
        """Return the result and the next value."""
        match call.name:
            case "read":
                return [(state, state)]
            case "write":
                return [(None, call.argument)]
            case "cas":
                old, new = call.argument
                return [(True, new)] if state == old else [(False, state)]
        raise _unknown(self, call, "read", "write", "cas")


@frozen
class KeyValue:
    """A key-value store with ``get``, ``put(v)``, ``append(v)`` (string or tuple) and ``delete``; absent keys are None.

    Keys are independent: a history is linearizable exactly if that of each key is (Herlihy & Wing 1990, section 3.2).
    """

    knows_clients: ClassVar[bool] = False

    def begin(self) -> Hashable:
        """Return the empty store."""
        return frozenset()

    def is_reading(self, call: Call, result: Any) -> bool:
        """Return whether an operation with this result has changed nothing."""
        return call.name == "get"

    def apply(self, state: Any, call: Call) -> Iterable[tuple[Any, Hashable]]:
        """Return the result and the next state."""
        now = dict(state)
        old = now.get(call.key)
        match call.name:
            case "get":
                return [(old, state)]
            case "put":
                now[call.key] = call.argument
            case "append":
                if old is not OVERWRITTEN:
                    now[call.key] = call.argument if old is None else old + call.argument
            case "delete":
                now.pop(call.key, None)
            case _:
                raise _unknown(self, call, "get", "put", "append", "delete")
        return [(None, frozenset(now.items()))]

    def foreseen(self, state: Any, reading: Operation, others: Sequence[Operation]) -> Any:
        """Return an equivalent state: a value that must be overwritten before the next read does not matter."""
        if reading.call.name != "get":
            return state
        value = dict(state).get(reading.call.key)
        grows = any(one.call.name == "append" for one in others)
        if _leads_to(value, reading.result, grows):
            return state
        puts = [one.call.argument for one in others if one.call.name == "put"]
        is_deleted = any(one.call.name == "delete" for one in others)
        if not is_deleted and not any(_leads_to(one, reading.result, grows) for one in puts):
            return HOPELESS
        reads = [one for one in others if one.call.name == "get" and one.is_complete]
        if any(_leads_to(value, one.result, grows) for one in reads):
            return state
        return frozenset({**dict(state), reading.call.key: OVERWRITTEN}.items())

    def part(self, call: Call) -> Hashable:
        """Return the key."""
        key: Hashable = freeze(call.key)
        return key


def _leads_to(value: Any, result: Any, grows: bool) -> bool:
    """Return whether a value equals a result or may become it by appending; for unknown types assume that it may."""
    if value is OVERWRITTEN:
        return False
    if value is None:
        return True
    if not grows:
        return bool(value == result)
    if isinstance(value, (str, tuple)) and isinstance(result, (str, tuple)):
        return result[: len(value)] == value
    return True


@frozen
class Queue:
    """A FIFO queue with ``enqueue(v)`` and ``dequeue``, which returns None if the queue is empty."""

    knows_clients: ClassVar[bool] = False

    def begin(self) -> Hashable:
        """Return the empty queue."""
        return ()

    def apply(self, state: Any, call: Call) -> Iterable[tuple[Any, Hashable]]:
        """Return the result and the next queue."""
        match call.name:
            case "enqueue":
                return [(None, (*state, call.argument))]
            case "dequeue":
                return [(state[0], state[1:])] if state else [(None, state)]
        raise _unknown(self, call, "enqueue", "dequeue")


@frozen
class Lock:
    """A lock with ``acquire`` (blocks until it is free), ``try`` (returns whether it succeeded) and ``release``."""

    def begin(self) -> Hashable:
        """Return None: the lock is free."""
        return None

    def is_reading(self, call: Call, result: Any) -> bool:
        """Return whether an operation with this result has changed nothing."""
        return call.name == "try" and result is False

    def apply(self, state: Any, call: Call) -> Iterable[tuple[Any, Hashable]]:
        """Return the result and the next holder."""
        match call.name:
            case "acquire":
                return [(None, call.client)] if state is None else []
            case "try":
                return [(True, call.client)] if state is None else [(False, state)]
            case "release":
                return [(None, None)] if state == call.client else []
        raise _unknown(self, call, "acquire", "try", "release")


def normalize_for(kind: SequentialObject, operation: Operation) -> Operation:
    """Let the built-in objects accept lists and echoed arguments. Other objects get the operation as recorded."""
    return normalize(operation) if type(kind) in (Register, KeyValue, Queue) else operation
