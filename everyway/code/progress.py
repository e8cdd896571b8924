"""The state of a process between two steps, and how a history is replayed to obtain it."""

from collections.abc import Callable
from typing import Any

from everyway.language import NodeId
from everyway.support.naming import enumerated, spaced

from .captions import Citation
from .error_clauses import connection_errors
from .program import History, Program
from .runtime.execution import ProcessRun
from .runtime.sandbox import Sandbox, run_sandboxed


class Progress:
    """The state of a process. Histories that end in equal snapshots compare equal."""

    _is_compared_exactly = True
    __slots__ = (
        *(
            "_content",
            "_hash",
            "_id",
            "_program",
            "breakable",
            "callees",
            "callers",
            "due",
            "history",
            "is_paused",
            "positions",
        ),
        *("served", "snapshot", "task_count", "unknown"),
    )

    def __init__(self, run: ProcessRun, history: History) -> None:
        self._program, self._id, self.history = run.program, run.id, history
        self.positions, self.due, self.is_paused = run.positions, run.due, run.is_paused
        self.callers, self.callees = run.callers, run.callees
        self.served = run.served
        self.task_count = run.task_count
        self.breakable = {
            (callee, number): (request, errors)
            for callee, number, request, clauses in run.guarded_calls()
            if (errors := connection_errors(clauses))
        }
        """The open calls that may raise a connection error, each with its request and the classes of those errors."""
        self.snapshot, self.unknown = run.snapshot()
        self._content = self.snapshot, history if self.unknown else None
        self._hash = hash(self._content)

    @property
    def lines(self) -> tuple[tuple[str, int], ...]:
        """The running functions, each with the line at which it waits or calls a helper; 0 if it has not started."""
        return tuple(
            (spaced(one.request.method), one.citation[0][1] if one.citation else 0) for one in self.positions
        )

    @property
    def waits(self) -> tuple[tuple[str, Citation], ...]:
        """The running functions, each with the lines at which it waits."""
        return tuple((one.request.method, one.citation) for one in self.positions)

    def __eq__(self, other: object) -> bool:
        return self is other or (
            isinstance(other, Progress)
            and self._content == other._content
            and self._program == other._program
        )

    def __hash__(self) -> int:
        return self._hash

    def __reduce__(self) -> Any:
        return progress_after, (self._program, self._id, self.history)

    def __repr__(self) -> str:
        return f"<{self}>"

    def __str__(self) -> str:
        lines: dict[tuple[str, bool], list[int]] = {}
        for name, line in self.lines:
            lines.setdefault((name, bool(line)), []).append(line)
        return ", ".join(_describe_tasks(name, some) for (name, _), some in lines.items()) or "-"


def _describe_tasks(function: str, lines: list[int]) -> str:
    """Describe the tasks that run one function, given the line at which each waits (0 if it has not started).

    >>> _describe_tasks("webhook", [31, 31]), _describe_tasks("webhook", [31, 35])
    ('webhook at line 31 (2 tasks)', 'webhook at lines 31 and 35')
    """
    if len(set(lines)) > 1:
        return f"{function} at lines {enumerated([str(line) for line in lines])}"
    position = f"at line {lines[0]}" if lines[0] else "queued"
    return f"{function} {position}" + (f" ({len(lines)} tasks)" if len(lines) > 1 else "")


def with_run[T](
    program: Program,
    id: NodeId,
    history: History,
    work: Callable[[ProcessRun, Sandbox], T],
    records_last_lines: bool = False,
) -> T:
    """Replay a history in a sandbox, and return the result of ``work(run, sandbox)``."""

    def sandboxed(sandbox: Sandbox) -> T:
        run = ProcessRun(program, id, sandbox, records_last_lines)
        try:
            run.replay(history)
            program.traced.add(history)
            return work(run, sandbox)
        finally:
            run.close()

    return run_sandboxed(program.memory, sandboxed)


def progress_after(program: Program, id: NodeId = "", history: History = ()) -> Progress:
    """Return the state of a process after a history."""
    return with_run(program, id, history, lambda run, _: Progress(run, history))
