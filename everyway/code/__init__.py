"""Production code as nodes of a model: ``async def`` functions, their SQL, and fakes of the services that they call.

``process`` runs functions on request, ``client`` and ``worker`` run functions that start by themselves, and ``service``
wraps an object with plain methods. ``queue`` is the one ready-made part. These nodes call each other like any
``Process``.

The state of a process is stored as its history of events (``program.py``), and ``runner.py`` computes the possible next
steps. ``docs/applications/check-your-code.md`` is the manual.

- ``runtime/`` runs the code, in a sandbox and on an event loop that the checker controls.
- ``state/`` compares and restores frames and memory. Two histories count as one state if both are equal.
  ``clean_replay.py`` looks for state that this misses.
- ``databases/`` runs the SQL of ``sqlite`` and ``postgres`` nodes on real engines.
- ``facade.py`` decides what a promise sees of these nodes; ``unseen_memory.py`` finds promises that bypass it.
- ``error_clauses.py`` finds the ``except`` clauses around a call, which decide whether it may raise a
  ``ConnectionError``; ``library_errors.py`` reports those that nothing reaches.
- ``programming_errors.py`` reports exceptions that indicate a bug, ``function_use.py`` functions that never ran, ended
  or returned, and ``coverage.py`` the other gaps of a search.

This part gets corrections, but no new machinery: work on real applications goes into ``everyway.live``.
"""

from everyway.inspection import interpreter

from .choices import pick
from .databases.database import sqlite
from .message_queue import Queued, queue
from .postgres import postgres
from .process import client, no_mistakes, process, worker
from .retrying import retry
from .service import service

__all__ = [
    "Queued",
    "client",
    "no_mistakes",
    "pick",
    "postgres",
    "process",
    "queue",
    "retry",
    "service",
    "sqlite",
    "worker",
]

interpreter.require({**interpreter.FOR_TRACING, **interpreter.FOR_MONITORING, **interpreter.FOR_ASYNCIO})
