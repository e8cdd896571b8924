"""The faults that a theorem covers."""

from __future__ import annotations

from collections.abc import Collection

from attrs import frozen

from everyway.language import Network, Protocol, System, Timeouts
from everyway.language.faults import FAULTS

COVERED = ("losses", "duplicates", "crashes", "restarts", "partitions", "cuts", "premature", "suspicions")
"""The kinds of fault that the translation models. Partitions and cuts only delay messages."""
UNCOVERED = tuple(kind for kind in FAULTS if kind not in (*COVERED, "heals"))


@frozen
class Coverage:
    """The faults under which one promise is proved."""

    limits: tuple[tuple[str, int], ...]
    """The protocol's assumptions. A proof relies only on those that exclude a kind of fault entirely."""
    networks: frozenset[Network]
    timeouts: Timeouts

    @classmethod
    def of(cls, protocol: Protocol, promise: str, without: Collection[str] = ()) -> Coverage:
        """Return the faults that a promise must survive: all but those assumed away, and those in ``without``."""
        limits = dict.fromkeys(without, 0)
        for assumption in protocol.assumes:
            if assumption.applies_to(promise):
                for kind, most in assumption.at_most:
                    limits[kind] = min(most, limits.get(kind, most))
        networks = frozenset(map(Network, (protocol.network, *protocol.links.values())))
        return cls(tuple(limits.items()), networks, System(protocol).timeouts)

    def has(self, kind: str) -> bool:
        """Return whether any number of faults of a kind is covered."""
        return dict(self.limits).get(kind, 1) > 0 and (kind != "restarts" or self.has("crashes"))

    @property
    def is_lossy(self) -> bool:
        """Whether a message may vanish without being delivered."""
        return self.has("losses") or self.has("crashes") or Network.CONNECTION in self.networks

    def may_repeat(self, can_both_fail: bool) -> bool:
        """Return whether a message may be delivered more often than it was sent."""
        can_copy = self.networks != {Network.CONNECTION} and self.has("duplicates") and can_both_fail
        return can_copy or Network.SET in self.networks
