"""The links on which an actor talks to the scheduler itself: how it ended, and ``live.record``."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from .actors import messages
from .actors.messages import Ending, Exit
from .link import Client, Context, Job, Link, LinkStep
from .search.footprint import Access, Mode

_RECORDS = Access("records", "", Mode.EXCLUSIVE)


class _MessageLink(Link):
    """A link that carries pickled messages."""

    _input = b""

    def receive(self, data: bytes) -> None:
        found, self._input = messages.decode(self._input + data)
        for message in found:
            self.add(self._handle(message))

    def _handle(self, message: Any) -> Job:
        raise NotImplementedError


class ControlLink(_MessageLink):
    """Receives the responses of fakes, and how an actor ended, which it passes to ``end``."""

    def __init__(
        self,
        execution: Context,
        actor: Client,
        number: int,
        end: Callable[[Ending], None],
        *,
        may_crash: bool,
    ) -> None:
        super().__init__(execution, actor, number)
        self._end, self._may_crash = end, may_crash
        self.responses: list[Any] = []

    def _handle(self, message: Any) -> Job:
        if not isinstance(message, Ending):
            self.responses.append(message)
            return
        if self._may_crash and message.exit in (Exit.RETURNED, Exit.RAISED):
            yield LinkStep("ends", "done")  # so that it can crash after its last request
        self._end(message)


class RecordLink(_MessageLink):
    """Receives a value of ``live.record``, as its text and its packed form, and appends it to ``records``."""

    def __init__(self, execution: Context, actor: Client, number: int, records: list[bytes]) -> None:
        super().__init__(execution, actor, number)
        self._records = records

    def _handle(self, message: tuple[str, bytes]) -> Job:
        text, value = message
        yield LinkStep("records a value", "record", lambda: f"records {text}", value)
        self.execution.touch([_RECORDS])
        self._records.append(value)
        self.reply(b".")
