"""Withholds a pass if a handler, an action, a function or a premise is dead, as behind a guard that is never true.

A part that one check does not use is often recovery code. So it counts as dead only if it also stays unused under one
fault of each kind, with other parameters or switches, and in the other models of its file. These searches are short.
They only have to find one use of each part, and a part that they miss can be listed in ``may_be_unused``.
"""

import ast
import sys
from collections.abc import Generator, Hashable, Iterable, Iterator, Sequence
from contextlib import closing, suppress
from itertools import islice
from typing import Any

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.control.statistics import Statistics
from everyway.explorer.mistakes.vacuity import (
    DEAD_ACTION,
    IDLE_HANDLER,
    IDLE_TIMEOUTS,
    UNMET_PREMISE,
    UNSENT_MESSAGE,
    notices,
)
from everyway.explorer.resolvers.unused_names import declared_unused
from everyway.inspection.references import names_in
from everyway.inspection.source import definition_of
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language import Budget, EverywayError, Faults, Model, Shared, System
from everyway.language.arguments import with_parameters
from everyway.language.finding import Basis, Finding
from everyway.language.handler import Occasion, handlers_for, handlers_of, message_types
from everyway.language.node import role_of
from everyway.language.purity.model_code import ModelCode
from everyway.language.shared import action_names
from everyway.language.transition_system import TransitionSystem, model_of
from everyway.support.naming import enumerated, hyphenated, spaced

from .further_search import search_briefly

DEAD_PART = "dead-part"
DEAD_FUNCTIONS = ("function-never-ran", "function-never-ended", "function-always-raises")
"""The notices about production code. A function is used once it has returned."""
FIRST_STATES = 2_000
"""The size of the first searches of each model, which find most uses."""
FIRST_WORK, LAST_WORK = 0.2, 1.0
"""The limits of those searches and of the last ones, in units of about a second."""
MAX_RELATIVES = 30
"""The most other models and parameter values that are searched."""

Part = Hashable
"""The function of a handler or an action, a class of messages, the name of a promise with a premise, or the result
of ``_function_part``."""


def with_dead_parts(check: Check, promises: Sequence[Property], findings: Sequence[Finding]) -> list[Finding]:
    """Return some findings, with a notice for each part that they call unused and that no further search uses.

    That notice replaces the original one, unless a report adds the guard of a handler to it.
    """
    suspects = {
        notice: parts for notice in notices(findings) if (parts := _parts_in(notice, check, promises))
    }
    suspects = {notice: parts for notice, parts in suspects.items() if not any(map(_is_of_library, parts))}
    with closing(_searches(evolve(check, properties=promises))) as searches:
        while suspects and (search := next(searches, None)):
            further, max_work = search
            defined = _defined_parts(further)
            defined |= {part for notice in suspects if (part := _function_part(notice, further.system))}
            if any(parts & defined for parts in suspects.values()):
                with suppress(EverywayError):  # the model need not be written for these faults
                    used = _used_parts(further.system, search_briefly(further, max_work).search.statistics)
                    used |= _returned_functions(further.system, suspects)
                    suspects = {notice: parts for notice, parts in suspects.items() if not parts & used}
    kept = [
        one
        for one in findings
        if one not in suspects or one.code in (IDLE_HANDLER, IDLE_TIMEOUTS, DEAD_ACTION)
    ]
    return [*kept, *(_withholding(notice, check.system) for notice in suspects)]


def _withholding(notice: Finding, system: TransitionSystem) -> Finding:
    dead = Finding(DEAD_PART, notice.text, rests_on=Basis.SAMPLE, subject=notice.subject, role=notice.role)
    if notice.code in DEAD_FUNCTIONS:
        return dead
    fact, entries = notice.text, [notice.subject]
    if notice.code == IDLE_TIMEOUTS:
        entries = list(dict.fromkeys(name for _, name in _timeouts(system)))
        fact = f"{'timeouts' if entries[1:] else 'timeout'} {enumerated(entries)} never fired"
    if notice.code == UNSENT_MESSAGE:
        entries = [_messages_named(notice.subject, system)[0].__name__]
    faults = ", even with one fault of each kind" if isinstance(system, System) else ""
    text = f"{fact}{faults}; if that is intended, add {enumerated([*map(repr, entries)])} to may_be_unused"
    return evolve(dead, text=text, promises=[notice.subject] if notice.code == UNMET_PREMISE else None)


# Parts.


