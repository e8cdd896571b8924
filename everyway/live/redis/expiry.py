"""Expires keys and fields on the virtual clock. The server's own cycle is off, because it runs in real time."""

import re
from typing import NamedTuple

from ..shim import MILLISECOND, Page
from .resp import Connection

_LIST_VOLATILE_KEYS = """
local found = {}
for _, key in ipairs(redis.call('KEYS', '*')) do
  local left = redis.call('PTTL', key)
  if left >= 0 then table.insert(found, {left, key}) end
end
return found"""
_LIST_VOLATILE_FIELDS = """
local found = {}
for _, key in ipairs(redis.call('KEYS', '*')) do
  if redis.call('TYPE', key).ok == 'hash' then
    for _, field in ipairs(redis.call('HKEYS', key)) do
      local left = redis.call('HPTTL', key, 'FIELDS', 1, field)[1]
      if left >= 0 then table.insert(found, {left, key, field}) end
    end
  end
end
return found"""
_WITH_VOLATILE_FIELDS = re.compile(rb"^db(\d+):.*(?:subexpiry|keys_with_volatile_items)=[1-9]", re.M)
"""The lines of ``INFO keyspace``, in Redis and in Valkey."""


class Expiry(NamedTuple):
    """A key, or a field of a hash, with a time to live."""

    deadline: int
    database: bytes
    key: bytes
    field: tuple[bytes, ...] = ()
    """Empty for a whole key."""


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


def list_field_expiries(admin: Connection, now: int) -> list[Expiry]:
    """Return the fields that will expire. Afterwards the server would no longer list them, but still count them."""
    found = []
    for database in _WITH_VOLATILE_FIELDS.findall(admin.call("INFO", "keyspace")):
        admin.call("SELECT", database)
        for left, key, field in admin.call("EVAL", _LIST_VOLATILE_FIELDS, 0):
            found.append(Expiry((now // MILLISECOND + left) * MILLISECOND, database, key, (field,)))
    return found


def expire(admin: Connection, expiries: list[Expiry], clock: Page) -> None:
    """Make the server delete and announce those of some keys and fields whose time has passed, in their order."""
    now = clock.now
    for deadline, database, key, field in expiries:
        if deadline >= now:
            continue
        _, exists = admin.pipeline([("SELECT", database), ("HEXISTS" if field else "EXISTS", key, *field)])
        if field and not exists.value:
            # Redis has now deleted the field. Valkey only hides it, even from HDEL, and still counts it. So go back
            # to when it was visible, and give it a deadline in the past, which deletes it with the event "hexpired".
            clock.now = deadline - MILLISECOND
            try:
                admin.call("HPEXPIREAT", key, 1, "FIELDS", 1, *field)
            finally:
                clock.now = now


def advance_clock(admin: Connection, clock: Page, end: int) -> None:
    """Move the clock forward, and make the server delete the keys and fields that expire meanwhile."""
    fields = list_field_expiries(admin, clock.now)
    clock.now = end
    expire(admin, sorted(fields), clock)
    remove_expired_keys(admin)


def remove_expired_fields(admin: Connection, clock: Page, until: int) -> None:
    """Make the server delete the fields that expire before a time, including those that it already hides."""
    now = clock.now
    try:
        clock.now = MILLISECOND  # before any deadline; 0 would mean the real time
        expiries = list_field_expiries(admin, clock.now)
        clock.now = until
        expire(admin, expiries, clock)
    finally:
        clock.now = now


def remove_expired_keys(admin: Connection) -> None:
    """Make the server delete all keys whose time has passed, so that it does not count them."""
    for database in _databases(admin):
        admin.call("SELECT", database)
        cursor = b"0"
        while (cursor := admin.call("SCAN", cursor, "COUNT", 10_000)[0]) != b"0":
            pass
