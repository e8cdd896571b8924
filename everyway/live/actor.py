"""An actor within one schedule."""

import itertools
import zlib
from collections.abc import Callable

from .actors.cache import CachedProcess
from .actors.messages import Ending
from .link import Link
from .search.footprint import Access


class Actor:
    """The state of one actor; ``life`` counts its starts."""

    def __init__(self, name: str) -> None:
        self.name, self.life = name, 0
        self.process: CachedProcess | None = None
        """None before the start, after the end and after a crash."""
        self.links: list[Link] = []
        """Those of all its lives."""
        self.connections: dict[int, Link] = {}
        self.deadline: int | None = None
        self.ending: Ending | None = None
        self.is_down = self.has_requested = False
        self.next_ticket: Callable[[], int] = itertools.count().__next__

    @property
    def seed(self) -> int:
        """Seeds the random numbers of the current life."""
        return zlib.crc32(self.name.encode()) << 24 | self.life << 16

    def enabled_steps(self, *, interleave: bool = False) -> list[tuple[Link, str]]:
        """Return the links whose step can happen now, each with its label.

        Without ``interleave``, the requests of one process are served in the order in which they came. A connection
        that it has left behind still races with them.
        """
        found, has_open_link = [], False
        for link in sorted((link for link in self.links if link.step), key=lambda link: link.ticket):
            assert link.step is not None
            if link.is_open and has_open_link and not interleave:
                continue
            if label := link.step.enabled_as() if link.step.enabled_as else link.step.label:
                found.append((link, label))
                has_open_link |= link.is_open
        return found

    @property
    def is_concurrent(self) -> bool:
        """Whether it has requests pending on several open connections."""
        return sum(link.is_open and link.step is not None for link in self.links) > 1

    def waits_for(self) -> set[Access]:
        """Return what can enable or disable its steps."""
        waits = (link.step.waits_for for link in self.links if link.step)
        return set().union(*waits, *(link.subscriptions() for link in self.links))

    def stop(self, *, drop_requests: bool) -> None:
        """Kill the process and close its connections."""
        if self.process is not None:
            self.process.kill()
        self.process = self.deadline = None
        for link in self.links:
            link.close(drop_requests=drop_requests)
