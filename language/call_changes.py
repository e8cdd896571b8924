"""Changes that a step makes to the open calls on a link, apart from sending messages."""

from __future__ import annotations

from attrs import evolve, frozen

from .message import NodeId
from .network import Link


@frozen
class Ending:
    """A call that ends without an answer on its way."""

    caller: NodeId
    callee: NodeId
    by_caller: bool
    """Whether the caller hangs up; else the callee gives up all requests of the caller."""
    number: int | None = None
    """The call in which the caller hangs up; None for all."""

    def applied(self, link: Link) -> Link:
        """Return the link from the caller to the callee after it."""
        calls = link.calls
        return evolve(link, calls=calls.hung_up(self.number) if self.by_caller else calls.abandoned())


@frozen
class Filing:
    """A server gives a number to the request that it has received."""

    caller: NodeId
    callee: NodeId
    number: int

    def applied(self, link: Link) -> Link:
        """Return the link from the caller to the callee after it."""
        return evolve(link, calls=link.calls.filed(self.number))


Change = Ending | Filing
