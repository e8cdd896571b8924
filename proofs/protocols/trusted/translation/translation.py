"""The translation as a whole: it explores the promises and every step until the vocabulary suffices for all of them."""

import inspect
from collections.abc import Callable, Collection, Sequence
from functools import partial
from typing import Any

from attrs import frozen

from everyway.invariants import Property, PropertyKind
from everyway.invariants.machinery.connection import connect
from everyway.language import Kind, Protocol, System
from everyway.language.handler import Handler, handlers_of
from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import GHOST, NETWORK, Cell, Symbol, Updates, label
from everyway.proofs.protocols.trusted.faults import Coverage
from everyway.proofs.protocols.trusted.interpreter.classes import fields_of
from everyway.proofs.protocols.trusted.interpreter.interpreter import Interpreter
from everyway.proofs.protocols.trusted.interpreter.node_names import NUMBERINGS
from everyway.proofs.protocols.trusted.paths import Failure, Infeasible, Line, Paths, Unchecked, Visits
from everyway.proofs.protocols.trusted.smt import Query, Solver
from everyway.proofs.protocols.trusted.terms import INT, TRUE, Term
from everyway.proofs.protocols.trusted.values import Generator, Record, Stored, any_of

from .declarations import Declarations
from .messages import Messages
from .nodes import Nodes
from .promises import Promises
from .slicing import StepPath, sliced
from .state import Field, State
from .steps import Steps

_WORK_PER_STEP, _WORK_PER_WATCHED_STEP = 10_000, 50_000
"""After this much work on one step, its node's complex collections are forgotten."""
_MAX_HOLES_IN_A_SIMPLE_KEY = 2
_TOO_COMPLEX = "which takes too many paths to follow"
_EFFORT_PER_QUERY = 200_000
_WITHOUT_HANDLER = {Kind.DELIVERY: "ignore", Kind.CRASH: "crash", Kind.RESTART: "restart"}
_CONSTANTS = ("network", "links", "timeouts", "assumes")
_UNSUPPORTED = {"variables": "shared variables", "in_flight": "messages in flight at the start"}


@frozen
class Hazard:
    """An exception that a step may raise."""

    step: str
    exception: str
    line: Line


@frozen(eq=False)
class _Explored:
    """The paths through one step, those on which it raises, and what it has evaluated."""

    name: str
    paths: list[StepPath]
    failures: list[Failure]
    visits: Visits


