"""Extracts from the test's traffic on a connection what an actor that inherits it relies on."""

from __future__ import annotations

import re

from .sql import mask
from .statements import Statements
from .wire import SYNC, message, simple_query, split_messages

_SETTING = re.compile(
    r"(?i)(SET(?! (LOCAL|TRANSACTION|CONSTRAINTS))|RESET|PREPARE(?! TRANSACTION))\b|SELECT set_config\("
)
_DEALLOCATE = re.compile(r'(?i)DEALLOCATE (?:PREPARE )?"?([^"]+)"?$')


class PostgresHistory:
    """The startup message, session settings and prepared statements of one connection."""

    def __init__(self) -> None:
        self._input = self._startup = b""
        self._statements = Statements()
        self._settings: dict[str, None] = {}
        self._prepared: dict[bytes, bytes] = {}

    def add(self, data: bytes) -> None:
        """Follow bytes that the client sent."""
        self._input += data
        while not self._startup and len(self._input) >= (size := max(8, int.from_bytes(self._input[:4]))):
            packet, self._input = self._input[:size], self._input[size:]
            self._startup = packet if packet[4:6] == b"\0\3" else b""  # otherwise it asks for encryption
        if self._startup:
            messages, self._input = split_messages(self._input)
            for one in messages:
                self._follow(one)

    def _follow(self, one: bytes) -> None:
        kind, name, portal = one[:1], one[5:].partition(b"\0")[0], self._statements.note([one])
        if kind == b"P" and name:
            self._prepared[name] = one + message(b"D", b"S" + name + b"\0") + SYNC
        elif kind == b"C" and name[:1] == b"S":
            self._prepared.pop(name[1:], None)
        elif kind in b"QE" and portal is not None:
            text = portal.statement.sql.lstrip()
            if (
                text[:7].upper().startswith(("SET", "RESET", "PREPARE", "DEALLOC", "DISCARD"))
                or "set_config" in text
            ):
                self._follow_setting(mask(text), portal.describe() if portal.parameters else text)

    def _follow_setting(self, masked: str, text: str) -> None:
        if masked.upper() in ("DISCARD ALL", "DEALLOCATE ALL"):
            self._prepared.clear()
            if masked.upper() == "DISCARD ALL":
                self._settings.clear()
        elif dropped := _DEALLOCATE.match(masked):
            self._prepared.pop(dropped[1].encode(), None)
        elif _SETTING.match(masked) and ";" not in masked:
            self._settings.pop(text, None)
            self._settings[text] = None

    def requests(self) -> list[bytes]:
        """Return the startup message, and the requests that bring a new session into the same state."""
        return (
            [self._startup, *map(simple_query, self._settings), *self._prepared.values()]
            if self._startup
            else []
        )
