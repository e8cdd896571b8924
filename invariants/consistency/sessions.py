"""Session guarantees of a recorded history (Terry et al., "Session guarantees for weakly consistent replicated data",
PDIS 1994, section 3).

Each client is a session. The history consists of reads (``read``, ``get``) and writes (``write``, ``put``) of keys.
Each value is written at most once per key, so a read identifies the write it saw. ``order`` gives the order of the
writes per key; it may be omitted if writes of the same key do not overlap.

A read of a value that is neither written nor ``initial`` violates every guarantee. By default, the initial value of a
key is the first unwritten one that is read.
"""

import itertools
from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import Any

from everyway.support.errors import UsageError
from everyway.support.naming import shown

from .checker import Judgement
from .history import History, Operation

Order = Mapping[Hashable, Sequence[Any]]
"""The values written to each key, oldest first."""
READS, WRITES = ("read", "get"), ("write", "put")


class _Versions:
    """The version of its key that each operation wrote or read; 0 is the initial value."""

    def __init__(self, history: History, order: Order | None, initial: Any) -> None:
        self.history, self._initial, self._order = history, initial, order or {}
        self._age: dict[tuple[Hashable, Any], int] = {}
        writes: dict[Hashable, list[Operation]] = {}
        for one in history:
            if one.call.name in WRITES:
                writes.setdefault(one.call.key, []).append(one)
            elif one.call.name not in READS:
                raise UsageError(f"session guarantees apply only to reads and writes, not {one}.")
        for key, own in writes.items():
            values = self._ordered(key, own) if order is None else list(order.get(key, ()))
            for age, value in enumerate(values, 1):
                self._age[key, value] = age
            for one in own:
                if (key, one.call.argument) not in self._age:
                    raise UsageError(
                        f"the order of the writes of {shown(key)} lacks {shown(one.call.argument)}."
                    )

    @staticmethod
    def _ordered(key: Hashable, writes: Sequence[Operation]) -> list[Any]:
        values = [one.call.argument for one in writes]
        if len(set(values)) < len(values):
            raise UsageError(
                f"a value of {shown(key)} is written twice, so reads do not identify the write they saw."
            )
        for one, later in itertools.pairwise(writes):
            touch = one.returned == later.invoked and one.call.client != later.call.client
            if one.returned is None or one.returned > later.invoked or touch:
                raise UsageError(
                    f"{one} and {later} overlap: give the order of the writes with order={{key: [values]}}. "
                    "If their order differs between the runs of a model, give each key one writer, or check "
                    "sequential consistency."
                )
        return values

    def version(self, one: Operation) -> int:
        value = one.call.argument if one.call.name in WRITES else one.result
        return self._age.get((one.call.key, value), 0)

    def invented_reads(self) -> Iterator[tuple[Operation, Any]]:
        """Yield each read of a value that is neither written nor initial, with its key's initial value."""
        initial: dict[Hashable, Any] = {}
        for read in self.history:
            key = read.call.key
            if read.call.name not in READS or not read.is_complete:
                continue
            if self.version(read) or read.result in self._order.get(key, ()):
                continue
            initial.setdefault(key, read.result if self._initial is ... else self._initial)
            if read.result != initial[key]:
                yield read, initial[key]

    def pairs(self, earlier: Sequence[str], later: Sequence[str]) -> Iterator[tuple[Operation, Operation]]:
        """Yield pairs of operations of these kinds in program order."""
        for own in self.history.by_client().values():
            done = [one for one in own if one.is_complete or one.call.name in WRITES]
            for k, second in enumerate(done):
                if second.call.name in later:
                    for first in done[:k]:
                        if first.call.name in earlier:
                            yield first, second


def _check_order(versions: _Versions, earlier: Sequence[str], later: Sequence[str]) -> Judgement:
    for read, initial in versions.invented_reads():
        reason = f"{read} returns a value that nobody wrote, and the initial value is {shown(initial)}"
        return Judgement(False, (), (read,), reason)
    for first, second in versions.pairs(earlier, later):
        if first.call.key == second.call.key and versions.version(second) < versions.version(first):
            return Judgement(False, (), (first, second), f"{second} comes after {first}, but is older")
    return Judgement(True)


def read_your_writes(history: History, order: Order | None = None, *, initial: Any = ...) -> Judgement:
    """Decide whether no client reads a value older than one it wrote before."""
    return _check_order(_Versions(history, order, initial), WRITES, READS)


def monotonic_reads(history: History, order: Order | None = None, *, initial: Any = ...) -> Judgement:
    """Decide whether no client reads a value older than one it read before."""
    return _check_order(_Versions(history, order, initial), READS, READS)


def monotonic_writes(history: History, order: Order | None = None, *, initial: Any = ...) -> Judgement:
    """Decide whether each client's writes took effect in program order.

    Across keys: a client that has read the later write must not afterwards read a value older than the earlier one.
    """
    versions = _Versions(history, order, initial)
    judgement = _check_order(versions, WRITES, WRITES)
    return judgement if not judgement else _seen_in_order(versions, WRITES)


def writes_follow_reads(history: History, order: Order | None = None, *, initial: Any = ...) -> Judgement:
    """Decide whether each write took effect after the writes that its client had read before.

    Across keys: a client that has read the write must not afterwards read a value older than those its writer had read.
    """
    versions = _Versions(history, order, initial)
    judgement = _check_order(versions, READS, WRITES)
    return judgement if not judgement else _seen_in_order(versions, READS)


def _seen_in_order(versions: _Versions, earlier: Sequence[str]) -> Judgement:
    for cause, write in versions.pairs(earlier, WRITES):
        if cause.call.key == write.call.key:
            continue
        for seen, later in versions.pairs(READS, READS):
            saw_it = seen.call.key == write.call.key and versions.version(seen) == versions.version(write)
            if (
                saw_it
                and later.call.key == cause.call.key
                and versions.version(later) < versions.version(cause)
            ):
                reason = f"{later} comes after {seen}, but is older than {cause}, which came before {write}"
                return Judgement(False, (), (seen, later), reason)
    return Judgement(True)
