"""The part of a state space that the run page contains, encoded as tables.

A state refers to local states, messages and actions by index, so that shared values are stored once.
"""

import time
from collections import deque
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Any

import attrs

from everyway.counterexamples.conditions.calls import Prober
from everyway.counterexamples.roles.machines import event_of
from everyway.counterexamples.roles.phases import phase_of
from everyway.counterexamples.runs.recording import caption, diagram_story, mark_tone
from everyway.counterexamples.runs.traffic import QueuePlace, queue_key, traffic_of
from everyway.counterexamples.values.expressions import format_in_full, format_value
from everyway.counterexamples.values.parts import parts_of, values_of
from everyway.counterexamples.wording.abbreviations import Abbreviations
from everyway.counterexamples.wording.labels import (
    dates_of,
    describe_changes,
    describe_writes,
    message_label,
    node_label,
)
from everyway.counterexamples.wording.requests import with_request
from everyway.counterexamples.wording.sentences import calm, told
from everyway.language.action import EFFECTS, Action, Kind, is_fault
from everyway.language.boundary import boundary_of
from everyway.language.message import Call, Envelope
from everyway.language.node import Node, as_declared
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem
from everyway.language.workers import has_workers, names_workers, own_fields, view
from everyway.language.world import World
from everyway.support.naming import spaced

ORDINARY_CHARS, MAX_LARGE_CHARS = 1_000, 500_000
"""The length of a local state's values as text that is not counted, and the limit on the excess of all states."""

Distances = Callable[[Sequence[Any]], Sequence[tuple[int, ...]]]
"""Returns, for each given state, its distance to a violation of each property."""
Reasons = Callable[[Any, tuple[int, ...]], dict[int, str]]
"""Given a state and its distances, returns the reason for each property that it violates, by tab index."""
Breaks = Callable[[Any, Any, Any], Sequence[int]]
"""Given a state, an action and the next state, returns the tab indices of the step properties that are violated."""


class Interned(dict[Any, int]):
    """Assigns consecutive indices to values on first use."""

    def __call__(self, value: Any) -> int:
        """Return the index of a value, adding it if it is new."""
        return self.setdefault(value, len(self))


