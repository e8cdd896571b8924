"""Production code as nodes of a model: ``async def`` functions, their SQL, and fakes of the services that they call.

``process`` runs functions on request, ``client`` and ``worker`` run functions that start by themselves, and ``service``
wraps an object with plain methods. These nodes call each other like any ``Process``.

A process runs on an event loop that the checker controls (``event_loop.py``), in a sandbox (``sandbox.py``). Its state
is stored as its history of events (``execution.py``). Two histories count as the same state if they lead to equal
frames and equal memory (``snapshot.py``, ``memory.py``).
"""

from .choices import pick
from .databases.database import sqlite
from .postgres import postgres
from .process import client, no_mistakes, process, worker
from .service import service

__all__ = ["client", "no_mistakes", "pick", "postgres", "process", "service", "sqlite", "worker"]
