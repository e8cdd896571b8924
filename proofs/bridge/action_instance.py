"""Action instances: actions of a theory with values for their parameters."""

from collections.abc import Hashable

from attrs import frozen


def format_element(element: Hashable) -> str:
    """Return an element as text. A set of nodes is written as "A1+A2"."""
    return "+".join(sorted(map(str, element))) if isinstance(element, frozenset) else str(element)


@frozen
class ActionInstance:
    """An action with elements for its parameters."""

    action: str
    """The action's name."""
    values: tuple[Hashable, ...] = ()

    def __str__(self) -> str:
        return f"{self.action}({', '.join(map(format_element, self.values))})" if self.values else self.action
