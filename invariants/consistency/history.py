"""Histories: the operations that clients invoked, with their results and times."""

from collections.abc import Hashable, Iterable, Iterator
from typing import Any

from attrs import evolve, field, frozen

from everyway.support.errors import UsageError
from everyway.support.naming import shown


@frozen
class Call:
    """A client's call of an operation on an object or one of its keys, e.g. ``Call("A", "write", 3)``."""

    client: str
    name: str
    argument: Any = None
    key: Hashable = None

    @property
    def operation(self) -> str:
        """The call as text, without the client, e.g. "write(1)"."""
        arguments = [shown(part) for part in (self.key, self.argument) if part is not None]
        return f"{self.name}({', '.join(arguments)})"

    def __str__(self) -> str:
        return f"{self.client}: {self.operation}"


@frozen
class Invoked:
    """Event: a client invokes an operation."""

    call: Call


@frozen
class Returned:
    """Event: a client's operation returns a result."""

    client: str
    result: Any = None


@frozen
class Gone:
    """Event: a client gives up on its operation, which may still take effect later, or never."""

    client: str


Happening = Invoked | Returned | Gone


@frozen
class Operation:
    """One operation with its invocation and return times."""

    call: Call
    result: Any = None
    invoked: float = 0
    returned: float | None = None
    """None if it never returned; then ``result`` is meaningless, and it may or may not have taken effect."""

    @property
    def is_complete(self) -> bool:
        """Whether it returned."""
        return self.returned is not None

    def __str__(self) -> str:
        return f"{self.call} → {shown(self.result)}" if self.is_complete else f"{self.call} → ?"


def _sorted(operations: Iterable[Operation]) -> tuple[Operation, ...]:
    return tuple(sorted(operations, key=lambda one: one.invoked))


@frozen
class History:
    """The operations of one run, ordered by invocation.

    Times are only compared, so any unit will do. Intervals are closed, as clocks have limited resolution: an operation
    that returns at the moment when another client's begins overlaps with it.

    Raises ``UsageError`` if an operation ends before it begins, or two of one client overlap.
    """

    operations: tuple[Operation, ...] = field(converter=_sorted)

    @operations.validator
    def _check(self, _: Any, operations: tuple[Operation, ...]) -> None:
        last: dict[str, Operation] = {}
        for one in operations:
            if one.returned is not None and one.returned < one.invoked:
                raise UsageError(f"{one} returned at {one.returned}, before it was invoked at {one.invoked}.")
            before = last.get(one.call.client)
            if before is not None and (before.returned is None or before.returned > one.invoked):
                raise UsageError(
                    f"two operations of client {one.call.client} overlap: {before} and {one}. "
                    f"A client runs one operation at a time; after an incomplete one, give it a new name."
                )
            last[one.call.client] = one

    @classmethod
    def of(cls, happenings: Iterable[Happening]) -> History:
        """Return the history of a sequence of events.

        Raises ``UsageError`` for a return without an invocation, and for overlapping operations of one client.
        """
        pending: dict[str, Operation] = {}
        ended: list[Operation] = []
        for time, happening in enumerate(happenings):
            match happening:
                case Invoked(call):
                    if call.client in pending:
                        raise UsageError(
                            f"client {call.client} invokes {call} before {pending[call.client].call} has returned."
                        )
                    pending[call.client] = Operation(call, invoked=time)
                case Returned(client, result):
                    if client not in pending:
                        raise UsageError(
                            f"client {client} got the result {shown(result)}, but has no operation pending."
                        )
                    ended.append(evolve(pending.pop(client), result=result, returned=time))
                case Gone(client):
                    if client in pending:
                        lost = pending.pop(client)
                        name = f"{client} (gone at {time})"
                        ended.append(evolve(lost, call=evolve(lost.call, client=name)))
        return cls([*ended, *pending.values()])

    def __iter__(self) -> Iterator[Operation]:
        return iter(self.operations)

    def __len__(self) -> int:
        return len(self.operations)

    def without_nil_reads(self) -> History:
        """Return the history without the reads that returned None, which amounts to letting them match anything."""
        return History(
            [one for one in self if one.call.name not in ("read", "get") or one.result is not None]
        )

    def by_client(self) -> dict[str, list[Operation]]:
        """Return each client's operations in program order."""
        found: dict[str, list[Operation]] = {}
        for one in self.operations:
            found.setdefault(one.call.client, []).append(one)
        return found
