"""Decides when a live test's clock starts, and keeps what its fixtures have issued valid at that time.

A token from the real clock would have expired in 2040, so that every request is turned away and the test passes.
Fixtures therefore run on the virtual clock too, unless a test without ``live`` shares them. If such a fixture, or the
test's module, holds something that expires, the virtual clock starts at the real time instead.
"""

import base64
import datetime
import json
import re
import time
from collections import deque
from collections.abc import Collection, Generator, Iterable
from contextlib import suppress
from types import FunctionType, ModuleType
from typing import Any

import pytest

from everyway.inspection.attributes import attributes_of
from everyway.live.shim import EPOCH, SECOND

from .session import Session

MAX_LIFETIME_SECONDS = 400 * 86_400
MAX_DEPTH, MAX_VALUES = 4, 5000
_JWT = re.compile(r"eyJ[\w-]+\.(eyJ[\w-]+)\.", re.ASCII)


class StartDatePlugin:
    """The pytest plugin for the ``live_tests`` among all selected ``tests``."""

    def __init__(
        self, session: Session, tests: Iterable[pytest.Item], live_tests: Collection[pytest.Item]
    ) -> None:
        self._session, self._live_tests = session, set(live_tests)
        self._shared = {
            fixture
            for test in tests
            if test not in self._live_tests
            for fixture in _fixtures_of(test)
            if fixture.scope != "function"
        }
        self._is_active = False

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> Generator[None, Any]:
        """Start the virtual clock before the first fixture."""
        if item in self._live_tests:
            self._session.start, self._is_active = EPOCH, True
            results = (one.cached_result for one in _fixtures_of(item) if one in self._shared)
            module = getattr(item, "module", None)
            self._start_clock(
                [*(result[0] for result in results if result), *vars(module or object).values()]
            )
        yield

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef[Any]) -> Generator[None, Any]:
        """Run a shared fixture on the real clock."""
        if not self._is_active or fixturedef not in self._shared:
            yield
            return
        self._session.page.now = 0
        yield
        self._start_clock([fixturedef.cached_result[0]] if fixturedef.cached_result else [])

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_teardown(self) -> Generator[None, Any]:
        """Return to the real clock, even if the setup failed before ``live``."""
        yield
        self._session.page.now, self._is_active = 0, False

    def _start_clock(self, values: list[Any]) -> None:
        session = self._session
        session.page.now = 0
        now = time.clock_gettime(time.CLOCK_REALTIME)  # freezegun and the like leave this one alone
        if holds_expiry(values, now):
            session.start = (int(now) + 1) * SECOND
        session.page.now = session.start


def _fixtures_of(test: pytest.Item) -> list[pytest.FixtureDef[Any]]:
    definitions = getattr(getattr(test, "_fixtureinfo", None), "name2fixturedefs", {})
    return [fixture for overrides in definitions.values() for fixture in overrides]


def holds_expiry(values: Iterable[Any], now: float) -> bool:
    """Return whether some values hold a JSON Web Token, Unix time or ``datetime`` that expires soon after ``now``."""
    pending = deque((value, 0) for value in values)
    for _ in range(MAX_VALUES):
        if not pending:
            break
        value, depth = pending.popleft()
        kind = type(value)
        if _is_expiry(value, now):
            return True
        if depth < MAX_DEPTH and not issubclass(kind, (type, ModuleType, FunctionType)):
            if issubclass(kind, dict):
                held = list(dict.values(value))
            else:
                held = list(value) if kind in (list, tuple) else [one for _, one in attributes_of(value)]
            pending += ((one, depth + 1) for one in held[:MAX_VALUES])
    return False


def _is_expiry(value: Any, now: float) -> bool:
    kind = type(value)
    with suppress(ValueError, TypeError, KeyError, OverflowError):
        if kind in (str, bytes):
            token = _JWT.search(value if kind is str else value.decode())
            return bool(
                token and now < json.loads(base64.urlsafe_b64decode(token[1] + "=="))["exp"] < EPOCH / SECOND
            )
        # A round value is a constant rather than a reading of the clock.
        if issubclass(kind, datetime.datetime) and value.time() != datetime.time():
            return bool(0 < value.timestamp() - now < MAX_LIFETIME_SECONDS)
        if kind in (int, float) and value % 10_000:
            return any(0 < value / unit - now < MAX_LIFETIME_SECONDS for unit in (1, 1000))
    return False
