"""The messages in flight.

The translation has at least the messages of the real network, and any of them may arrive next. That covers every order,
and every loss, partition or cut, since these only keep a message from arriving.

A message that the network may duplicate stays in flight forever. Any other is counted as none, one or many: a delivery
removes it only if there is exactly one.
"""

from typing import Any, NamedTuple

from attrs import evolve

from everyway.language import Envelope, Network
from everyway.language.handler import Handler, message_handlers
from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import NETWORK, Cell, Updates
from everyway.proofs.protocols.trusted.faults import Coverage
from everyway.proofs.protocols.trusted.interpreter import prelude
from everyway.proofs.protocols.trusted.interpreter.bags import Split, produces
from everyway.proofs.protocols.trusted.interpreter.hashing import check_hashable
from everyway.proofs.protocols.trusted.interpreter.interpreter import Interpreter
from everyway.proofs.protocols.trusted.terms import FALSE, TRUE, Term
from everyway.proofs.protocols.trusted.values import (
    NOTHING,
    Bag,
    Generator,
    Record,
    Shape,
    Unknown,
    Value,
    expect,
    unordered,
)

from .nodes import Nodes
from .state import State


class Sent(NamedTuple):
    """A message with its ends. The keys of the network's cells are such triples, as plain tuples."""

    sender: Value
    to: Value
    content: Record

    def envelope(self) -> Record:
        """Return the ``Envelope``."""
        fields = {"sender": self.sender, "to": self.to, "message": self.content, "call": None, "number": None}
        return Record(Envelope, fields)


