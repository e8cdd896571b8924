"""The boundary of a search, like TLC's ``CONSTRAINT``: states outside it are visited, but not expanded."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from attrs import frozen

from everyway.inspection.places import definition_place, error_place, member_place, origin
from everyway.support.address_space import raise_if_out_of_memory
from everyway.support.errors import EverywayError, ModelError
from everyway.support.truth_value import is_numpy_bool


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
                f"{self._place} raised {type(error).__name__}: {error} ({origin(error)}).",
                code="raised",
                place=origin(error),
            ) from error
        if not (isinstance(answer, bool) or is_numpy_bool(answer)):
            raise ModelError(
                f"{self._place} returned {answer!r}, but it must return True or False.",
                place=definition_place(self._method),
            )
        return bool(answer)


def boundary_of(system: Any) -> Boundary | None:
    """Return the boundary of a protocol's system, a ``Shared`` model or a plain transition system, if it has one."""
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
