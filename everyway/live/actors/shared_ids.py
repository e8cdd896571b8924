"""Finds ids that were generated before the search, and that several actors use as if each had its own.

Real processes would each import the application, and so make their own. Actors are forks of one process.
"""

import inspect
import linecache
import os
import re
import socket
import uuid
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

from attrs import frozen

from everyway.inspection.attributes import attributes_of
from everyway.inspection.ownership import Owner, owner_of_class
from everyway.inspection.references import closure_of

from ..differences import Difference, Differences
from ..scenario import Scenario
from ..stores import StartingData
from .source_lines import short_path
from .user_globals import find_user_globals

MAX_DEPTH, MAX_ITEMS, MAX_ID_CHARACTERS = 2, 50, 200
_SHA1_CHARACTERS = 40
"""A hexadecimal number of this length is the name of a Lua script."""
_HEXADECIMAL = re.compile(r"(?<![0-9a-z])(?=\d*[a-f])(?=[a-f]*\d)[0-9a-f]{6,}(?![0-9a-z])")
_TOKEN = re.compile(r"(?=.*\d)(?=.*[a-z])(?=.*[A-Z])[\w-]{16,}")
_FORKS_SHARE = (
    "Actors are forks of the test, so they share it, while real processes would each have their own"
)
_NAMES_A_PROCESS = re.compile(
    r"(?i)instance|worker|node|owner|holder|host|process|consumer|leader|replica|pid"
)
"""A test also makes ids for its actors to share, so of its local variables only these count."""


@frozen
class SharedId:
    """A variable with a generated value."""

    place: str
    pattern: re.Pattern[bytes]
    """Finds the value in a request."""


def find_shared_ids(scenario: Scenario, start: StartingData) -> list[SharedId]:
    """Return the variables whose values look generated, and are neither literals, settings nor starting data."""
    variables = [
        (name, value, namespace["__file__"], "on import")
        for namespace in find_user_globals(scenario)
        for name, value in list(namespace.items())
        if not name.startswith("__")
    ]
    variables += [
        (name, value, code.__code__.co_filename, "before verify()")
        for code in scenario.actors.values()
        if inspect.isfunction(code)
        for name, value in closure_of(code).items()
        if _NAMES_A_PROCESS.search(name)
    ]
    found = []
    for variable, root, path, when in variables:
        for name, value in _parts(variable, root, MAX_DEPTH):
            if not _looks_generated(value) or _is_given(str(value), path):
                continue
            pattern = _pattern(value)
            if not occurs_in(start, pattern):
                found.append(SharedId(f"{name} of {short_path(path)}, which was made {when}", pattern))
    return found


def _parts(name: str, value: Any, depth: int) -> Iterator[tuple[str, str | int | uuid.UUID]]:
    kind = type(value)
    if kind in (str, int, uuid.UUID):
        yield name, value
    elif kind is bytes:
        yield name, value[: MAX_ID_CHARACTERS + 1].decode("latin-1")
    elif depth and kind is dict and len(value) <= MAX_ITEMS:
        for key, item in list(value.items()):
            if type(key) is str:
                yield from _parts(f"{name}[{key!r}]", item, depth - 1)
    elif depth and owner_of_class(value if issubclass(kind, type) else kind) is Owner.USER:
        attributes = list(vars(value).items()) if issubclass(kind, type) else attributes_of(value)
        for attribute, item in attributes:
            if not attribute.startswith("__"):
                yield from _parts(f"{name}.{attribute}", item, depth - 1)


def _looks_generated(value: str | int | uuid.UUID) -> bool:
    if isinstance(value, uuid.UUID):
        return value.version not in (None, 3, 5)  # those are hashes of a name
    if isinstance(value, int):
        return value == os.getpid()
    if len(value) > MAX_ID_CHARACTERS or len(value.split()) != 1:
        return False
    if re.search(rf"(?<![0-9a-z])({os.getpid()}|{re.escape(socket.gethostname())})(?![0-9a-z])", value):
        return True
    numbers = _HEXADECIMAL.findall(value)
    return any(len(number) != _SHA1_CHARACTERS for number in numbers) or bool(_TOKEN.fullmatch(value))


def _is_given(text: str, path: str) -> bool:
    """Return whether a value comes from the environment, or stands in the source of its module."""
    if any(text == value for name, value in os.environ.items() if name != "HOSTNAME"):
        return True
    source = "".join(linecache.getlines(path))
    return bool(re.search(f"[\"']{re.escape(text)}[\"']", source))