class Messages:
    """Reads and changes the network."""

    def __init__(self, interpreter: Interpreter, nodes: Nodes, state: State, coverage: Coverage) -> None:
        self._interpreter, self._nodes, self._state, self._coverage = interpreter, nodes, state, coverage
        self._paths, self._comparisons, self._bags = (
            interpreter.paths,
            interpreter.comparisons,
            interpreter.bags,
        )
        self._doubtful: list[Shape] = []  # the shapes of the messages that are sent under a ``maybe``
        self.hints_read_history = False
        """Whether a hint reads messages that stay in flight."""

    def cells(self) -> tuple[Cell, Cell]:
        """Return the cells of the messages in flight, and of those of which there may be several copies."""
        cells = self._state.cells
        if (NETWORK, "once") not in cells:
            cells[NETWORK, "once"] = Cell(NETWORK, "once", frozenset, shapes=[NOTHING])
            cells[NETWORK, "twice"] = evolve(
                cells[NETWORK, "once"], name="twice"
            )  # with the same list of keys
        return cells[NETWORK, "once"], cells[NETWORK, "twice"]

    def stays(self, key: Shape) -> bool:
        """Return whether the messages of a shape may be delivered more often than they were sent."""
        sender, to, _ = key.filled(iter(self.cells()[0].symbol("member", key).parameters))
        ends = [self._nodes.classes[self._nodes.locate(name)[0]] for name in (sender, to)]
        return self._coverage.may_repeat(all(cls.can_fail is not False for cls in ends))

    def _all(self) -> list[Generator]:
        """Return a generator of triples for each shape."""
        return [source.of(source.value[0]) for source in self._state.entries(self.cells()[0], ())]

    # Receiving and sending.

    def pick(self) -> Sent:
        """Return each message in flight, on one path each."""
        return Sent(*self._paths.pick(self._all()))

    def receive(self, node: Record, handler: Handler | None) -> Sent:
        """Return each message to a node that a handler takes or, without a handler, that none takes."""
        fitting = []
        for source in self._all():
            sent = Sent(*source.value)
            handlers = message_handlers(node.cls, sent.content.cls)
            if handler in handlers or (handler is None and not handlers):
                fitting.append(source.where(self._comparisons.equal(sent.to, node.fields["id"])))
        return Sent(*self._paths.pick(fitting))

    def transmit(self, sender: Value, taken: Sent | None, sends: Value) -> Updates:
        """Return the updates that take one message from the network and add others."""
        receivers = expect(Bag, self._interpreter.call(prelude.receivers, sends))
        added = self._bags.by_shape(receivers, lambda pair: self._split(sender, *pair))
        once, _ = self.cells()
        removed = dict([self._bags.split(tuple(taken))]) if taken else {}
        updates: Updates = {}
        for key in dict.fromkeys([*added, *removed]):
            if self._state.is_known(once.keys, key):
                updates |= self._updates(key, added.get(key, []), removed.get(key))
        return updates

    def _split(self, sender: Value, to: Value, send: Any) -> Split:
        """Return the shape and the holes of a message. A field that cannot be represented is forgotten."""
        is_plain = isinstance(send, Record) and send.fields["call"] is None
        content = send.fields["message"] if is_plain else send
        if not is_plain or not isinstance(content, Record):
            self._paths.refuse(
                f"a message that is {self._paths.why('a call, or no instance of a class', content)}"
            )
        check_hashable(self._paths, content)
        fields = dict(content.fields)
        for name, value in content.fields.items():
            field = (repr(content.cls), name)
            if field in self._state.forgotten:
                fields[name] = Unknown(self._state.forgotten[field])
            elif why := self._bags.split(value)[0].doubt:
                self._state.forget(field, why)
        receiver = self._state.record(*self._nodes.locate(to)).fields["id"]
        return self._bags.split((sender, receiver, Record(content.cls, fields)))

    def _updates(self, key: Shape, added: list[Generator], removed: tuple[Term, ...] | None) -> Updates:
        """Return the updates of the messages of one shape, given the holes of those that are added and removed."""
        once, twice = (cell.symbol("member", key) for cell in self.cells())
        holes = once.parameters
        if NETWORK in self._state.watched and any(source.guard.doubt for source in added):
            self._state.is_known(self._doubtful, key)
        is_added, is_left = self._state.upper(produces(added, holes)), once(*holes)
        if self.stays(key):
            return {once.name: is_left | is_added}
        if removed is not None:
            is_left &= ~terms.conj(*map(terms.equal, holes, removed, strict=False), ~twice(*holes))
        copies = unordered(source.where(terms.all_equal(holes, source.value)) for source in added)
        is_added_twice = terms.upper(self._comparisons.has_repeats(copies, lambda _: None))
        return {
            twice.name: twice(*holes) | (is_left & is_added) | is_added_twice,
            once.name: is_left | is_added,
        }

    # What promises see.

    def in_flight(self, message: Any = object, *, is_hint: bool) -> Bag:
        """Return ``world.in_flight(message)``.

        The real network may have fewer copies of a message, even none, or more. So a member has a ``maybe`` unless its
        number is known. But a hint is only a lemma about the translation, and may read it as it is: each message that
        stays in flight is then there once, from the time that it is sent.
        """
        self._state.is_known(self._state.watched, NETWORK)
        once, twice = self.cells()
        doubt, sources = self._paths.maybe("the number of copies of a message"), self._all()
        envelopes = []
        for key, source in zip(once.keys, sources, strict=True):
            sent = Sent(*source.value)
            if not issubclass(sent.content.cls, message):
                continue
            if self.stays(key) and is_hint:
                is_single, self.hints_read_history = TRUE, True
            elif not self._is_tracked_exactly(key, source, sources):
                is_single = FALSE
            else:
                is_single = TRUE if self.stays(key) else ~twice.has(key, None, *source.variables)
            envelopes.append(source.where(is_single | doubt).of(sent.envelope()))
        return Bag(tuple, tuple(envelopes))

    def _is_tracked_exactly(self, key: Shape, source: Generator, sources: list[Generator]) -> bool:
        """Return whether the real network has just the messages of a shape that the translation has."""
        if self.stays(key):
            # A set network keeps one copy of each message, but a crash within a step may keep it from being sent.
            is_kept = self._coverage.networks == {Network.SET} and not self._coverage.has("crashes")
            if not is_kept or key.doubt:
                return False
        # Counted messages are exact because losing one is a step, wherever a promise reads them.
        twins = [
            self._comparisons.equal(source.value, other.value) for other in sources if other is not source
        ]
        return terms.disj(*twins) is FALSE and key not in self._doubtful
