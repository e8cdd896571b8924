"""Runs pytest on a project in another process, and reads the report of ``--races``."""

import json
import os
import subprocess
import sys
from types import SimpleNamespace

import live_support  # noqa: F401  # skips the module without the servers

SERVER_VARIABLES = ("DATABASE_URL", "REDIS_URL", "DJANGO_SETTINGS_MODULE")
PYTEST_VARIABLES = ("PYTEST_XDIST_WORKER", "PYTEST_ADDOPTS", "CI")


def run_pytest(folder, *arguments):
    dropped = (*SERVER_VARIABLES, *PYTEST_VARIABLES)
    environment = {name: value for name, value in os.environ.items() if name not in dropped}
    done = subprocess.run(
        [sys.executable, "-m", "pytest", *arguments],
        cwd=folder,
        env=environment | {"COLUMNS": "80"},
        capture_output=True,
        text=True,
        timeout=600,
        check=False,
    )
    saved = folder / ".pytest_cache/d/everyway/races.json"
    report = json.loads(saved.read_text()) if saved.exists() else None
    return SimpleNamespace(
        code=done.returncode, output=done.stdout + done.stderr, report=report, folder=folder
    )
