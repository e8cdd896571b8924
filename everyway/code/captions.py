"""What a step of production code shows in diagrams: the task that ran and its line, or the data that changed."""

import inspect
import linecache
import os
from collections import Counter
from collections.abc import Mapping, Sequence
from types import FrameType
from typing import Any

from attrs import frozen

from everyway.inspection.ownership import Owner, owner_of
from everyway.inspection.references import names_in
from everyway.inspection.type_hints import signature_of
from everyway.language import NodeId
from everyway.support.naming import shown

from .messages import Request

Line = tuple[str, int]
"""A file and a line number."""
Citation = tuple[Line, ...]
"""The line at which a task waits, after the caller's line if it is in a helper. Empty if the task has not started."""


@frozen
class Position:
    """Where the task of one request waits."""

    request: Request
    caller: NodeId | None
    citation: Citation
    calls: tuple[tuple[Request, Citation], ...]
    """Its open calls, each with the line that made it; this may be in a task that it started."""
    subtasks: tuple[Citation, ...]
    """The lines at which the tasks that it started wait."""

    def source(self, sent: Sequence[Any], before: Sequence[Position]) -> str:
        """Return the line that made one of the calls ``sent``, or that a subtask has just reached, or else its own."""
        earlier = [one for one in before if (one.request, one.caller) == (self.request, self.caller)]
        calls = Counter(self.calls) - Counter(call for one in earlier for call in one.calls)
        citations = [citation for call, citation in (*calls, *self.calls) if call in sent]
        if any(one.citation == self.citation for one in earlier):
            citations += Counter(self.subtasks) - Counter(task for one in earlier for task in one.subtasks)
        return format_citation(next(filter(None, citations), self.citation))


def cite(task: Any, call: Request | None = None, job_task: Any = None) -> Citation:
    """Return where a task waits.

    Args:
        task: the task.
        call: the call that it awaits. A helper that does not name the method, such as ``retry(call)``, is left out.
        job_task: the task of the request. It is cited instead if it names the method and ``task`` does not.
    """
    frames = _waiting_frames(task)
    if call is not None:
        frames = _up_to_mention(frames, call) or _up_to_mention(_waiting_frames(job_task), call) or frames
    if not frames:
        return ()
    *outer, innermost = frames
    callers = [frame for frame in outer if not _is_wrapper(frame, innermost)]
    return tuple((frame.f_code.co_filename, frame.f_lineno) for frame in (*callers[-1:], innermost))


def _waiting_frames(task: Any) -> list[FrameType]:
    """Return the frames of a task's coroutines, the outermost first: the user's, or else those of libraries."""
    frames: dict[Owner, list[FrameType]] = {owner: [] for owner in Owner}
    running = task.get_coro() if task else None
    while (frame := getattr(running, "cr_frame", None)) is not None:
        frames[owner_of(frame.f_globals)].append(frame)
        running = running.cr_await  # type: ignore[union-attr]
    return frames[Owner.USER] or frames[Owner.LIBRARY]


def _up_to_mention(frames: list[FrameType], call: Request) -> list[FrameType]:
    """Return the frames up to the innermost one whose function names the method of a call."""
    frames = frames.copy()
    while frames and call.method not in names_in(frames[-1].f_code, strings=True):
        frames.pop()
    return frames


def _is_wrapper(frame: FrameType, inner: FrameType) -> bool:
    """Return whether a frame seems to be a decorator's: a closure that does not name the function of ``inner``."""
    closure = frame.f_code.co_freevars
    return bool(closure) and inner.f_code.co_name not in (*closure, *names_in(frame.f_code))


def format_citation(citation: Citation) -> str:
    """Return the file, number and text of each line."""
    return " → ".join(
        f"{os.path.basename(file)}:{number} {linecache.getline(file, number).strip()}".strip()
        for file, number in citation
    )


def positional_parameters(function: Any) -> list[str]:
    """Return the names of the parameters that a function takes by position; none if it has no known signature."""
    try:
        parameters = signature_of(function).parameters.values()
    except TypeError, ValueError:
        return []
    return [one.name for one in parameters if one.kind in (one.POSITIONAL_ONLY, one.POSITIONAL_OR_KEYWORD)]


def parameters_of_method(kind: Any, method: str) -> list[str]:
    """Return the ``positional_parameters`` of a method of a class, without ``self``."""
    names = positional_parameters(getattr(kind, method, None))
    return names[1:] if inspect.isfunction(inspect.getattr_static(kind, method, None)) else names


def moved_task(before: Sequence[Position], after: Sequence[Position]) -> tuple[Position, bool] | None:
    """Return the task that a step moved, and whether it ended; then the position is the one that it resumed from."""
    arrived, left = Counter(after) - Counter(before), Counter(before) - Counter(after)
    if arrived:
        return max(arrived, key=lambda one: bool(one.citation)), False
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
