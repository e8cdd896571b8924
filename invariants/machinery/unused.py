"""Finds promises that a model's file defines but never uses, and that therefore are never checked."""

import symtable
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from types import ModuleType
from typing import Any

from everyway.inspection.contents import parts_of
from everyway.inspection.mentions import is_used_elsewhere, names_read, names_selected_in
from everyway.inspection.module_versions import is_users
from everyway.inspection.source import current_source
from everyway.language.declaration import call_declaration
from everyway.language.finding import Basis, Finding
from everyway.language.transition_system import TransitionSystem, model_of
from everyway.support.errors import EverywayError

from .property import Property

UNUSED_PROMISE = "promise-never-used"
"""The code of the notice. It does not apply to a check whose caller has selected the promises."""
_REFLECTION = frozenset({"globals", "getmembers"})
"""With these functions, any protocol of a file may list a promise without naming it."""


def unused_promises(system: TransitionSystem, checked: Sequence[Property] = ()) -> tuple[Finding, ...]:
    """Return a notice for each promise that is defined in a model's module but never referred to.

    A promise is used if the model lists it, if it is being checked, or if its name is read: in its own file (by a
    variant, another protocol or a formula), or in a module or a test that imports that file. One that a decorator
    has put in a global collection is used too.

    Args:
        system: a ``System``, a ``Shared`` model or a plain transition system.
        checked: the properties under check.
    """
    model = model_of(system)
    found = []
    for module in _modules_of(type(model)):
        file = module.__file__ or ""
        for name, promise in _unreferenced(module):
            is_asked = any(promise.name == other.name for other in (*checked, *_listed(model)))
            if not is_asked and not is_used_elsewhere(name, file):
                text = (
                    f"{Path(file).name} defines the promise '{promise.name}', but nothing uses it, so it was not "
                    f"checked: add {name} to promises(), or to extra_promises() to check it only with -p"
                )
                found.append(Finding(UNUSED_PROMISE, text, rests_on=Basis.SOURCE, subject=promise.name))
    return tuple(found)


def _modules_of(kind: type) -> Iterator[ModuleType]:
    """Yield the user's modules that define a model's class or one of its bases."""
    for name in dict.fromkeys(base.__module__ for base in kind.__mro__):
        if is_users(sys.modules.get(name)):
            yield sys.modules[name]


def _listed(model: Any) -> list[Property]:
    """Return the result of a model's ``promises()``, which may collect promises without naming them."""
    with suppress(EverywayError, AttributeError):  # the check itself reports this error
        listed = call_declaration(model, "promises")
        return [
            one
            for one in (listed if isinstance(listed, (list, tuple)) else [listed])
            if type(one) is Property
        ]
    return []


def _unreferenced(module: ModuleType) -> Iterator[tuple[str, Property]]:
    """Yield the promises that a module or one of its classes defines and its source never reads, with their names."""
    at_top = {name: value for name, value in vars(module).items() if type(value) is Property}
    in_classes = {
        name: value
        for kind in vars(module).values()
        if issubclass(type(kind), type) and kind.__module__ == module.__name__
        for name, value in vars(kind).items()
        if type(value) is Property
    }
    if not at_top and not in_classes:
        return
    source = current_source(module.__file__ or "").text
    if (unread := _unread_globals(source)) is None:
        return
    found = [(name, promise) for name, promise in at_top.items() if name in unread]
    found += [pair for pair in in_classes.items() if source and pair[0] not in names_read(source)]
    if found and _REFLECTION.isdisjoint(names_read(source)):
        selected = names_selected_in(source)
        yield from (
            (name, one) for name, one in found if name not in selected and not _is_collected(one, module)
        )


def _is_collected(promise: Property, module: ModuleType) -> bool:
    """Return whether a global collection of a module holds a promise."""
    collections = [one for key, one in vars(module).items() if not key.startswith("__")]
    items = [item for one in collections for item in parts_of(one, lambda _: False) or ()]
    return any(item is promise for item in items)


@lru_cache(maxsize=32)
def _unread_globals(source: str) -> frozenset[str] | None:
    """Return the names that a module assigns and never reads; None if it is being edited."""
    try:
        table = symtable.symtable(source, "<model>", "exec")
    except SyntaxError, ValueError:
        return None
    defined = frozenset(symbol.get_name() for symbol in table.get_symbols() if symbol.is_assigned())
    return defined.difference(_globals_read(table))


def _globals_read(table: symtable.SymbolTable) -> Iterator[str]:
    """Yield the global names read in a scope or its children, ignoring local variables of the same name."""
    for symbol in table.get_symbols():
        if symbol.is_referenced() and (symbol.is_global() or not isinstance(table, symtable.Function)):
            yield symbol.get_name()
    for child in table.get_children():
        yield from _globals_read(child)
