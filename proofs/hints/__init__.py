"""Hints for the models of the library whose proofs the search does not find. They are proved again each time."""

from importlib import import_module
from importlib.util import find_spec, module_from_spec

from everyway.counterexamples.wording.labels import library_original
from everyway.inspection.ownership import namespace_of
from everyway.invariants import Property
from everyway.language import Protocol

_MODULES = {"everyway.models.paxos.Paxos": "everyway.proofs.hints.paxos"}
"""For a protocol's class, the module whose ``HINTS`` has the hints of each promise. Variants get none."""


def supplied_hints(protocol: Protocol, promise: Property) -> list[Property]:
    """Return the hints that come with the library for a promise, if any."""
    module = _hint_module(type(protocol))
    return list(import_module(module).HINTS.get(promise.name, ())) if module else []


def hints_for_copy(protocol: Protocol, promise: Property) -> list[Property]:
    """Return the library's hints for a user's copy of a model, with the copy's classes. An edit may make them false."""
    original = library_original(type(protocol))
    if original is None or (name := _hint_module(original)) is None:
        return []
    spec = find_spec(name)
    assert spec is not None
    assert spec.loader is not None
    module = module_from_spec(spec)  # a second instance, so that the library's own hints keep their classes
    spec.loader.exec_module(module)
    copied = namespace_of(type(protocol))
    for variable, value in list(vars(module).items()):
        if getattr(value, "__module__", None) == original.__module__:
            if variable not in copied:
                return []
            setattr(module, variable, copied[variable])
    return list(module.HINTS.get(promise.name, ()))


def _hint_module(cls: type) -> str | None:
    return _MODULES.get(f"{cls.__module__}.{cls.__qualname__}")
