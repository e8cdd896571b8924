"""The observers as tables: their *memories*, and the *events* that change them.

An event is what a step means to each observer:

- None, if the observer ignores the step in every state.
- For an ``EverSeen``, the values that it adds. Such a step is silent once they have been seen.
- Otherwise the step itself. It is *loud*: it may matter later even if it changes nothing now, so it never waits.
"""

from collections.abc import Hashable
from typing import Any, NamedTuple

from attrs import evolve

from everyway.invariants.machinery.ever_seen import EverSeen
from everyway.language.action import Kind
from everyway.language.observer import Event, Observer, constant_fields
from everyway.language.recording import Recorder
from everyway.language.system import System
from everyway.support.numbering import Numbering

from .conditions import NotReducibleError

NO_EVENT = 0
RESEND_FIELDS = ("sent", "unsent", "is_repeated", "")
"""The fields in which a resending action depends on the messages in flight; "" stands for the whole action."""

Memory = tuple[Observer, ...]


class Occurrence(NamedTuple):
    """A step as the observers get it."""

    events: tuple[Event, ...]
    is_resend: bool = False
    """Whether the real step leaves out the messages that are still in flight."""


Effects = tuple[frozenset[Hashable] | Occurrence | None, ...]


class Events:
    """The memories and events of one system, given the initial state of its observers."""

    def __init__(self, system: System, initial: Memory) -> None:
        self._system, self._names = system, system.roster.observers
        self._blank = [
            evolve(observer, values=frozenset()) if type(observer) is EverSeen else observer
            for observer in initial
        ]
        self.memories = Numbering[Memory]()
        self.effects = Numbering[Effects]()
        self.effects.number((None,) * len(initial))
        self.observed: dict[tuple[int, int], int] = {}
        """The memory after each pair of a memory and an event that was asked for."""

    def number(self, occurrence: Occurrence) -> int:
        """Return the event of a step."""
        if not self._names:
            return NO_EVENT
        effects: list[Any] = []
        for name, observer in zip(self._names, self._blank, strict=True):
            if type(observer) is EverSeen:
                seen: Any = self._observe(name, observer, occurrence)
                effects.append(seen.values or None)
            else:
                effects.append(None if self._always_ignores(observer, occurrence) else occurrence)
        return self.effects.number(tuple(effects))

    def is_loud(self, event: int) -> bool:
        """Return whether an event may change a memory later although it does not now."""
        return event != NO_EVENT and any(
            isinstance(effect, Occurrence) for effect in self.effects.values[event]
        )

    def observe(self, memory: int, event: int) -> int:
        """Return the memory after an event."""
        if (memory, event) not in self.observed:
            parts = zip(self._names, self.memories.values[memory], self.effects.values[event], strict=True)
            self.observed[memory, event] = self.memories.number(tuple([self._apply(*part) for part in parts]))
        return self.observed[memory, event]

    def _apply(self, name: str, observer: Any, effect: frozenset[Hashable] | Occurrence | None) -> Any:
        if effect is None:
            return observer
        if isinstance(effect, frozenset):
            return (
                observer if effect <= observer.values else evolve(observer, values=observer.values | effect)
            )
        after = self._observe(name, observer, effect)
        is_same_automaton = type(after) is type(observer) and all(
            getattr(after, field) is getattr(observer, field) for field in constant_fields(type(observer))
        )
        if not is_same_automaton:  # ``_always_ignores`` has asked only the initial one
            raise NotReducibleError(f"the observer {name} changes its class or its settings")
        return after

    def _always_ignores(self, observer: Observer, occurrence: Occurrence) -> bool:
        """Return whether an observer ignores a step without reading its own state."""
        recorder = Recorder()
        watched = recorder.copy(0, "observer", 0, observer)
        events = occurrence.events
        if occurrence.is_resend:
            events = _with_recorded_actions(recorder, events)
        try:
            if any(watched.observe(event) is not watched for event in events):
                return False
        except Exception:  # the step may never meet the initial state
            return False
        constants = constant_fields(type(observer))
        return all(
            read.field not in RESEND_FIELDS if read.part == "action" else read.field in constants
            for read in recorder.reads
        )

    def _observe(self, name: str, observer: Observer, occurrence: Occurrence) -> Observer:
        """Return an observer after a step. The result must not depend on which messages are in flight."""
        after = self._after_events(name, observer, occurrence.events)
        if occurrence.is_resend:
            recorder, action = Recorder(), occurrence.events[-1].action
            hash(self._after_events(name, observer, _with_recorded_actions(recorder, occurrence.events)))
            # These steps do not happen at all if there is nothing to resend.
            may_not_happen = action.crashed or action.kind in (Kind.CHOICE, Kind.TIMEOUT)
            if any(read.field in RESEND_FIELDS for read in recorder.reads) or (
                may_not_happen and after != observer
            ):
                raise NotReducibleError(f"the observer {name} notices whether a message is resent")
        return after

    def _after_events(self, name: str, observer: Observer, events: tuple[Event, ...]) -> Observer:
        for event in events:
            observer = self._system.observed(name, observer, event)
        return observer


def _with_recorded_actions(recorder: Recorder, events: tuple[Event, ...]) -> tuple[Event, ...]:
    return tuple(evolve(event, action=recorder.copy(0, "action", 0, event.action)) for event in events)
