"""The effect of one step on the symbols: a handler, a crash, a restart, or a step of the network.

Each real step is a sequence of these, after which the nodes are the same and at least the same messages are in flight.
Messages arrive in any order, and timeouts fire at any time. A message that the network may duplicate stays in flight.
Any other is counted as none, one or many. If a promise reads the messages in flight, losing one is a step.
"""

from __future__ import annotations

import inspect
from typing import Any

import attrs
from attrs import evolve

from everyway.language import LATER, Action, Event, Kind, Network, Step, Timeouts
from everyway.language.behaviour import KINDS
from everyway.language.handler import Handler, Occasion, handlers_for, message_handlers
from everyway.language.node import is_exempt, survives

from . import prelude, terms
from .bags import produces
from .cells import GHOST, NETWORK, UP, Updates
from .paths import Infeasible
from .promises import Promises, envelope_of
from .terms import conj, equal
from .values import Generator, Record, Stored, Unknown, kind_of, unordered

_ON_MESSAGES, _ON_LINKS = (Kind.LOSS, Kind.DROP, Kind.DUPLICATION), (Kind.PARTITION, Kind.HEAL, Kind.CUT)


class Steps(Promises):
    """Executes steps. A message is a triple of its sender, its receiver and its content."""

    step_promises: dict[str, list[Generator]]
    """Each by the name of a flag that stays True until a step breaks it."""

    @property
    def _is_watched(self) -> bool:
        return bool(self.step_promises or self.initial.keys() & self.reads)

    def can_crash(self, owner: str) -> bool:
        """Return whether the theorem covers crashes of an owner's nodes."""
        return self.coverage.has("crashes") and not is_exempt(self.classes[owner], "crashes")

    def _tracks_up(self, owner: str) -> bool:
        """Return whether it matters that a node is down. Otherwise it may act at once after a crash."""
        is_detected = any(handlers_for(cls, Occasion.SUSPICION) for cls in self.classes.values())
        is_read = UP in self.reads or (is_detected and not self.coverage.has("suspicions"))
        is_plain = self.coverage.has("restarts") and not handlers_for(self.classes[owner], Occasion.RESTART)
        return self.can_crash(owner) and (is_read or not is_plain)

    def node_step(self, owner: str, event: Any) -> Updates:
        """Return the effect of a ``Handler``, or of the ``Kind`` of a delivery, crash or restart without one."""
        handler, cls = event if isinstance(event, Handler) else None, self.classes[owner]
        kind = KINDS[event.trigger.occasion] if handler else event
        is_delivery_seen = self._is_watched or NETWORK in self.reads
        if (
            (kind in (Kind.CRASH, Kind.RESTART) and not self.can_crash(owner))
            or (kind is Kind.RESTART and not self.coverage.has("restarts"))
            or (kind is Kind.TIMEOUT and self.coverage.timeouts is Timeouts.NEVER)
            or (event is Kind.RESTART and handlers_for(cls, Occasion.RESTART))
            or (event is Kind.DELIVERY and not is_delivery_seen)
        ):
            raise Infeasible
        self.path.fresh += (me := tuple(self.variable(one.sort) for one in self.me(owner)))
        node = self.record(owner, me)
        if self._tracks_up(owner) and self.read(Stored(owner, UP, me)) == (kind is Kind.RESTART):
            raise Infeasible
        name, taken = node.fields["id"], self._receive(node, handler) if kind is Kind.DELIVERY else ()
        arguments = (self._suspected(name),) if kind is Kind.SUSPICION else taken[::-2]
        found = self._handle(node, handler, arguments) if handler else None
        is_taken = taken and is_delivery_seen and self.coverage.networks != {Network.SET}
        if found is None and not is_taken and kind not in (Kind.CRASH, Kind.RESTART):
            raise Infeasible
        step = (found or self.call(Step, node)).fields
        after, writes_last = Record(cls, step["state"].fields | {"id": name}), self.truth(step["writes_last"])
        # Unless it is watched or loses the write, a crash within a step is like one after it, with messages lost.
        may_cut = self.can_crash(owner) and step["sends"] != () and (self._is_watched or writes_last)
        is_cut = bool(may_cut and self.choose(2))
        is_up = False if is_cut or kind is Kind.CRASH else True if kind is Kind.RESTART else None
        after = self._crashed(owner, me, node if writes_last else after) if is_up is False else after
        action = {"kind": kind, "node": name, "crashed": is_cut, "handler": event.name if found else ""}
        updates = self._watch(action, taken, node, after, is_up)
        changes = after.fields | ({UP: is_up} if is_up is not None and self._tracks_up(owner) else {})
        for field in (field for field in changes if field != "id"):
            updates |= self.write(owner, field, me, changes[field])
        return updates | self._transmit(name, taken, step["sends"])

    def _receive(self, node: Record, handler: Handler | None) -> tuple[Any, ...]:
        messages = [evolve(one, value=one.value[0]) for one in self.entries(self.network()[0], ())]
        own = [x for x in messages if handler in (message_handlers(node.cls, x.value[2].cls) or [None])]
        return tuple(self.pick(one.where(self.equal(one.value[1], node.fields["id"])) for one in own))

    def _suspected(self, suspecting: Any) -> Any:
        owner, me = self.locate(name := self.pick(self.everybody().generators))
        is_trusted = not self.coverage.has("suspicions") and self.read(Stored(owner, UP, me))
        if is_trusted or self.classes[owner].can_fail is False or self.holds(self.equal(name, suspecting)):
            raise Infeasible
        return name

    def _handle(self, node: Record, handler: Handler, arguments: tuple[Any, ...]) -> Any:
        """Return one of the steps that a handler returns, or None if it returns none."""
        self.point_to(inspect.getattr_static(node.cls, handler.name))
        found = self.call(self.attribute(node, handler.name), *arguments[: handler.arguments])
        if found is LATER:
            raise Infeasible
        if found is not None and kind_of(found) is not Step:
            found = self.pick(steps.generators) if self.truth(steps := self.members(found)) else None
        state = found.fields["state"] if kind_of(found) is Step else node if found is None else found
        if not isinstance(state, Record):
            self.refuse(f"the result of {handler.full_name}, which is {self.unknown('no step', state).why}")
        return (
            found
            if state.cls is node.cls and state is not found
            else self.fail("an error for a result that is no step")
        )

    def _crashed(self, owner: str, me: tuple[terms.Term, ...], node: Record) -> Any:
        changed = {name for other, name in (*self.cells, *self.forgotten) if other == owner}
        changed |= {name for name, value in node.fields.items() if value != Stored(owner, name, me)}
        lost = [one.name for one in attrs.fields(node.cls) if survives(one) is False and one.name in changed]
        return self.evolved(node, **{name: self.initial_value(owner, name, me) for name in lost})

    def network_step(self) -> Updates:
        """Return the effect of losing a message, or of a step of the network that promises or observers watch."""
        kinds: list[Any] = [*_ON_MESSAGES, *_ON_LINKS] if self._is_watched else []
        kinds += [None] if NETWORK in self.reads and self.coverage.is_lossy else []
        kind = kinds[self.choose(len(kinds))]
        taken = () if kind in _ON_LINKS else self.pick(self.entries(self.network()[0], ()))[0]
        action = {"kind": kind, "node": None, "crashed": False, "handler": ""}
        return self._watch(action, taken, None, None, None) if kind else self._transmit(None, taken, ())

    def _watch(self, known: dict[str, Any], taken: Any, before: Any, after: Any, is_up: Any) -> Updates:
        """Return the effect of a step on the observers, and on the flags of the step promises."""
        fields: dict[str, Any] = {name: Unknown(f"action.{name}") for name in attrs.fields_dict(Action)}
        action = Record(Action, fields | known | {"envelope": envelope_of(*taken) if taken else None})
        event, updates = Record(Event, {"action": action, "before": before, "after": after}), Updates()
        for owner in (owner for owner in self.reads if owner in self.initial):
            old = self.record(owner, ())
            if kind_of(new := self.call(self.attribute(old, "observe"), event)) is not old.cls:
                self.refuse(f"an observer whose next state is {self.unknown('of another class', new).why}")
            for name, value in new.fields.items():
                updates |= self.write(owner, name, (), value)
        for name, claims in self.step_promises.items():
            if self.holds(self.violation(claims, self.world(), action, self.world(True, after, is_up))):
                updates |= self.write(GHOST, name, (), False)
        return updates

    def _message(self, sender: Any, to: Any, send: Any) -> Any:
        """Return the shape and the holes of a message. A field that cannot be represented is forgotten."""
        content = send.fields["message"] if isinstance(send, Record) and send.fields["call"] is None else send
        if content is send or not isinstance(content, Record):
            self.refuse(f"a message that is {self.unknown('a call, or no instance of a class', content).why}")
        fields = dict(content.fields)
        for name, value in content.fields.items():
            if (field := (repr(content.cls), name)) in self.forgotten:
                fields[name] = Unknown(self.forgotten[field])
            elif why := self.split(value)[0].doubt:
                self.forget(field, why)
        return self.split((sender, self.record(*self.locate(to)).fields["id"], Record(content.cls, fields)))

    def _transmit(self, sender: Any, taken: tuple[Any, ...], sends: Any) -> Updates:
        """Return the updates that take one message from the network and add others."""
        sent = self.by_shape(self.call(prelude.receivers, sends), lambda pair: self._message(sender, *pair))
        (once, twice), updates = self.network(), Updates()
        gone = dict([self.split(taken)] if taken else [])
        for key in (key for key in sent | gone if self.is_known(once.keys, key)):
            present, several = once.symbol("member", key), twice.symbol("member", key)
            at, copies = present.parameters, sent.get(key, [])
            if NETWORK in self.reads and any(copy.guard.doubt for copy in copies):
                self.is_known(self.doubtful_messages, key)
            is_sent, is_left = self.upper(produces(copies, at)), present(*at)
            if not self.may_repeat(*key.filled(iter(at))[:2]):
                is_left &= ~conj(*map(equal, at, gone[key]), ~several(*at)) if key in gone else terms.TRUE
                same = unordered(one.where(conj(*map(equal, at, one.value))) for one in copies)
                is_sent_twice = terms.upper(self.has_repeats(same, lambda _: None))
                updates[several.name] = several(*at) | (is_left & is_sent) | is_sent_twice
            updates[present.name] = is_left | is_sent
        return updates
