"""Reads files, folders and standard input as text, detecting gzip and the encoding."""

from __future__ import annotations

import gzip
import json
import sys
import zlib
from collections.abc import Iterable, Iterator
from pathlib import Path

from everyway.language import UsageError


def read_sources(paths: Iterable[Path | str]) -> Iterator[tuple[str, str]]:
    """Yield the name and text of each file once. Folders are read recursively, and ``-`` is standard input."""
    seen: set[Path] = set()
    for path in map(Path, paths):
        if str(path) == "-":
            yield "stdin", decode(sys.stdin.buffer.read(), "stdin")
            continue
        for file in sorted(path.rglob("[!.]*")) if path.is_dir() else [path]:
            if not file.is_dir() and file.resolve() not in seen:
                seen.add(file.resolve())
                yield str(file), decode(file.read_bytes(), str(file))


def decode(data: bytes, name: str) -> str:
    """Return the text of a file with Unix line ends; raise ``UsageError`` if it is damaged gzip."""
    if data.startswith(b"\x1f\x8b"):
        try:
            data = gzip.decompress(data)
        except (OSError, EOFError, zlib.error) as error:
            raise UsageError(f"{name}: damaged gzip file ({error}). Decompress it first.") from None
    text = data.decode(json.detect_encoding(data), errors="replace")
    return text.replace("\ufeff", "").replace("\r\n", "\n").replace("\r", "\n")
