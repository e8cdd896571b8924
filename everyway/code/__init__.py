"""Production code as nodes of a model: ``async def`` functions, their SQL, and fakes of the services that they call.

``process`` runs functions when they are called, ``client`` and ``worker`` run those that begin by themselves, and
``service`` is an object with plain methods. They call each other over connections, as every ``Process`` does.

A process runs on an event loop that the checker controls (``event_loop.py``), in a sandbox (``sandbox.py``). It is
remembered as its history (``execution.py``), and two histories are the same state if their frames and their memory are
equal (``snapshot.py``, ``memory.py``).
"""

from .choices import pick
from .database import sqlite
from .postgres import postgres
from .process import client, no_mistakes, process, worker
from .service import service

__all__ = ["client", "no_mistakes", "pick", "postgres", "process", "service", "sqlite", "worker"]
