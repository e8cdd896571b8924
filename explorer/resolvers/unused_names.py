"""Validates the names in a model's ``may_be_unused``."""

import inspect
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from types import FunctionType
from typing import Any

from everyway.inspection.classes import with_subclasses
from everyway.inspection.lazy_imports import resolved_variables
from everyway.inspection.places import member_place
from everyway.invariants.machinery.property import Property
from everyway.language.declaration import call_declaration, check_arguments
from everyway.language.handler import handlers_of, message_types
from everyway.language.message import Message
from everyway.language.node import Node
from everyway.language.shared import Shared, inherited_action_names
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem, model_of
from everyway.support.errors import ModelError, did_you_mean
from everyway.support.spelling import normalize_name

from .promises import extra_promises, promised


def declared_unused(system: TransitionSystem) -> list[type | str]:
    """Return the entries of a model's ``may_be_unused`` and ``unused_at_this_size``.

    Raises ``ModelError`` for an entry that is neither a class nor the name of something that the model defines.
    """
    if not isinstance(system, (System, Shared)):
        return []
    return [*_read_entries(system, "may_be_unused"), *_read_entries(system, "unused_at_this_size")]


def _read_entries(system: System | Shared, setting: str) -> list[type | str]:
    """Return the entries of a declaration, which may be an attribute or a method."""
    model = model_of(system)
    declared: Any = getattr(model, setting, ())
    if inspect.ismethod(declared):
        check_arguments(model, setting)
        declared = call_declaration(model, setting)
    if declared is None:
        return []
    is_single = isinstance(declared, (str, type)) or not isinstance(declared, Iterable)
    entries = [declared] if is_single else list(declared)
    names = [one for one in entries if not isinstance(one, type | Property)]
    known = sorted(set(_known_names(system))) if names else []
    promises = [one for one in entries if isinstance(one, Property)]
    for name in (one for one in names if one not in known):
        same = [
            one for one in _known_promises(system) if normalize_name(one.name) == normalize_name(str(name))
        ]
        promises += same
        if not same:
            kinds = "message class, handler or promise" if isinstance(system, System) else "action or promise"
            advice = did_you_mean(name, known) if isinstance(name, str) else " Give its name as a string."
            raise ModelError(
                f"{type(model).__name__}.{setting} lists {name!r}, but no {kinds} has that name.{advice}",
                place=member_place(model, setting),
            )
    return [*(one for one in entries if not isinstance(one, Property)), *(one.name for one in promises)]


def _known_promises(system: System | Shared) -> Iterator[Property]:
    """Yield the model's promises, and those that its files define for other parameters or variants."""
    yield from (*promised(system), *extra_promises(system))
    for module in {kind.__module__ for kind in type(model_of(system)).__mro__} & sys.modules.keys():
        values = resolved_variables(vars(sys.modules[module])).values()
        yield from (one for one in values if issubclass(type(one), Property))


def _known_names(system: System | Shared) -> Iterator[str]:
    """Yield the names that may be listed, including those that only other parameters or variants use."""
    if isinstance(system, Shared):
        yield from inherited_action_names(type(system))
        return
    yield "timeouts"
    runs_code = any(node._runs() for node in system.start.values())
    if runs_code:
        yield from (function.__name__ for function in system.code.functions)
        yield from (error.__name__ for error in with_subclasses(Exception))
    messages = message_types(system.node_classes)
    used = (type(system.protocol), *system.node_classes, *messages)
    classes = {base for kind in used for base in kind.__mro__}
    modules = {kind.__module__ for kind in classes} - {"builtins"}
    for module in modules & sys.modules.keys():
        values = resolved_variables(vars(sys.modules[module])).values()
        classes.update(one for one in values if issubclass(type(one), type))
        yield from (one.__name__ for one in values if runs_code and type(one) is FunctionType)
    classes.update(one for one in with_subclasses(Node, Message) if one.__module__ in modules)
    for kind in classes:
        if issubclass(kind, Node):
            with suppress(ModelError):  # reported by a check that uses the class
                yield from (handler.name for handler in handlers_of(kind))
        elif issubclass(kind, (Message, *messages)):
            yield kind.__name__
