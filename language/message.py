"""Messages, and envelopes with their sender and receiver."""

from collections.abc import Collection
from enum import Enum
from functools import lru_cache
from typing import Any, Self, dataclass_transform

import attrs
from attrs import frozen

from everyway.support.naming import hyphenated, order_key, shown

from .declaration import freeze_on_first_use

NodeId = str
"""A node's name, unique in its protocol, e.g. ``"C"`` or ``"P1"``."""


@dataclass_transform(frozen_default=True, field_specifiers=(attrs.field,))
@frozen
class Message:
    """Base of all messages: a frozen attrs class whose fields are the message's content.

    A subclass is frozen even without ``@frozen``. Diagrams label a message with its class name and its fields;
    override ``__str__`` for another label.

    >>> class PreCommit(Message):
    ...     round: int
    >>> str(PreCommit(3))
    'pre-commit 3'
    """

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        freeze_on_first_use(cls)

    def __new__(cls, /, *_arguments: Any, **_named: Any) -> Self:
        """Create a message. The first one of a class without ``@frozen`` gives that class its ``__init__``."""
        _ = cls.__attrs_attrs__
        return super().__new__(cls)

    def __hash__(self) -> int:
        # Only classes without fields inherit this. With one hash for all, states that differ in them would collide.
        return hash(type(self).__name__)

    def __str__(self) -> str:
        # Stored schedules contain this text, so it must not change.
        words = [hyphenated(type(self).__name__)]
        for field in attrs.fields(type(self)):
            value = getattr(self, field.name)
            if isinstance(value, bool):
                words.append(field.name if value else f"not {field.name}")
            elif isinstance(value, Enum) or value is not None:
                words.append(shown(value))
        return " ".join(words)


@frozen
class Disconnect(Message):
    """What a ``Server`` handles in place of an answer if the connection of a call breaks. It is never in flight."""

    is_refused: bool
    """Whether the request never arrives. Otherwise it may have been executed, or may still be."""


class Call(Enum):
    """The role of a message in a call from one node to another."""

    __hash__ = object.__hash__  # Enum.__hash__ is Python code, and envelopes are hashed all the time

    REQUEST = "request"
    FORGOTTEN = "forgotten request"
    """A request whose caller has hung up. The callee cannot detect that."""
    ANSWER = "answer"


@frozen(cache_hash=True)
class Envelope:
    """A message in flight, with its ``sender`` and its receiver (``to``)."""

    sender: NodeId
    to: NodeId
    message: Any
    call: Call | None = None
    """The message's role in a call; None for an ordinary message."""
    number: int | None = None
    """The number of its call, if several can be open between the two nodes; see ``Calls``."""
    worker: int = attrs.field(default=0, repr=False)
    """For a request or an answer in flight: the worker of the caller that waits for it, counted from 0."""

    @property
    def ends(self) -> tuple[NodeId, NodeId]:
        """The (source, target) of the link that carries it. An answer travels on the link of its request."""
        return (self.to, self.sender) if self.call is Call.ANSWER else (self.sender, self.to)

    def __str__(self) -> str:
        return f"{self.message} from {self.sender} to {self.to}"


def message_names(kind: type) -> set[str]:
    """Return the names that refer to a message in budgets and delays: those of its classes, also hyphenated."""
    return {name for base in kind.__mro__ for name in (base.__name__, hyphenated(base.__name__))}


def in_order(envelopes: Collection[Envelope]) -> tuple[Envelope, ...]:
    """Return envelopes sorted in an order that is the same in every process."""
    return tuple(sorted(envelopes, key=envelope_order) if len(envelopes) > 1 else envelopes)


@lru_cache(maxsize=1 << 12)
def envelope_order(envelope: Envelope) -> tuple[Any, ...]:
    """Sort key of an envelope, the same in every process."""
    return (order_key(envelope.sender), order_key(envelope.to), order_key(envelope.message))
