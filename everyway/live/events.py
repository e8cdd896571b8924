"""What is kept of a schedule for the reader: its steps with their values, and how it failed."""

import itertools
import json

from attrs import astuple, define, frozen

from .search.schedule import Option


@frozen
class CallSite:
    """The code that sent a request."""

    line: str = ""
    """The responsible line, as ``shop/orders.py:12``: the user's, or in a library's task the library's."""
    library_line: str = ""
    """If the user's line called a library that is no driver or ORM: that library's line."""
    stack: tuple[str, ...] = ()
    """The frames from the outermost inwards, as ``shop/orders.py:12 in checkout``."""

    def __str__(self) -> str:
        return f"{self.line} via {self.library_line}" if self.library_line else self.line

    @property
    def caller(self) -> str:
        """The line that called the function of ``line``, or ""."""
        places = [frame.partition(" in ")[0] for frame in self.stack]
        return next((outer for outer, inner in itertools.pairwise(places) if inner == self.line), "")

    def encode(self) -> str:
        """Return it as one line of text."""
        return json.dumps(astuple(self))

    @classmethod
    def decode(cls, text: str) -> CallSite:
        """Invert ``encode``; an empty text is an unknown site."""
        line, library_line, stack = json.loads(text) if text else ("", "", ())
        return cls(line, library_line, tuple(stack))


@frozen
class QueryResult:
    """PostgreSQL's answer to a statement."""

    columns: tuple[str, ...]
    rows: tuple[tuple[str, ...], ...]
    """The first rows, with values as SQL literals."""
    count: int
    """How many rows the statement returned or changed."""


@frozen
class RedisCall:
    """One command that Redis executed, perhaps inside a transaction or a script."""

    words: tuple[str, ...]
    keys: tuple[str, ...]
    may_write: bool
    reply: tuple[str, ...] | None
    """The reply's values, of which nil is "nil"; None inside a script."""


@frozen
class UnsentRequest:
    """The request that an actor would have sent next, had it not crashed."""

    server: str
    request: str
    call_site: CallSite


@define
class LiveEvent:
    """One step of a counterexample."""

    option: Option
    time: int
    """Virtual nanoseconds since the start, before the step."""
    request: str
    """The SQL, command or HTTP request with its values, or else what happened."""
    summary: str = ""
    server: str = ""
    call_site: CallSite = CallSite()
    answer: str = ""
    ending: str = ""
    """How the actor ended in this step, if it did."""
    result: QueryResult | None = None
    takes_snapshot: bool = False
    """Whether the statement fixes what its whole transaction sees, as the first does above READ COMMITTED."""
    calls: tuple[RedisCall, ...] = ()
    unsent: UnsentRequest | None = None

    @property
    def source(self) -> str:
        """The line that sent the request, as ``shop/orders.py:12``."""
        return self.call_site.line


@frozen
class ScheduleFailure:
    """Why a schedule is a counterexample."""

    kind: str
    """``check``, ``exception`` in an actor, or ``stuck``."""
    message: str
    actors: tuple[str, ...] = ()
    source: str = ""
    exception: str = ""
    traceback: str = ""
    service: str = ""
    """The fake in which an assertion failed; the kind is then ``check``."""

    def is_like(self, other: ScheduleFailure | None) -> bool:
        """Return whether another schedule fails at the same place, if perhaps with other values."""
        return other is not None and self._place == other._place

    @property
    def _place(self) -> tuple[str, str, str]:
        return self.kind, self.source, self.exception
