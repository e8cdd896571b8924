"""The boundary of a search, like TLC's ``CONSTRAINT``: states outside it are visited, but not expanded.

It consists of the model's own method ``within_boundary``, and of the check's ``Bound`` (``semantics/bound.py``).
"""

import copy
import weakref
from collections.abc import Callable
from typing import Any

from attrs import field, frozen

from everyway.inspection.places import definition_place, error_place, member_place, origin
from everyway.support.address_space import raise_if_out_of_memory
from everyway.support.errors import EverywayError, ModelError, describe_failure
from everyway.support.truth_value import is_numpy_bool

from .semantics.bound import NO_BOUND, Bound, StateParts
from .semantics.definition import SystemDefinition
from .shared import Shared, layout_of


@frozen
class Boundary:
    """Wraps a model's ``within_boundary`` method, and raises ``ModelError`` unless that returns True or False."""

    _method: Callable[[Any], Any]
    _place: str

    def __call__(self, state: Any) -> bool:
        """Return whether a state is within the boundary."""
        try:
            answer = self._method(state)
        except EverywayError as error:
            raise ModelError(f"{self._place}: {error}", code=error.code, place=error_place(error)) from error
        except Exception as error:
            raise_if_out_of_memory(error)
            raise ModelError(
                f"{self._place} {describe_failure(error)} ({origin(error)}).",
                code="raised",
                place=origin(error),
            ) from error
        if not (isinstance(answer, bool) or is_numpy_bool(answer)):
            raise ModelError(
                f"{self._place} returned {answer!r}, but it must return True or False.",
                place=definition_place(self._method),
            )
        return bool(answer)


@frozen
class BoundedBoundary:
    """The boundary of a check that has a bound."""

    _own: Boundary | None
    _bound: Bound
    _limits: tuple[Callable[[Any], bool], ...] = field(eq=False)

    def __call__(self, state: Any) -> bool:
        """Return whether a state is within the bound, and within the model's own boundary."""
        is_small = all(is_within(state) for is_within in self._limits)
        return is_small and (self._own is None or self._own(state))


_shared_bounds: dict[int, Bound] = {}
"""By the ``id()`` of a ``Shared`` model, which is its own system and has no room for a setting."""


def bound_of(system: Any) -> Bound:
    """Return the bound of a system; the empty one if it has none."""
    if isinstance(system, SystemDefinition):
        return system.bound
    return _shared_bounds.get(id(system), NO_BOUND)


def bounded_copy(model: Shared, bound: Bound) -> Shared:
    """Return an equal model that has another bound."""
    other = copy.copy(model)
    _shared_bounds[id(other)] = bound
    weakref.finalize(other, _shared_bounds.pop, id(other), None).atexit = False
    return other


def parts_of(system: SystemDefinition | Shared) -> StateParts:
    """Return the parts of a system's states that a bound can name."""
    if isinstance(system, Shared):
        return StateParts(layout_of(system)[0])
    nodes = {(name, type(node)): node for start in system.starts for name, node in start.items()}
    return StateParts(system.roster.layout, tuple(nodes.values()), system.roster.observers)


def boundary_of(system: Any) -> Callable[[Any], bool] | None:
    """Return the boundary of a protocol's system, a ``Shared`` model or a plain transition system, if it has one."""
    bound = bound_of(system)
    own = None if bound.replaces_boundary else own_boundary(system)
    if not bound:
        return own
    parts = parts_of(system)
    return BoundedBoundary(own, bound, tuple(parts.limit_test(name, limit) for name, limit in bound.limits))


def own_boundary(system: Any) -> Boundary | None:
    """Return the boundary that the model itself declares, if any."""
    model = system if hasattr(system, "within_boundary") else getattr(system, "protocol", None)
    method = getattr(model, "within_boundary", None)
    if method is None:
        return None
    place = f"{type(model).__name__}.within_boundary"
    if not callable(method):
        raise ModelError(
            f"{place} is {method!r}, but it must be a method: def within_boundary(self, state).",
            place=member_place(model, "within_boundary"),
        )
    return Boundary(method, place)
