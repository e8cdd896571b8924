"""Strategies for a replicated register as finite transition tables, and the families of them that are searched.

For each replica, state and trigger, a strategy gives the next state, the message to each other replica, and the reply
to the client. The client's pending request is not part of the state. A reply is discarded if no client is waiting, so a
strategy need not remember whether one is.
"""

import itertools
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from attrs import field, frozen

from everyway.language import UsageError
from everyway.support.naming import counted

WRITE, READ, TICK, RECEIVE = "write", "read", "tick", "receive"
NOTHING = -1
"""No answer."""


class Trigger(NamedTuple):
    """An event that a replica handles: a request, a tick or a message."""

    kind: str
    sender: int = -1
    """For a message: the index of the sending replica, from 0."""
    message: int = 0
    """For a message: its type, from 1."""


class Cell(NamedTuple):
    """A position in the tables: a replica, one of its states, and a trigger."""

    replica: int
    state: int
    trigger: Trigger


class TableEntry(NamedTuple):
    """The contents of a cell: the next state, the messages to send, and the reply."""

    next: int
    sends: tuple[int, ...]
    """For each other replica, in order: the number of the message that is sent to it, or 0."""
    reply: int
    """The reply to the client: 0, 1 or ``NOTHING``. The value is ignored for a write."""


class Choice(NamedTuple):
    """One of the choices in a cell: the next state, the answer, or what is sent to one replica."""

    cell: Cell
    what: str
    """"next", "reply" or "send"."""
    to: int = -1


def choice_value(move: TableEntry, part: Choice) -> int:
    """Return the value that a table entry gives to one choice."""
    match part.what:
        case "next":
            return move.next
        case "reply":
            return move.reply
    return move.sends[part.to - (part.to > part.cell.replica)]


@frozen
class Family:
    """All strategies of one size. Replica N1 serves the writing client, and the others serve reading clients.

    Raises ``UsageError`` if a size is too small.
    """

    replicas: int = 2
    states: int = 2
    """The number of states of each replica. State 0 is initial."""
    messages: int = 1
    """The number of message types."""
    reads_everywhere: bool = False
    """Whether N1's client may read too."""
    ticks: bool = True
    """Whether replicas may take spontaneous steps (ticks). Otherwise they act only on requests and messages."""

    def __attrs_post_init__(self) -> None:
        for name, least in (("replicas", 2), ("states", 1), ("messages", 1)):
            if getattr(self, name) < least:
                raise UsageError(f"{name} must be {least} or more, not {getattr(self, name)}.")

    def others(self, replica: int) -> tuple[int, ...]:
        """Return the other replicas."""
        return tuple(other for other in range(self.replicas) if other != replica)

    def requests(self, replica: int) -> tuple[str, ...]:
        """Return the kinds of request that a replica's client may send."""
        if replica:
            return (READ,)
        return (WRITE, READ) if self.reads_everywhere else (WRITE,)

    def triggers(self, replica: int) -> Iterator[Trigger]:
        """Yield all triggers of a replica."""
        yield from (Trigger(request) for request in self.requests(replica))
        yield Trigger(TICK)
        for sender in self.others(replica):
            for message in range(1, self.messages + 1):
                yield Trigger(RECEIVE, sender, message)

    def cells(self) -> Iterator[Cell]:
        """Yield all cells of the tables."""
        for replica in range(self.replicas):
            for state in range(self.states):
                for trigger in self.triggers(replica):
                    yield Cell(replica, state, trigger)

    def parts(self, cell: Cell) -> Iterator[tuple[Choice, tuple[int, ...]]]:
        """Yield the choices in a cell, each with the values that it may have."""
        if cell.trigger.kind == TICK and not self.ticks:
            yield from ((part, (value,)) for part, value in self._idle(cell))
            return
        yield Choice(cell, "next"), tuple(range(self.states))
        for other in self.others(cell.replica):
            yield Choice(cell, "send", other), tuple(range(self.messages + 1))
        can_read = READ in self.requests(cell.replica)
        yield Choice(cell, "reply"), (NOTHING, 0, 1) if can_read else (NOTHING, 0)

    def _idle(self, cell: Cell) -> Iterator[tuple[Choice, int]]:
        yield Choice(cell, "next"), cell.state
        yield from ((Choice(cell, "send", other), 0) for other in self.others(cell.replica))
        yield Choice(cell, "reply"), NOTHING

    @property
    def size(self) -> int:
        """The number of strategies."""
        count = 1
        for cell in self.cells():
            for _, values in self.parts(cell):
                count *= len(values)
        return count

    def renamings(self) -> Iterator[Renaming]:
        """Yield every permutation of non-initial states, message types and reading replicas, the identity first."""
        later = range(1, self.states)
        readers = range(1, self.replicas)
        state_names = [(0, *names) for names in itertools.permutations(later)]
        message_names = [(0, *names) for names in itertools.permutations(range(1, self.messages + 1))]
        for replica_names in itertools.permutations(readers):
            for messages in message_names:
                for states in itertools.product(state_names, repeat=self.replicas):
                    yield Renaming((0, *replica_names), states, messages)

    def __str__(self) -> str:
        return (
            f"{counted(self.replicas, 'replica')} of {counted(self.states, 'state')}, "
            f"{counted(self.messages, 'kind')} of message"
        )


