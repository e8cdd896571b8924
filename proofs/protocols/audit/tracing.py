"""Records which lines and instructions of some source files run."""

import sys
from collections.abc import Collection, Hashable, Iterator
from contextlib import contextmanager
from functools import lru_cache
from types import CodeType, FrameType
from typing import Any

from attrs import Factory, define

from everyway.inspection import interpreter
from everyway.proofs.protocols.trusted.paths import Line, Point

from .dead_code import DeadCode

interpreter.require(interpreter.FOR_TRACING)


@lru_cache(1024)
def operations_of(code: CodeType) -> list[Point]:
    """Return the end of the source of each instruction, by half its offset."""
    return [(code.co_filename, line or 0, column or 0) for _, line, _, column in code.co_positions()]


@define(eq=False)
class Executed:
    """What has run."""

    lines: set[Line] = Factory(set)
    offsets: dict[CodeType, set[int]] = Factory(dict)
    """The instructions of each function. They tell apart the branches within one line, such as those of ``or``."""

    effects: set[Hashable] = Factory(set)
    """What the caller has seen come of it. The same instructions may compute very different values."""

    dead_lines: set[Line] = Factory(set)
    """The lines in which a branch has run that the translation takes for dead."""

    def points(self) -> set[Point]:
        """Return the lines and the operations."""
        found: set[Point] = set(self.lines)
        for code, offsets in self.offsets.items():
            operations = operations_of(code)
            found.update(operations[offset // 2] for offset in offsets)
        return found

    def features(self) -> set[Hashable]:
        """Return the effects, and each instruction with its function."""
        return self.effects | {(code, offset) for code, offsets in self.offsets.items() for offset in offsets}

    def paths(self) -> set[tuple[CodeType, frozenset[int]]]:
        """Return each function with all its instructions, which stand for a path through it."""
        return {(code, frozenset(offsets)) for code, offsets in self.offsets.items()}


@contextmanager
def tracing(files: Collection[str], dead_code: DeadCode) -> Iterator[Executed]:
    """Record what runs in these files. A debugger or a coverage tool is suspended meanwhile."""
    executed = Executed()

    def on_call(frame: FrameType, event: str, argument: Any) -> Any:
        if frame.f_code.co_filename not in files:
            return None
        offsets = executed.offsets.setdefault(frame.f_code, set())
        dead_offsets = dead_code.offsets_in(frame.f_code)
        frame.f_trace_opcodes = True

        def on_event(frame: FrameType, event: str, argument: Any) -> Any:
            offsets.add(frame.f_lasti)
            if frame.f_lasti in dead_offsets and dead_code.is_translated_call(frame):
                executed.dead_lines.add((frame.f_code.co_filename, frame.f_lineno))
            if event != "opcode":
                executed.lines.add((frame.f_code.co_filename, frame.f_lineno))
            return on_event

        return on_event

    previous = sys.gettrace()
    sys.settrace(on_call)
    try:
        yield executed
    finally:
        sys.settrace(previous)
