"""Lets a check read hints as a proof does: a message that the network may repeat is in flight from its sending on."""

from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve, frozen

from everyway.invariants import Property
from everyway.language import Envelope, Event, Observer, Protocol, World
from everyway.language.arguments import given_parameters
from everyway.language.copying import construct

from .trusted.faults import Coverage

_OBSERVER = "history of messages"


@frozen
class _History(Observer):
    """Remembers every message that has been sent."""

    sent: frozenset[Envelope] = frozenset()

    def observe(self, event: Event) -> _History:
        return _History(self.sent.union(event.action.sent))


@frozen
class _WorldOfHint:
    """A world whose ``in_flight`` also has the delivered and the lost messages that may be repeated."""

    world: World
    coverage: Coverage

    def in_flight(self, message: type[Any] = object) -> tuple[Envelope, ...]:
        history = self.world.observer(_OBSERVER).sent
        staying = [sent for sent in history if isinstance(sent.message, message) and self._stays(sent)]
        others = [sent for sent in self.world.in_flight(message) if not self._stays(sent)]
        return (*sorted(staying, key=repr), *others)

    def _stays(self, sent: Envelope) -> bool:
        ends = (self.world[sent.sender], self.world[sent.to])
        return self.coverage.may_repeat(all(node.can_fail is not False for node in ends))

    def __getattr__(self, name: str) -> Any:
        return getattr(self.world, name)

    def __getitem__(self, name: str) -> Any:
        return self.world[name]

    def __iter__(self) -> Any:
        return iter(self.world)

    def __len__(self) -> int:
        return len(self.world)


def with_history(
    protocol: Protocol, hints: Sequence[Property], coverage: Coverage
) -> tuple[Protocol, list[Property]]:
    """Return the protocol with an observer of the sent messages, and the hints as promises that read it."""
    cls = type(protocol)

    def observers(self: Protocol) -> dict[str, Observer]:
        return {**cls.observers(self), _OBSERVER: _History()}

    def reading_history(predicate: Callable[..., Any]) -> Callable[..., Any]:
        def judge(*arguments: Any) -> Any:
            return predicate(
                *(_WorldOfHint(given, coverage) if isinstance(given, World) else given for given in arguments)
            )

        return judge

    members = {"__slots__": (), "__module__": cls.__module__, "observers": observers}
    promises = [
        evolve(hint, predicate=reading_history(hint.predicate), when=hint.when and reading_history(hint.when))
        for hint in hints
    ]
    return construct(type(cls.__name__, (cls,), members), given_parameters(protocol)), promises
