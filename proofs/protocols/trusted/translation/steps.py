"""The effect of one step on the symbols: a handler, a crash, a restart, or a step of the network.

Each real step is a sequence of these, after which the nodes are the same and at least the same messages are in flight.
Timeouts fire at any time, which includes the times at which they really do. A step that changes nothing of this may be
left out, unless an observer or a promise about steps watches it.
"""

from collections.abc import Hashable

import attrs

from everyway.language import Action, Event, Kind, Network, Step, Timeouts
from everyway.language.handler import Handler, Occasion, handlers_for
from everyway.language.node import is_exempt, survives
from everyway.language.semantics.behaviour import KINDS
from everyway.proofs.protocols.trusted.cells import GHOST, NETWORK, UP, Updates
from everyway.proofs.protocols.trusted.faults import Coverage
from everyway.proofs.protocols.trusted.interpreter import prelude
from everyway.proofs.protocols.trusted.interpreter.interpreter import Interpreter
from everyway.proofs.protocols.trusted.paths import NO_LINE, Infeasible
from everyway.proofs.protocols.trusted.values import Record, Stored, Unknown, Value, expect

from .handlers import Handlers
from .messages import Messages, Sent
from .nodes import Me, Nodes
from .promises import Claims, Promises
from .state import State

_ON_MESSAGES = (Kind.LOSS, Kind.DROP, Kind.DUPLICATION)
_ON_LINKS = (Kind.PARTITION, Kind.HEAL, Kind.CUT)


def _event(action: Record, before: Record | None, after: Record | None) -> Record:
    return Record(Event, {"action": action, "before": before, "after": after})


def _action(
    kind: Kind, taken: Sent | None, node: Value = None, handler: str = "", *, crashed: bool = False
) -> Record:
    """Return the ``Action`` that observers and promises get. Its other fields are unknown."""
    fields: dict[str, Value] = {}
    for name in attrs.fields_dict(Action):
        fields[name] = Unknown(f"action.{name}", known_type=Hashable)
    fields |= {"kind": kind, "node": node, "handler": handler, "crashed": crashed}
    fields["envelope"] = taken.envelope() if taken else None
    return Record(Action, fields)


