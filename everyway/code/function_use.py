"""Records how the functions of a process have ended, and reports those that never ran, ended or returned."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from everyway.language import NodeId
from everyway.language.finding import Finding

from .messages import Failure, Request
from .program import Answered, Disconnected, Event, Program, Requested, Started
from .runtime.execution import ProcessRun


class FunctionUse:
    """What the functions and background tasks of one node have done in all runs so far."""

    def __init__(self) -> None:
        self.started: set[str] = set()
        self.returned: set[str] = set()
        self.raised: defaultdict[str, set[Failure]] = defaultdict(set)
        self.retrieved: set[str] = set()
        """The background tasks whose exception some code has retrieved."""
        self._call_errors: set[type] = {TimeoutError}
        """The exceptions with which calls to other nodes may fail."""
        self._has_succeeded: dict[tuple[NodeId, str], bool] = {}
        """For each node and method that was called, whether it has ever returned."""

    def record(self, event: Event, run: ProcessRun) -> None:
        """Record a run that has just handled an event."""
        match event:
            case Started(name) | Requested(request=Request(name)):
                self.started.add(name)
            case Answered(answer=Failure(kind)) | Disconnected(error=kind):
                self._call_errors.add(kind)
        for name, outcome in run.outcomes:
            self._record_end(name, outcome if isinstance(outcome, Failure) else None)
        for task in run.ended_tasks():
            if task.name:
                self._record_end(task.name, task.failure)
            if task.failure and task.is_retrieved:
                self.retrieved.add(task.name)
        for call, has_succeeded in run.has_succeeded.items():
            self._has_succeeded[call] = self._has_succeeded.get(call, False) or has_succeeded

    def _record_end(self, name: str, failure: Failure | None) -> None:
        if failure is None:
            self.returned.add(name)
        else:
            self.raised[name].add(failure)

    def fails_only_sometimes(self, name: str) -> bool:
        """Return whether a function has raised only the errors of calls, all of which can also succeed."""
        kinds = {failure.kind for failure in self.raised.get(name, ())}
        return kinds <= self._call_errors and all(self._has_succeeded.values())


def dead_functions(
    id: NodeId, program: Program, own: FunctionUse, alike: Sequence[FunctionUse], *, runs_for_ever: bool
) -> Iterator[Finding]:
    """Yield a notice for each function that never ran, never ended or always raised.

    Args:
        id: the node.
        program: its program.
        own: what has happened at the node.
        alike: the same for all nodes with an equal program, including this one. A function is live if any uses it.
        runs_for_ever: whether the functions are meant to be endless loops.
    """
    tasks = sorted(own.raised.keys() - program.functions.keys() - own.retrieved)
    for name in [*program.functions, *tasks]:
        if own.started and any(name in one.returned for one in alike):
            continue
        may_be_endless = runs_for_ever or name in tasks
        if name in own.raised:
            if not (may_be_endless and own.fails_only_sometimes(name)):
                errors = " or ".join(sorted(set(map(describe_failure, own.raised[name]))))
                yield _notice("function-always-raises", id, name, "never returned, but raised an exception")
                yield Finding("function-raised", f"{id}: {name} raised {errors}", subject=name, role=id)
        elif name in own.started:
            if not may_be_endless:
                problem = "started, but never ended (an endless loop belongs in a `worker`)"
                yield _notice("function-never-ended", id, name, problem)
        elif not own.started or not (program.make or any(name in one.started for one in alike)):
            yield _notice(
                "function-never-ran", id, name, "never ran"
            )  # a model may use only a part of a class


def _notice(code: str, id: NodeId, name: str, problem: str) -> Finding:
    """Return a notice whose text is the same under all faults."""
    text = f'{id}: {name} {problem}. If that is intended, declare may_be_unused = ("{name}",)'
    return Finding(code, text, subject=name, role=id)


def describe_failure(failure: Failure) -> str:
    """Return the class of an exception, with the line that raised it."""
    return f"{failure} ({failure.origin})" if failure.origin else str(failure)
