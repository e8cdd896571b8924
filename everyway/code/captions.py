"""What a step of production code shows in diagrams: the task that ran and its line, or the data that changed."""

from __future__ import annotations

import linecache
import os
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from attrs import frozen

from everyway.language import NodeId
from everyway.support.naming import shown

from .messages import Request

Line = tuple[str, int]
"""A file and a line number, which is 0 for a task that has not started."""


@frozen
class Position:
    """Where the task of one request waits."""

    request: Request
    caller: NodeId | None
    line: Line
    calls: tuple[tuple[Request, Line], ...]
    """Its open calls, each with the line that made it; this may be in a task that it started."""
    subtasks: tuple[Line, ...]
    """The lines at which the tasks that it started wait."""

    def source(self, sent: Sequence[Any], before: Sequence[Position]) -> str:
        """Return the line that made one of the calls ``sent``, or that a subtask has just reached, or else its own."""
        earlier = [one for one in before if (one.request, one.caller) == (self.request, self.caller)]
        calls = Counter(self.calls) - Counter(call for one in earlier for call in one.calls)
        lines = [line for call, line in (*calls, *self.calls) if call in sent]
        if any(one.line == self.line for one in earlier):
            lines += Counter(self.subtasks) - Counter(line for one in earlier for line in one.subtasks)
        return format_line(next((line for line in lines if line[1]), self.line))


def format_line(line: Line) -> str:
    """Return the file, number and text of a line."""
    file, number = line
    if not number:
        return ""
    return f"{os.path.basename(file)}:{number} {linecache.getline(file, number).strip()}".strip()


def moved_task(before: Sequence[Position], after: Sequence[Position]) -> tuple[Position, bool] | None:
    """Return the task that a step moved, and whether it ended; then the position is the one that it resumed from."""
    arrived, left = Counter(after) - Counter(before), Counter(before) - Counter(after)
    if arrived:
        return max(arrived, key=lambda one: bool(one.line[1])), False
    return (next(iter(left)), True) if left else None


def changed_fields(before: Mapping[Any, Any], after: Mapping[Any, Any]) -> dict[Any, Any]:
    """Return the entries of nested mappings that are new or different; a removed one has the value "removed"."""
    changed: dict[Any, Any] = {key: "removed" for key in before if key not in after}
    for key, value in after.items():
        if isinstance(value, Mapping) and isinstance(before.get(key), Mapping):
            changed[key] = changed_fields(before[key], value)
        elif key not in before or shown(before[key]) != shown(value):
            changed[key] = value
    return changed


def describe_row_changes(
    before: Mapping[str, Sequence[Sequence[Any]]], after: Mapping[str, Sequence[Sequence[Any]]]
) -> str:
    """Return the rows that were inserted or updated in each table, or else those that were deleted.

    >>> describe_row_changes({"seats": [(1, "free")], "holds": [(1,)]}, {"seats": [(1, "sold")], "holds": []})
    'seats: 1 sold, holds: deleted 1'
    """
    texts = []
    for name in {**before, **after}:
        old, new = (
            Counter(" ".join(map(shown, row)) for row in one.get(name, ())) for one in (before, after)
        )
        if old != new:
            rows = " | ".join(new - old) or f"deleted {' | '.join(old - new)}"
            texts.append(f"{name}: {rows}" if len(after) > 1 else rows)
    return ", ".join(texts)
