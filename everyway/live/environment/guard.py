"""Keeps tests that use ``live``, and their fixtures, away from other PostgreSQL and Redis servers.

``shim.c`` refuses the first byte. This module decides when it does so, and explains a refusal.
"""

from collections.abc import Generator, Sequence
from contextlib import ExitStack
from typing import Any

import pytest

from everyway.live.shim import Guard

from .session import Session


class GuardPlugin:
    """The pytest hooks that switch the guard on for ``tests`` and for the fixtures that they use."""

    def __init__(self, session: Session, tests: Sequence[pytest.Item]) -> None:
        self._session, self._tests = session, set(tests)
        self._fixtures = {
            (name, node)
            for test in tests
            for name in getattr(test, "fixturenames", ())
            for node in test.listchain()
        }

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, Any]:
        """Guard a test from its setup to its teardown."""
        self._session.page.has_helpers = False
        with self._session.guarded(Guard.SOCKETS_AND_PROGRAMS if item in self._tests else Guard.OFF):
            yield

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_fixture_setup(
        self, fixturedef: pytest.FixtureDef[Any], request: pytest.FixtureRequest
    ) -> Generator[None, Any]:
        """Decide for each fixture of a wider scope, since it may be set up or torn down during any test."""
        if request.scope == "function":
            yield
            return
        is_used = (fixturedef.argname, request.node) in self._fixtures
        level = Guard.SOCKETS_AND_PROGRAMS if is_used else Guard(self._session.page.guard)
        teardown = ExitStack()
        request.addfinalizer(teardown.close)  # finalizers run in reverse order
        with self._session.guarded(level):
            yield
        request.addfinalizer(lambda: teardown.enter_context(self._session.guarded(level)))
