"""A link is the proxy's side of one connection of an actor. It turns requests into steps."""

import zlib
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Protocol

from attrs import field, frozen

from .differences import Differences
from .events import CallSite, LiveEvent
from .postgres.row_order import LockingStatement
from .search.footprint import Access
from .stores import Stores


@frozen
class LinkStep:
    """Something that a link is about to do, once the scheduler allows it."""

    label: str
    """Identifies the step in saved schedules, so it contains no values."""
    summary: str
    """One or two words for diagrams."""
    describe: Callable[[], str] | None = None
    """Returns the request with its values; without it the label is shown."""
    content: bytes = b""
    """The request as it was sent. Every replay must send the same."""
    is_request: bool = False
    """Whether the step forwards a request, whose answer can be lost."""
    is_server_side: bool = False
    """Whether the server takes the step on its own, so that it happens even after the actor has crashed."""
    enabled_as: Callable[[], str] | None = None
    """For a step that waits: returns the label under which it can happen now, or "" if it cannot."""
    deadline: int | None = None
    """The virtual time at which the wait times out."""
    waits_for: frozenset[Access] = frozenset()
    """What ``enabled_as`` depends on."""
    digest: int = field(init=False)

    @digest.default
    def _checksum(self) -> int:
        return zlib.crc32(self.content)


_ANSWER = LinkStep("receives the answer", "answer")

Job = Iterator[LinkStep]
"""Handles one request. It yields before each step, and the scheduler resumes it to take that step."""


class Client(Protocol):
    """What a link needs to know of its actor."""

    name: str
    life: int
    has_requested: bool
    next_ticket: Callable[[], int]


class Context(Protocol):
    """What a link may use of the ``Execution``, which documents the members."""

    stores: Stores
    differences: Differences
    links: list[Link]
    now: int
    step_number: int
    footprint: set[Access]
    event: LiveEvent | None
    give_up: float
    is_broken: bool
    bulk_statements: set[LockingStatement]
    waiting_statements: set[LockingStatement]

    def touch(self, accesses: Iterable[Access]) -> None:
        """Add to the footprint of the current step."""

    def note(
        self, *, request: Callable[[], str] | None = None, answer: Callable[[], str] | None = None
    ) -> None:
        """Describe the current step."""

    def may_merge_requests(self, link: Link) -> bool:
        """Return whether a request may continue the current step."""

    def deliver(self, link: Link, data: bytes | None) -> None:
        """Send bytes to the actor, or close the connection."""


class Link:
    """The queue of a connection's requests. Subclasses parse a protocol and talk to the server."""

    server = ""
    """The name of the other end, for traces."""

    def __init__(self, execution: Context, actor: Client, number: int) -> None:
        self.execution, self.actor, self.number = execution, actor, number
        self.life = actor.life
        self.is_open = True
        """Whether the actor still has its end."""
        self.loses_answer = False
        self.step: LinkStep | None = None
        self.ticket = 0
        """Orders the pending steps of one actor by age."""
        self.call_site = CallSite()
        """The code that sent the latest request."""
        self.blocked_since: int | None = None
        """Set if the server is known to hold the pending request, and will answer it before any other once it can."""
        self._jobs: deque[Job] = deque()
        self._output = bytearray()

    def receive(self, data: bytes) -> None:
        """Parse bytes from the actor, and ``add`` a job for each complete request."""
        raise NotImplementedError

    def disconnect(self) -> Job:
        """Return the job in which the server notices that the actor has gone."""
        return iter(())

    def release(self) -> None:
        """Free the connection to the server at the end of a schedule."""

    def subscriptions(self) -> Iterable[Access]:
        """Return what could make the server send something unasked."""
        return ()

    def next_deadline(self) -> int | None:
        """Return the next time at which the pending step may become possible without any other step."""
        return self.step.deadline if self.step else None

    def note_arrival(self) -> None:
        """Note that time passes while nothing else can happen, so the pending request has reached the server."""

    def refuse_expiry(self, now: float) -> None:
        """Raise ``UnsupportedError`` if a timeout makes the server close the connection by a virtual time."""

    def add(self, job: Job) -> None:
        """Queue a job. It runs at once up to its first step, unless another is ahead of it."""
        self._jobs.append(job)
        if len(self._jobs) == 1:
            self.advance()

    def advance(self, *, delay_answer: bool = False) -> None:
        """Take the pending step, and run up to the next one. A delayed answer arrives in a step of its own."""
        delay_answer &= self.step is not _ANSWER and self.is_open and not self.loses_answer
        self.step = None
        while self._jobs and (step := next(self._jobs[0], None)) is None:
            self._jobs.popleft()
        if delay_answer and self._output and not self._jobs:
            step = _ANSWER
            self._jobs.append(iter(()))  # requests and notifications queue behind it
        if self._jobs:
            self.step, self.ticket = step, self.actor.next_ticket()
        if self.step is None or self.step.enabled_as is not None:  # a pipeline's answers arrive together
            self._flush()

    def reply(self, data: bytes) -> None:
        """Send bytes to the actor."""
        self._output += data

    def _flush(self) -> None:
        data, self._output = bytes(self._output), bytearray()
        if data and self.is_open and self.loses_answer:
            self.disrupt()
        elif data and self.is_open:
            self.execution.deliver(self, data)

    def disrupt(self) -> None:
        """Break the connection. The requests that the server has not executed are lost."""
        self.execution.deliver(self, None)
        self.close(drop_requests=True)

    def close(self, *, drop_requests: bool) -> None:
        """Note that the actor's end is gone. Unless they are dropped, the requests that it sent still arrive."""
        if not self.is_open:
            return
        self.is_open = False
        if drop_requests:
            in_progress = self.step is not None and self.step.is_server_side
            self._jobs = deque([self._jobs[0]] if in_progress else [])
            self.step = self.step if in_progress else None
        self.add(self.disconnect())
