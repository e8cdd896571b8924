"""Finds attributes of a model that look like settings of a check, such as ``faults``, but that nothing reads."""

from __future__ import annotations

import ast
import inspect
import linecache
from collections.abc import Collection, Iterator
from contextlib import suppress
from types import MemberDescriptorType

from everyway.explorer.control.limits import Limits
from everyway.inspection.ownership import Owner, namespace_of, owner_of_class
from everyway.language import Budget, Fairness, Faults, Network, Observer, Shared, System, Timeouts, Timing
from everyway.language.assumption import Assumption
from everyway.language.finding import Finding
from everyway.language.transition_system import TransitionSystem

_PASS_FAULTS = (
    "Give fault budgets to the check, as in --losses 1, or limit them with assumes = (assume(...),)"
)
_ADVICE: dict[type, str] = {
    Faults: _PASS_FAULTS,
    Budget: _PASS_FAULTS,
    Limits: "Give limits to the check, as in --max-states or limits=",
    Timing: "A protocol declares its time bounds as timing = Timing(...)",
    Network: "A protocol declares its networks as network or links",
    Timeouts: "A protocol declares when timeouts fire as timeouts",
    Fairness: "A model declares its fairness as fairness",
    Assumption: "A protocol lists its assumptions in assumes",
    Observer: "A protocol returns its observers from observers()",
}
"""For each type of setting, how to give it effect."""
_READ_OF_PROTOCOLS = ("fairness", "network", "links", "timeouts", "assumes")


def unread_settings(system: TransitionSystem) -> Iterator[Finding]:
    """Yield a notice for each attribute of a model or node that holds a setting which has no effect."""
    if isinstance(system, Shared):
        yield from _unread(system, ("fairness",))
    elif isinstance(system, System):
        has_timing = system.protocol.declared_timing() is not None
        yield from _unread(
            system.protocol, (*_READ_OF_PROTOCOLS, "timing") if has_timing else _READ_OF_PROTOCOLS
        )
        for node in {type(node): node for node in system.start.values()}.values():
            yield from _unread(node, (), also_read_by=type(system.protocol))


def _unread(
    owner: object, read_by_everyway: Collection[str], also_read_by: type = object
) -> Iterator[Finding]:
    own_classes = _users_classes(type(owner))
    for name in dict.fromkeys(name for cls in own_classes for name in vars(cls)):
        advice = "" if name in read_by_everyway or name.startswith("__") else _advice(owner, name)
        if advice and not any(_is_read(name, cls) for cls in (*own_classes, *_users_classes(also_read_by))):
            place = f"{type(owner).__name__}.{name}"
            yield Finding("unread-setting", f"{place} has no effect, because nothing reads it. {advice}")


def _users_classes(cls: type) -> list[type]:
    return [base for base in cls.__mro__ if owner_of_class(base) is Owner.USER]


def _advice(owner: object, name: str) -> str:
    """Return how to give effect to an attribute that holds a setting, or several; empty for any other attribute."""
    value = inspect.getattr_static(owner, name)  # runs no property
    if isinstance(value, MemberDescriptorType):
        value = getattr(owner, name, None)
    if name == "timing" and (isinstance(value, (str, dict)) or inspect.isfunction(value)):
        return _ADVICE[Timing] if hasattr(owner, "declared_timing") else ""
    items = (
        value.values() if isinstance(value, dict) else value if isinstance(value, (tuple, list)) else [value]
    )
    return next((advice for item in items for kind, advice in _ADVICE.items() if isinstance(item, kind)), "")


def _is_read(name: str, cls: type) -> bool:
    """Return whether the file that defines a class reads a name, as an attribute or as a variable."""
    with suppress(SyntaxError):
        tree = ast.parse("".join(linecache.getlines(namespace_of(cls).get("__file__") or "")))
        for node in ast.walk(tree):
            match node:
                case ast.Attribute(attr=found, ctx=ast.Load()) | ast.Name(id=found, ctx=ast.Load()) if (
                    found == name
                ):
                    return True
                case ast.Call(func=ast.Name("getattr"), args=[_, ast.Constant(text), *_]) if text == name:
                    return True
    return False