def _is_fixed_on_host(text: str) -> bool:
    """Return whether a value is the same in all processes of one host, which is as far as a file lock reaches."""
    without_host = re.sub(rf"\b{re.escape(socket.gethostname())}\b", "", text)
    without_project = without_host.removeprefix(os.getcwd())
    return not _looks_generated(without_project)


def _pattern(value: str | int | uuid.UUID) -> re.Pattern[bytes]:
    forms = [str(value).encode(errors="replace")]
    if isinstance(value, uuid.UUID):
        forms += [value.hex.encode(), value.bytes]
    patterns = [rb"(?<![0-9])" + re.escape(form) + rb"(?![0-9])" for form in forms]
    if isinstance(value, int):  # PostgreSQL's binary parameters, with their lengths
        sizes = [size for size in (2, 4, 8) if value.bit_length() < 8 * size]
        patterns += [re.escape(size.to_bytes(4) + value.to_bytes(size)) for size in sizes]
    return re.compile(b"|".join(patterns))


def occurs_in(start: StartingData, pattern: re.Pattern[bytes]) -> bool:
    """Return whether the starting data contains a pattern."""
    return any(map(pattern.search, _contents(start)))


def _contents(start: StartingData) -> Iterator[bytes]:
    for database in (start.postgres or {}).values():
        yield from (relation.content for relation in database.snapshot.relations.values())
    for command in start.redis.commands:
        yield from command


class SharedIdWatch:
    """Follows the requests, answers and file locks of one schedule."""

    def __init__(self, ids: Sequence[SharedId], differences: Differences) -> None:
        self._ids, self._differences = ids, differences
        self._senders: defaultdict[SharedId, set[tuple[str, int]]] = defaultdict(set)
        self._lockers: defaultdict[str, set[tuple[str, int]]] = defaultdict(set)

    def note_request(self, actor: str, life: int, data: bytes) -> None:
        """Note bytes that one life of an actor has sent."""
        for shared in self._ids:
            if not shared.pattern.search(data):
                continue
            senders = self._senders[shared]
            senders.add((actor, life))
            if len(senders) > 1:
                text = describe_shared_id([name for name, _ in senders], shared.place)
                self._note_shared(text)

    def note_answer(self, actor: str, life: int, data: bytes) -> None:
        """Note bytes that one life of an actor has received. It may take another's id for its own."""
        for shared, senders in self._senders.items():
            is_foreign = (actor, life) not in senders
            if is_foreign and Difference.SHARED_ID not in self._differences and shared.pattern.search(data):
                sender, _ = min(senders)
                self._differences.note(
                    Difference.RECEIVED_ID,
                    f"{actor}{' after its restart' if actor == sender else ''} reads what {sender} has sent, "
                    f"{shared.place}. {_FORKS_SHARE}. If it identifies a process, make it inside the actor",
                )

    def note_lock(self, actor: str, life: int, path: str) -> None:
        """Note that one life of an actor asks for a lock on a file."""
        lockers = self._lockers[path]
        lockers.add((actor, life))
        if len(lockers) > 1 and (place := self._find_id_in_path(path)):
            self._note_shared(
                f"{_name_lives([name for name, _ in lockers])} lock a file whose path contains {place}. "
                f"{_FORKS_SHARE}, and lock different files. Give the file a fixed name"
            )

    def _find_id_in_path(self, path: str) -> str:
        for shared in self._ids:
            found = shared.pattern.search(os.fsencode(path))
            if found and not _is_fixed_on_host(os.fsdecode(found[0])):
                return shared.place
        if re.search(rf"(?<![0-9]){os.getpid()}(?![0-9])", os.path.basename(path)):
            return "the id of the test's process"
        return ""

    def _note_shared(self, text: str) -> None:
        self._differences.note(Difference.SHARED_ID, text)
        self._differences.forget([Difference.RECEIVED_ID])  # it would only repeat this


def describe_shared_id(senders: Sequence[str], place: str) -> str:
    """Return the text for ``Difference.SHARED_ID``. ``senders`` has the actor of each life that has sent the id."""
    return (
        f"{_name_lives(senders)} send the same {place}. {_FORKS_SHARE}. If it identifies a process, make it inside "
        f"the actor. If all processes must agree on it, use a constant, zlib.crc32 or hashlib"
    )


def _name_lives(actors: Sequence[str]) -> str:
    names = sorted({*actors})
    return " and ".join(names) if len(names) > 1 else f"{names[0]} and its restart"
