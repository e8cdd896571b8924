"""Writes test files into a folder, and runs pytest on them in another process."""

import os
import re
import subprocess
import sys
import textwrap

import live_support  # noqa: F401  # skips this module without the servers


def start_pytest(folder, files, *arguments, **variables):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(textwrap.dedent(text))
    # With CI or BUILD_NUMBER set, pytest prints longer assertions and summaries.
    dropped = re.compile(r"PG|PYTEST|CI$|BUILD_NUMBER$|\w+_URL$")
    inherited = {name: value for name, value in os.environ.items() if not dropped.match(name)}
    plugins = ["-p", "everyway.pytest_plugin", "-p", "everyway.live_plugin"]
    return subprocess.Popen(
        [sys.executable, "-m", "pytest", *plugins, *arguments],
        cwd=folder,
        env=inherited | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "COLUMNS": "80", **variables},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )


def run_pytest(folder, files, *arguments, **variables):
    return start_pytest(folder, files, *arguments, **variables).communicate()[0]
