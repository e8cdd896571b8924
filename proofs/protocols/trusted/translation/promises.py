"""Translates promises, and the world and the observers that they read."""

import ast
from collections.abc import Mapping
from functools import partial
from typing import Any

from attrs import evolve

from everyway.invariants import Property, PropertyKind
from everyway.invariants.quantified import Quantified
from everyway.language import Node, Observer, World
from everyway.language.world import Roster
from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import UP, observer_owner
from everyway.proofs.protocols.trusted.interpreter import prelude
from everyway.proofs.protocols.trusted.interpreter.frames import Closure
from everyway.proofs.protocols.trusted.interpreter.interpreter import Interpreter
from everyway.proofs.protocols.trusted.interpreter.source import definition_of
from everyway.proofs.protocols.trusted.paths import Refusal, remembered
from everyway.proofs.protocols.trusted.terms import TRUE, Term
from everyway.proofs.protocols.trusted.values import Generator, Record, Stored, Value, any_of

from .declarations import Declarations
from .messages import Messages
from .nodes import Nodes
from .state import State

SAFETY = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.EVERY_STEP)
Claims = list[Generator]
"""One promise for all parameters, as generators of ``prelude.Claim``."""


def _heading(promise: Value) -> tuple[Value, Value]:
    """Return the name and the kind of a promise; None for each if it is not known."""
    if isinstance(promise, Record) and promise.cls is prelude.Claim:
        return promise.fields["name"], promise.fields["kind"]
    return (promise.name, promise.kind) if isinstance(promise, Property) else (None, None)


def _has_same_source(function: Value, real: object) -> bool:
    """Return whether a function of the interpreter has the definition of a real function or method."""
    code = getattr(real, "__code__", None)
    if code is None:
        return False
    if isinstance(function, Closure):
        return ast.dump(function.definition) == ast.dump(definition_of(code))
    return getattr(function, "__code__", None) is code


