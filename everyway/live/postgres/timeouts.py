"""The timeouts of a session, in nanoseconds of virtual time."""

import re

from attrs import frozen

from ..shim import MILLISECOND, SECOND
from .wire import Backend

_MILLISECONDS = {"ms": 1, "s": 1000, "min": 60_000, "h": 3_600_000, "d": 86_400_000, "": 1}
_FIRST_VERSIONS = {
    "lock": 0,
    "statement": 0,
    "deadlock": 0,
    "idle_in_transaction_session": 0,
    "idle_session": 140000,
    "transaction": 170000,
}


@frozen
class SessionTimeouts:
    """The settings ``lock_timeout`` and so on, with the server's defaults. Zero means none."""

    lock: int = 0
    statement: int = 0
    deadlock: int = SECOND
    idle_in_transaction_session: int = 0
    idle_session: int = 0
    transaction: int = 0

    @classmethod
    def read(cls, backend: Backend, version: int) -> SessionTimeouts:
        """Ask a session. Unlike a query of ``pg_settings``, SHOW takes no snapshot."""
        found = {}
        for name, first_version in _FIRST_VERSIONS.items():
            if version >= first_version:
                [[setting]] = backend.query_aside(f"SHOW {name}_timeout")
                number, unit = re.findall(r"(\d+)(\w*)", setting)[0]
                found[name] = int(number) * _MILLISECONDS[unit] * MILLISECOND
        return cls(**found)
