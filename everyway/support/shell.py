"""Commands as text that the user can paste into a shell."""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Iterable
from pathlib import Path

_PLAIN_ON_WINDOWS = re.compile(r"[\w+=:./\\-]+")


def command_line(words: Iterable[str]) -> str:
    """Return a command with its words quoted for the shells of this platform."""
    if sys.platform != "win32":
        return shlex.join(words)
    return " ".join(map(_quote_for_windows, words))


def install_command(*packages: str) -> str:
    """Return the command that adds packages to everyway's environment. pip does not reach one of uv tool or pipx."""
    if Path(sys.prefix, "uv-receipt.toml").exists():
        return command_line(["uv", "pip", "install", "--python", sys.prefix, *packages])
    if Path(sys.prefix, "pipx_metadata.json").exists():
        return command_line(["pipx", "inject", Path(sys.prefix).name, *packages])
    return command_line(["pip", "install", *packages])


def wrap_command(command: str, width: int) -> str:
    """Break a command before options, with continuation lines. The shells of Windows share no syntax for those."""
    if sys.platform == "win32" or len(command) <= width:
        return command
    groups: list[list[str]] = []
    for word in shlex.split(command):
        if word.startswith("-") or not groups:
            groups.append([])
        groups[-1].append(word)
    first, *options = map(shlex.join, groups)
    lines = [first]
    for option in options:
        if len(f"{lines[-1]} {option} \\") <= width:
            lines[-1] += f" {option}"
        else:
            lines.append(f"  {option}")
    return " \\\n".join(lines)


def _quote_for_windows(word: str) -> str:
    """Use double quotes, the only ones that cmd.exe and PowerShell both know."""
    if _PLAIN_ON_WINDOWS.fullmatch(word):
        return word
    escaped = re.sub(r'(\\+)(?="|$)', r"\1\1", word)  # a backslash before a quote would escape it
    return '"' + escaped.replace('"', '""') + '"'