class Space:
    """The states and transitions that have been expanded so far.

    ``TABLES`` names the lookup tables that grow as states are added.

    Args:
        steps: returns the steps out of a state: pairs of an action and the state after it.
        distances: returns the distance of states to a violation of each property.
        reasons: returns why a state violates a property.
        breaks: returns the properties that a step violates.
        tones: the colour class of each state label.
        shorten: the short forms of long messages.
        system: the system, for the wording of its steps.
        read: the fields that the promises read; None if steps do not list the fields that they change.
    """

    TABLES = ("strings", "messages", "actions", "distances")

    def __init__(
        self,
        steps: Callable[[Any], Iterable[tuple[Any, Any]]],
        distances: Distances,
        reasons: Reasons,
        breaks: Breaks,
        tones: dict[str, str],
        shorten: Abbreviations,
        system: TransitionSystem | None = None,
        read: Collection[str] | None = None,
    ) -> None:
        self._steps, self._distances, self._reasons, self._breaks = steps, distances, reasons, breaks
        self._tones, self._shorten, self._system, self._read = tones, shorten, system, read
        self._prober = None if system is None else Prober(system)
        self.state_fields: dict[str, Sequence[str]] = {}
        """For each node, the fields whose values are its states in the role diagram."""
        self.states: list[Any] = []
        self.edges: dict[int, list[tuple[Any, int]]] = {}
        """For each expanded state, its steps as pairs of an action and the index of the next state."""
        self._number: dict[Any, int] = {}
        self._known_distances: dict[int, tuple[int, ...]] = {}
        self.strings, self.messages, self.actions, self.distances = (
            Interned(),
            Interned(),
            Interned(),
            Interned(),
        )
        self.locals: list[Interned] = []
        self._queues = Interned()

    def add(self, state: Any) -> int:
        """Return the index of a state, adding it if it is new."""
        key = state, self._dates((state.states, state.cells) if isinstance(state, World) else ())
        if key not in self._number:
            self._number[key] = len(self.states)
            self.states.append(state)
        return self._number[key]

    def _dates(self, value: Any) -> tuple[str, ...]:
        """Return the times of the deadlines in a value. Equal values occur at different times of a run."""
        has_deadlines = isinstance(self._system, System) and self._system.nodes_with_deadlines
        return dates_of(value) if has_deadlines else ()

    def expand(self, number: int) -> list[tuple[Any, int]]:
        """Return the steps out of a state."""
        if number not in self.edges:
            self.edges[number] = [
                (action, self.add(after)) for action, after in self._steps(self.states[number])
            ]
        return self.edges[number]

    def explore(self, max_states: int, seconds: float) -> None:
        """Expand states breadth-first from those already added, up to ``max_states`` or for ``seconds``.

        Like a search, this stops at the model's boundary. States with large values are slow to encode, so fewer of
        them are added; see ``MAX_LARGE_CHARS``.
        """
        until = time.monotonic() + seconds
        is_within = boundary_of(self._system)
        waiting = deque(range(len(self.states)))
        seen = set(waiting)
        measured: set[Any] = set()
        chars_left = MAX_LARGE_CHARS
        while waiting and len(self.edges) < max_states and chars_left > 0 and time.monotonic() < until:
            number = waiting.popleft()
            if is_within is not None and not is_within(self.states[number]):
                continue
            for _, after in self.expand(number):
                if after not in seen:
                    seen.add(after)
                    waiting.append(after)
                    new = set(_local_states(self.states[after])) - measured
                    measured |= new
                    chars_left -= sum(map(_excess_chars, new))

    # Encoding for the page.

    def tables(self) -> dict[str, Any]:
        """Return all tables as JSON-serialisable values."""
        rows = self.rows(range(len(self.states)))
        return {
            "states": rows,
            "locals": [
                {"fields": self._fields(place), "states": self.told(place)}
                for place in range(len(self.locals))
            ],
            "effects": {kind.value: attrs.asdict(effects) for kind, effects in EFFECTS.items()},
            **{name: list(getattr(self, name)) for name in self.TABLES},
        }

    def rows(self, numbers: Iterable[int], *, with_steps: bool = True) -> list[list[Any]]:
        """Return a row for each state.

        Its columns are the local states, the status of each node, the messages in flight, the distances, the sides of a
        partition, the steps (0 if it is not expanded), the reasons for violations, and the messages that are cut off.
        """
        numbers = list(numbers)
        lacking = [number for number in numbers if number not in self._known_distances]
        distances = self._distances([self.states[number] for number in lacking])
        self._known_distances.update(zip(lacking, distances, strict=True))
        return [self._row(number, with_steps) for number in numbers]

    def _row(self, number: int, with_steps: bool) -> list[Any]:
        state, distance = self.states[number], self._known_distances[number]
        is_world = isinstance(state, World)
        places = _local_states(state)
        while len(self.locals) < len(places):
            self.locals.append(Interned())
        edges = self.edges.get(number) if with_steps else None
        reasons = self._reasons(state, distance) if 0 in distance else {}
        in_flight = state.in_flight() if is_world else ()
        messages = [self._message(one, queue_key(one), with_request(one, state)) for one in in_flight]
        return [
            [self.locals[place]((one, self._dates(one))) for place, one in enumerate(places)],
            "".join(_status(state, node) for node in state) if is_world else "1",
            messages,
            self.distances(distance),
            "|".join(" ".join(side) for side in state.sides) if is_world else "",
            0 if edges is None else [self._edge(state, *edge) for edge in edges],
            {tab: self.strings(words) for tab, words in reasons.items()} or 0,
            [
                message
                for message, envelope in zip(messages, in_flight, strict=True)
                if not state.can_reach(envelope.sender, envelope.to)
            ],
        ]

    def _edge(self, state: Any, action: Any, after: int) -> list[Any]:
        breaks = list(self._breaks(state, action, self.states[after]))
        return [self._action(action, state, self.states[after]), after, *([breaks] if breaks else [])]

    def told(self, place: int, since: int = 0) -> list[list[Any]]:
        """Return a node's local states from index ``since`` on, each as its label, tone, values, phase and workers.

        ``place`` is the node's index. The shared variables, if any, come after the last node.
        """
        return [self._local(one) for one, _ in list(self.locals[place])[since:]]

    def _local(self, one: Any) -> list[Any]:
        if isinstance(one, tuple) and isinstance(self.states[0], World):
            return ["", "idle", [format_value(value) for value in one]]
        if isinstance(self.states[0], World):
            word = node_label(one)
            return [
                calm(word, self.states[0].roster.names),
                self._tones.get(word, "idle"),
                [format_value(getattr(one, name)) for name in _field_names(one)],
                phase_of(one, self.state_fields.get(one.id, ())),
                _worker_values(one),
            ]
        return ["", "idle", [value for _, value in parts_of(one)]]

    def _fields(self, place: int) -> list[str]:
        first, _ = next(iter(self.locals[place]))
        if isinstance(first, tuple) and isinstance(self.states[0], World):
            return list(self.states[0].roster.layout.names)
        if isinstance(self.states[0], World):
            return _field_names(first)
        return [name or "state" for name, _ in parts_of(first)]

    def _message(self, envelope: Envelope, key: Envelope, named: Envelope) -> int:
        """Return the index of a message, given its ``queue_key`` and its copy for display.

        Its row has the sender, the receiver, the label, a short label, the queue, and both ends as text.
        """
        label = message_label(envelope.message)
        queue, ends = self._queues(key), f"{named.sender} → {named.to}"
        return self.messages((envelope.sender, envelope.to, label, self._shorten(label), queue, ends))

    def _traffic(self, action: Action, before: World, after: World) -> tuple[Any, ...]:
        """Return the fields of a step's ``Traffic``. A message is the index of its row or of its queue."""
        assert isinstance(self._system, System)
        traffic, queue = traffic_of(self._system, before, action, after), self._queues

        def added(envelopes: Sequence[Envelope], places: Sequence[QueuePlace]) -> tuple[Any, ...]:
            pairs = zip(envelopes, places, strict=True)
            return tuple((self._message(one, place.key, one), place.position) for one, place in pairs)

        return (
            tuple((queue(old), queue(new)) for old, new in traffic.expired),
            traffic.taken and (queue(traffic.taken.key), traffic.taken.position),
            int(traffic.is_kept),
            added(action.copies, traffic.copies),
            added(action.sent_by_node, traffic.sent),
            tuple((queue(place.key), place.position, queue(key)) for place, key in traffic.forgotten),
            tuple((queue(key), position, int(key.call is Call.ANSWER)) for key, position in traffic.vanished),
        )

    def _action(self, action: Any, before: Any, after: Any) -> int:
        """Return the index of an action.

        Its row has the kind, the node, the description, a short note for phones, whether it is a fault, whether the
        node crashed, the traffic, the changes and the shared variables written, for production code the mark, its tone
        and the source line, its label in the role diagram, whether an outage causes it, and the link that is cut or
        heals.
        """
        picks = self._prober.picks(before, action) if self._prober else ()
        if not isinstance(action, Action):
            return self.actions(("step", None, told(action, picks=picks), "", int(is_fault(action)), 0))
        mark, source = caption(action, before, after)
        edits = () if self._read is None else describe_changes(action, before, after, self._read)
        return self.actions(
            (
                action.kind.value,
                action.node,
                self._shorten(diagram_story(self._system, before, action, mark, picks)),
                self._shorten(_short_note(action)),
                int(action.is_fault),
                int(action.crashed or action.kind.effects.stops_node),
                self._traffic(action, before, after),
                (*edits, *describe_writes(action)),
                None if mark is None else (self._shorten(mark), mark_tone(source), source),
                event_of(action),
                int(action.by_outage),
                *([action.link] if action.link else []),
            )
        )


