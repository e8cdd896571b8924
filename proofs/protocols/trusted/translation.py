"""Translates a protocol and its promises to a first-order transition system.

The system simulates the protocol: each real step is a sequence of its actions, after which the nodes are the same and
at least the same messages are in flight. Messages arrive in any order, and timeouts fire at any time. A message that
the network may duplicate stays in flight. Any other is counted as none, one or many. If a promise reads the messages
in flight, they are represented exactly, and losing one is an action.
"""

from __future__ import annotations

import inspect
import math
from collections.abc import Collection, Sequence
from typing import Any

from attrs import evolve, frozen

from everyway.invariants import Property, PropertyKind
from everyway.language import LATER, Envelope, Kind, Network, Protocol, Timeouts
from everyway.language.behaviour import KINDS
from everyway.language.handler import Handler, Occasion, handlers_for, handlers_of, message_handlers
from everyway.language.node import survives

from . import terms
from .faults import Coverage
from .paths import MAX_WORK, Infeasible, Path, Paused
from .promises import NETWORK, Change, Promises
from .smt import Solver
from .source import fields_of
from .state import Symbol, Updates
from .terms import FALSE, INT, TRUE, ZERO, Term
from .values import Facade, Generator, Move, Record, Refusal, Shape, Stored, Unknown, kind_of

MAX_PASSES = 60
_RUNS_PER_STEP = 300
GHOST = "<step promises>"
_UNHANDLED = {Kind.DELIVERY: "ignore", Kind.CRASH: "crash", Kind.RESTART: "restart"}
"""The names of the steps of a node that need no handler."""
_NETWORK_STEPS = (Kind.LOSS, Kind.DROP, Kind.DUPLICATION, Kind.PARTITION, Kind.HEAL, Kind.CUT)


@frozen(eq=False)
class Action:
    """The paths through one handler or event that have the same effect."""

    name: str
    variables: tuple[Term, ...]
    guard: Term
    updates: Updates
    guesses: tuple[str, ...] = ()


@frozen(eq=False)
class TransitionSystem:
    """The part of a translation on which the goals depend."""

    symbols: dict[str, Symbol]
    facts: tuple[Term, ...]
    initial: tuple[Term, ...]
    actions: tuple[Action, ...]
    goals: tuple[Term, ...]
    """For each promise, a formula that implies it."""

    def after(self, formula: Term, action: Action) -> Term:
        """Return the condition that a formula holds after an action."""
        changed = {name: (self.symbols[name].parameters, body) for name, body in action.updates.items()}
        return terms.substitute(formula, {}, changed)


