"""The portfolio: chooses the engines for a check, runs them in turn, and merges their verdicts.

- ``adapters/`` says when each engine applies.
- ``routes.py`` is the table of which engine is tried when. Read it first.
- ``roles.py`` defines the reasons to start an engine, in terms of the ``history.py`` of the check so far.
- ``runner.py`` follows a route, and ``combined.py`` presents several searches as one.
- ``methods.py`` names the engines for the automatic search, which interleaves the searches of many checks.
"""

from .routes import reducing_engine
from .runner import PORTFOLIO, engine_for, explore

__all__ = ["PORTFOLIO", "engine_for", "explore", "reducing_engine"]
