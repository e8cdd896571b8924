"""``EverSeen``: the history variable of the invariant modules. Users import it from ``invariants.consistency``."""

from collections.abc import Callable, Hashable, Iterable

from attrs import evolve, field, frozen

from everyway.language.observer import Event, Observer


@frozen
class EverSeen(Observer):
    """Records every value ever seen, such as all committed entries: a history variable."""

    of: Callable[[Event], Iterable[Hashable]] = field(eq=False, repr=False)
    """Returns the values to record from a step."""
    values: frozenset[Hashable] = frozenset()

    def observe(self, event: Event) -> EverSeen:
        """Return the values seen after a step."""
        seen = frozenset(self.of(event))
        return self if not seen or seen <= self.values else evolve(self, values=self.values | seen)
