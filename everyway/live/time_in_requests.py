"""Recognises the usual forms of the time in a request, without running anything again."""

import re
import time
from functools import lru_cache

from .shim import SECOND

TIME_FUNCTIONS = r"now\(|_timestamp|localtime|current_time"


@lru_cache(maxsize=64)
def _pattern(second: int) -> re.Pattern[bytes]:
    day = time.strftime("%Y-%m-%d", time.gmtime(second))
    return re.compile(f"{TIME_FUNCTIONS}|['\"]time['\"]|{day}|{second // 10_000}".encode(), re.I)


def mentions_time(request: bytes, now: int) -> bool:
    """Return whether a request asks for the time, or contains today's date or about the present Unix time."""
    return _pattern(now // SECOND // 1000 * 1000).search(request) is not None
