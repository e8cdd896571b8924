"""A cache of the deliveries to which no handler reacts, by the fields that the handlers read.

To know that a message is dead, the search asks about every state that its receiver can reach. That would be most of
its handler calls, although a handler typically rejects an old message after reading one field.
"""

from collections.abc import Callable, Hashable
from operator import attrgetter

from everyway.language.handler import message_handlers
from everyway.language.message import Envelope
from everyway.language.node import Node
from everyway.language.recording import Recorder

_Projection = tuple[Callable[[Node], Hashable], set[Hashable]]
"""A function that returns some fields of a node, and the values for which no handler reacts."""


class UnhandledCache:
    """The states in which one message is known to get no reaction from its receiver."""

    def __init__(self, envelope: Envelope) -> None:
        self._envelope = envelope
        self._projections: dict[tuple[str, ...], _Projection] = {}

    def __contains__(self, state: Node) -> bool:
        return any(project(state) in values for project, values in self._projections.values())

    def add(self, state: Node) -> None:
        """Add a state in which all handlers return None, and with it all that agree with it on what they read."""
        recorder, envelope = Recorder(), self._envelope
        watched = recorder.copy(0, "node", 0, state)
        for handler in message_handlers(type(state), type(envelope.message)):
            try:
                if handler.call(watched, None, envelope.message, envelope.sender) is not None:
                    return
            except Exception:  # it tells the recording copy from the node, so its reads are unknown
                return
        fields = tuple(sorted(read.field for read in recorder.reads))
        if "" not in fields:  # which stands for the whole node
            project, values = self._projections.setdefault(fields, (attrgetter("id", *fields), set()))
            values.add(project(state))
