"""The checks that may use a part which a given check leaves unused: those with other faults, parameters or classes."""

import math
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Any

from attrs import evolve

from everyway.explorer.check import Check
from everyway.inspection.ownership import Owner, owner_of_class
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language import Budget, EverywayError, Faults, Model, System
from everyway.language.arguments import with_parameters
from everyway.language.semantics.time_mode import TimeMode
from everyway.language.time.timing import tries_pauses

_NEED_DECLARED_FIELDS = ("crashes", "restarts", "wipes")
"""The faults that are an error in a model whose fields are neither durable nor volatile."""


def with_all_faults(check: Check) -> Iterator[Check]:
    """Yield the check of the premises with one fault of every kind, and then its fallbacks for a model that raises.

    The first fallback has no crashes, and the second has only the faults of ``check``.
    """
    if isinstance(system := check.system, System):
        kinds = [kind for group in _fault_groups(system) for kind in group]
        for raised in (kinds, [kind for kind in kinds if kind not in _NEED_DECLARED_FIELDS]):
            budgets = {kind: max(1, getattr(system.faults, kind).count) for kind in raised}
            yield from _with_budgets(check, system.faults, budgets)
    yield _of_premises(check)


def with_each_fault(check: Check) -> Iterator[Check]:
    """Yield the check of the premises with each kind of fault alone, as many as the protocol declares."""
    if not isinstance(system := check.system, System):
        return
    declared = [limit for assumption in system.protocol.assumes for limit in assumption.at_most]

    def count_of(kind: str) -> int:
        limits = (int(most) for name, most in declared if name == kind and most < math.inf)
        return max(1, getattr(system.faults, kind).count, *limits)

    for group in (*_fault_groups(system), ("cuts",)):
        yield from _with_budgets(check, Faults(), dict.fromkeys(group, max(map(count_of, group))))


def _fault_groups(system: System) -> list[tuple[str, ...]]:
    """Return the usual kinds of faults, and those that the protocol declares. The kinds of a group occur together."""
    groups: list[tuple[str, ...]] = [("losses",), ("duplicates",), ("partitions",), ("suspicions",)]
    if system.timeouts.is_late:
        groups.append(("premature",))
    groups.append(("crashes", "restarts"))
    if any(kind == "wipes" for assumption in system.protocol.assumes for kind, _ in assumption.at_most):
        groups.append(("wipes",))
    if system.time_mode is TimeMode.DURATIONS and tries_pauses(system):
        groups.append(("pauses",))
    return groups


def _with_budgets(check: Check, faults: Faults, counts: dict[str, int]) -> Iterator[Check]:
    """Yield the check of the premises with some budgets replaced, unless the model refuses them."""
    budgets: Any = {kind: Budget(count) for kind, count in counts.items()}
    with suppress(EverywayError):
        yield evolve(_of_premises(check), system=check.system.replace(faults=evolve(faults, **budgets)))


def _of_premises(check: Check) -> Check:
    premises = [_premise_of(prop) for prop in check.properties if prop.when is not None]
    limits = evolve(check.limits, max_depth=None)
    return Check(check.system, premises, check.timing, limits=limits, symmetry=False)


def _premise_of(prop: Property) -> Property:
    """Return a property that is always true, so that a search only counts how often its premise is."""
    kind = prop.kind if prop.kind is PropertyKind.EVERY_STEP else PropertyKind.ALWAYS
    return Property(prop.name, kind, lambda *_: True, when=prop.when)


def related_models(model: Model) -> Iterator[Callable[[], Model]]:
    """Yield a constructor for the model with each neighbouring parameter value, and for each related class.

    A class is related if it shares a base class of the user's with the model. Only the modules of those bases are
    searched, so that the result does not depend on what else has been imported.
    """
    for change in _neighbouring_values(model):
        yield partial(with_parameters, model, change)
    bases = tuple(kind for kind in type(model).__mro__ if owner_of_class(kind) is not Owner.RUNTIME)
    modules = dict.fromkeys(kind.__module__ for kind in bases)
    members = [value for name in modules if name in sys.modules for value in vars(sys.modules[name]).values()]
    for kind in dict.fromkeys(one for one in (*bases, *members) if issubclass(type(one), type)):
        if issubclass(kind, Model) and any(base in kind.__mro__ for base in bases):
            yield kind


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
