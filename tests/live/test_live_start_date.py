"""What fixtures have issued is still valid on the virtual clock, and tests without ``live`` keep the real one."""

import base64
import datetime
import json
import subprocess
import sys
from types import SimpleNamespace

import live_support  # noqa: F401  # skips this module without the servers
import pytest

from everyway.live.environment.start_date import holds_expiry

NOW = 1_790_000_001
TESTS = """
import time
import pytest

YEAR = time.gmtime().tm_year

def issue():
    return {"issued": time.time(), "expires": time.time() + 900}

def is_valid(token):
    return token["issued"] <= time.time() < token["expires"]

own = pytest.fixture(issue, scope="module", name="own")
early = pytest.fixture(issue, name="early")
shared = pytest.fixture(issue, scope="module", name="shared")
shared_later = pytest.fixture(issue, scope="module", name="shared_later")

def test_own(early, own, live):
    assert is_valid(own) and is_valid(early) and time.gmtime()[:3] == (2040, 1, 1)

def test_without_live(shared):
    assert is_valid(shared) and time.gmtime().tm_year == YEAR

def test_shared(live, shared):
    assert is_valid(shared)

def test_shared_later(live, shared_later):
    assert is_valid(shared_later)

def test_without_live_later(shared_later):
    assert is_valid(shared_later) and time.gmtime().tm_year == YEAR

def test_own_again(live, own):
    assert is_valid(own) and time.gmtime()[:3] == (2040, 1, 1)
"""


@pytest.mark.slow
def test_tokens_of_fixtures_are_valid(tmp_path):
    (tmp_path / "test_tokens.py").write_text(TESTS)
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "6 passed" in done.stdout, done.stdout


def web_token(**claims):
    return (
        f"eyJhbGciOiJub25lIn0.{base64.urlsafe_b64encode(json.dumps(claims).encode()).decode().rstrip('=')}.x"
    )


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (SimpleNamespace(headers={"Authorization": f"Bearer {web_token(exp=NOW + 60)}"}), True),
        ([NOW + 60.5], True),
        ({"ms": (NOW + 60) * 1000}, True),
        (datetime.datetime.fromtimestamp(NOW + 60), True),
        (web_token(sub="no expiry"), False),
        (NOW - 60, False),
        (1_800_000_000, False),
        (datetime.datetime(2027, 1, 1), False),
        (b"\xff", False),
    ],
)
def test_what_counts_as_an_expiry(value, expected):
    assert holds_expiry([value], NOW) is expected
