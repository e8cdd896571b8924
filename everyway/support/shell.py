"""Commands as text that the user can paste into a shell."""

import re
import shlex
import sys
from collections.abc import Iterable
from pathlib import Path

_PLAIN_ON_WINDOWS = re.compile(r"[\w+=:./\\-]+")
_SPECIAL_IN_POWERSHELL = re.compile("[$`“”„]")
"""Within double quotes, these start an expansion or an escape, or end the string."""


class CommandLine(str):
    """A command among the lines of a report. It must not be wrapped like prose."""


def command_line(words: Iterable[str]) -> str:
    """Return a command with its words quoted for the shells of this platform."""
    if sys.platform != "win32":
        return CommandLine(shlex.join(words))
    return CommandLine(" ".join(map(_quote_for_windows, words)))


def install_command(*packages: str) -> str:
    """Return the command that adds packages to everyway's environment. pip does not reach one of uv tool or pipx."""
    if Path(sys.prefix, "uv-receipt.toml").exists():
        return command_line(["uv", "pip", "install", "--python", sys.prefix, *packages])
    if Path(sys.prefix, "pipx_metadata.json").exists():
        return command_line(["pipx", "inject", Path(sys.prefix).name, *packages])
    return command_line(["pip", "install", *packages])


def wrap_command(command: str, width: float, *, ascii_only: bool = False) -> str:
    """Break a command before options, with continuation lines. With ``ascii_only``, escape all other characters.

    The shells of Windows share no syntax for either.
    """
    needs_escapes = ascii_only and not command.isascii()
    if sys.platform == "win32" or (len(command) <= width and not needs_escapes):
        return command
    groups: list[list[str]] = []
    for word in shlex.split(command):
        if word.startswith("-") or not groups:
            groups.append([])
        groups[-1].append(_quote_in_ascii(word) if needs_escapes else shlex.quote(word))
    first, *options = map(" ".join, groups)
    lines = [first]
    for option in options:
        if len(f"{lines[-1]} {option} \\") <= width:
            lines[-1] += f" {option}"
        else:
            lines.append(f"  {option}")
    return " \\\n".join(lines)


def _quote_in_ascii(word: str) -> str:
    """Let ``printf`` produce the bytes of a word. Not every POSIX shell knows ``$'...'``."""
    if word.isascii():
        return shlex.quote(word)
    encoded = word.encode(errors="surrogateescape")
    escaped = re.sub(rb"[^\w./:=,]", lambda byte: b"\\%03o" % ord(byte[0]), encoded)
    return f"\"$(printf '{escaped.decode()}')\""


def _quote_for_windows(word: str) -> str:
    """Use double quotes, the only ones that cmd.exe and PowerShell both know.

    Within them, PowerShell needs a backtick before some characters. cmd.exe keeps that backtick as text, which is
    safer than single quotes, within which it would still obey ``&`` and ``>``.
    """
    if _PLAIN_ON_WINDOWS.fullmatch(word):
        return word
    escaped = re.sub(r'(\\+)(?="|$)', r"\1\1", word)  # a backslash before a quote would escape it
    escaped = _SPECIAL_IN_POWERSHELL.sub(r"`\g<0>", escaped)
    return '"' + escaped.replace('"', '""') + '"'
