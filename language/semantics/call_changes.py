"""Changes that a step makes to the open calls on a link, apart from sending messages."""

from __future__ import annotations

from attrs import evolve, frozen

from everyway.language.message import NodeId
from everyway.language.network import Link


@frozen
class CallEnd:
    """The end of a call for which no answer was sent."""

    caller: NodeId
    callee: NodeId
    by_caller: bool
    """True if the caller hangs up; False if the callee abandons all of the caller's requests."""
    number: int | None = None
    """The number of the call that the caller hangs up; None for all calls."""

    def applied(self, link: Link) -> Link:
        """Return the link from the caller to the callee with this change applied."""
        calls = link.calls
        return evolve(link, calls=calls.hung_up(self.number) if self.by_caller else calls.abandoned())


@frozen
class RequestNumbering:
    """A server assigns a number to the request that it has just received."""

    caller: NodeId
    callee: NodeId
    number: int

    def applied(self, link: Link) -> Link:
        """Return the link from the caller to the callee with this change applied."""
        return evolve(link, calls=link.calls.filed(self.number))


Change = CallEnd | RequestNumbering
