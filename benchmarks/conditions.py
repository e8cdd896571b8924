"""Describes the conditions of a measurement: machine, operating system and versions."""

from __future__ import annotations

import importlib.metadata
import os
import platform
import re
import shutil
import subprocess
from datetime import UTC, datetime
from pathlib import Path

from child import HERE
from race import Settings

from everyway.support.naming import counted


def conditions(settings: Settings, load: float) -> list[str]:
    """Return lines that describe the machine, versions and date, without identifying the machine's owner."""
    versions = {
        "everyway": f"{importlib.metadata.version('everyway')}{_commit()}",
        "Python": f"{platform.python_version()} ({platform.python_implementation()})",
        "NumPy": importlib.metadata.version("numpy"),
        "gcc": _tool_version("gcc", "-dumpfullversion", r"(\d[\d.]*)"),
        "SPIN": _tool_version("spin", "-V", r"Version (\d[\d.]*)"),
        "rumur": _tool_version("rumur", "--version", r"v?(\d{4}[\w.-]*)"),
    }
    processor = _search_file("/proc/cpuinfo", r"model name\s*:\s*(.+)") or platform.machine()
    words = [
        f"{datetime.now(UTC):%Y-%m-%d}, {counted(settings.rounds, 'round')}",
        f"{processor}, {os.cpu_count()} cores, {_memory()}",
        _search_file("/etc/os-release", r'PRETTY_NAME="?([^"\n]+)') or platform.system(),
        ", ".join(f"{name} {version or 'not installed'}" for name, version in versions.items()),
    ]
    if load > 0.5:
        words.append(f"The machine was not idle when the run began: its load was {load:.1f}.")
    if settings.is_quick:
        words.append("This was a quick smoke test on small models; its figures are not meaningful.")
    return words


def _memory() -> str:
    kibibytes = _search_file("/proc/meminfo", r"MemTotal:\s*(\d+)")
    return f"{int(kibibytes) / 2**20:.1f} GiB of memory" if kibibytes else "memory unknown"


def _search_file(file: str, pattern: str) -> str:
    path = Path(file)
    match = re.search(pattern, path.read_text(encoding="utf-8")) if path.exists() else None
    return match[1].strip() if match else ""


def _tool_version(program: str, option: str, pattern: str) -> str:
    if not shutil.which(program):
        return ""
    done = subprocess.run([program, option], capture_output=True, text=True, check=False)
    match = re.search(pattern, done.stdout + done.stderr)
    return match[1] if match else "of unknown version"


def _commit() -> str:
    """Return the measured commit, with a note if the working tree has changes."""
    if not shutil.which("git"):
        return ""
    command = ["git", "-C", str(HERE), "describe", "--always", "--dirty=, changed since", "--exclude=*"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return f" ({done.stdout.strip()})" if done.returncode == 0 else ""
