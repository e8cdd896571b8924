"""The error for a history that cannot be read."""

from __future__ import annotations

from everyway.language import UsageError


class HistoryError(UsageError):
    """A line of a history is malformed or not understood."""

    def __init__(self, file: str, line: int, problem: str) -> None:
        super().__init__(f"{file}, line {line}: {problem}")
        self.file = file
        self.line = line
