"""Refinement: a protocol implements an abstract specification under a refinement mapping.

Every initial state maps to an initial state of the specification, and every step to a step of it or to a stutter (Abadi
& Lamport, "The existence of refinement mappings", TCS 1991, section 2.4). Then the protocol satisfies every safety
property of the specification.
"""

from collections.abc import Callable, Hashable, Iterable
from typing import Any, Protocol

from attrs import field, frozen

from everyway.support.errors import ModelError
from everyway.support.naming import enumerated, shown, spaced

from .needs import Need, vacuous_if
from .property import Broken, Property, PropertyKind, broken, every_step

MAX_LISTED = 3
"""Maximum number of the specification's states or steps listed in a message."""


class Specification(Protocol):
    """The specification: any pure transition system over hashable states."""

    def initial(self) -> Iterable[Any]:
        """Return the initial states."""
        ...

    def steps(self, state: Any) -> Iterable[tuple[Any, Any]]:
        """Return the enabled actions, each with its next state."""
        ...


@frozen(eq=False)
class Refinement:
    """A specification and the mapping to it."""

    specification: Specification
    mapping: Callable[[Any], Hashable]
    _successors: dict[Hashable, list[tuple[Any, Hashable]]] = field(factory=dict)
    """Cache of the specification's steps by state."""

    def state(self, state: Any) -> Hashable:
        """Map a state to the specification.

        Raises ``ModelError`` if the result is not hashable.
        """
        mapped = self.mapping(state)
        try:
            hash(mapped)
        except TypeError:
            raise ModelError(
                f"the mapping returned {mapped!r}, which can be changed in place; use tuples and frozensets."
            ) from None
        return mapped

    def describe(self, state: Any) -> str:
        """Map a state to the specification and return it as text."""
        return self._format(self.state(state))

    def describe_all(self, states: Iterable[Any]) -> list[str]:
        """Map the states of a run to the specification and return them as text."""
        return [self.describe(state) for state in states]

    def _format(self, mapped: Any) -> str:
        words = getattr(self.specification, "describe", shown)
        return str(words(mapped))

    @property
    def _needs(self) -> tuple[Need, ...]:
        def stutters(before: Any, action: Any, after: Any) -> bool:
            return self.state(before) == self.state(after)

        return (vacuous_if(every_step(stutters, name="no step changes the result of the mapping")),)

    def at_start(self, state: Any) -> Broken | None:
        """Return why an initial state does not map to one of the specification; None if it does."""
        mapped = self.state(state)
        starts = list(self.specification.initial())
        if mapped in starts:
            return None
        known = " or ".join(self._format(start) for start in starts[:MAX_LISTED])
        return broken(f"it starts as {self._format(mapped)}, but the specification starts as {known}")

    def of_step(self, before: Any, action: Any, after: Any) -> bool | Broken:
        """Return True if a step maps to a step of the specification or to a stutter, or else why not."""
        was, now = self.state(before), self.state(after)
        if was == now:
            return True
        if was not in self._successors:
            self._successors[was] = list(self.specification.steps(was))
        steps = self._successors[was]
        if any(then == now for _, then in steps):
            return True
        own = list(dict.fromkeys(str(action) for action, _ in steps))
        if not own:
            could = "the specification can do nothing there"
        elif len(own) > MAX_LISTED:
            could = (
                f"the specification can only {', '.join(own[:MAX_LISTED])} and {len(own) - MAX_LISTED} more"
            )
        else:
            could = f"the specification can only {enumerated(own)}"
        node = getattr(action, "node", None)
        reason = f"{self._format(was)} becomes {self._format(now)}; {could}"
        return broken(reason, [node] if isinstance(node, str) else ())


def implements(
    specification: Specification, mapping: Callable[[Any], Hashable], *, name: str = "", promise: str = ""
) -> Property:
    """Claim that a protocol implements a specification.

    Args:
        specification: any transition system. An optional method ``describe(state)`` formats its states.
        mapping: a pure function from a state of the protocol to one of the specification.
        name: by default derived from the specification's class name.
        promise: by default the first paragraph of the specification's docstring.

    >>> from everyway.models.gray_lamport import TwoPhase, as_transaction_commit
    >>> from everyway.models.specifications import TransactionCommit
    >>> from everyway import check
    >>> model = TwoPhase(managers=2)
    >>> check(model, implements(TransactionCommit(model.names), as_transaction_commit)).outcome.value
    'holds'
    """
    kind = type(specification)
    words = name or f"implements {spaced(kind.__name__)}"
    lines = promise or " ".join((kind.__doc__ or "").strip().split("\n\n")[0].split())
    refinement = Refinement(specification, mapping)
    return Property(words, PropertyKind.EVERY_STEP, refinement.of_step, lines, refines=refinement)
