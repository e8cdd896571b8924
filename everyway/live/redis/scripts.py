"""Lua scripts: which commands one has run, and how steps depend on each other through the server's cache of scripts."""

import hashlib
import re
from collections import defaultdict
from collections.abc import Collection, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from attrs import define

from ..search.footprint import ANY, Access, Mode
from .resp import Command, Connection, encode

RUNS_SCRIPT = re.compile(r"(EVAL|EVALSHA|FCALL)(_RO)?")
_RANDOM = b"math.random"
_QUOTED = re.compile(rb'"((?:[^"\\]|\\.)*)"')


@contextmanager
def monitoring(socket_path: Path) -> Iterator[list[Command]]:
    """Yield a list that afterwards has all commands that the server ran meanwhile, including those of scripts."""
    commands: list[Command] = []
    with closing(Connection(socket_path)) as monitor:
        monitor.call("MONITOR")
        yield commands
        monitor.socket.sendall(encode((b"PING",)))
        while (line := monitor.read().value) != b"PONG":
            commands.append(
                tuple(word.decode("unicode_escape").encode("latin-1") for word in _QUOTED.findall(line))
            )


def _sha(script: bytes) -> bytes:
    return hashlib.sha1(script, usedforsecurity=False).hexdigest().encode()


def _access(sha: bytes, mode: Mode) -> Access:
    return Access("scripts", sha.decode("latin-1"), mode)


@define
class _Miss:
    """An EVALSHA that was answered with NOSCRIPT."""

    actor: str
    step_number: int
    command: Command
    is_loaded: bool = False


class ScriptCache:
    """Follows the server's cache during one schedule; ``scripts`` are in it from the start.

    Loads commute with each other, but not with a look-up by an actor that could still have missed the script.
    """

    def __init__(self, scripts: Collection[bytes]) -> None:
        self._initial = set(map(_sha, scripts))
        self._random = {_sha(script) for script in scripts if _RANDOM in script}
        self._known: defaultdict[str, set[bytes]] = defaultdict(set)
        """For each actor, the scripts that it has loaded or run."""
        self._miss: _Miss | None = None
        self.is_changed = False

    def footprint(self, actor: str, name: str, command: Command, *, has_failed: bool) -> set[Access]:
        """Return how a script's command has used the cache, and note its effect."""
        if name in ("EVAL", "EVAL_RO", "SCRIPT LOAD"):
            sources = command[1 + (name == "SCRIPT LOAD") :][:1]
            shas, mode = list(map(_sha, sources)), Mode.COMMIT
            self._random.update(_sha(source) for source in sources if _RANDOM in source)
            self.is_changed = True
        elif name in ("EVALSHA", "EVALSHA_RO", "SCRIPT EXISTS"):
            shas = [one.lower() for one in (command[2:] if name == "SCRIPT EXISTS" else command[1:2])]
            mode = Mode.READ
        elif name.startswith("FCALL"):  # a library may keep variables
            return {Access("scripts", "(functions)", Mode.EXCLUSIVE)}
        else:
            self._initial, self.is_changed = set(), True
            self._known.clear()
            return {Access("scripts", ANY, Mode.EXCLUSIVE)}
        known = self._initial | self._known[actor]
        if name != "SCRIPT EXISTS" and not has_failed:
            self._known[actor].update(shas)
        return {_access(sha, Mode.RELEASE if sha in known else mode) for sha in shas}

    def makes_random_choice(self, name: str, command: Command) -> bool:
        """Return whether a command runs a script that draws random numbers."""
        if not name.startswith("EVAL") or len(command) < 2:
            return False
        return _RANDOM in command[1] or command[1].lower() in self._random

    def note_miss(self, actor: str, step_number: int, command: Command) -> None:
        """Note an answer NOSCRIPT. If the actor at once loads the script and repeats the call, that is one step."""
        self._miss = _Miss(actor, step_number, command)

    def continues_step(
        self, actor: str, step_number: int, name: str, command: Command, footprint: set[Access]
    ) -> bool:
        """Return whether a command belongs to such a step, which then no longer has the miss in its ``footprint``."""
        miss = self._miss
        if miss is None or (miss.actor, miss.step_number) != (actor, step_number):
            return False
        sha, arguments = miss.command[1].lower(), miss.command[2:]
        if name == "SCRIPT LOAD" and not miss.is_loaded:
            miss.is_loaded = _sha(command[-1]) == sha
            return miss.is_loaded
        is_inline = name in ("EVAL", "EVAL_RO") and command[2:] == arguments and _sha(command[1]) == sha
        if not (is_inline or (miss.is_loaded and command == miss.command)):
            return False
        self._miss = None
        footprint.discard(_access(sha, Mode.READ))
        return True
