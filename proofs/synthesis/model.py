"""Converts a strategy to a protocol whose replicas follow its tables, or to a Python file with that protocol.

A synthesised strategy can then be checked like any other protocol, with liveness, faults and pictures.
"""

from collections.abc import Iterable, Iterator
from typing import Any, ClassVar

from attrs import evolve, field, frozen

from everyway.invariants import Property, always, eventually_always, leads_to, possible
from everyway.invariants.consistency import (
    Call,
    Invoked,
    Linearizability,
    Register,
    Returned,
    is_linearizable,
)
from everyway.invariants.consistency.history import Happening
from everyway.language import (
    Event,
    Fairness,
    Message,
    Node,
    NodeId,
    Observer,
    Protocol,
    Step,
    Steps,
    World,
    choice,
    durable,
    on,
)

from .strategy import (
    NOTHING,
    READ,
    RECEIVE,
    TICK,
    WRITE,
    Cell,
    Family,
    Strategy,
    TableEntry,
    Trigger,
    name_of,
)

Rows = tuple[tuple[int, str, int, tuple[tuple[NodeId, int], ...], int | None], ...]
"""A replica's table.

Each row has the state, the trigger ("write", "read", "tick", "1 from N2"), the next state, the messages to send, and
the reply or None. A missing row means that the replica does nothing.
"""


@frozen
class Signal(Message):
    """A message whose only content is its type number."""

    number: int

    def __str__(self) -> str:
        return f"message {self.number}"


@frozen(cache_hash=True)
class Table:
    """A replica's transition table."""

    rows: Rows

    def row(self, state: int, trigger: str) -> tuple[int, tuple[tuple[NodeId, int], ...], int | None]:
        """Return the next state, the messages to send, and the reply."""
        for at, when, after, sends, reply in self.rows:
            if at == state and when == trigger:
                return after, sends, reply
        return state, (), None


@frozen
class TableReplica(Node):
    """A replica that follows its table. Its client waits for the first reply to each request."""

    table: Table = field(repr=False)
    requests: tuple[str, ...]
    state: int = durable(0)
    waiting: str = durable("")
    wrote: bool = durable(False)
    answer: int | None = durable(None)
    """The last reply to the client, shown in diagrams. The next request clears it."""

    role: ClassVar[str] = "replica"

    @choice
    def write(self) -> Steps:
        """The client writes 1, once."""
        if WRITE in self.requests and not self.waiting and not self.wrote:
            return evolve(self, waiting=WRITE, wrote=True, answer=None).reacting(WRITE).named("write 1")
        return None

    @choice
    def read(self) -> Steps:
        """The client reads."""
        if READ in self.requests and not self.waiting:
            return evolve(self, waiting=READ, answer=None).reacting(READ)
        return None

    @choice
    def tick(self) -> Steps:
        """Take a spontaneous step, if the table has one."""
        step = self.reacting(TICK)
        return None if step.state == self and not step.sends else step

    @on(Signal)
    def receive(self, message: Signal, sender: NodeId) -> Steps:
        """React to a message."""
        return self.reacting(f"{message.number} from {sender}")

    def reacting(self, trigger: str) -> Step:
        """Return the step that the table specifies for a trigger."""
        after, sends, reply = self.table.row(self.state, trigger)
        reacted = evolve(self, state=after)
        if reply is not None and self.waiting:
            reacted = evolve(reacted, waiting="", answer=reply)
        step = reacted.stay()
        if reacted.waiting != self.waiting:
            text = "acknowledge the write" if self.waiting == WRITE else f"read {reply}"
            step = step.named(text)
        for to, number in sends:
            step = step.send(to, Signal(number))
        return step

    def __str__(self) -> str:
        text = f" {self.waiting.upper()}?" if self.waiting else ""
        return f"S{self.state}{text}"


def calls(event: Event) -> Iterator[Happening]:
    """Yield the invocations and responses of operations in a step."""
    before, after, client = event.before, event.after, event.node
    if client is None or not isinstance(before, TableReplica) or not isinstance(after, TableReplica):
        return
    request = before.waiting
    if event.action.handler in (WRITE, READ):
        request = event.action.handler
        yield Invoked(Call(client, request, 1 if request == WRITE else None))
    if request and not after.waiting:
        yield Returned(client, None if request == WRITE else after.answer)


linearizable = is_linearizable("history")


def _nobody_waits_at(name: NodeId) -> Property:
    def waits(world: World) -> bool:
        """A client waits for an answer."""
        return bool(getattr(world[name], "waiting", ""))

    def is_answered(world: World) -> bool:
        """The client is eventually answered."""
        return not getattr(world[name], "waiting", "")

    return leads_to(waits, name=f"available at {name}")(is_answered)


@always
def one_message_on_a_link(world: World) -> bool:
    """No link ever holds two messages."""
    in_flight = [(envelope.sender, envelope.to) for envelope in world.in_flight(Signal)]
    return max(map(in_flight.count, in_flight), default=0) <= 1


