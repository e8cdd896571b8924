"""Refuses a model that lists its promises under another name than ``promises``, so that none would be checked."""

import inspect
import sys
from collections.abc import Iterable, Mapping
from functools import cached_property
from itertools import islice
from types import FunctionType

from everyway.inspection.ownership import Owner, owner_of, owner_of_class
from everyway.inspection.places import member_place
from everyway.inspection.references import closure_of, names_in, references_of
from everyway.invariants.machinery.property import Property
from everyway.language import Model, ModelError

LIKELY_NAMES = ("invariants", "invariant", "properties", "promise")


def refuse_misnamed_promises(model: object) -> None:
    """Raise ``ModelError`` if a model does not define ``promises``, and another of its members has some."""
    if inspect.getattr_static(model, "promises", Model.promises) is not Model.promises:
        return
    for kind in type(model).__mro__:
        if owner_of_class(kind) is Owner.RUNTIME:
            continue
        for name, member in vars(kind).items():
            # Other methods are not called, because they may be slow or have effects.
            is_candidate = name in LIKELY_NAMES or _refers_to_promises(member, model, set())
            if is_candidate and not name.startswith("__") and _provides_promises(model, name):
                raise ModelError(
                    f"{kind.__name__}.{name} has promises, but only those that the method promises() returns are "
                    f"checked.\nReturn them from `def promises(self)`. To check none, return [] from it.",
                    place=member_place(model, name),
                )


def _refers_to_promises(value: object, model: object, seen: set[FunctionType]) -> bool:
    """Return whether a value has promises, or is a function that uses one or a way to create one."""
    if isinstance(value, property):
        value = value.fget
    elif isinstance(value, cached_property):
        value = value.func
    elif isinstance(value, staticmethod | classmethod):
        value = value.__func__
    if not isinstance(value, FunctionType):
        value = inspect.getattr_static(value, "__wrapped__", value)  # as with functools.cache
    if not isinstance(value, FunctionType):
        return isinstance(value, Property | list | tuple | set | dict | frozendict) and _has_promises(value)
    if owner_of(value.__globals__) is not Owner.USER:
        return str(value.__module__).startswith("everyway.invariants")
    if value in seen:
        return False
    seen.add(value)
    names = names_in(value.__code__)
    if "promises" in names:  # those of another model
        return True
    references = references_of(value, _may_follow_import)
    used = [reference.space.get(reference.name) for reference in references]
    used += [inspect.getattr_static(model, name, None) for name in names]  # as in self.limit_for(node)
    return any(_refers_to_promises(one, model, seen) for one in (*used, *closure_of(value).values()))


def _may_follow_import(module: str, _file: str) -> bool:
    """Return whether a module can be examined without running code that the user has not imported yet."""
    return module in sys.modules or module.startswith("everyway.invariants.")


def _provides_promises(model: object, name: str) -> bool:
    try:
        member = getattr(model, name)
        return _has_promises(member() if inspect.isroutine(member) else member)
    except Exception:  # such as a method that needs arguments
        return False


def _has_promises(value: object) -> bool:
    """Return whether a value is a promise, or a collection that begins with one."""
    if isinstance(value, Mapping):
        value = value.values()
    items = islice(value, 1) if isinstance(value, Iterable) else [value]
    return any(isinstance(item, Property) for item in items)
