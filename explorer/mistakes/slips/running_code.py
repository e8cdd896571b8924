"""Which functions a check runs. A model's code also has overridden methods, and promises that were not selected."""

from collections.abc import Collection
from types import FunctionType

from everyway.inspection.references import names_in
from everyway.inspection.source import methods_of
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.needs import getters_of
from everyway.invariants.machinery.property import Property
from everyway.language.node import Node
from everyway.language.purity.model_code import ModelCode
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem, initial_nodes, model_of

_DECLARATIONS = ("promises", "extra_promises", "nodes", "observers")
"""The methods of a model that refer to code which a check need not run."""


def functions_of_steps(system: TransitionSystem) -> list[FunctionType]:
    """Return the functions that compute the steps, or that say which states are final or within the boundary."""
    model, nodes = model_of(system), initial_nodes(system).values()
    observers = system.initial_observers if isinstance(system, System) else ()
    production = [code for node in nodes for code in node._runs()]
    methods = [one for one in methods_of(type(model)) if one.__name__ not in _DECLARATIONS]
    classes = {*map(type, [model, *nodes, *observers]), *(one for one in production if isinstance(one, type))}
    overridden = _overridden(classes)
    code = ModelCode([*nodes, *observers, *production, *methods, *_extended(type(model))])
    return [one for one in code.functions if one not in overridden]


def functions_of_promise(prop: Property, system: TransitionSystem) -> list[FunctionType]:
    """Return the functions that a promise may call. One that names a class of nodes does not call its handlers."""
    parts = [part for one in (prop, *properties_to_evaluate([prop])) for part in (one.predicate, one.when)]
    code = ModelCode([*parts, *getters_of([prop], initial_nodes(system).values())])
    of_nodes = ModelCode(cls for cls in code.classes() if issubclass(cls, Node)).functions
    return [one for one in code.functions if one not in of_nodes or one in parts]


def _overridden(classes: Collection[type]) -> set[FunctionType]:
    """Return the methods of the bases that none of the classes inherits or extends."""
    used = {method for cls in classes for method in (*methods_of(cls), *_extended(cls))}
    return {method for cls in classes for base in cls.__mro__ for method in methods_of(base)} - used


def _extended(cls: type) -> list[FunctionType]:
    """Return the methods of a class and its bases that one of the same name calls, as through ``super()``."""
    methods = [method for base in cls.__mro__ for method in methods_of(base)]
    called = {method.__name__ for method in methods if method.__name__ in names_in(method.__code__)}
    return [method for method in methods if method.__name__ in called.difference(_DECLARATIONS)]
