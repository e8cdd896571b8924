"""The links on which an actor talks to the scheduler itself: how it ended, ``live.record``, and file locks."""

import os
from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import Any

from everyway.support.naming import enumerated

from .actors import messages
from .actors.messages import Ending, Exit
from .actors.private_files import original_path
from .differences import Difference
from .errors import UnsupportedError
from .file_locks import FILE_LOCKS, LockRequest
from .link import Client, Context, Job, Link, LinkStep
from .search.footprint import Access, Mode

RECORD_LABEL = "records a value"
LOCK_SUMMARY = "lock"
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
    """Receives a value of ``live.record``, as its text and its packed form, and appends it to ``records``.

    Requests for file locks arrive on the same address.
    """

    lock: LockRequest | None = None
    inode: int | None = None
    """The number of the lock's file when it was requested."""

    def __init__(self, execution: Context, actor: Client, number: int, records: list[bytes]) -> None:
        super().__init__(execution, actor, number)
        self._records = records

    def _handle(self, message: tuple[str, bytes] | LockRequest) -> Job:
        if isinstance(message, LockRequest):
            yield from self._await_lock(message)
            return
        text, value = message
        yield LinkStep(RECORD_LABEL, "record", lambda: f"records {text}", value)
        self.execution.touch([_RECORDS])
        self._records.append(value)
        self.reply(b".")

    def _await_lock(self, request: LockRequest) -> Job:
        self.lock, self.inode = request, request.inode()
        self.execution.differences.note(Difference.FILE_LOCK)
        label = "locks a file" if request.waits else "tries to lock a file"
        yield LinkStep(
            label,
            LOCK_SUMMARY,
            lambda: f"flock({os.path.basename(request.path)})",
            enabled_as=lambda: label if not (request.waits and self.is_open) or request.is_free() else "",
        )
        is_free = request.is_free()
        self.execution.note(answer=lambda: "locked" if is_free else "already locked")
        self.reply(b"+" if is_free else b"-")  # the actor's reaction must be a function of its answers

    def subscriptions(self) -> Iterable[Access]:
        """See ``Link``."""
        return [FILE_LOCKS] if self.lock else []


def refuse_split_lock_files(links: Iterable[Link]) -> None:
    """Raise ``UnsupportedError`` if several actors lock one path, but perhaps not the same file.

    Whether they do depends on when each opens it, and that is no step.
    """
    users: defaultdict[str, list[RecordLink]] = defaultdict(list)
    for link in links:
        if isinstance(link, RecordLink) and link.lock:
            path = link.lock.path.removesuffix(" (deleted)")  # as /proc shows it
            users[original_path(path)].append(link)
    for path, requests in sorted(users.items()):
        names = sorted({link.actor.name for link in requests})
        if len(names) == 1:
            continue
        inodes = {link.inode for link in requests}
        if None in inodes or any(link.lock and link.lock.inode() != link.inode for link in requests):
            raise UnsupportedError(
                f"{enumerated(names)} lock {path}, which is removed or replaced. Two processes can then lock "
                f"different files of that name, depending on when they open it, and that is not explored. Keep the "
                f"file, or use a lock in PostgreSQL or Redis. If the lock cannot affect the verdict, list the file "
                f"in ignore_files=."
            )
        if len(inodes) > 1:
            raise UnsupportedError(
                f"{enumerated(names)} lock {path}, but not the same file. An actor that opens it for writing gets a "
                f"private copy, which does not exclude a reader of the original. Open it in the same mode in all "
                f"actors, and do not replace it."
            )
