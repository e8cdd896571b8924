"""Translates promises, and the world and the observers that they read."""

from __future__ import annotations

from functools import partial
from typing import Any

from attrs import evolve

from everyway.invariants import Property, PropertyKind
from everyway.invariants.quantified import Quantified
from everyway.language import Envelope, Network, Node, World

from . import prelude, terms
from .cells import NETWORK, UP, Cell
from .paths import Refusal, remembered
from .state import State
from .terms import TRUE, Term
from .values import NOTHING, Bag, Generator, Record, Scalar, Stored, Unknown, any_of, kind_of, listed

SAFETY = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.EVERY_STEP)


def envelope_of(sender: Any, to: Any, message: Any) -> Record:
    """Return an ``Envelope``."""
    return Record(Envelope, {"sender": sender, "to": to, "message": message, "call": None, "number": None})


def _head(promise: Any) -> tuple[Any, Any]:
    """Return the name and the kind of a promise, if they are known."""
    if kind_of(promise) is prelude.Claim:
        return promise.fields["name"], promise.fields["kind"]
    return (promise.name, promise.kind) if isinstance(promise, Property) else (None, None)


class Promises(State):
    """Evaluates promises."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.reads: list[str] = []  # what promises read besides fields: ``UP``, ``NETWORK`` and observers
        self.doubtful_messages: list[
            Any
        ] = []  # the shapes of those that may be in flight only in the translation
        self.is_in_hint, self.hints_read_history = False, False
        self.unlisted: dict[str, None] = {}  # the safety promises that exist only for other parameters
        self.doubts: dict[str, None] = {}  # what the promises and the steps depend on that is not modelled
        try:
            (path,) = self.declared("observers", partial(self.call, dict))
            self._observers = dict(path.value.fixed)
        except (Refusal, TypeError, ValueError):  # only the promises that use an observer are refused
            self._observers = {}

    def upper(self, formula: Term) -> Term:
        """Return the condition that a formula may be true, and note why that is not exact."""
        parts = terms.subterms(formula) if formula.doubt else ()
        self.doubts |= {one.name: None for one in parts if one.op == "maybe"}
        return terms.upper(formula)

    def claims(self, promise: Property | str) -> list[Generator]:
        """Return generators of a promise for all parameters. A name stands for one that the protocol lists."""
        own, found = [one.name for one in self.protocol.promises()], []
        for path in self.declared("promises", self.items) if isinstance(promise, str) else ():
            heads = list(map(_head, path.value.fixed or ()))
            others = [name for name, kind in heads if kind in SAFETY and name not in own]
            others += [None] if len(heads) > len(own) and (None, None) in heads else []  # that may be new
            self.unlisted |= {name if type(name) is str else "another promise": None for name in others}
            if len(named := [k for k, (name, _) in enumerate(heads) if name == promise]) != 1:
                self.refuse(f"promises(), which may not list '{promise}' for all parameters")
            found.append(evolve(path, value=path.value.fixed[named[0]]))
        if len({id(one.value) for one in found}) < 2:
            found = [Generator((), TRUE, found[0].value if found else promise)]
        return [evolve(x, value=self._claim(x.value)) if isinstance(x.value, Property) else x for x in found]

    def _claim(self, promise: Property) -> Any:
        if promise.refines is not None or promise.kind not in SAFETY or promise.role.name != "GOAL":
            self.refuse(f"'{promise.name}', which is not a plain safety promise")
        if type(test := promise.predicate) is Quantified and promise.kind is PropertyKind.ALWAYS:
            predicate = self.call(prelude.quantified, self.lift(test.relation), test.kind, test.count)
        else:
            predicate = self.lift(test)
        return self.call(prelude.Claim, promise.name, promise.kind, predicate, self.lift(promise.when))

    @remembered
    def violation(self, claims: list[Generator], *arguments: Any) -> Term:
        """Return the condition that a promise is broken or raises an exception."""
        known, outer = len(self.failures), {*self.path.outer.free, *self.path.guard.free, *self.path.fresh}
        paths = self.explore(lambda: self.call(prelude.Claim.is_broken, self.pick(claims), *arguments))
        conditions = [failure.condition for failure in self.failures[known:]]
        raising = (terms.exists([v for v in x.free if v not in outer], x) for x in conditions)
        del self.failures[known:]
        return terms.disj(any_of(one.where(self.formula(one.value)) for one in paths), *raising)

    def network(self) -> tuple[Cell, Cell]:
        """Return the cells of the messages in flight, and of those of which there may be several copies."""
        once = self.cells.setdefault((NETWORK, "once"), Cell(NETWORK, "once", frozenset, shapes=[NOTHING]))
        return once, self.cells.setdefault((NETWORK, "twice"), evolve(once, name="twice"))  # the same keys

    def may_repeat(self, sender: Any, to: Any) -> bool:
        """Return whether a message may be delivered more often than it was sent."""
        ends = [self.classes[self.locate(one)[0]] for one in (sender, to)]
        return self.coverage.may_repeat(all(one.can_fail is not False for one in ends))

    def everybody(self, kind: Any = Node) -> Bag:
        """Return the names of the nodes of a class."""
        owners = [owner for owner, cls in self.classes.items() if issubclass(cls, kind)]
        nodes = [self.variable(owner) for owner in owners if owner in self.families]
        singles = [name for name in self.singles if name in owners]
        if len(nodes) == 1 and not singles:
            place = self.families[owners[0]].number(nodes[0], "place")
            return Bag(list, (Generator((*nodes,), TRUE, Scalar(*nodes), place),), terms.size(owners[0]))
        found = [Generator((), TRUE, name, name) for name in singles]
        found += [Generator((node,), TRUE, Scalar(node), Scalar(node)) for node in nodes]
        return listed(singles) if self.is_ordered else Bag(list, tuple(found), is_keyed=True)

    def locate(self, name: Any) -> tuple[str, tuple[Term, ...]]:
        """Return the owner and the variable of the node with a name; of any node, if the name is not known."""
        if isinstance(name := self.as_node(name), Unknown):
            name = self.the(self.everybody(), self.unmodelled("", name).why)
        if isinstance(name, str) and name in self.singles:
            return self.singles[self.singles.index(name)], ()
        if kind_of(name) not in (str, int, bool, type(None)):
            self.refuse("such a value as the name of a node")
        is_node = isinstance(name, Scalar) and name.term.sort in self.families
        return (name.term.sort, (name.term,)) if is_node else self.fail("an error for an unknown node")

    def world(self, is_after: bool = False, changed: Any = None, is_up: bool | None = None) -> Record:
        """Return the current world, or the one after a step that may have changed a node, and whether it is up."""

        def node(name: Any) -> Any:
            found = self.record(*self.locate(name))
            is_changed = changed and self.holds(self.equal(found.fields["id"], changed.fields["id"]))
            return changed if is_changed else found

        def is_live(one: Any) -> Any:
            self.is_known(self.reads, UP)
            owner, me = self.locate(name := one.fields["id"] if isinstance(one, Record) else one)
            return is_up if is_up is not None and node(name) is changed else self.read(Stored(owner, UP, me))

        def nodes(kind: Any = Node, only_live: bool = False) -> Any:
            found = self.mapped(self.everybody(kind), lambda x: [node(x)] * (not only_live or is_live(x)))
            return self.collected(tuple, found)

        members: dict[str, Any] = {"nodes": nodes, "__iter__": nodes, "__getitem__": node, "is_up": is_live}
        members |= {"live": partial(nodes, only_live=True)}
        members |= {} if is_after else {"observer": self._observer, "in_flight": self._in_flight}
        return Record(World, {name: partial(one) for name, one in members.items()})

    def _observer(self, name: Any) -> Record:
        if not isinstance(found := self._observers.get(name), Record):
            self.refuse(f"the observer, which is {self.unknown('not known for all parameters', found).why}")
        self.initial[owner := f"<observer {name}>"] = [Generator((), TRUE, found)]
        self.is_known(self.reads, owner)
        return self.record(owner, ())

    def _in_flight(self, message: Any = object) -> Bag:
        """Return the envelopes. Only a message that is counted as one, under one shape, is certainly there."""
        self.is_known(self.reads, NETWORK)
        (once, twice), doubt, found = self.network(), self.maybe("the number of copies of a message"), []
        for key, one in zip(once.keys, entries := self.entries(once, ()), strict=True):
            if issubclass(one.value[0][2].cls, message):
                twins = (self.equal(one.value[0], other.value[0]) for other in entries if other is not one)
                may_repeat = self.may_repeat(*one.value[0][:2])
                is_exact = terms.disj(*twins) is terms.FALSE and key not in self.doubtful_messages
                is_whole = not self.coverage.has("crashes") and self.coverage.networks == {Network.SET}
                if may_repeat and self.is_in_hint:
                    several, self.hints_read_history = terms.FALSE, True
                elif may_repeat:
                    several = terms.constant(not (is_exact and is_whole and not key.doubt))
                else:
                    several = twice.has(key, None, *one.variables) if is_exact else TRUE
                found.append(evolve(one.where(~several | doubt), value=envelope_of(*one.value[0])))
        return Bag(tuple, tuple(found))