class Translation:
    """A protocol as a transition ``system``. Raises ``Refusal`` if it cannot be read.

    Args:
        promises: the promise, and then its hints. A name stands for the promise that the protocol lists.
        fixed: the integer parameters that keep their values.
        work: the limit on the work of the interpreter.
    """

    def __init__(
        self,
        promises: Sequence[Property | str],
        protocol: Protocol,
        coverage: Coverage,
        fixed: Collection[str],
        solver: Solver,
        work: int,
    ) -> None:
        self.protocol, self.coverage, self.solver = protocol, coverage, solver
        self.paths = Paths(solver, work)
        self._interpreter = interpreter = Interpreter(self.paths)
        self.declarations = Declarations(interpreter, protocol, fixed)
        self.nodes = Nodes(interpreter, self.declarations)
        self.state = State(interpreter, self.nodes)
        interpreter.read = self.state.read
        self.messages = Messages(interpreter, self.nodes, self.state, coverage)
        real = [promise for promise in promises if isinstance(promise, Property)]
        real += [promise for promise in protocol.promises() if promise.name in promises]
        self.added_observers = connect(System(protocol), real).added_observers
        self.promises = Promises(
            interpreter, self.declarations, self.nodes, self.state, self.messages, self.added_observers
        )
        self.steps = Steps(interpreter, self.nodes, self.state, self.messages, self.promises, coverage)
        self._refuse_unsupported()
        self._claims = [self.promises.claims(promise) for promise in promises]
        self._read_by_promises: set[Field] = set()
        self._visits_of_promise = Visits()

        tasks = self._tasks_for_steps()
        self._add_step_promises(tasks)
        initial, goals, *steps = self._settled([self._goals, *tasks])
        self.visits: list[Visits] = [self._visits_of_promise, *(step.visits for step in steps)]
        """What the promise and the steps evaluate. No theorem depends on what the hints mean."""
        self.hazards = self._hazards(steps)
        """The exceptions that steps may raise, by the goal that excludes each."""
        self._refuse_ambiguous_symbols()
        step_paths = [path for step in steps for path in step.paths]
        cells, all_goals = self.state.cells.values(), [*goals, *self.hazards]
        self.system = sliced(cells, self.paths.facts, initial, step_paths, all_goals, self.state.upper)

    def reachable_unchecked(self, invariant: Sequence[Term]) -> tuple[list[Unchecked], list[Line]]:
        """Return the operations that may raise without a goal in a state that an invariant allows, in two groups.

        The first prevent a proof. The second are the lines of handlers that work on a field that was forgotten to save
        work. The translation lets such an operation succeed with any result, so no goal holds because it raises.
        """
        obstacles, conditional = set(), set()
        for visits in self.visits:
            for operation, conditions in visits.unchecked.items():
                has_forgotten_operand = any(_TOO_COMPLEX in reason for reason in operation.reasons)
                if has_forgotten_operand and not operation.is_in_promise:
                    conditional.add(operation.line)
                elif not self.is_impossible(terms.upper(terms.disj(*conditions)), invariant):
                    obstacles.add(operation)
        return sorted(obstacles), sorted(conditional)

    def is_impossible(self, condition: Term, premises: Sequence[Term] = ()) -> bool:
        """Return whether z3 shows that a condition is false in all states that satisfy some premises."""
        symbols = [symbol for cell in self.state.cells.values() for symbol in cell.symbols()]
        for sort in self.nodes.families:
            symbols += [Symbol(f"{numbering}:{sort}", (sort,), INT) for numbering in NUMBERINGS]
        used = condition.symbols.union(*(premise.symbols for premise in premises))
        facts = [fact for symbol in symbols if symbol.name in used for fact in symbol.facts()]
        query = Query([condition], [*self.paths.facts, *facts, *premises])
        return self.solver.refutes(query.text, _EFFORT_PER_QUERY) is True

    # Refusals.

    def _refuse_unsupported(self) -> None:
        cls = type(self.protocol)
        for name in _CONSTANTS:  # the coverage is computed from them, once for all parameters
            member = inspect.getattr_static(cls, name)
            if hasattr(member, "__get__") or name in fields_of(cls):
                self.paths.point_to(getattr(member, "fget", None))
                self.paths.refuse(f"{cls.__name__}.{name}, which is not a constant of the class")
        for method, what in _UNSUPPORTED.items():
            if getattr(self.protocol, method)() or self._may_declare(method):
                self.paths.refuse(what)

    def _may_declare(self, method: str) -> bool:
        return any(
            result.value for result in self.declarations.results(method, self._interpreter.comparisons.truth)
        )

    def _refuse_ambiguous_symbols(self) -> None:
        """Refuse shapes with the same label, which would share their symbols."""
        for cell in self.state.cells.values():
            for shapes in (cell.keys, cell.shapes):
                labels = [label(shape) for shape in shapes]
                if len(set(labels)) < len(labels):
                    self.paths.refuse(f"different values that look alike, among {', '.join(labels)}")

    # The explorations. Each task returns its result, and may discover that the vocabulary lacks something.

    def _settled(self, tasks: Sequence[Callable[[], Any]]) -> list[Any]:
        """Return the initial conditions and the results of some tasks, once none of them changes the vocabulary."""
        results: dict[Callable[[], Any], Any] = {}
        order, first_variable = list(tasks), self.paths.variable_count
        while task := next((task for task in (self._start, *order) if task not in results), None):
            self.paths.variable_count, self.paths.failures, self.paths.visits = first_variable, [], Visits()
            results[task] = task()
            if self.state.apply_discoveries():
                results = {}
                if task in order:  # begin with this task, which is the most likely to discover more
                    position = order.index(task)
                    order = order[position:] + order[:position]
        return [results[task] for task in (self._start, *tasks)]

    def _tasks_for_steps(self) -> list[Callable[[], _Explored]]:
        tasks: list[Callable[[], _Explored]] = [
            partial(self._explore, "network", None, self.steps.network_step)
        ]
        for owner, cls in self.nodes.classes.items():
            events: list[tuple[Handler | Kind, str]] = [
                (handler, handler.name) for handler in handlers_of(cls)
            ]
            events += _WITHOUT_HANDLER.items()
            for event, name in events:
                step = partial(self.steps.node_step, owner, event)
                tasks.append(partial(self._explore, f"{cls.__name__}.{name}", owner, step))
        return tasks

    def _add_step_promises(self, tasks: Sequence[Callable[[], _Explored]]) -> None:
        self.nodes.initial[GHOST] = [Generator((), TRUE, Record(object, {}))]
        for number, claims in enumerate(self._claims):
            if any(case.value.fields["kind"] is PropertyKind.EVERY_STEP for case in claims):
                # Most of the vocabulary is found at less cost while no promise watches the steps.
                self._settled(() if self.steps.step_promises else tasks)
                self.steps.step_promises[str(number)] = claims

    def _start(self) -> dict[Cell, Term]:
        cells = [cell for cell in self.state.cells.values() if cell.owner != NETWORK]
        return {cell: self.state.initial_condition(cell) for cell in cells}

    def _goals(self) -> list[Term]:
        """Return a formula for each promise that implies it."""
        goals = []
        self.state.touched, self._visits_of_promise = set(), self.paths.visits
        for number, claims in enumerate(self._claims):
            if str(number) in self.steps.step_promises:
                values_of_flag = self.paths.explore(self.state.read, Stored(GHOST, str(number), ()))
                goals.append(any_of(case for case in values_of_flag if case.value))
            else:
                violation = self.promises.violation(claims, self.promises.world(is_hint=number > 0))
                goals.append(~self.state.upper(violation))
            self.paths.visits = Visits()  # those of the hints are not kept
        self._read_by_promises = set(self.state.touched)
        return goals

    def _explore(self, name: str, owner: str | None, step: Callable[[], Updates]) -> _Explored:
        paths = self.paths
        limit = paths.work_left - (_WORK_PER_WATCHED_STEP if self.steps.step_promises else _WORK_PER_STEP)

        def run() -> Updates:
            if paths.work_left < limit:
                self._forget_complex_fields(owner)
                if self.state.discoveries:  # the result is void anyway
                    raise Infeasible
            return step()

        results = [
            StepPath(name, result.variables, result.guard, result.value) for result in paths.explore(run)
        ]
        return _Explored(name, results, paths.failures, paths.visits)

    def _forget_complex_fields(self, owner: str | None) -> None:
        """Forget an owner's lists and its collections of large records, unless a promise reads them."""
        for field, cell in self.state.cells.items():
            has_large_keys = any(len(key.sorts) > _MAX_HOLES_IN_A_SIMPLE_KEY for key in cell.keys)
            if (
                cell.owner == owner
                and (cell.kind is tuple or has_large_keys)
                and field not in self._read_by_promises
            ):
                self.state.forget(field, f"the field {cell.name}, {_TOO_COMPLEX}")

    def _hazards(self, steps: Sequence[_Explored]) -> dict[Term, Hazard]:
        conditions: dict[Hazard, list[Term]] = {}
        for step in steps:
            for failure in step.failures:
                condition = self.state.upper(failure.condition)
                hazard = Hazard(step.name, failure.exception, failure.line)
                conditions.setdefault(hazard, []).append(terms.exists(condition.free, condition))
        goals = {~terms.disj(*cases): hazard for hazard, cases in conditions.items()}
        return {goal: hazard for goal, hazard in goals.items() if not self.is_impossible(~goal)}
