"""Limits and interrupts: everything that decides when work must stop.

- ``limits.py`` has the limits of a check, and ``stop_reason.py`` names the one that stopped a search.
- ``check_limits.py`` passes them on to the auxiliary searches of a check.
- ``prices.py`` converts the counts of a search into work, in which budgets are given.
- ``interrupts.py`` records Ctrl-C, SIGTERM and the cancellation of a task. ``memory.py`` measures memory.
- Work whose partial results count runs under the ``TimeLimit`` of ``time_limit.py``, which also asks for interrupts.
- Work that is discarded when it is stopped runs under ``deadline.py``. ``building.py`` does this for building a system.
- Both reach code that does not return through ``watchdog.py``, and ``stuck_calls.py`` names that code.
- ``statistics.py`` counts what a search has done, and ``bottleneck.py`` names the part of the state that made it slow.
- ``unraisable.py`` keeps an abort or a signal from being lost in a finalizer, or in a callback of a C kernel.
"""
