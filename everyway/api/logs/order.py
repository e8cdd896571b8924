"""Puts the records of one node in order, across rotated files and newest-first exports."""

from __future__ import annotations

import itertools
import re
from collections.abc import Sequence

from .record import Record


def order_records(records: Sequence[Record]) -> tuple[list[Record], str]:
    """Return one node's records in order, and a description of the doubt if that order is uncertain."""
    files: dict[str, list[Record]] = {}
    for record in sorted(records, key=lambda record: -_rotation(record.file)):
        files.setdefault(record.file, []).append(record)
    doubt = ""
    for lines in files.values():
        pairs = list(itertools.pairwise(line for line in lines if line.time is not None))
        backwards = [second for first, second in pairs if _time(second) < _time(first)]
        if all(line.is_unordered for line in lines):
            lines.sort(key=_time)
        elif backwards and all(_time(second) <= _time(first) for first, second in pairs):
            lines.reverse()
        elif backwards:
            doubt = f"{backwards[0].place}: the time goes backwards; the order of the lines was used"
    ordered = [record for lines in files.values() for record in lines]
    if len(files) > 1 and not doubt:
        if all(record.time is not None for record in ordered):
            ordered.sort(key=_time)
        elif len(set(map(_rotation, files))) < len(files):
            doubt = f"{ordered[0].file}: a node's steps are in several files without times; the given order was used"
    return ordered, doubt


def _time(record: Record) -> int:
    return record.time or 0


def _rotation(file: str) -> int:
    """Return the age of a rotated file, such as 2 for ``app.log.2.gz``; 0 for the current file."""
    match = re.search(r"\.(\d{1,3})(\.gz)?$", file)
    return int(match[1]) if match else 0
