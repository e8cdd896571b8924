"""Public bugs are found in the release that has them, and not in the one that fixes them."""

import os
import subprocess
import sys
from pathlib import Path

import live_support  # noqa: F401  # skips this module without the servers
import pytest
from testkit.random_cases import CAMPAIGN

RELEASES = [
    ("pgqueuer==1.3.1", "assert 2 <= 1"),
    ("pgqueuer==1.6.0", "Holds for every order"),
    ("rq==1.10.1 redis==4.6.0", "assert 'child' in"),
    ("rq==1.11.1 redis==4.6.0", "Holds for every order"),
    ("arq==0.24.0 redis==4.6.0", "assert 'not_found' != 'not_found'"),
    ("arq==0.26.1 redis==4.6.0", "Holds for every order"),
    ("saq==0.12.4 croniter==1.4.1 python-dateutil==2.9.0.post0 six==1.17.0", "assert 'aborted' =="),
    ("dbos==2.11.0 websockets==15.0.1", "duplicate key value violates unique constraint"),
    ("aiocache==0.12.3", "KeyError: 'lock-lock'"),
]


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "expected"),
    [
        pytest.param(release, expected, marks=() if release.startswith("arq") else CAMPAIGN)
        for release, expected in RELEASES
    ],
)
def test_release(release, expected, tmp_path):
    library = release.partition("=")[0]
    # The other dependencies come from the dev extra.
    install = [sys.executable, "-m", "pip", "install", "--no-compile", "--no-deps", "--target", tmp_path]
    subprocess.run([*install, *release.split()], check=True, capture_output=True)
    scenario = f"{Path(__file__).with_name('public_bugs.py')}::test_{library}"
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-p", "everyway.live_plugin", "-p", "no:cacheprovider", scenario],
        env=os.environ | {"PYTHONPATH": str(tmp_path), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert expected in done.stdout, done.stdout
    assert done.returncode == (0 if expected.startswith("Holds") else 1)
