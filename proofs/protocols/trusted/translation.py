"""Translates a protocol and its promises to a first-order transition system that simulates the protocol."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from attrs import evolve, frozen

from everyway.invariants import Property, PropertyKind
from everyway.language import Kind
from everyway.language.handler import handlers_of

from . import terms
from .cells import GHOST, NETWORK, Action, Cell, Symbol, TransitionSystem, Updates, label
from .classes import fields_of
from .paths import Failure, Infeasible, Line, Visits
from .smt import Query
from .steps import Steps
from .terms import TRUE, Term, for_all
from .values import Generator, Record, Stored, any_of

_WORK_PER_STEP, _EFFORT_PER_QUERY = 10_000, 200_000
_UNHANDLED = {Kind.DELIVERY: "ignore", Kind.CRASH: "crash", Kind.RESTART: "restart"}
_UNSUPPORTED = {"variables": "shared variables", "in_flight": "messages in flight at the start"}
_RIGID = ("parameter:", "size:", "index:", "rank:", "place:", "start")


@frozen
class Hazard:
    """An exception that a step may raise."""

    step: str
    exception: str
    line: Line


class Translation(Steps):
    """A protocol with one goal for each of some promises. Raises ``Refusal`` if it cannot be read."""

    def __init__(self, promises: Sequence[Property | str], *arguments: Any) -> None:
        super().__init__(*arguments)
        cls = type(self.protocol)
        for name in ("network", "links", "timeouts", "assumes"):
            if hasattr(found := inspect.getattr_static(cls, name), "__get__") or name in fields_of(cls):
                self.point_to(getattr(found, "fget", None))
                self.refuse(f"{cls.__name__}.{name}, which is not a constant of the class")
        for name, what in _UNSUPPORTED.items():
            if getattr(self.protocol, name)() or any(x.value for x in self.declared(name, self.truth)):
                self.refuse(what)
        self._claims = {str(k): self.claims(promise) for k, promise in enumerate(promises)}
        self._failures: dict[Any, tuple[str, list[Failure]]] = {}  # of each step, with its name
        self.all_visits: dict[Any, Visits] = {}  # of the promises and of each step
        self._promised: set[tuple[str, str]] = set()  # the fields that the promises read
        self.initial[GHOST], self.step_promises = [Generator((), TRUE, Record(object, {}))], {}
        steps = [partial(self._paths, "network", None, None)]
        for owner, cls in self.classes.items():
            events = {one: one.name for one in handlers_of(cls)} | _UNHANDLED
            steps += [partial(self._paths, f"{cls.__name__}.{events[one]}", owner, one) for one in events]
        for name, claims in self._claims.items():
            if any(one.value.fields["kind"] is PropertyKind.EVERY_STEP for one in claims):
                self._results([*steps] * (not self.step_promises))  # finds the vocabulary at less cost
                self.step_promises[name] = claims
        initial, goals, *paths = self._results([self._goals, *steps])
        self.hazards = (
            self._hazards()
        )  # by the goal that excludes each; these follow the goals of the promises
        self.system = self._sliced(initial, [*goals, *self.hazards], [path for own in paths for path in own])

    @property
    def unchecked_lines(self) -> set[Line]:
        """The lines that may raise an exception for which there is no goal."""
        return {line for visits in self.all_visits.values() for line in visits.unchecked}

    def _hazards(self) -> dict[Term, Hazard]:
        conditions: dict[Hazard, list[Term]] = {}
        for step, failures in self._failures.values():
            for failure in failures:
                condition = self.upper(failure.condition)
                own = conditions.setdefault(Hazard(step, failure.exception, failure.line), [])
                own.append(terms.exists(condition.free, condition))
        goals = {~terms.disj(*own): hazard for hazard, own in conditions.items()}
        return {goal: hazard for goal, hazard in goals.items() if not self.is_impossible(~goal)}

    def is_impossible(self, condition: Term, premises: Sequence[Term] = ()) -> bool:
        """Return whether z3 shows that a condition is false in all states that satisfy some premises."""
        used = condition.symbols.union(*(premise.symbols for premise in premises))
        symbols = [symbol for cell in self.cells.values() for symbol in cell.symbols() if symbol.name in used]
        for sort in self.families:
            numberings = [f"{how}:{sort}" for how in ("index", "rank", "place")]
            symbols += [Symbol(name, (sort,), terms.INT) for name in numberings if name in used]
        facts = [for_all(fact.free, fact) for symbol in symbols for fact in symbol.facts()]
        query = Query([condition], [*self.facts, *facts, *premises])
        return self.solver.refutes(query.text, _EFFORT_PER_QUERY) is True

    def _results(self, tasks: Sequence[Callable[[], Any]]) -> list[Any]:
        """Return the initial conditions and the results of some tasks, once none of them changes the vocabulary."""
        results, order, first = dict[Any, Any](), list(tasks), self.variable_count
        while task := next((one for one in (self._start, *order) if one not in results), None):
            self.variable_count, self.discoveries, forgotten = first, {}, len(self.forgotten)
            results[task] = task()
            for discover in self.discoveries.values():
                discover()
            if self.discoveries:
                k = order.index(task) if task in order else 0
                results, order = {}, order[k:] + order[:k]
            if len(self.forgotten) > forgotten:  # messages may have other shapes now
                kept = [key for key in self.cells if key not in self.forgotten and key[0] != NETWORK]
                self.cells = {key: self.cells[key] for key in kept}
        return [results[one] for one in (self._start, *tasks)]

    def _start(self) -> dict[Cell, Term]:
        self.visits = Visits()
        return {one: self.initial_condition(one) for one in [*self.cells.values()] if one.owner != NETWORK}

    def _goals(self) -> list[Term]:
        found, self.touched = [], set()
        for name, claims in self._claims.items():
            self.visits = Visits()
            if name == "0":  # the others are hints, and no theorem depends on what those mean
                self.all_visits["promise"] = self.visits
            self.is_in_hint = name != "0"
            if name in self.step_promises:
                found.append(any_of(x for x in self.explore(self.read, Stored(GHOST, name, ())) if x.value))
            else:
                found.append(~self.upper(self.violation(claims, self.world())))
        self._promised, self.is_in_hint = set(self.touched), False
        return found

    def _paths(self, name: str, owner: str | None, event: Any) -> list[tuple[str, Generator]]:
        """Return the paths through a step. If they are too many, forget complex collections that no promise reads."""
        limit = self.work_left - _WORK_PER_STEP * (5 if self.step_promises else 1)

        def step() -> Updates:
            for field, cell in self.cells.items() if self.work_left < limit else ():
                is_complex = cell.kind is tuple or any(len(one.sorts) > 2 for one in cell.keys)
                if is_complex and cell.owner == owner and field not in self._promised:
                    self.forget(field, f"the field {cell.name}, which takes too many paths to follow")
            if self.discoveries and self.work_left < limit:
                raise Infeasible  # the result is void anyway
            return self.network_step() if owner is None else self.node_step(owner, event)

        self.failures, self.visits = [], Visits()
        paths = self.explore(step)
        self._failures[owner, event], self.all_visits[owner, event] = (name, self.failures), self.visits
        return [(name, one) for one in paths]

    def _sliced(self, initial: dict[Cell, Term], goals: list[Term], paths: list[Any]) -> TransitionSystem:
        """Return the system without the symbols that cannot influence the goals."""
        symbols = {one.name: one for cell in self.cells.values() for one in cell.symbols()}
        for shapes in (own for cell in self.cells.values() for own in (cell.keys, cell.shapes)):
            if len(set(map(label, shapes))) < len(shapes):
                self.refuse(f"different values that look alike, among {', '.join(map(label, shapes))}")
        same = {(name, one(*one.parameters)) for name, one in symbols.items()}
        paths = [(name, evolve(x, value=[u for u in x.value.items() if u not in same])) for name, x in paths]
        needed, size = set[str]().union(*(one.symbols for one in goals)), -1
        while size < (size := len(needed)):
            for _, path in paths:
                needed.update(*(new.symbols | path.guard.symbols for key, new in path.value if key in needed))
            for cell in {symbols[key].cell for key in needed & symbols.keys()} & initial.keys():
                needed.update(initial[cell].symbols, (one.name for one in cell.symbols()))
        guards: dict[Any, list[Term]] = {}
        for name, path in paths:
            names = {one: terms.variable(f"a{k}", one.sort) for k, one in enumerate(path.variables)}
            if effect := [(key, terms.substitute(new, names)) for key, new in path.value if key in needed]:
                guard = terms.substitute(self.upper(path.guard), names)
                guards.setdefault((name, *effect), []).extend(terms.operands(guard, "or"))
        actions = [_action(name, own, dict(effect)) for (name, *effect), own in guards.items()]
        symbols = {name: one for name, one in symbols.items() if name in needed}
        start = [initial[one] for one in initial if any(x.cell is one for x in symbols.values())]
        start += [for_all(x.parameters, ~x(*x.parameters)) for x in symbols.values() if x.cell not in initial]
        unused = {f"index:{sort}" for sort in self.families} - needed
        facts = [one for one in self.facts if one.symbols.isdisjoint(unused)]
        effects = [term for one in actions for term in (one.guard, *one.updates.values())]
        for one in terms.subterms(*facts, *start, *goals, *effects):
            if one.op == "app" and one.name not in symbols:
                assert one.name.startswith(_RIGID)
                symbols[one.name] = Symbol(one.name, tuple(part.sort for part in one.args), one.sort)
        facts += [for_all(fact.free, fact) for one in symbols.values() for fact in one.facts()]
        return TransitionSystem(symbols, facts, start, actions, goals)


def _action(name: str, guards: list[Term], updates: Updates) -> Action:
    guard = terms.factored(dict.fromkeys(guards))
    used = [one for term in (guard, *updates.values()) for one in term.free if one.name.startswith("a")]
    variables, guard, values = terms.solve(list(dict.fromkeys(used)), guard)
    return Action(name, variables, guard, {k: terms.substitute(new, values) for k, new in updates.items()})
