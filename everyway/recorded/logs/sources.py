"""Reads files, folders and standard input as text, detecting gzip and the encoding."""

import gzip
import io
import json
import re
import sys
import zlib
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import IO

from everyway.language import UsageError

from .memory import InputBudget

CHUNK_BYTES = 4 << 20
_OTHER_ARCHIVES = re.compile(rb"BZh[1-9]1AY&SY|\xfd7zXZ|\x28\xb5\x2f\xfd|PK\x03\x04")
"""The starts of files of bzip2, xz, Zstandard and ZIP."""


def read_sources(paths: Iterable[Path | str]) -> Iterator[tuple[str, str]]:
    """Yield the name and text of each file once. Folders are read recursively, and ``-`` is standard input.

    Raises ``MemoryError`` as soon as it is clear that the records of a file will not fit into memory.
    """
    seen: set[Path] = set()
    for path in map(Path, paths):
        if str(path) == "-":
            yield "stdin", decode(_read_all(sys.stdin.buffer), "stdin")
            continue
        for file in sorted(path.rglob("[!.]*")) if path.is_dir() else [path]:
            if not file.is_dir() and file.resolve() not in seen:
                seen.add(file.resolve())
                with file.open("rb") as stream:
                    text = decode(_read_all(stream), str(file))
                yield str(file), text


def _read_all(stream: IO[bytes] | gzip.GzipFile) -> bytes:
    budget, data = InputBudget(), io.BytesIO()
    while chunk := stream.read(CHUNK_BYTES):
        budget.add_text(chunk)
        data.write(chunk)
    return data.getvalue()


def decode(data: bytes, name: str) -> str:
    """Return the text of a file with Unix line ends; raise ``UsageError`` if it cannot be decompressed."""
    if _OTHER_ARCHIVES.match(data):
        raise UsageError(f"{name}: the file is compressed, but not with gzip. Decompress it first.")
    if data.startswith(b"\x1f\x8b"):
        try:
            data = _read_all(gzip.GzipFile(fileobj=io.BytesIO(data)))
        except (OSError, EOFError, zlib.error) as error:
            raise UsageError(f"{name}: damaged gzip file ({error}). Decompress it first.") from None
    text = data.decode(json.detect_encoding(data), errors="replace")
    return text.replace("\ufeff", "").replace("\r\n", "\n").replace("\r", "\n")
