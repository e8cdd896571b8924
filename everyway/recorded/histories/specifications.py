"""The objects of ``everyway history``: their operations, and their sequential specifications."""

from collections.abc import Hashable, Iterable, Sequence
from typing import Any

from attrs import evolve, frozen

from everyway.invariants.consistency import Call, KeyValue, Lock, Operation, Queue, Register, SequentialObject

_REGISTER = {"read": "read", "get": "read", "write": "write", "put": "write", "set": "write"}
_CAS = {"cas": "cas", "compare-and-set": "cas"}
_LOCK = {"acquire": "acquire", "lock": "acquire", "release": "release", "unlock": "release", "try": "try"}
OBJECTS = {
    "cas-register": _REGISTER | _CAS,
    "register": _REGISTER,
    "key-value": {"get": "get", "read": "get", "put": "put", "write": "put", "set": "put"}
    | {"append": "append", "delete": "delete"}
    | _CAS,
    "queue": {"enqueue": "enqueue", "dequeue": "dequeue"},
    "lock": _LOCK,
    "mutex": _LOCK,
}
"""For each object, the operation that each ``:f`` stands for."""
READS = ("read", "get")
RETURN_A_VALUE = (*READS, "dequeue")
TAKE_A_VALUE = ("write", "put", "append", "cas", "enqueue")


def process_of(call: Call) -> str:
    """Return the process that made a call, without the suffix that ``abandoned`` adds."""
    return call.client.partition("\0")[0]


def abandoned(call: Call, line: int) -> Call:
    """Return an incomplete call under a client name of its own, so that its process can make further calls."""
    return evolve(call, client=f"{call.client}\0{line}")


def specification(name: str, operations: Sequence[Operation], initial: Hashable) -> SequentialObject:
    """Return the sequential specification of one of ``OBJECTS``, for the operations of a history."""
    if name == "key-value":
        return Store(tuple(empty for empty in ("", ()) if any(one.result == empty for one in operations)))
    single: SequentialObject
    if name in ("lock", "mutex"):
        single = ProcessLock(knows_clients=name == "lock")
    else:
        single = Queue() if name == "queue" else Register(initial)
    return PerKey(single) if len({one.call.key for one in operations}) > 1 else single


@frozen
class Store:
    """A ``KeyValue`` store that also has ``cas``, and may return an empty value for an absent key."""

    empty_values: tuple[Hashable, ...]
    knows_clients: bool = False
    _plain: KeyValue = KeyValue()

    def begin(self) -> Hashable:
        """Return the empty store."""
        return self._plain.begin()

    def is_reading(self, call: Call, result: Any) -> bool:
        """Return whether an operation with this result changes nothing."""
        return call.name == "get" or result is False

    def apply(self, state: Any, call: Call) -> Iterable[tuple[Any, Hashable]]:
        """Return the possible results, each with the next state."""
        value = dict(state).get(call.key)
        if call.name == "get" and value is None:
            return [(empty, state) for empty in (None, *self.empty_values)]
        if call.name == "cas":
            old, new = call.argument
            return [
                (True, frozenset({**dict(state), call.key: new}.items())) if value == old else (False, state)
            ]
        return self._plain.apply(state, call)

    def foreseen(self, state: Any, reading: Operation, others: Sequence[Operation]) -> Any:
        """Apply the lookahead of ``KeyValue``, unless a ``cas`` may observe or change the value."""
        if any(one.call.name == "cas" for one in others):
            return state
        return self._plain.foreseen(state, reading, others)


@frozen
class ProcessLock:
    """A lock that only the holding process may release or, without ``knows_clients``, any process."""

    knows_clients: bool

    def begin(self) -> Hashable:
        """Return None: the lock is free."""
        return None

    def apply(self, state: Any, call: Call) -> Iterable[tuple[Any, Hashable]]:
        """Return the result and the next holder."""
        return Lock().apply(state, evolve(call, client=process_of(call) if self.knows_clients else ""))


class PerKey:
    """One independent copy of an object for each key."""

    def __init__(self, single: SequentialObject) -> None:
        self._single = single
        self.knows_clients = getattr(single, "knows_clients", True)
        self.is_reading = getattr(single, "is_reading", lambda call, result: False)

    def begin(self) -> Hashable:
        """Return the state in which no key has been changed."""
        return frozenset()

    def apply(self, state: Any, call: Call) -> Iterable[tuple[Any, Hashable]]:
        """Return the possible results, each with the next state."""
        states = dict(state)
        before = states.get(call.key, self._single.begin())
        return [
            (result, state if after == before else frozenset({**states, call.key: after}.items()))
            for result, after in self._single.apply(before, call)
        ]