class Promises:
    """Evaluates promises."""

    def __init__(
        self,
        interpreter: Interpreter,
        declarations: Declarations,
        nodes: Nodes,
        state: State,
        messages: Messages,
        added_observers: Mapping[str, Observer],
    ) -> None:
        self.paths, self._interpreter, self._declarations = interpreter.paths, interpreter, declarations
        self._nodes, self._state, self._messages = nodes, state, messages
        self.unlisted: dict[str, None] = {}
        """The safety promises that exist only for other parameters."""
        self._observers = self._declared_observers()
        self._added_observers = added_observers
        """The observers that the promises bring. They do not depend on the parameters."""

    def _declared_observers(self) -> dict[Value, Value]:
        """Return the observers by name. If they cannot be read, only the promises that use one are refused."""
        known_failures = len(self.paths.failures)
        try:
            (result,) = self._declarations.results("observers", partial(self._interpreter.call, dict))
            return dict(result.value.fixed)
        except Refusal, TypeError, ValueError:
            if len(self.paths.failures) > known_failures:
                self.paths.refuse("observers(), which may raise for some parameters")
            return {}

    def claims(self, promise: Property | str) -> Claims:
        """Return a promise for all parameters. A name stands for the one that the protocol lists for each."""
        cases = self._listed(promise) if isinstance(promise, str) else [Generator((), TRUE, promise)]
        if all(case.value is cases[0].value for case in cases):
            cases = [Generator((), TRUE, cases[0].value)]
        return [
            case.of(
                self._claim(case.value)
                if isinstance(case.value, Property)
                else self._with_asserts(case.value)
            )
            for case in cases
        ]

    def _with_asserts(self, claim: Record) -> Record:
        """Return a claim that ``promises()`` makes, with ``only_asserts`` if the real promise of its code has that."""
        predicate = claim.fields["predicate"]
        if isinstance(predicate, partial) and predicate.args:  # a bound method
            predicate = predicate.args[0]
        for real in self._declarations.protocol.promises():
            if (
                real.only_asserts
                and real.kind is claim.fields["kind"]
                and _has_same_source(predicate, real.predicate)
            ):
                return Record(claim.cls, claim.fields | {"only_asserts": True})
        return claim

    def _listed(self, name: str) -> list[Generator]:
        cases = []
        for result in self._declarations.results("promises", self._interpreter.bags.items):
            promises = result.value.fixed or []
            self._note_unlisted([_heading(promise) for promise in promises])
            named = [promise for promise in promises if _heading(promise)[0] == name]
            if len(named) != 1:
                self.paths.refuse(f"promises(), which may not list '{name}' for all parameters")
            cases.append(result.of(named[0]))
        return cases

    def _note_unlisted(self, headings: list[tuple[Value, Value]]) -> None:
        known = [promise.name for promise in self._declarations.protocol.promises()]
        for name, kind in headings:
            if kind in SAFETY and name not in known:
                self.unlisted[name if isinstance(name, str) else "another promise"] = None
        if len(headings) > len(known) and (None, None) in headings:  # an unread one may be new
            self.unlisted["another promise"] = None

    def _claim(self, promise: Property) -> Value:
        call, lift = self._interpreter.call, self._interpreter.objects.lift
        if promise.refines is not None or promise.kind not in SAFETY or promise.role.name != "GOAL":
            self.paths.refuse(f"'{promise.name}', which is not a plain safety promise")
        test = promise.predicate
        if type(test) is Quantified and promise.kind is PropertyKind.ALWAYS:
            predicate = call(prelude.quantified, lift(test.relation), test.kind, test.count)
        else:
            predicate = lift(test)
        return call(
            prelude.Claim, promise.name, promise.kind, predicate, lift(promise.when), promise.only_asserts
        )

    @remembered
    def violation(self, claims: Claims, *arguments: Value) -> Term:
        """Return the condition that a promise is broken. An exception in it counts as that."""
        paths, interpreter = self.paths, self._interpreter
        known_failures = len(paths.failures)
        outer_variables = {*paths.path.outer.free, *paths.path.guard.free, *paths.path.fresh}
        visits = evolve(paths.visits, unchecked={})
        with paths.recording(visits):
            results = paths.explore(
                lambda: interpreter.call(prelude.Claim.is_broken, paths.pick(claims), *arguments)
            )
        for operation, conditions in visits.unchecked.items():
            paths.visits.unchecked.setdefault(operation._replace(is_in_promise=True), {}).update(conditions)
        cases = [any_of(result.where(interpreter.comparisons.formula(result.value)) for result in results)]
        for failure in paths.failures[known_failures:]:
            inner_variables = [name for name in failure.condition.free if name not in outer_variables]
            cases.append(terms.exists(inner_variables, failure.condition))
        del paths.failures[known_failures:]
        return terms.disj(*cases)

    # The world. Its record has a function for each member that is modelled.

    def world(self, *, is_hint: bool = False) -> Record:
        """Return the current world."""
        in_flight = partial(self._messages.in_flight, is_hint=is_hint)
        members = _NodesOfWorld(self._interpreter, self._nodes, self._state).members()
        members["roster"] = Record(
            Roster, {"observers": (*self._declarations.protocol.observers(), *self._added_observers)}
        )
        return Record(World, members | {"observer": partial(self._observer), "in_flight": in_flight})

    def world_after(self, changed: Record | None, is_up: bool | None) -> Record:
        """Return the nodes of the world after a step that may have changed a node, and whether that is up."""
        return Record(
            World, _NodesOfWorld(self._interpreter, self._nodes, self._state, changed, is_up).members()
        )

    def _observer(self, name: Value) -> Record:
        initial = self._observers.get(name)
        if isinstance(name, str) and name in self._added_observers:
            initial = self._interpreter.objects.lift(self._added_observers[name])
        if not isinstance(initial, Record):
            self.paths.refuse(
                f"the observer, which is {self.paths.why('not known for all parameters', initial)}"
            )
        owner = observer_owner(name)
        self._nodes.initial[owner] = [Generator((), TRUE, initial)]
        self._state.is_known(self._state.watched, owner)
        return self._state.record(owner, ())


class _NodesOfWorld:
    """The members of a world that concern its nodes. One node may be ``changed``, and may have gone up or down."""

    def __init__(
        self,
        interpreter: Interpreter,
        nodes: Nodes,
        state: State,
        changed: Record | None = None,
        is_up: bool | None = None,
    ) -> None:
        self._interpreter, self._nodes, self._state = interpreter, nodes, state
        self._changed, self._is_changed_up = changed, is_up

    def members(self) -> dict[str, Value]:
        return {
            "nodes": partial(self._select, False),
            "live": partial(self._select, True),
            "__iter__": partial(self._select, False),
            "__getitem__": partial(self._node),
            "is_up": partial(self._is_up),
        }

    def _node(self, name: Value) -> Record:
        node = self._state.record(*self._nodes.locate(name))
        if self._changed is None:
            return node
        is_changed = self._interpreter.comparisons.equal(node.fields["id"], self._changed.fields["id"])
        return self._changed if self._interpreter.paths.holds(is_changed) else node

    def _is_up(self, node: Value) -> Value:
        self._state.is_known(self._state.watched, UP)
        name = node.fields["id"] if isinstance(node, Record) else node
        owner, me = self._nodes.locate(name)
        if self._is_changed_up is not None and self._node(name) is self._changed:
            return self._is_changed_up
        return self._state.read(Stored(owner, UP, me))

    def _select(self, only_live: bool, /, kind: Any = Node) -> Value:
        def selected(name: Value) -> list[Value]:
            node = self._node(name)
            return [node] if not only_live or self._is_up(name) else []

        bags = self._interpreter.bags
        return bags.collected(tuple, bags.mapped(self._nodes.everybody(kind), selected))
