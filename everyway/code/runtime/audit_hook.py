"""An audit hook (PEP 578) that runs no Python code while no sandbox needs it.

Only an audit hook sees every way to open a socket or to change a file, so the sandbox cannot do without one. But Python
cannot remove a hook, and calls it for each ``id()``. A hook in Python would double the time of ``copy.deepcopy`` in all
later tests. So the hook is a ``functools.partial``, whose function is a built-in one between the runs.
"""

import sys
import threading
from collections.abc import Callable
from functools import partial
from typing import Any

_IGNORE = dict[str, object]().get
"""A function in C that takes an event and its arguments, and does nothing."""


class AuditHook:
    """Calls a function for the audit events of all threads, while at least one holder has acquired it."""

    def __init__(self, audit: Callable[[str, tuple[Any, ...]], None]) -> None:
        self._audit = audit
        self._hook: Any = None
        self._holders: set[object] = set()
        self._lock = threading.RLock()

    def acquire(self, holder: object) -> None:
        """Start auditing. The first call installs the hook."""
        with self._lock:
            if self._hook is None:
                hook = partial(_IGNORE)
                sys.addaudithook(hook)
                self._hook = hook
            self._holders.add(holder)
            self._hook.__setstate__((self._audit, (), None, None))

    def release(self, holder: object) -> None:
        """Stop auditing unless there is another holder. It may be called repeatedly, and without ``acquire``."""
        with self._lock:
            self._holders.discard(holder)
            if self._hook is not None and not self._holders:
                self._hook.__setstate__((_IGNORE, (), None, None))
