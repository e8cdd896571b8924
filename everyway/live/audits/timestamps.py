"""Looks for bugs that tied timestamps hide, such as a poller that misses a row which was committed late.

The clock stands still while requests run; otherwise no two steps would commute. If a search may have stored the time,
its first schedules are run again with a clock that ticks. A failure there is real, but a pass adds nothing.
"""

from __future__ import annotations

import re
import time
from functools import lru_cache

from everyway.live.shim import SECOND
from everyway.live.stores import Stores

TICK_NANOSECONDS = 1000
"""The resolution of Python's and PostgreSQL's timestamps. It is too short to make a lease or a timer expire."""
_CALLS = r"now\(|_timestamp|localtime|current_time"
_SCHEMA_USES_TIME = f"""
SELECT FROM pg_attribute JOIN pg_class ON attrelid = pg_class.oid
WHERE pg_class.oid >= 16384 AND atttypid IN ('timestamp'::regtype, 'timestamptz'::regtype)
UNION SELECT FROM pg_attrdef WHERE pg_get_expr(adbin, adrelid) ~* '{_CALLS}'
UNION SELECT FROM pg_proc WHERE oid >= 16384 AND prosrc ~* '{_CALLS}'"""


@lru_cache(maxsize=64)
def _pattern(second: int) -> re.Pattern[bytes]:
    day = time.strftime("%Y-%m-%d", time.gmtime(second))
    return re.compile(f"{_CALLS}|['\"]time['\"]|{day}|{second // 10_000}".encode(), re.I)


def mentions_time(request: bytes, now: int) -> bool:
    """Return whether a request asks for the time, or contains today's date or about the present Unix time."""
    return _pattern(now // SECOND // 1000 * 1000).search(request) is not None


def schema_uses_time(stores: Stores) -> bool:
    """Return whether PostgreSQL's starting data has a column, default or function for timestamps."""
    databases = stores.start.postgres or ()
    return any(stores.postgres.server.admin(name).query(_SCHEMA_USES_TIME) for name in databases)
