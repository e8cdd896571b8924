"""Explains why an engine and the reference semantics disagree about a property."""

from collections.abc import Iterable
from typing import Any

from everyway.invariants.machinery.property import Property
from everyway.language.purity.determinism import PURITY_RULE, rebuild
from everyway.support.errors import EverywayError, ModelError


def disagreement(prop: Property, evaluated: Iterable[tuple[Any, ...]], text: str) -> EverywayError:
    """Return a ``ModelError`` if a property tells equal values apart, and otherwise an internal error.

    Args:
        prop: the property.
        evaluated: the arguments, each a state or a step, on one of which the engine got another result.
        text: the description of the internal error.
    """

    def holds(arguments: tuple[Any, ...]) -> bool:
        return not prop.is_premise_met(*arguments) or prop.judge(*arguments) is None

    for arguments in evaluated:
        if len({holds(arguments), holds(arguments), holds(rebuild(arguments))}) > 1:
            return impure_property(prop.name, arguments[0])
    if {"type", "World"} <= set(getattr(getattr(prop.predicate, "__code__", None), "co_names", ())):
        return ModelError(f"property '{prop.name}' may get a subclass of World. Use isinstance, not type.")
    return EverywayError(f"internal error: {text}")


def impure_property(name: str, state: Any) -> ModelError:
    """Return the error for a property whose result depends on more than a state."""
    return ModelError(
        f"property '{name}' returned something else when evaluated again, in the state: {state}\n{PURITY_RULE} "
        f"Compare nodes and messages with == or !=, not with 'is'.",
        code="impure",
    )
