"""A wall clock that runs fast, as it seems to on a crowded machine."""

import time


def fast_clock(factor):
    """Return a replacement for ``time.monotonic``."""
    real, began = time.monotonic, time.monotonic()
    return lambda: began + factor * (real() - began)