@always
def valid(world: World) -> bool:
    """A read returns 1 only after the write has been requested."""
    has_seen = any(replica.answer == 1 and READ in replica.requests for replica in world.nodes(TableReplica))
    return not has_seen or any(replica.wrote for replica in world.nodes(TableReplica))


def every_reader_has_read_the_write(world: World) -> bool:
    """Once the write was acknowledged, every reader's last answer is 1."""
    replicas = world.nodes(TableReplica)
    is_acknowledged = any(replica.wrote and replica.waiting != WRITE for replica in replicas)
    return not is_acknowledged or all(
        replica.answer != 0
        for replica in replicas
        if READ in replica.requests and WRITE not in replica.requests
    )


convergent: Property = eventually_always(every_reader_has_read_the_write, name="convergent")
"""Requires the fairness ``KEEPS_READING``, under which clients read repeatedly."""
KEEPS_READING = Fairness(exempt={"write"})


@possible
def a_read_sees_the_write(world: World) -> bool:
    """A read can return what was written."""
    return any(
        replica.answer == 1 and READ in replica.requests and not replica.waiting
        for replica in world.nodes(TableReplica)
    )


@frozen
class SynthesisedRegister(Protocol):
    """A register whose replicas follow tables. N1's client writes 1 once, and the other clients read."""

    fairness: ClassVar[Fairness] = Fairness(exempt={"write", "read"})
    tables: ClassVar[dict[NodeId, Rows]] = {}
    """The table of each replica."""
    reads_everywhere: ClassVar[bool] = False

    def nodes(self) -> dict[NodeId, Node]:
        """Return the replicas."""
        family = Family(len(self.tables), reads_everywhere=self.reads_everywhere)
        return {
            name: TableReplica(Table(rows), family.requests(number))
            for number, (name, rows) in enumerate(self.tables.items())
        }

    def observers(self) -> dict[str, Observer]:
        """Return the history of the clients' operations."""
        return {"history": Linearizability(Register(0), calls)}

    def promises(self) -> Iterable[Property]:
        """Return consistency, availability at each replica, validity, and two sanity checks."""
        return [
            linearizable,
            *(_nobody_waits_at(name) for name in self.tables),
            valid,
            one_message_on_a_link,
            a_read_sees_the_write,
        ]


def rows_of(strategy: Strategy, replica: int) -> Rows:
    """Return a replica's table, without the rows that do nothing."""
    family = strategy.family
    rows = []
    for cell in family.cells():
        move = strategy.moves[cell]
        if cell.replica != replica or not does_something(cell, move):
            continue
        sends = tuple(
            (name_of(other), message)
            for other, message in zip(family.others(replica), move.sends, strict=True)
            if message
        )
        reply = None if move.reply == NOTHING else move.reply
        rows.append((cell.state, _key(cell.trigger), move.next, sends, reply))
    return tuple(rows)


def does_something(cell: Cell, move: TableEntry) -> bool:
    """Return whether a table entry changes the state, sends a message or replies."""
    return move.next != cell.state or any(move.sends) or move.reply != NOTHING


def _key(trigger: Trigger) -> str:
    if trigger.kind == RECEIVE:
        return f"{trigger.message} from {name_of(trigger.sender)}"
    return trigger.kind


def protocol_of(strategy: Strategy, words: str) -> SynthesisedRegister:
    """Return a protocol that implements the strategy, with ``words`` as its docstring."""
    family = strategy.family
    tables = {name_of(replica): rows_of(strategy, replica) for replica in range(family.replicas)}
    body: dict[str, Any] = {
        "__doc__": words,
        "__module__": __name__,
        "name": "synthesised-register",
        "tables": tables,
        "reads_everywhere": family.reads_everywhere,
    }
    made: SynthesisedRegister = type("Synthesised", (SynthesisedRegister,), body)()
    return made


def as_python(strategy: Strategy, name: str, words: str) -> str:
    """Return the source of a Python file with the strategy's protocol, for ``everyway check``.

    Args:
        strategy: what the replicas do.
        name: the name of the class.
        words: its docstring.
    """
    lines = [
        f'"""{words}',
        "",
        "Found by everyway prove cap. Each row has the state, the trigger, the next state, the messages to send,",
        "and the reply. A missing row means that the replica does nothing.",
        '"""',
        "",
        "from everyway.proofs.synthesis import SynthesisedRegister",
        "",
        "",
        f"class {name}(SynthesisedRegister):",
        f'    """{words}"""',
        "",
        f'    name = "{name.lower()}-register"',
        f"    reads_everywhere = {strategy.family.reads_everywhere}",
        "    tables = {",
    ]
    for replica in range(strategy.family.replicas):
        lines.append(f'        "{name_of(replica)}": (')
        lines += [f"            {_literal(row)}," for row in rows_of(strategy, replica)]
        lines.append("        ),")
    return "\n".join([*lines, "    }", ""])


def _literal(row: tuple[Any, ...]) -> str:
    return repr(row).replace("'", '"')