def _parts_in(notice: Finding, check: Check, promises: Sequence[Property]) -> set[Part]:
    """Return the parts of which one must be used to refute a notice; empty if it is about no part."""
    system = check.system
    if notice.code == UNMET_PREMISE:
        return {prop.name for prop in promises if prop.name == notice.subject}
    if notice.code == DEAD_ACTION:
        return {getattr(type(system), notice.subject)}
    if notice.code == UNSENT_MESSAGE:
        return set(_messages_named(notice.subject, system))
    if notice.code == IDLE_HANDLER:
        kinds = (kind for kind in system.node_classes if role_of(kind) == notice.role)
        handlers = {getattr(kind, notice.subject) for kind in kinds if hasattr(kind, notice.subject)}
        return {handler for handler in handlers if not _is_empty(handler)}
    if notice.code == IDLE_TIMEOUTS:
        return {getattr(kind, name) for kind, name in _timeouts(system)}
    return {part} if (part := _function_part(notice, system)) else set()


def _timeouts(system: Any) -> list[tuple[type, str]]:
    """Return the class and the name of each timeout handler that is expected to do something."""
    listed = declared_unused(system)
    return [
        (kind, one.name)
        for kind in system.node_classes
        for one in handlers_for(kind, Occasion.TIMEOUT)
        if one.name not in listed and not _is_empty(getattr(kind, one.name))
    ]


def _function_part(notice: Finding, system: TransitionSystem) -> Part | None:
    """Return what identifies the function that a notice is about; None if the system's node does not run such code."""
    if notice.code not in DEAD_FUNCTIONS or not isinstance(system, System) or notice.role not in system.start:
        return None
    code = [getattr(one, "__qualname__", "") for one in system.start[notice.role]._runs()]
    return notice.role, notice.subject, *code


def _returned_functions(system: TransitionSystem, suspects: Iterable[Finding]) -> set[Part]:
    nodes = system.start if isinstance(system, System) else {}
    found = [one for node in nodes.values() for one in node._findings(nodes)]
    dead = {_function_part(one, system) for one in found}
    return {_function_part(one, system) for one in suspects} - dead


def _is_of_library(part: Part) -> bool:
    """Return whether a part is inherited from a model of the library, which uses all its parts."""
    return getattr(part, "__module__", "").startswith("everyway.models.")


def _messages_named(name: str, system: Any) -> list[type]:
    return [kind for kind in message_types(system.node_classes) if hyphenated(kind.__name__) == name]


def _is_empty(handler: Any) -> bool:
    """Return whether a handler is written to do nothing, as one that ignores a message or overrides another."""
    definition = definition_of(handler.__code__) if hasattr(handler, "__code__") else None
    if not isinstance(definition, ast.FunctionDef):
        return False
    values = (getattr(one, "value", one) for one in definition.body)
    return all(value is None or isinstance(value, ast.Pass | ast.Constant) for value in values)


def _defined_parts(check: Check) -> set[Part]:
    system, parts = check.system, set[Part](prop.name for prop in check.properties)
    if isinstance(system, Shared):
        parts.update(getattr(type(system), name) for name in action_names(type(system)))
    if isinstance(system, System):
        parts.update(getattr(kind, one.name) for kind in system.node_classes for one in handlers_of(kind))
        parts.update(message_types(system.node_classes))
    return parts


def _used_parts(system: TransitionSystem, statistics: Statistics) -> set[Part]:
    parts = set[Part](+statistics.premises)
    if isinstance(system, Shared):
        happened = {action.label.partition("(")[0] for action in statistics.action_counts}
        parts.update(
            getattr(type(system), name) for name in action_names(type(system)) if spaced(name) in happened
        )
    if isinstance(system, System):
        steps: list[Any] = [*statistics.action_counts, *statistics.started_timers]
        parts.update(getattr(type(system.start[one.node]), one.handler, None) for one in steps if one.node)
        parts.update(base for kind in statistics.sent for base in kind.__mro__)
    return parts


# Searches.


def _searches(check: Check) -> Generator[tuple[Check, float]]:
    """Yield the checks that may use a part, each with its limit on work. The cheapest and likeliest come first."""
    yield from _first_searches(islice(_with_faults(check), 1))
    relatives: list[Check] = []
    for relative in islice(_relatives(check), MAX_RELATIVES):
        relatives += islice(_with_faults(relative), 1)
        yield from _first_searches(relatives[-1:])
    yield from _with_flipped_switches(check)
    yield from ((one, LAST_WORK) for one in _with_faults(check))
    yield from ((one, FIRST_WORK) for one in relatives)


