"""Withholds a pass if a handler, a message, an action, a function or a premise is dead, as behind a false guard.

A part that one check does not use is often recovery code. So it counts as dead only if it also stays unused in the
checks of ``related_checks.py``. These searches are short. They only have to find one use of each part, and a part that
they miss can be listed in ``may_be_unused``.
"""

import ast
from collections.abc import Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from types import FunctionType
from typing import Any, NamedTuple

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.control.check_limits import current_limits
from everyway.explorer.control.deadline import try_until
from everyway.explorer.control.interrupts import is_interrupted
from everyway.explorer.control.statistics import Statistics
from everyway.explorer.mistakes.vacuity import (
    DEAD_ACTION,
    IDLE_HANDLER,
    IDLE_TIMEOUTS,
    IGNORED_MESSAGE,
    UNMET_PREMISE,
    UNRECEIVED_MESSAGE,
    UNSENT_MESSAGE,
    notices,
)
from everyway.explorer.resolvers.unused_names import declared_unused
from everyway.inspection.classes import with_subclasses
from everyway.inspection.source import definition_of
from everyway.invariants.machinery.property import Property
from everyway.language import EverywayError, Kind, Model, Shared, System
from everyway.language.finding import Basis, Finding
from everyway.language.handler import Occasion, handlers_for, handlers_of, message_handlers, message_types
from everyway.language.node import role_of
from everyway.language.shared import action_names
from everyway.language.transition_system import TransitionSystem, model_of
from everyway.support.naming import enumerated, hyphenated, spaced

from .further_search import search_briefly
from .related_checks import related_models, with_all_faults, with_each_fault

DEAD_PART = "dead-part"
DEAD_FUNCTIONS = ("function-never-ran", "function-never-ended", "function-always-raises")
"""The notices about production code. A function is used once it has returned."""
UNHANDLED_MESSAGES = (IGNORED_MESSAGE, UNRECEIVED_MESSAGE)
FIRST_STATES = 2_000
"""The size of the first searches of each model, which find most uses."""
FIRST_WORK, LAST_WORK = 0.2, 1.0
"""The limits of those searches and of the last ones, in units of about a second."""
MAX_RELATIVES = 30
"""The most other models and parameter values that are searched."""

Part = Hashable
"""The function of a handler or an action, a class of messages, a ``_Handling``, the name of a promise with a premise,
or the result of ``_function_part``."""


class _Handling(NamedTuple):
    """The part that is used when some handler takes a step for a message of a class."""

    message: type


def with_dead_parts(check: Check, promises: Sequence[Property], findings: Sequence[Finding]) -> list[Finding]:
    """Return some findings, with a notice for each part that they call unused and that no further search uses.

    That notice replaces the original one, unless a report adds the guard of a handler to it. All searches end at the
    deadline of the running check, or after an interrupt.
    """
    suspects = {
        notice: parts for notice in notices(findings) if (parts := _parts_in(notice, check, promises))
    }
    suspects = {notice: parts for notice, parts in suspects.items() if not any(map(_is_of_library, parts))}
    if not suspects:
        return list(findings)
    search = _UseSearch(evolve(check, properties=promises), suspects)
    is_finished = bool(try_until(current_limits().deadline, search.run))
    dead = search.suspects
    kept = [
        one for one in findings if one not in dead or one.code in (IDLE_HANDLER, IDLE_TIMEOUTS, DEAD_ACTION)
    ]
    named = [notice for notice in dead if not _has_only_dead_handlers(notice, check.system, dead.values())]
    return [*kept, *(_withholding(notice, check.system, is_finished=is_finished) for notice in named)]


def _has_only_dead_handlers(notice: Finding, system: TransitionSystem, dead: Iterable[set[Part]]) -> bool:
    """Return whether a notice is about a message whose handlers all have a notice of their own."""
    if notice.code not in UNHANDLED_MESSAGES:
        return False
    return _expected_handlers(_messages_named(notice.subject, system), system) <= set().union(*dead)


def _withholding(notice: Finding, system: TransitionSystem, *, is_finished: bool) -> Finding:
    dead = Finding(DEAD_PART, notice.text, rests_on=Basis.SAMPLE, subject=notice.subject, role=notice.role)
    if notice.code in DEAD_FUNCTIONS:
        return dead
    fact, entries = notice.text, [notice.subject]
    if notice.code == IDLE_TIMEOUTS:
        entries = list(dict.fromkeys(name for _, name in _timeouts(system)))
        fact = f"{'timeouts' if entries[1:] else 'timeout'} {enumerated(entries)} never fired"
    if notice.code in (UNSENT_MESSAGE, *UNHANDLED_MESSAGES):
        entries = [_messages_named(notice.subject, system)[0].__name__]
    if not is_finished:
        fact += ", and the search for a use with other faults or parameters was cut short"
    elif isinstance(system, System):
        fact += ", even with one fault of each kind"
    text = f"{fact}; if that is intended, add {enumerated([*map(repr, entries)])} to may_be_unused"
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
    if notice.code in UNHANDLED_MESSAGES:
        messages = _messages_named(notice.subject, system)
        return set(map(_Handling, messages)) if _expected_handlers(messages, system) else set()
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


