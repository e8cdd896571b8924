"""Runs unmodified application code against a real PostgreSQL and Redis, under every schedule.

The scheduler is a proxy in front of the servers, and a step forwards one request. Tests use the pytest fixture
``live``; ``docs/applications/live.md`` is the guide, and ``docs/reference/live-rules.md`` has the rules.

From a test to its verdict:

1. ``fixture.py`` is the API, which ``everyway/live_plugin.py`` offers to pytest. It describes a ``scenario.py``.
2. ``environment/`` starts the private servers, and guards against connections to any other.
3. ``exploration.py`` drives the search over schedules (``search/``), which knows nothing of servers or processes.
4. ``runner.py`` and ``scheduler.py`` run one schedule as an ``execution.py``. Its actors are processes (``actors/``),
   and their connections are links (``link.py``) that understand ``postgres/``, ``redis/`` or ``http/``. ``shim.c``
   supplies the virtual clock and redirects connections.
5. ``audits/`` tests what a complete search relied on, with further schedules; ``interpreters/`` supplies
   processes that are no forks of the test.
6. ``explanation/`` finds the cause of a failure, ``pictures/`` draws it, and ``report.py`` has the result.

``serial/`` is the oracle that needs no check, and ``races/`` applies it to the requests of existing tests.

Two shortcuts make the search affordable. The reduction asks the servers what a step has touched: PostgreSQL by its
locks, Redis by its table of commands and by ``MONITOR`` for scripts. The cache stops forking an actor once two
processes have reacted alike to the same answers, unless it writes a file or starts a program; the servers still execute
every schedule.
"""

from .errors import UnsupportedError
from .fixture import Live
from .http.apps import Request
from .report import LiveReport, Progress
from .run import Run

__all__ = ["Live", "LiveReport", "Progress", "Request", "Run", "UnsupportedError"]