def _with_flipped_switches(check: Check) -> Iterator[tuple[Check, float]]:
    """Yield the first searches with each Boolean global that the model reads negated, as ``HAS_BUG = False``.

    The global has its other value until the next item is requested or the generator is closed.
    """
    model = model_of(check.system)
    code = check.system.code if isinstance(check.system, System) else ModelCode([type(model)])
    if code.cached_functions() or not isinstance(model, Model):
        return  # a cache would keep results from the other value
    switches = {
        (function.__module__, name): function.__globals__
        for function in code.functions
        for name in sorted(names_in(function.__code__))
        if isinstance(function.__globals__.get(name), bool)
    }
    for (_, name), namespace in islice(switches.items(), MAX_RELATIVES):
        value = namespace[name]
        try:
            namespace[name] = not value
            with suppress(EverywayError):
                yield from _first_searches(islice(_with_faults(Check.of(model)), 1))
        finally:
            namespace[name] = value


def _first_searches(checks: Iterable[Check]) -> Iterator[tuple[Check, float]]:
    for check in checks:
        small = evolve(check, limits=evolve(check.limits, max_states=FIRST_STATES))
        yield small, FIRST_WORK
        if not check.time_mode.is_timed:
            yield evolve(small, search="dfs"), FIRST_WORK


def _with_faults(check: Check) -> Iterator[Check]:
    """Yield the check of the premises with at least one fault of every kind, and then with each kind alone."""
    system = check.system
    premises = [_premise_of(prop) for prop in check.properties if prop.when is not None]
    limits = evolve(check.limits, max_depth=None)
    plain = Check(system, premises, check.timing, limits=limits, symmetry=False)
    if not isinstance(system, System):
        yield plain
        return
    kinds = [
        "losses",
        "duplicates",
        "partitions",
        "suspicions",
        *(["premature"] if system.timeouts.is_late else []),
    ]
    singles = [*([kind] for kind in kinds), ["crashes", "restarts"]]
    for raised in ([kind for single in singles for kind in single], *singles):
        budgets: Any = {kind: Budget(max(1, getattr(system.faults, kind).count)) for kind in raised}
        with suppress(EverywayError):
            faults = evolve(system.faults if len(raised) > 2 else Faults(), **budgets)
            yield evolve(plain, system=system.replace(faults=faults))


def _premise_of(prop: Property) -> Property:
    """Return a property that is always true, so that a search only counts how often its premise is."""
    kind = prop.kind if prop.kind is PropertyKind.EVERY_STEP else PropertyKind.ALWAYS
    return Property(prop.name, kind, lambda *_: True, when=prop.when)


def _relatives(check: Check) -> Iterator[Check]:
    """Yield the checks of the model's bases, of its neighbouring parameter values, and of the others in its files."""
    model = model_of(check.system)
    if not isinstance(model, Model):
        return
    bases = [kind for kind in type(model).__mro__ if issubclass(kind, Model)]
    modules = dict.fromkeys(
        kind.__module__ for kind in bases if not kind.__module__.startswith("everyway.language")
    )
    members = (
        value for name in modules if name in sys.modules for value in list(vars(sys.modules[name]).values())
    )
    others = [kind for kind in members if isinstance(kind, type) and issubclass(kind, Model)]
    kinds = [kind for kind in dict.fromkeys([*bases, *others]) if kind.__module__ in modules]
    for change in _neighbouring_values(model):
        with suppress(EverywayError, ValueError, AssertionError):  # from a bound or a validator
            yield Check.of(with_parameters(model, change))
    for kind in kinds:
        with suppress(EverywayError, TypeError, NotImplementedError):  # it needs arguments, or is only a base
            if (other := kind()) != model:
                yield Check.of(other)


def _neighbouring_values(model: Model) -> Iterator[dict[str, Any]]:
    with suppress(EverywayError):  # the type of a parameter is unknown
        for parameter in model.parameters():
            value = getattr(model, parameter.name)
            if isinstance(value, bool):
                others: list[Any] = [not value]
            elif isinstance(value, int) and not parameter.choices:
                others = [value + 1, value + 2, value - 1]
            else:
                others = [parameter.parse(text) for text in parameter.choices]
            yield from ({parameter.name: other} for other in others if other != value)