class Steps:
    """Executes steps. Each method follows one path, and raises ``Infeasible`` if there is no such step."""

    def __init__(
        self,
        interpreter: Interpreter,
        nodes: Nodes,
        state: State,
        messages: Messages,
        promises: Promises,
        coverage: Coverage,
    ) -> None:
        self._paths, self._interpreter, self._coverage = interpreter.paths, interpreter, coverage
        self._nodes, self._state, self._messages, self._promises = nodes, state, messages, promises
        self._handlers = Handlers(interpreter, nodes)
        self.step_promises: dict[str, Claims] = {}
        """Each by the name of a flag that stays True until a step breaks it."""

    # What the translation must tell apart.

    @property
    def _observers(self) -> list[str]:
        """The owners of the observers that promises read."""
        return [owner for owner in self._state.watched if owner in self._nodes.initial]

    @property
    def _is_watched(self) -> bool:
        return bool(self.step_promises or self._observers)

    @property
    def _is_delivery_seen(self) -> bool:
        """Whether a delivery matters even if the receiver ignores it."""
        return self._is_watched or NETWORK in self._state.watched

    def can_crash(self, owner: str) -> bool:
        """Return whether the theorem covers crashes of an owner's nodes."""
        return self._coverage.has("crashes") and not is_exempt(self._nodes.classes[owner], "crashes")

    def _tracks_up(self, owner: str) -> bool:
        """Return whether it matters that a node is down. Otherwise it may act at once after a crash."""
        classes, coverage = self._nodes.classes, self._coverage
        can_suspect = any(handlers_for(cls, Occasion.SUSPICION) for cls in classes.values())
        is_read = UP in self._state.watched or (can_suspect and not coverage.has("suspicions"))
        restarts_silently = coverage.has("restarts") and not handlers_for(classes[owner], Occasion.RESTART)
        return self.can_crash(owner) and (is_read or not restarts_silently)

    def _can_happen(self, owner: str, kind: Kind, handler: Handler | None) -> bool:
        match kind:
            case Kind.CRASH:
                return self.can_crash(owner)
            case Kind.RESTART:
                needs_handler = bool(handlers_for(self._nodes.classes[owner], Occasion.RESTART))
                is_covered = self.can_crash(owner) and self._coverage.has("restarts")
                return is_covered and (handler is not None or not needs_handler)
            case Kind.TIMEOUT:
                return self._coverage.timeouts is not Timeouts.NEVER
            case Kind.DELIVERY:
                return handler is not None or self._is_delivery_seen
        return True

    # The steps of nodes.

    def node_step(self, owner: str, event: Handler | Kind) -> Updates:
        """Return the effect of a handler, or of a delivery, crash or restart that has none."""
        handler = event if isinstance(event, Handler) else None
        kind = KINDS[event.trigger.occasion] if isinstance(event, Handler) else event
        if not self._can_happen(owner, kind, handler):
            raise Infeasible
        me, node = self._actor(owner, is_up=kind is not Kind.RESTART)
        name = node.fields["id"]
        taken = self._messages.receive(node, handler) if kind is Kind.DELIVERY else None
        step = self._handlers.step(node, handler, self._arguments(kind, name, taken)) if handler else None
        handler_name = handler.name if handler and step else ""
        if step is None:
            step = self._idle_step(node, kind)

        after = Record(node.cls, expect(Record, step.fields["state"]).fields | {"id": name})
        writes_last = self._interpreter.comparisons.truth(step.fields["writes_last"])
        is_cut = self._is_cut_by_a_crash(owner, step, writes_last)
        is_up = True if kind is Kind.RESTART else None  # None: as before
        written = node if writes_last else after
        if is_cut or kind is Kind.CRASH:
            after, is_up = self._crashed(owner, me, written), False

        action = _action(kind, taken, name, handler_name, crashed=is_cut)
        events = [_event(action, node, after)]
        if is_cut:  # as in ``events_of``
            events = [
                _event(_action(kind, taken, name, handler_name), node, written),
                _event(_action(Kind.CRASH, None, name, crashed=True), written, after),
            ]
        updates = self._watch(action, events, after, is_up)
        updates |= self._store(owner, me, after, is_up)
        return updates | self._messages.transmit(name, taken, step.fields["sends"])

    def _actor(self, owner: str, *, is_up: bool) -> tuple[Me, Record]:
        """Return an arbitrary node of an owner that is up, or one that is down."""
        me = tuple(self._paths.variable(node.sort) for node in self._nodes.me(owner))
        self._paths.path.fresh += me
        if self._tracks_up(owner) and self._state.read(Stored(owner, UP, me)) != is_up:
            raise Infeasible
        return me, self._state.record(owner, me)

    def _arguments(self, kind: Kind, name: Value, taken: Sent | None) -> tuple[Value, ...]:
        if kind is Kind.SUSPICION:
            return (self._suspected_by(name),)
        return (taken.content, taken.sender) if taken else ()

    def _suspected_by(self, suspecting: Value) -> Value:
        """Return each other node that may be suspected: any, any that can fail, or only those that are down."""
        name: Value = self._paths.pick(self._nodes.everybody().generators)
        owner, me = self._nodes.locate(name)
        is_trusted = not self._coverage.has("suspicions") and self._state.read(Stored(owner, UP, me))
        is_reliable = self._nodes.classes[owner].can_fail is False and not self._coverage.suspects_in_outages
        if is_trusted or is_reliable:
            raise Infeasible
        if self._paths.holds(self._interpreter.comparisons.equal(name, suspecting)):
            raise Infeasible
        return name

    def _idle_step(self, node: Record, kind: Kind) -> Record:
        """Return the step of an event that no handler reacts to, if that event still has an effect."""
        removes_message = self._is_delivery_seen and self._coverage.networks != {Network.SET}
        if kind not in (Kind.CRASH, Kind.RESTART) and not (kind is Kind.DELIVERY and removes_message):
            raise Infeasible
        return expect(Record, self._interpreter.call(Step, node))

    def _is_cut_by_a_crash(self, owner: str, step: Record, writes_last: bool) -> bool:
        """Return whether the node crashes within a step, on one path each.

        That needs its own path only if it is watched or loses the write. Otherwise it is like a crash after the step,
        with some of the messages lost.
        """
        is_distinct = step.fields["sends"] != () and (self._is_watched or writes_last)
        return self.can_crash(owner) and is_distinct and self._paths.choose(2) == 1

    def _crashed(self, owner: str, me: Me, node: Record) -> Record:
        """Return a node with its volatile fields reset. One that nothing ever writes has its initial value anyway."""
        written = {name for other, name in (*self._state.cells, *self._state.forgotten) if other == owner}
        written |= {name for name, value in node.fields.items() if value != Stored(owner, name, me)}
        written.discard("id")
        lost = {}
        for field in attrs.fields(node.cls):
            if field.name not in written or survives(field):
                continue
            initial = self._nodes.initial_value(owner, field.name, me)
            if survives(field) is False:
                lost[field.name] = initial
            else:
                self._require_unchanged(node, field.name, initial)
        return expect(Record, self._interpreter.objects.evolved(node, **lost))

    def _require_unchanged(self, node: Record, name: str, initial: Value) -> None:
        """Raise the model's error for the crash of a node in which an undeclared field has changed."""
        value = self._interpreter.objects.attribute(node, name)
        if not self._paths.holds(self._interpreter.comparisons.equal(value, initial)):
            self._paths.line = NO_LINE  # a crash runs no code of the model
            self._paths.fail(f"an error for the field {name}, which is neither durable nor volatile")

    def _store(self, owner: str, me: Me, node: Record, is_up: bool | None) -> Updates:
        updates: Updates = {}
        for name, value in node.fields.items():
            if name != "id":
                updates |= self._state.write(owner, name, me, value)
        if is_up is not None and self._tracks_up(owner):
            updates |= self._state.write(owner, UP, me, is_up)
        return updates

    # The steps of the network.

    def network_step(self) -> Updates:
        """Return the effect of a step of the network on those who watch it, or that of losing a message.

        A real loss is both of these, one after the other.
        """
        kinds: list[Kind | None] = [*_ON_MESSAGES, *_ON_LINKS] if self._is_watched else []
        if NETWORK in self._state.watched and self._coverage.is_lossy:
            kinds.append(None)
        kind = kinds[self._paths.choose(len(kinds))]
        taken = None if kind in _ON_LINKS else self._messages.pick()
        if kind is None:
            return self._messages.transmit(None, taken, ())
        action = _action(kind, taken)
        return self._watch(action, [_event(action, None, None)], None, None)

    # Observers and promises about steps.

    def _watch(
        self, action: Record, events: list[Record], after: Record | None, is_up: bool | None
    ) -> Updates:
        """Return the effect of a step on the observers, and on the flags of the step promises."""
        updates: Updates = {}
        for owner in self._observers:
            updates |= self._observe(owner, events)
        for flag, claims in self.step_promises.items():
            worlds = self._promises.world(), self._promises.world_after(after, is_up)
            if self._paths.holds(self._promises.violation(claims, worlds[0], action, worlds[1])):
                updates |= self._state.write(GHOST, flag, (), False)
        return updates

    def _observe(self, owner: str, events: list[Record]) -> Updates:
        old = self._state.record(owner, ())
        self._paths.point_to(getattr(old.cls, "observe", None))
        if old.cls is prelude.Seen:  # the model's part of an ``EverSeen`` is its function
            self._paths.point_to(self._interpreter.objects.attribute(old, "of"))
        new = old
        for event in events:
            result = self._interpreter.call_method(new, "observe", event)
            if not isinstance(result, Record) or result.cls is not old.cls:
                self._paths.refuse(
                    f"an observer whose next state is {self._paths.why('of another class', result)}"
                )
            new = result
        updates: Updates = {}
        for name, value in new.fields.items():
            updates |= self._state.write(owner, name, (), value)
        return updates
