"""Sufficient conditions: a simple case in which an invariant holds, for invariants that the prover cannot read."""

import inspect
from collections.abc import Callable
from functools import partial, wraps
from typing import Any

from attrs import evolve

from .property import Predicate, Property, PropertyKind


def true_if(condition: Predicate) -> Callable[[Predicate], Predicate]:
    """Return a decorator that makes a predicate true wherever a condition is. The prover proves the condition."""
    return partial(_either, condition)


def _either(condition: Predicate, predicate: Predicate) -> Predicate:
    @wraps(predicate)
    def either(world: Any) -> Any:
        return condition(world) is True or predicate(world)

    return either


def strengthened(promise: Property) -> Property:
    """Return an invariant with the condition of its ``true_if`` as the predicate, and any other promise unchanged."""
    predicate = promise.predicate
    # An attribute could not mark the function, because ``wraps`` copies attributes to wrappers that require more.
    has_condition = inspect.isfunction(predicate) and predicate.__code__ in _either.__code__.co_consts
    if promise.kind is not PropertyKind.ALWAYS or not has_condition:
        return promise
    return evolve(promise, predicate=inspect.getclosurevars(predicate).nonlocals["condition"])
