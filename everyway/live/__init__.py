"""Runs unmodified application code against a real PostgreSQL and Redis, under every schedule.

The scheduler is a proxy in front of the servers, and a step forwards one request. Tests use the pytest fixture
``live``; ``docs/live.md`` is the manual.

``fixture.py`` is the API. ``exploration.py`` drives the search (``search/``), ``runner.py`` runs one schedule as an
``execution.py``, whose actors are processes (``actors/``) and whose connections are links (``postgres/``, ``redis/``,
``http/``). ``shim.c`` supplies the virtual clock and redirects connections. ``serial/`` is the oracle that needs no
check, and ``races/`` applies it to the requests of existing tests.
``explanation/`` finds the cause of a failure, and ``pictures/`` draws it.
"""

from .errors import UnsupportedError
from .fixture import Live
from .http.apps import Request
from .report import LiveReport, Progress
from .run import Run

__all__ = ["Live", "LiveReport", "Progress", "Request", "Run", "UnsupportedError"]