def _expected_handlers(messages: Iterable[type], system: Any) -> set[Part]:
    """Return the user's handlers of some messages, except those that are empty or listed in ``may_be_unused``."""
    listed = declared_unused(system)
    handlers = {
        getattr(kind, one.name)
        for message in messages
        for kind in system.node_classes
        for one in message_handlers(kind, message)
        if one.name not in listed
    }
    return {one for one in handlers if not (_is_empty(one) or _is_of_library(one))}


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
    """Return whether a part is inherited from a model of the library, which uses all its parts, or is built in."""
    return isinstance(part, type | FunctionType) and part.__module__.startswith("everyway.")


def _messages_named(name: str, system: Any) -> list[type]:
    return [kind for kind in _handled_messages(system) if hyphenated(kind.__name__) == name]


def _handled_messages(system: Any) -> list[type]:
    return list(with_subclasses(*message_types(system.node_classes)))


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
        parts.update(part for kind in _handled_messages(system) for part in (kind, _Handling(kind)))
    return parts


def _used_parts(system: TransitionSystem, statistics: Statistics) -> set[Part]:
    parts = set[Part](+statistics.premises)
    if isinstance(system, Shared):
        happened = {action.label.partition("(")[0] for action in statistics.action_counts}
        parts.update(
            getattr(type(system), name) for name in action_names(type(system)) if spaced(name) in happened
        )
    if isinstance(system, System):
        ended = [one for one in statistics.action_counts if not one.paused]
        steps: list[Any] = [*ended, *statistics.started_timers]
        parts.update(getattr(type(system.start[one.node]), one.handler, None) for one in steps if one.node)
        parts.update(base for kind in statistics.sent for base in kind.__mro__)
        parts.update(
            _Handling(one.message)
            for one in ended
            if one.kind is Kind.DELIVERY and one.handler and one.message
        )
    return parts


# Searches.


class _UseSearch:
    """Searches related checks for a use of each suspected part. The cheapest and likeliest come first."""

    def __init__(self, check: Check, suspects: dict[Finding, set[Part]]) -> None:
        self._check = check
        self.suspects = suspects
        """The notices that no search has refuted so far, each with the parts of which one must be used."""

    def run(self) -> bool:
        """Return whether the searches have ended by themselves, rather than by the time limit or an interrupt."""
        widest = self._search_first_states(self._check)
        relatives = [found for one in self._relatives() for found in self._search_first_states(one)]
        for check in (*widest, *with_each_fault(self._check)):
            self._search(check, LAST_WORK)
        for check in relatives:
            self._search(check, FIRST_WORK)
        return not self._must_stop()

    def _must_stop(self) -> bool:
        return is_interrupted() or current_limits().is_time_up()

    def _relatives(self) -> Iterator[Check]:
        model = model_of(self._check.system)
        for build in islice(related_models(model), MAX_RELATIVES) if isinstance(model, Model) else ():
            if not self.suspects or self._must_stop():
                return
            with suppress(Exception, SystemExit):  # nobody has asked for this class or value
                if (other := build()) != model:
                    yield evolve(Check.of(other), limits=self._check.limits)

    def _search_first_states(self, check: Check) -> list[Check]:
        """Search a few states with all faults that the model accepts. Return that check, if there is one."""
        for widest in with_all_faults(check):
            small = evolve(widest, limits=evolve(widest.limits, max_states=FIRST_STATES))
            searches = [small] if small.time_mode.is_timed else [small, evolve(small, search="dfs")]
            if all(self._search(one, FIRST_WORK) for one in searches):
                return [widest]
        return []

    def _search(self, check: Check, max_work: float) -> bool:
        """Drop the suspects that a search uses. Return False if the model raises an error."""
        if not self.suspects or self._must_stop():
            return True
        system = check.system
        try:
            defined = _defined_parts(check)
            defined |= {part for notice in self.suspects if (part := _function_part(notice, system))}
            if not any(parts & defined for parts in self.suspects.values()):
                return True
            used = _used_parts(system, search_briefly(check, max_work).search.statistics)
            used |= _returned_functions(system, self.suspects)
        except EverywayError:  # the model need not be written for these faults
            return False
        self.suspects = {notice: parts for notice, parts in self.suspects.items() if not parts & used}
        return True
