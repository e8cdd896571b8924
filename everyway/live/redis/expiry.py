"""Expires keys on the virtual clock. The server's own cycle is off, because it runs in real time."""

from __future__ import annotations

import re
from typing import NamedTuple

from ..shim import MILLISECOND
from .resp import Connection

_LIST_VOLATILE_KEYS = """
local found = {}
for _, key in ipairs(redis.call('KEYS', '*')) do
  local left = redis.call('PTTL', key)
  if left >= 0 then table.insert(found, {left, key}) end
end
return found"""


class Expiry(NamedTuple):
    """A key with a time to live."""

    deadline: int
    database: bytes
    key: bytes


def _databases(admin: Connection) -> list[bytes]:
    return re.findall(rb"^db(\d+):keys=\d+,expires=[1-9]", admin.call("INFO", "keyspace"), re.M)


def list_expiries(admin: Connection, now: int) -> list[Expiry]:
    """Return the keys that will expire, earliest first."""
    found = []
    for database in _databases(admin):
        admin.call("SELECT", database)
        for left, key in admin.call("EVAL", _LIST_VOLATILE_KEYS, 0):
            found.append(Expiry((now // MILLISECOND + left) * MILLISECOND, database, key))
    return sorted(found)


def expire(admin: Connection, expiries: list[Expiry], now: int) -> None:
    """Make the server delete and announce those of some keys whose time has passed, in their order."""
    due = [one for one in expiries if one.deadline < now]
    admin.pipeline([command for one in due for command in (("SELECT", one.database), ("EXISTS", one.key))])


def remove_expired_keys(admin: Connection) -> None:
    """Make the server delete all keys whose time has passed, so that it does not count them."""
    for database in _databases(admin):
        admin.call("SELECT", database)
        cursor = b"0"
        while (cursor := admin.call("SCAN", cursor, "COUNT", 10_000)[0]) != b"0":
            pass
