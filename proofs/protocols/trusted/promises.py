"""Translates promises, and the world and the observers that they read."""

from __future__ import annotations

import ast
import functools
from collections.abc import Callable, Collection
from types import FunctionType
from typing import Any

from attrs import evolve, frozen

from everyway.invariants import Property, PropertyKind, always, every_step, never
from everyway.invariants.consistency import EverSeen
from everyway.invariants.quantified import Quantified, every, every_pair
from everyway.language import Envelope, Model, Node, Protocol

from . import terms
from .expressions import Closure
from .paths import any_of
from .smt import Solver
from .state import Cell, State
from .terms import INT, TRUE, Term
from .values import (
    Bag,
    Facade,
    Generator,
    Native,
    Record,
    Refusal,
    Scalar,
    Stored,
    Unknown,
    is_concrete,
    kind_of,
    listed,
)

SAFETY = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.EVERY_STEP)
NETWORK = "<network>"


@frozen(eq=False)
class Claim:
    """A safety promise whose functions are symbolic values."""

    name: Any
    kind: PropertyKind
    predicate: Any
    when: Any = None
    over: tuple[Any, ...] = ()
    """For ``every`` and ``every_pair``: the class of each node that the predicate takes."""


@frozen(eq=False)
class Change:
    """What a step did to one node."""

    owner: str
    me: tuple[Term, ...]
    after: Record
    is_up: Any