class Translation(Promises):
    """A protocol under faults, with one goal for each of some promises. Raises ``Refusal`` if it cannot be read."""

    def __init__(
        self,
        protocol: Protocol,
        promises: Sequence[Property | str],
        coverage: Coverage,
        fixed: Collection[str],
        solver: Solver,
        work: int = MAX_WORK,
    ) -> None:
        super().__init__(protocol, fixed, solver, work)
        self.coverage = coverage
        for name in ("network", "links", "timeouts", "assumes"):
            if name in fields_of(type(protocol)) or hasattr(
                inspect.getattr_static(protocol, name), "__get__"
            ):
                raise Refusal(f"{type(protocol).__name__}.{name}, which is not a constant of the class")
        self.require_empty("variables", "shared variables")
        self.require_empty("in_flight", "messages that are in flight at the start")
        self.read_observers()
        self._claims = [self.claims(promise) for promise in promises]
        self._steps = {
            str(k): one for k, one in enumerate(self._claims) if one[0][1].kind is PropertyKind.EVERY_STEP
        }
        self.initial[GHOST] = [Generator((), TRUE, Record(object, dict.fromkeys(self._steps, False)))]
        self.guesses: list[str] = []
        """What the first promise depends on that is not modelled."""
        self._loses = False
        self._done: dict[Any, tuple[Any, list[Action]]] = {}
        """The actions of each step, with the vocabulary in which they were found."""
        for _ in range(MAX_PASSES):
            before = self._vocabulary()
            try:
                goals, actions = self._translate()
            except Paused:
                self.clear()
                self._done.clear()
                continue
            if before == self._vocabulary():
                self.system = self._sliced(goals, actions)
                return
        self.refuse("values whose shapes keep growing")

    def _vocabulary(self) -> Any:
        shapes = {key: len(cell.shapes) for key, cell in self.cells.items()}
        return shapes, list(self.reads), self._loses, len(self.forgotten), len(self.sequences)

    def _translate(self) -> tuple[list[Term], list[Action]]:
        goals, actions = [], []
        self.touched, self._structure = {}, (len(self.forgotten), len(self.sequences))
        self.network("in flight")
        for k, claims in enumerate(self._claims):
            self.refresh()
            if str(k) in self._steps:
                paths = self.explore(self.read, Stored(GHOST, str(k), ()))
                goals.append(terms.disj(*(path.guard for path in paths if not path.value)))
                continue
            violation, guesses = self.violation(claims, self.world())
            goals.append(terms.negate(violation))
            self.guesses = self.guesses if k else guesses
        self._promised = set(self.touched)
        for owner, cls in self.classes.items():
            events: list[Any] = [*handlers_of(cls), *_UNHANDLED]
            for event in events:
                name = _UNHANDLED[event] if isinstance(event, Kind) else event.name
                actions += self._actions(f"{cls.__name__}.{name}", self._step, owner, event)
        return goals, actions + self._actions("network", self._network_step)

    def _actions(self, name: str, run: Any, *arguments: Any) -> list[Action]:
        self.refresh()
        self._watched = [owner for owner in self.reads if owner in self.initial]
        self._reads = set(self.reads)
        if self._done.get((name, arguments), [None])[0] == (vocabulary := self._vocabulary()):
            return self._done[name, arguments][1]
        found: dict[Any, tuple[Updates, list[Term], list[str]]] = {}
        for path in self._paths(run, *arguments):
            names = {one: terms.variable(f"a{k}", one.sort) for k, one in enumerate(path.fresh)}
            updates = {key: terms.substitute(body, names) for key, body in path.value.items()}
            updates = {key: body for key, body in updates.items() if body is not self._unchanged(key)}
            if updates:
                _, guards, guesses = found.setdefault(tuple(updates.items()), (updates, [], []))
                guards.append(terms.substitute(path.guard, names))
                guesses += path.guesses
        made = [_action(name, guards, updates, guesses) for updates, guards, guesses in found.values()]
        self._done[name, arguments] = vocabulary, made
        return made

    def _paths(self, run: Any, *arguments: Any) -> list[Path]:
        """Return the paths through a step. Raises ``Paused`` if the translation must start again.

        If there are many, a complex collection that the step reads, but no promise does, is forgotten.
        """
        self.touched, self.pause_at = {}, self.runs + _RUNS_PER_STEP * (5 if self._steps else 1)
        try:
            found = self.explore(run, *arguments)
        except Paused:
            self.pause_at = math.inf
            widths = {cell: max((len(one.sorts) for one in cell.shapes), default=0) for cell in self.touched}
            costly = [
                cell
                for cell in widths
                if (cell.kind is tuple or widths[cell] > 2) and cell not in self._promised
            ]
            if costly:
                self.forget(max(costly, key=widths.__getitem__), "values that take too many paths to follow")
            found = [] if costly else self.explore(run, *arguments)
        self.pause_at = math.inf
        if self._structure != (len(self.forgotten), len(self.sequences)):
            raise Paused
        return found

    def _unchanged(self, name: str) -> Term:
        return self.symbols[name](*self.symbols[name].parameters)

    def _sliced(self, goals: list[Term], actions: list[Action]) -> TransitionSystem:
        """Return the system without the symbols that cannot influence the goals."""
        cells = [
            cell for key, cell in self.cells.items() if key not in self.forgotten and cell.owner != NETWORK
        ]
        initial = {cell: self.initial_condition(cell) for cell in cells}
        facts = {cell: self.representation_facts(cell) for cell in cells}
        needed, size = set[str]().union(*(one.symbols for one in (*goals, *self.facts))), -1
        while size < len(needed):
            size = len(needed)
            for action in actions:
                for body in (body for name, body in action.updates.items() if name in needed):
                    needed |= body.symbols | action.guard.symbols
            for cell in {self.symbols[name].cell for name in needed if name in self.symbols} & set(cells):
                needed = needed.union(initial[cell].symbols, *(one.symbols for one in facts.get(cell, ())))
        symbols = {name: one for name, one in self.symbols.items() if name in needed}
        kept = [cell for cell in cells if any(one.cell is cell for one in symbols.values())]
        empty = [one for one in symbols.values() if one.cell.owner == NETWORK]
        merged: dict[Any, list[Action]] = {}
        for action in actions:
            if updates := {name: body for name, body in action.updates.items() if name in needed}:
                merged.setdefault((action.name, *updates.items()), []).append(evolve(action, updates=updates))
        return TransitionSystem(
            symbols,
            (
                *self.facts,
                *self._numbering_facts(needed),
                *(one for cell in kept for one in facts.get(cell, ())),
            ),
            (
                *(initial[cell] for cell in kept),
                *(terms.for_all(one.parameters, terms.negate(one(*one.parameters))) for one in empty),
            ),
            tuple(
                _action(
                    same[0].name,
                    [one.guard for one in same],
                    same[0].updates,
                    [g for one in same for g in one.guesses],
                )
                for same in merged.values()
            ),
            tuple(goals),
        )

    def _numbering_facts(self, needed: set[str]) -> list[Term]:
        facts = []
        for sort in self.families:
            a, b = terms.variable("a", sort), terms.variable("b", sort)
            for name in (f"{prefix}{sort}" for prefix in terms.NUMBERINGS if f"{prefix}{sort}" in needed):
                first, second = terms.apply(name, INT, a), terms.apply(name, INT, b)
                is_apart = terms.disj(terms.equal(a, b), terms.less(first, second), terms.less(second, first))
                facts += [
                    terms.for_all([a], terms.within(ZERO, first, terms.size(sort))),
                    terms.for_all([a, b], is_apart),
                ]
                facts.append(terms.exists([a], terms.equal(first, ZERO)))
        return facts

    # Steps.

    def _can_crash(self, owner: str) -> bool:
        return self.coverage.has("crashes") and self.classes[owner].can_fail is not False

    def _tracks_up(self, owner: str) -> bool:
        """Return whether it matters that a node is down. Otherwise it may act at once after a crash."""
        is_detected = any(handlers_for(cls, Occasion.SUSPICION) for cls in self.classes.values())
        is_special = not self.coverage.has("restarts") or bool(
            handlers_for(self.classes[owner], Occasion.RESTART)
        )
        is_read = "up" in self._reads or (is_detected and not self.coverage.has("suspicions"))
        return self._can_crash(owner) and (is_special or is_read)

    def may_repeat(self, envelope: tuple[Any, ...]) -> bool:
        """Return whether a message may be delivered more often than it was sent."""
        ends = [self.classes[end if isinstance(end, str) else end.term.sort] for end in envelope[:2]]
        return self.coverage.may_repeat(all(cls.can_fail is not False for cls in ends))

    def _step(self, owner: str, event: Handler | Kind) -> Updates:
        """Return the effect of a handler, or of a delivery, crash or restart without one."""
        handler, cls = event if isinstance(event, Handler) else None, self.classes[owner]
        kind = KINDS[event.trigger.occasion] if isinstance(event, Handler) else event
        is_watched = bool(self._watched or self._steps)
        if (
            (kind in (Kind.CRASH, Kind.RESTART) and not self._can_crash(owner))
            or (kind is Kind.RESTART and not self.coverage.has("restarts"))
            or (kind is Kind.TIMEOUT and self.coverage.timeouts is Timeouts.NEVER)
            or (event is Kind.RESTART and handlers_for(cls, Occasion.RESTART))
            or (event is Kind.DELIVERY and not is_watched and "network" not in self._reads)
        ):
            raise Infeasible
        me = tuple(self.variable(one.sort) for one in self.me(owner))
        self.path.fresh += me
        node, envelope, arguments = self.record(owner, me), None, []
        if self._tracks_up(owner) and self.read(Stored(owner, "<up>", me)) == (kind is Kind.RESTART):
            raise Infeasible
        if kind is Kind.DELIVERY:
            envelope = self._receive(node, handler)
            arguments = [envelope[2], envelope[0]]
        elif kind is Kind.SUSPICION:
            arguments = [self._suspected(node)]
        move = self._move(node, handler, arguments) if handler else None
        is_idle = move is None
        if (
            is_idle
            and handler
            and not (kind is Kind.RESTART or (envelope and (is_watched or "network" in self._reads)))
        ):
            raise Infeasible
        if is_idle and envelope and self.coverage.networks == {Network.SET}:
            raise Infeasible
        move = move or Move(node, [])
        after = Record(cls, {**move.state.fields, "id": node.fields["id"]})
        # Unless it is watched or loses the write, a crash within a step is like one after it, with messages lost.
        may_cut = self._can_crash(owner) and move.sends != [] and (is_watched or move.writes_last)
        is_cut = bool(may_cut and self.choose(2))
        is_up = False if is_cut or kind is Kind.CRASH else True if kind is Kind.RESTART else None
        if is_up is False:
            after = self._crashed(owner, me, node if move.writes_last else after)
        action = {
            "kind": kind,
            "node": node.fields["id"],
            "crashed": is_cut,
            "handler": handler.name if handler and not is_idle else "",
        }
        updates = self._watch(action, envelope, node, Change(owner, me, after, is_up))
        if is_up is not None and self._tracks_up(owner):
            updates |= self.write(owner, "<up>", me, is_up)
        for name in (name for name in after.fields if name != "id"):
            updates |= self.write(owner, name, me, after.fields[name])
        return updates | self._transmit(node.fields["id"], envelope, move.sends)

    def _any_message(self, is_wanted: Any) -> tuple[Any, ...]:
        options = [one for one in self.members_of(self.network("in flight"), ()) if is_wanted(one.value)]
        found: tuple[Any, ...] = self.pick(options)
        return found

    def _receive(self, node: Record, handler: Handler | None) -> tuple[Any, ...]:
        def is_wanted(envelope: tuple[Any, ...]) -> bool:
            handlers = message_handlers(node.cls, envelope[2].cls)
            is_mine = self.equal(envelope[1], node.fields["id"]) is not FALSE
            return is_mine and (handler in handlers if handler else not handlers)

        envelope = self._any_message(is_wanted)
        self.assume(self.equal(envelope[1], node.fields["id"]) or TRUE)
        return envelope[0], node.fields["id"], envelope[2]

    def _suspected(self, node: Record) -> Any:
        owner, me = self.pick(self.everybody())
        if self.classes[owner].can_fail is False or self.truth(
            self.boolean(self.equal(self.name_of(owner, me), node.fields["id"]))
        ):
            raise Infeasible
        if not self.coverage.has("suspicions") and self.read(Stored(owner, "<up>", me)):
            raise Infeasible
        return self.name_of(owner, me)

    def _move(self, node: Record, handler: Handler, arguments: list[Any]) -> Move | None:
        """Return one of the steps that a handler returns, or None if it returns none."""
        code = getattr(inspect.getattr_static(node.cls, handler.name), "__code__", None)
        self.line = (code.co_filename, code.co_firstlineno) if code else self.line
        found = self.call(self.attribute(node, handler.name), *arguments[: handler.arguments])
        if found is LATER:
            raise Infeasible
        if found is not None and not isinstance(found, Move):
            steps = self.items(found)
            found = self.pick(self.generators(steps)) if self.truth(steps) else None
        if found is not None and (not isinstance(found, Move) or not isinstance(found.state, Record)):
            cause = self.unknown("such a value", found, getattr(found, "state", None))
            self.refuse(f"the result of {handler.full_name}, which depends on {cause.why}")
        return found if found is None or found.state.cls is node.cls else self.fail()

    def _crashed(self, owner: str, me: tuple[Term, ...], node: Record) -> Record:
        fields = dict(node.fields)
        for declared in node.cls.__attrs_attrs__:  # type: ignore[attr-defined]
            cell = self.cells.get((owner, declared.name))
            may_differ = (
                not isinstance(fields[declared.name], Stored)
                or (cell and cell.known)
                or (owner, declared.name) in self._hidden
            )
            if survives(declared) is False and may_differ:
                fields[declared.name] = self.initial_value(owner, declared.name, me)
        return self.initialized(Record(node.cls, fields))

    def _network_step(self) -> Updates:
        """Return the effect of losing a message, or of a step of the network that promises or observers watch."""
        if self.choose(2):
            is_lossy = self._loses or self.coverage.has("losses") or self.coverage.has("crashes")
            if "network" not in self._reads or not is_lossy:
                raise Infeasible
            return self._transmit(None, self._any_message(lambda _: True), [])
        if not self._watched and not self._steps:
            raise Infeasible
        kind = _NETWORK_STEPS[self.choose(len(_NETWORK_STEPS))]
        envelope = self._any_message(lambda _: True) if kind in _NETWORK_STEPS[:3] else None
        return self._watch(
            {"kind": kind, "node": None, "crashed": False, "handler": ""}, envelope, None, None
        )

    def _watch(
        self, action: dict[str, Any], envelope: Any, before: Record | None, change: Change | None
    ) -> Updates:
        """Return the effect of a step on observers, and on the flags that record a broken step promise."""
        fields = envelope and dict(
            zip(("sender", "to", "message", "call", "number"), (*envelope, None, None), strict=True)
        )
        shown = Facade("action", action | {"envelope": fields and Record(Envelope, fields)})
        members = {
            "action": shown,
            "before": before,
            "after": change and change.after,
            "message": envelope and envelope[2],
        }
        event, updates = (
            Facade("event", members | {"kind": action["kind"], "node": action["node"]}),
            Updates(),
        )
        for owner in self._watched:
            observer = self.record(owner, ())
            if owner in self.recorders:
                seen = self.members(self.call(self.recorders[owner], event))
                values = self.joined([self.members(self.attribute(observer, "values")), seen])
                after = (
                    observer
                    if seen == []
                    else Record(observer.cls, {"values": self.collected(frozenset, values)})
                )
            elif kind_of(after := self.call(self.attribute(observer, "observe"), event)) is not observer.cls:
                self.refuse(
                    f"{observer.cls.__name__}.observe, whose result is {self.unknown('of another class', after).why}"
                )
            for name, value in after.fields.items():
                updates |= self.write(owner, name, (), value)
        for name, claims in self._steps.items():
            later = self.world(change or Change("", (), Record(object, {}), None))
            violation, guesses = self.violation(claims, self.world(), shown, later)
            self.guesses += guesses if name == "0" else []
            if self.holds(violation):
                updates |= self.write(GHOST, name, (), True)
        return updates

    # Messages.

    def _envelope(self, sender: Any, send: Any) -> tuple[Shape, list[Term]]:
        if not isinstance(send, tuple) or not isinstance(send[1], Record):
            cause = self.unknown(
                "a value that is no instance of a class", send[1] if isinstance(send, tuple) else send
            )
            self.refuse(f"a message that is {cause.why}")
        fields = dict(send[1].fields)
        for name, value in fields.items():
            key = (f"{send[1].cls.__module__}.{send[1].cls.__qualname__}", name)
            if key not in self._hidden and (shape := self.split(value)[0]).is_vague:
                self.forgotten.setdefault(
                    key, shape.detail if shape.kind == "any" else "a collection inside another value"
                )
            if key in self.forgotten:
                fields[name] = Unknown(self.forgotten[key])
                self._loses = True
        return self.split((sender, self.name_of(*self.locate(send[0])), Record(send[1].cls, fields)))

    def _transmit(self, sender: Any, taken: tuple[Any, ...] | None, sends: Any) -> Updates:
        """Return the updates that take one message from the network and add others."""
        groups, guesses = self.by_shape(self.generators(sends), lambda send: self._envelope(sender, send))
        is_exact = not guesses and not isinstance(sends, Unknown)
        self._loses |= not is_exact
        taken_shape, taken_holes = self.split(taken) if taken else (None, [])
        flight, many, updates = self.network("in flight"), self.network("many"), {}
        for shape in dict.fromkeys([*groups, *([taken_shape] if taken_shape else [])]):
            self.note(flight, shape)
            present, several = self.symbol(flight, shape), self.symbol(many, shape)
            holes, generators = present.parameters, groups.get(shape, [])
            sent, left = self.produces(present, generators), present(*holes)
            if not self.may_repeat(shape.filled(iter(holes))):
                if shape == taken_shape:
                    is_last = terms.conj(*map(terms.equal, holes, taken_holes), terms.negate(several(*holes)))
                    left = terms.conj(left, terms.negate(is_last))
                copies = [
                    evolve(one, guard=terms.conj(one.guard, *map(terms.equal, holes, one.value)))
                    for one in generators
                ]
                twice = self.at_least(copies, 2) if is_exact else sent
                updates[several.name] = terms.disj(several(*holes), terms.conj(left, sent), twice)
            updates[present.name] = terms.disj(left, sent)
        return updates


def _action(name: str, guards: list[Term], updates: Updates, guesses: list[str]) -> Action:
    guard = terms.factored(dict.fromkeys(part for one in guards for part in terms.operands(one, "or")))
    used = dict.fromkeys(
        one for term in (guard, *updates.values()) for one in term.free if not one.name.startswith("p")
    )
    variables, guard, values = terms.solve(list(used), guard)
    updates = {key: terms.substitute(body, values) for key, body in updates.items()}
    return Action(name, variables, guard, updates, tuple(dict.fromkeys(guesses)))
