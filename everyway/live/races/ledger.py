"""The folder in which the processes of one pytest run share out the races and leave their results."""

import os
import pickle
from collections import Counter
from contextlib import suppress
from pathlib import Path

from attrs import evolve, field, frozen

from .findings import RaceFinding

MAX_ATTEMPTS = 3
"""How many tests may try a kind of request that could not be raced."""


@frozen
class RaceRecord:
    """One race, or the reason why it was not run."""

    key: str
    """The same for all requests with the same route, writing statements and checks."""
    test: str
    requests: tuple[str, ...]
    """One name for a request that is sent twice, or else two."""
    attempt: int = 0
    reason: str = ""
    """Why it was not raced to the end."""
    schedules: int = 0
    seconds: float = 0.0
    masked: tuple[str, ...] = ()
    findings: tuple[RaceFinding, ...] = ()
    has_nothing_to_race: bool = False
    """Whether the reason lies in the requests: one fails in the test, or the second depends on the first."""

    def failed(self, reason: str) -> RaceRecord:
        """Return it with a reason that lies in everyway."""
        return evolve(self, reason=reason)

    def skipped(self, reason: str) -> RaceRecord:
        """Return it with a reason that lies in the requests."""
        return evolve(self, reason=reason, has_nothing_to_race=True)

    @property
    def is_failure(self) -> bool:
        """Whether everyway has left it out, as after a hang, for an unsupported feature or at a limit."""
        return bool(self.reason) and not self.has_nothing_to_race

    @property
    def name(self) -> str:
        """What ``--races-only`` selects."""
        return " + ".join(self.requests)


@frozen
class RequestTally:
    """What one process has seen."""

    counts: Counter[str] = field(factory=Counter)
    """The numbers of ``requests``, of those ``using`` PostgreSQL, and of those ``writing`` to it.

    ``switched`` is 1 if SQLite was replaced.
    """
    other_databases: set[str] = field(factory=set)
    """The names of other database systems whose drivers are loaded."""
    races: set[str] = field(factory=set)
    """The names of the races that it could have run."""
    bypassing_roles: set[str] = field(factory=set)
    """The superusers that the tests have logged in as, if a table has row-level security."""
    foreign_keys_pragmas: set[str] = field(factory=set)
    """The line because of which the switch from SQLite has turned foreign keys on, if any."""


class Ledger:
    """A view of the folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._read: dict[str, RaceRecord | RequestTally] = {}

    def claim(self, key: str) -> int | None:
        """Return the number of the attempt if this process shall run a race, because no other has it."""
        for attempt in range(MAX_ATTEMPTS):
            with suppress(FileExistsError):
                (self.folder / f"{key}-{attempt}.claim").touch(exist_ok=False)
                return attempt
            if not (self.folder / f"{key}-{attempt}.failed").exists():
                break
        return None

    def add(self, entry: RaceRecord | RequestTally) -> None:
        """Publish an entry."""
        name = f"{entry.key}-{entry.attempt}" if isinstance(entry, RaceRecord) else f"tally-{os.getpid()}"
        draft = self.folder / f"draft-{os.getpid()}"
        draft.write_bytes(pickle.dumps(entry))
        draft.rename(self.folder / f"{name}.entry")
        if isinstance(entry, RaceRecord) and entry.reason:
            (self.folder / f"{name}.failed").touch()

    def read(self) -> tuple[list[RaceRecord], list[RequestTally]]:
        """Return the entries of all processes so far."""
        for name in os.listdir(self.folder):
            if name.endswith(".entry") and name not in self._read:
                self._read[name] = pickle.loads((self.folder / name).read_bytes())
        entries = self._read.values()
        records = sorted(
            (one for one in entries if isinstance(one, RaceRecord)), key=lambda one: (one.name, one.test)
        )
        return records, [one for one in entries if isinstance(one, RequestTally)]