def _short_note(action: Action) -> str:
    """Return what a phone shows in place of the description of a step."""
    if not action.node:  # a step of the network has no mark on a lifeline
        return told(action)
    if action.deadline is not None and action.kind is Kind.EXPIRY:
        return f"deadline {action.deadline.name} passes"
    note = action.note.removeprefix("timeout: ") or action.label
    if action.kind is not Kind.TIMEOUT or not action.handler or note == spaced(action.handler):
        return note
    return f"timeout: {action.handler}" if note == "timeout" else f"{action.handler}: {note}"


def _field_names(node: Node) -> list[str]:
    return [field.name for field in attrs.fields(type(node)) if field.name not in ("id", "other_workers")]


def _worker_values(node: Node) -> list[dict[str, str]]:
    """Return the fields that each worker of a process has for itself; empty if the first is the only one."""
    if not (has_workers(node) and names_workers(node, 0)):
        return []
    views = (view(node, worker) for worker in range(1 + len(node.other_workers)))
    return [{name: format_value(getattr(seen, name)) for name in own_fields(node)} for seen in views]


def _status(world: World, node: Node) -> str:
    """Return "1" for a node that runs, "0" for one that is down, and "2" for one that is paused."""
    return "2" if node.open_pause else str(int(world.is_up(node)))


def _local_states(state: Any) -> list[Any]:
    """Return the nodes of a world and the tuple of its variables, if it has any. Any other state is a single part."""
    if not isinstance(state, World):
        return [state]
    nodes = list(map(as_declared, state.states))
    return [*nodes, state.cells] if state.cells else nodes


def _excess_chars(local_state: Any) -> int:
    chars = sum(len(format_in_full(value)) for value in values_of(local_state).values())
    return max(0, chars - ORDINARY_CHARS)
