"""Finds methods that were meant as handlers or actions, but lack a decorator and so never run."""

import dis
from collections.abc import Iterable, Iterator
from types import FunctionType

from everyway.inspection.mentions import is_attribute_used
from everyway.inspection.ownership import Owner, owner_of_class
from everyway.inspection.places import definition_place
from everyway.inspection.references import names_in
from everyway.language.finding import Basis, Finding
from everyway.language.handler import handlers_of
from everyway.language.purity.model_code import ModelCode
from everyway.language.shared import Shared, inherited_action_names
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem

_STEP_BUILDERS = frozenset({"become", "send"})
_LOOKUPS_BY_NAME = frozenset({"getattr", "methodcaller", "attrgetter"})
_HOOKS = ("is_final", "state_constraint", "within_boundary")
"""The methods of a model that everyway calls with a state."""


def undecorated_handlers(system: TransitionSystem) -> Iterator[Finding]:
    """Yield a notice for each public method that builds a step, has no decorator, and is mentioned nowhere."""
    methods: dict[FunctionType, str] = {}
    if isinstance(system, System):
        for kind in system.node_classes:
            methods.update(_step_methods(kind, (handler.name for handler in handlers_of(kind))))
    elif isinstance(system, Shared):
        methods.update(_step_methods(type(system), [*inherited_action_names(type(system)), *_HOOKS]))
    if not methods:
        return
    code = system.code if isinstance(system, System) else ModelCode([type(system), system])
    mentioned = {name for function in code.functions for name in names_in(function.__code__)}
    if mentioned & _LOOKUPS_BY_NAME:  # the model may compute the name of a method
        return
    decorators = "@action" if isinstance(system, Shared) else "@choice, @on(...) or @timeout"
    for method, name in methods.items():
        if name not in mentioned and not is_attribute_used(name, [method]):
            yield Finding(
                "handler-without-decorator",
                f"{definition_place(method)}: {name} builds a step, but never runs. Decorate it with {decorators}, "
                f"or delete it",
                rests_on=Basis.SOURCE,
            )


def _step_methods(kind: type, known: Iterable[str]) -> Iterator[tuple[FunctionType, str]]:
    """Yield the public methods that build steps, except the known ones and overrides of a library's methods."""
    skipped = set(known)
    for base in kind.__mro__:
        # A base in another module may serve other models too, which call its helpers.
        if owner_of_class(base) is not Owner.USER or base.__module__ != kind.__module__:
            skipped.update(vars(base))
    for name in sorted(set(dir(kind)) - skipped):
        method = getattr(kind, name, None)
        if not name.startswith("_") and isinstance(method, FunctionType) and _builds_step(method):
            yield method, name


def _builds_step(method: FunctionType) -> bool:
    """Return whether a method changes its node, sends a message, or seems to write a shared variable."""
    code = method.__code__
    if _STEP_BUILDERS.intersection(names_in(code)):
        return True
    if "now" not in code.co_varnames[: code.co_argcount]:
        return False
    return any(operation.opname in ("STORE_ATTR", "STORE_SUBSCR") for operation in dis.get_instructions(code))
