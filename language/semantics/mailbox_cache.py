"""Memoises the sending and the delivery of messages, which many worlds repeat on equal mailboxes."""

from collections.abc import Callable

from everyway.language.message import Envelope, NodeId
from everyway.language.network import Link, Mailbox, Network

MAX_CACHED_MAILBOXES = 1 << 12
"""The number of entries at which the cache is cleared."""

Operation = Callable[[Link, Envelope], Link]
"""``Link.put`` or ``Link.take``."""


class MailboxCache:
    """Applies operations to mailboxes, and interns the results, so that they are hashed and sorted only once.

    Each system has its own cache, because only within a system are equal messages known to be indistinguishable.
    """

    def __init__(self, network_between: Callable[[NodeId, NodeId], Network]) -> None:
        self._network_between = network_between
        self._results: dict[tuple[Mailbox, Operation, Envelope], Mailbox] = {}
        self._interned: dict[Mailbox, Mailbox] = {}

    def apply(self, mailbox: Mailbox, operation: Operation, envelope: Envelope) -> Mailbox:
        """Return a mailbox after an operation on the link that carries an envelope."""
        key = mailbox, operation, envelope
        if (known := self._results.get(key)) is not None:
            return known
        sender, to = envelope.ends
        network = self._network_between(sender, to)
        link = operation(mailbox.link(sender, network), envelope)
        after = self._results[key] = self.intern(mailbox.with_link(sender, link, network))
        return after

    def intern(self, mailbox: Mailbox) -> Mailbox:
        """Return the one object that stands for all equal mailboxes."""
        if len(self._results) + len(self._interned) >= MAX_CACHED_MAILBOXES:
            self._results.clear()
            self._interned.clear()
        return self._interned.setdefault(mailbox, mailbox)