@frozen
class Renaming:
    """A symmetry of strategies: a permutation of replicas, states and message types."""

    replicas: tuple[int, ...]
    states: tuple[tuple[int, ...], ...]
    """For each replica, by its old name, the new names of its states."""
    messages: tuple[int, ...]

    def part(self, part: Choice, value: int) -> tuple[Choice, int]:
        """Return a choice and its value under the new names."""
        (replica, state, (kind, sender, message)), what, to = part
        trigger = Trigger(kind, self.replicas[sender] if sender >= 0 else sender, self.messages[message])
        cell = Cell(self.replicas[replica], self.states[replica][state], trigger)
        if what == "next":
            return Choice(cell, what), self.states[replica][value]
        if what == "send":
            return Choice(cell, what, self.replicas[to]), self.messages[value]
        return Choice(cell, what), value


@frozen
class Strategy:
    """The behaviour of all replicas: an entry for each cell of a family."""

    family: Family
    moves: Mapping[Cell, TableEntry] = field(hash=False)

    def restricted(self, cells: frozenset[Cell]) -> Strategy:
        """Return a copy in which all other cells do nothing. It is equivalent if only these cells are used."""
        moves = {
            cell: move
            if cell in cells
            else TableEntry(cell.state, (0,) * (self.family.replicas - 1), NOTHING)
            for cell, move in self.moves.items()
        }
        return Strategy(self.family, moves)


def name_of(replica: int) -> str:
    """Return a replica's name."""
    return f"N{replica + 1}"


def describe_trigger(family: Family, trigger: Trigger) -> str:
    """Return a trigger as text."""
    if trigger.kind != RECEIVE:
        return trigger.kind
    message = f"message {trigger.message}" if family.messages > 1 else "message"
    return f"{message} from {name_of(trigger.sender)}"


def format_sends(family: Family, cell: Cell, move: TableEntry) -> str:
    """Return the messages that a table entry sends, as text."""
    sent = [
        f"{message} to {name_of(other)}" if family.messages > 1 else name_of(other)
        for other, message in zip(family.others(cell.replica), move.sends, strict=True)
        if message
    ]
    if not sent:
        return "-"
    return ", ".join(sent) if family.messages > 1 else f"message to {', '.join(sent)}"


def describe_reply(family: Family, cell: Cell, move: TableEntry) -> str:
    """Return the reply of a table entry, as text."""
    if move.reply == NOTHING:
        return "-"
    return str(move.reply) if READ in family.requests(cell.replica) else "done"
