"""The lock that lets only one thread at a time run code under test.

A run changes the user's variables and patches modules, and undoes both when it ends. A run in another thread would take
those changes for the initial state, or undo them too early. A fork would keep them for good, so it waits too.
"""

import os
import threading

RUN_LOCK = threading.RLock()

if hasattr(os, "register_at_fork"):
    os.register_at_fork(
        before=RUN_LOCK.acquire, after_in_parent=RUN_LOCK.release, after_in_child=RUN_LOCK.release
    )
