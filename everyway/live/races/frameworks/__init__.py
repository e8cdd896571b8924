"""Intercepts requests where they enter an application, below all test clients, and sends them again in an actor."""

from __future__ import annotations

import sys

from . import django, flask, starlette
from .request import Listener

_HOOKS = {
    "django.core.handlers.base": django.hook,
    "flask.app": flask.hook,
    "starlette.applications": starlette.hook,
}


class FrameworkHooks:
    """Reports the requests of every framework that the project has imported."""

    def __init__(self, listener: Listener) -> None:
        self._listener, self._missing = listener, dict(_HOOKS)

    def install(self) -> None:
        """Hook the frameworks that were imported since the last call."""
        for name in self._missing.keys() & sys.modules.keys():
            self._missing.pop(name)(sys.modules[name], self._listener)
