"""Line coverage: finds the lines of a user's model that would build a step, but that a search never ran."""

import ast
from collections.abc import Iterator
from contextlib import suppress
from itertools import accumulate, islice

from everyway.counterexamples.trace import SourceLine
from everyway.inspection.source import definition_of, methods_of
from everyway.language.handler import handlers_of
from everyway.language.semantics.behaviour import Invocation, _arguments
from everyway.language.shared import Shared, acts
from everyway.language.system import System
from everyway.language.transition_system import SearchedSystem, TransitionSystem, initial_nodes
from everyway.support.early_end import must_end_early
from everyway.support.errors import ModelError

from .calls import probing, runs_production_code, users_lines
from .instrumentation import STEP_METHODS
from .recorders import Place, logging_conditions

MAX_CALLS = 20_000
"""The number of calls of handlers or actions that are repeated. A model that needs more gets no result."""


def step_lines(system: TransitionSystem) -> set[Place]:
    """Return the lines of a user's nodes or actions that build a step or assign to a shared variable."""
    nodes = [node for node in initial_nodes(system).values() if not runs_production_code(node)]
    kinds = {type(system)} if isinstance(system, Shared) else set(map(type, nodes))
    places = set()
    for method in {method for kind in kinds for method in methods_of(kind)}:
        file, definition = method.__code__.co_filename, definition_of(method.__code__)
        for node in ast.walk(definition) if definition else ():
            match node:
                case ast.Call(ast.Attribute(attr=name, end_lineno=int(line))) if name in STEP_METHODS:
                    places.add((file, line))
                case ast.Attribute(ast.Name("now"), ctx=ast.Store()):
                    places.add((file, node.lineno))
                case ast.Subscript(ast.Attribute(ast.Name("now")), ctx=ast.Store()):
                    places.add((file, node.lineno))
    return places


def lines_never_run(system: System | Shared) -> tuple[SourceLine, ...]:
    """Return the ``step_lines`` that no reachable state runs; none if that takes too long to find out.

    This process must have searched a ``System`` completely, so that its cache has every call of a handler.
    """
    missing = step_lines(system)
    if not missing:
        return ()
    calls = _repeat_handlers(system) if isinstance(system, System) else _repeat_actions(system)
    with probing(system), logging_conditions() as log, suppress(ModelError):
        for count in accumulate(calls):
            if missing <= log.executed or count > MAX_CALLS or must_end_early():
                return ()
            log.stack.clear()
        return users_lines(missing - log.executed)
    return ()


def _repeat_handlers(system: System) -> Iterator[int]:
    """Repeat the cached calls that had a step. Yield the number of calls after each batch."""
    behaviour = system.behaviour
    for key, outcomes in behaviour._known_outcomes.items():
        call = Invocation(*key)
        if isinstance(outcomes, tuple) and not runs_production_code(call.state):
            enabled = {outcome.action.handler for outcome in outcomes}
            for handler in handlers_of(type(call.state)):
                if handler.name in enabled:
                    behaviour._run_handler(call, handler, call.state, _arguments(call), call.seen)
            yield len(enabled)


def _repeat_actions(model: Shared) -> Iterator[int]:
    """Call the actions in every reachable state, depth-first. Yield the number of calls after each state."""
    for _ in reachable_states(model, MAX_CALLS):
        yield len(acts(model))


def reachable_states(
    system: TransitionSystem, max_states: int
) -> Iterator[tuple[object, list[tuple[object, object]]]]:
    """Yield each reachable state with its steps, depth-first. If more than ``max_states`` come, some may be missing."""
    searched = SearchedSystem(system)
    seen = dict.fromkeys(islice(searched.initial(), max_states + 1))
    waiting = list(seen)
    while waiting:
        state = waiting.pop()
        steps = searched.steps(state)
        for _, after in steps:
            if after not in seen:
                seen[after] = None
                waiting.append(after)
        yield state, steps