class Promises(State):
    """Evaluates promises."""

    def __init__(self, protocol: Protocol, fixed: Collection[str], solver: Solver, work: int) -> None:
        self._is_declaring = False
        super().__init__(protocol, fixed, solver, work)
        self.reads: dict[str, None] = {}
        """What promises read besides the fields of nodes: "up", "network", and the owners of observers."""
        self.recorders: dict[str, Any] = {}
        """The function of each ``EverSeen``."""
        self.other_promises: dict[str, None] = {}
        """The names of the safety promises that the protocol may list only for other parameters."""
        self._observers: Any = None

    # Declarations.

    def framework(self, function: Any) -> Callable[..., Any] | None:
        """Return the implementation of a function of everyway, also of those that declare promises and observers."""
        kinds = {always: PropertyKind.ALWAYS, never: PropertyKind.NEVER, every_step: PropertyKind.EVERY_STEP}
        if function in kinds:
            return functools.partial(self._declare, kinds[function], ())
        if function in (every, every_pair):
            count = 1 if function is every else 2
            return lambda kind, *, name="": self._declare(PropertyKind.ALWAYS, (kind,) * count, name=name)
        if function is EverSeen:
            return lambda of: Record(EverSeen, {"of": of, "values": Bag(frozenset, ())})
        found = super().framework(function)
        is_library = str(getattr(function, "__module__", "")).startswith("everyway.invariants")
        is_specification = isinstance(function, type) and issubclass(function, Model)
        if found is None and self._is_declaring and (is_library or is_specification):
            return lambda *_, **__: self.unknown(f"a result of {function.__name__}")
        return found

    def _declare(
        self,
        kind: PropertyKind,
        over: tuple[Any, ...],
        predicate: Any = None,
        *,
        name: Any = "",
        when: Any = None,
    ) -> Any:
        if predicate is None:
            return Native(lambda later: self._declare(kind, over, later, name=name, when=when))
        own = getattr(predicate.definition if isinstance(predicate, Closure) else predicate, "name", "")
        own = own or getattr(predicate, "__name__", "")
        return Claim(name or own.strip("_").replace("_", " "), kind, predicate, when, over)

    def _declared(self, method: str) -> list[Any]:
        """Return the paths through a method of the protocol that declares something."""
        self.prunes = self._is_declaring = True
        try:
            found = self.explore(
                lambda: self.items(made) if kind_of(made := self.declaration(method)) is not dict else made
            )
        finally:
            self.prunes = self._is_declaring = False
        code = getattr(type(self.protocol), method).__code__
        self.line = (code.co_filename, code.co_firstlineno)
        if not found or any(
            path.guesses or path.fresh or type(path.value) not in (list, dict) for path in found
        ):
            self.refuse(f"{method}(), whose result is not known for all parameters")
        return found

    def require_empty(self, method: str, what: str) -> None:
        """Refuse the protocol unless one of its methods returns nothing, whatever the parameters."""
        if getattr(type(self.protocol), method) is not getattr(Protocol, method):
            code = getattr(type(self.protocol), method).__code__
            self.line = (code.co_filename, code.co_firstlineno)
            if getattr(self.protocol, method)() or any(path.value for path in self._declared(method)):
                self.refuse(what)

    def claims(self, promise: Property | str) -> list[tuple[Term, Claim]]:
        """Return a promise for each condition on the parameters. A name stands for one that the protocol lists."""
        if isinstance(promise, Property):
            return [(TRUE, self._claim(promise))]
        found: list[tuple[Term, Any]] = []
        for path in self._declared("promises"):
            declared = [one for one in path.value if isinstance(one, (Property, Claim))]
            self._note_others(path.value, declared)
            named = [one for one in declared if self.equal(one.name, promise) not in (terms.FALSE, None)]
            if len(named) != 1 or (found and named[0].kind is not found[0][1].kind):
                self.refuse(f"promises(), which may not list '{promise}' for all parameters")
            found.append((path.guard, named[0]))
        found = [(TRUE, found[0][1])] if all(one is found[0][1] for _, one in found) else found
        return [(guard, self._claim(one) if isinstance(one, Property) else one) for guard, one in found]

    def _note_others(self, listed: list[Any], declared: list[Any]) -> None:
        own = [one.name for one in self.protocol.promises()]
        names = [one.name for one in declared if one.kind in SAFETY and one.name not in own]
        names += [None] * (len(listed) > max(len(own), len(declared)))  # one that is not read may be new
        self.other_promises |= {name if type(name) is str else "another promise": None for name in names}

    def _claim(self, promise: Property) -> Claim:
        predicate: Any = promise.predicate
        over: tuple[Any, ...] = ()
        if type(predicate) is Quantified and promise.kind is PropertyKind.ALWAYS:
            predicate, over = predicate.relation, (predicate.kind,) * predicate.count
        if promise.refines is not None or promise.kind not in SAFETY or promise.role.name != "GOAL":
            self.refuse(f"'{promise.name}', which is not a plain safety promise")
        return Claim(promise.name, promise.kind, self.lift(predicate), self.lift(promise.when), over)

    def _observer(self, name: Any) -> Any:
        if type(name) is not str:
            return self.unknown("this observer", name)
        owner = f"<observer {name}>"
        if owner not in self.initial:
            found = self._observers.get(name) if isinstance(self._observers, dict) else self._observers
            if not isinstance(found, Record):
                self.refuse(f"the observer '{name}', which is {self.unknown('missing', found).why}")
            if found.cls is EverSeen:
                self.recorders[owner], found = (
                    found.fields["of"],
                    Record(EverSeen, {"values": found.fields["values"]}),
                )
            self.initial[owner] = [Generator((), TRUE, found)]
        self.reads[owner] = None
        return self.record(owner, ())

    def read_observers(self) -> None:
        """Read ``observers()``. If that is refused, only the promises that use an observer are."""
        try:
            paths = self._declared("observers")
            self._observers = paths[0].value if len(paths) == 1 else Unknown("different for some parameters")
        except Refusal as refusal:
            self._observers = Unknown(f"declared with {refusal.what} ({refusal.place})")

    # The world.

    def network(self, name: str) -> Cell:
        """Return the cell of the messages "in flight", or of those of which there may be "many" copies."""
        if (NETWORK, name) not in self.cells:
            shapes: list[Any] = []
            self.cells |= {
                (NETWORK, one): Cell(NETWORK, one, frozenset, (), shapes=shapes)
                for one in ("in flight", "many")
            }
        return self.cells[NETWORK, name]

    def everybody(self, kind: Any = Node) -> list[Generator]:
        """Return generators of the owner and the variable of each node of a class."""
        found = []
        for owner in self.order or self.classes:
            if self.natively(issubclass, self.classes[owner], kind):
                me = tuple(self.variable(one.sort) for one in self.me(owner))
                found.append(Generator(me, TRUE, (owner, me), self.name_of(owner, me)))
        return found

    def locate(self, name: Any) -> tuple[str, tuple[Term, ...]]:
        """Return the owner and the variable of the node with a name; of any node, if the name is not known."""
        name = self.as_node(name)
        if isinstance(name, Unknown):
            found: tuple[str, tuple[Term, ...]] = self.pick(self.everybody(), name.why)
            return found
        if isinstance(name, str) and name in self.singles:
            return next(one for one in self.singles if one == name), ()
        if kind_of(name) not in (str, int, bool, type(None)):
            self.refuse("such a value as the name of a node")
        is_node = isinstance(name, Scalar) and name.term.sort in self.families
        return (name.term.sort, (name.term,)) if is_node else self.fail()

    def world(self, change: Change | None = None) -> Facade:
        """Return the current world, or the one after a change."""

        def is_changed(owner: str, me: tuple[Term, ...]) -> bool:
            return (
                change is not None
                and owner == change.owner
                and self.holds(terms.conj(*map(terms.equal, me, change.me)))
            )

        def node(owner: str, me: tuple[Term, ...]) -> Record:
            return change.after if change and is_changed(owner, me) else self.record(owner, me)

        def is_up(one: Any) -> Any:
            self.reads["up"] = None
            owner, me = self.locate(one.fields["id"] if isinstance(one, Record) else one)
            is_set = change is not None and change.is_up is not None and is_changed(owner, me)
            return change.is_up if change and is_set else self.read(Stored(owner, "<up>", me))

        def nodes(kind: Any = Node) -> Any:
            if not is_concrete(kind):
                self.refuse("world.nodes of such a value")
            found = self.everybody(kind)
            source: Any = Bag(list, tuple(found), by_node=True)
            if len(found) == 1 and found[0].variables:
                (one,) = found[0].variables
                position = terms.apply(f"place:{one.sort}", INT, one)
                source = Bag(list, (evolve(found[0], position=position),), terms.size(one.sort))
            elif self.order or len(found) < 2:
                source = listed(list, [one.value for one in found])
            return self.collected(tuple, self.mapped(source, lambda pair: [node(*pair)]))

        def in_flight(message: Any = object) -> Any:
            self.reads["network"] = None
            present, many = (
                [
                    one
                    for one in self.members_of(self.network(name), ())
                    if self.natively(issubclass, one.value[2].cls, message)
                ]
                for name in ("in flight", "many")
            )
            fields = ("sender", "to", "message", "call", "number")
            made = [
                evolve(one, value=Record(Envelope, dict(zip(fields, (*one.value, None, None), strict=True))))
                for one in present
            ]
            if any(self.may_repeat(one.value) for one in present) or self.holds(any_of(many)):
                return Unknown(f"the number of copies of a message ({self.place})", Bag(list, tuple(made)))
            return Bag(tuple, tuple(made))

        members: dict[str, Callable[..., Any]] = {
            "nodes": nodes,
            "__iter__": nodes,
            "__getitem__": lambda name: node(*self.locate(name)),
            "live": lambda *kind: self.collected(tuple, self.filtered(self.items(nodes(*kind)), is_up)),
            "is_up": is_up,
        }
        members |= {} if change else {"observer": self._observer, "in_flight": in_flight}
        return Facade("world", {name: Native(one) for name, one in members.items()})

    def may_repeat(self, envelope: tuple[Any, ...]) -> bool:
        """Return whether a message may be delivered more often than it was sent."""
        raise NotImplementedError

    # Verdicts.

    def violation(self, claims: list[tuple[Term, Claim]], *arguments: Any) -> tuple[Term, list[str]]:
        """Return a condition that holds whenever a promise is broken or raises, and the guesses that it needed."""
        self.failures, cases, guesses = [], [], []
        known = terms.conj(*self.path.outer, *self.path.conditions)
        for guard, claim in claims:
            paths = [
                path for path in self.explore(self._is_broken, claim, arguments, given=guard) if path.value
            ]
            by_variables: dict[tuple[Term, ...], list[Term]] = {}
            for path in paths:
                names = {one: terms.variable(f"w{k}", one.sort) for k, one in enumerate(path.fresh)}
                by_variables.setdefault(tuple(names.values()), []).append(terms.substitute(path.guard, names))
                guesses += path.guesses
            cases += [
                terms.conj(guard, terms.exists(own, terms.factored(found)))
                for own, found in by_variables.items()
            ]
        outer = {*known.free, *self.path.fresh}
        cases += [
            terms.exists([one for one in found.free if one not in outer], found) for found in self.failures
        ]
        return terms.disj(*cases), guesses

    def _is_broken(self, claim: Claim, arguments: tuple[Any, ...]) -> bool:
        if claim.when is not None and not self.truth(self.call(claim.when, *arguments)):
            return False
        if claim.over:
            candidates = self.generators(self.items(arguments[0].members["nodes"].call(claim.over[0])))
            arguments = tuple(self.pick(candidates, "any node") for _ in claim.over)
            self.path.guesses.clear()
            if len(arguments) == 2 and self.truth(self.compare(ast.Eq, *arguments)):
                return False
        kept, function = claim.kind is not PropertyKind.NEVER, claim.predicate
        function = self.closure(function) if isinstance(function, FunctionType) else function
        answer = (
            self.run(function, arguments, {}, not kept)
            if isinstance(function, Closure)
            else self.call(function, *arguments)
        )
        if isinstance(answer, Unknown):
            self.path.guesses.append(answer.why)
        return kind_of(answer) is not bool or self.truth(answer) != kept
