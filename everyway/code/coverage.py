"""Records which behaviour of a process a search has covered, and derives findings from it."""

from collections.abc import Iterator, Mapping
from typing import Any

from everyway.language import Node, NodeId
from everyway.language.code_timers import MAX_OUTLIVED
from everyway.language.finding import Basis, Finding, assumption
from everyway.support.naming import enumerated

from .function_use import FunctionUse, describe_failure
from .library_errors import LibraryErrors
from .program import Event, Fired, History
from .progress import Progress
from .runtime.execution import Effects, ProcessRun


class Coverage:
    """Records the steps of one program at one node."""

    def __init__(self) -> None:
        self.overlapping: set[NodeId] = set()
        """The nodes at which the process has had several requests at once."""
        self.has_timers = False
        self.functions = FunctionUse()
        self._library_errors = LibraryErrors()
        self._is_retrieved: dict[str, bool] = {}
        """For each exception that has ended a task or a callback, whether code has ever retrieved it."""
        self._unmerged: dict[Any, History] = {}
        self._unknown_types: set[str] = set()
        self._has_long_timer_chain = False
        self._skipped_replays: dict[str, None] = {}
        """The reasons why histories could not be replayed in a fresh interpreter (``clean_replay.py``)."""

    def record_run(self, event: Event, run: ProcessRun) -> None:
        """Record how the functions and tasks of a run have ended."""
        self.functions.record(event, run)
        self._library_errors.record(
            (one for *_, clauses in run.guarded_calls() for one in clauses), run.raised
        )
        for task in run.ended_tasks():
            if task.failure:
                text = describe_failure(task.failure)
                self._is_retrieved[text] = self._is_retrieved.get(text, False) or task.is_retrieved

    def record_step(self, effects: Effects, after: Progress) -> None:
        """Record a step and the state after it."""
        self.has_timers |= bool(effects.timers)
        self.overlapping.update(one for one in after.callees if after.callees.count(one) > 1)
        self.overlapping.update(one.callee for one in effects.changes if getattr(one, "by_caller", False))
        if after.unknown and self._unmerged.setdefault(after.snapshot, after.history) != after.history:
            self._unknown_types |= after.unknown
        if len(after.history) >= MAX_OUTLIVED:
            fired = sum(isinstance(turn.event, Fired) for turn in after.history)
            self._has_long_timer_chain |= fired >= MAX_OUTLIVED

    def record_skipped_replay(self, reason: str) -> None:
        """Record that a history could not be replayed in a fresh interpreter."""
        self._skipped_replays[reason] = None

    def clause_notices(
        self, id: NodeId, nodes: Mapping[NodeId, Node], *, has_retries: bool, are_refuted: bool
    ) -> list[Finding]:
        """Return the notices about clauses for a library's error that stand, or else those that a run has refuted."""
        code = (one for node in nodes.values() for one in node._runs())
        notices = self._library_errors.notices(id, code, has_timers=self.has_timers, has_retries=has_retries)
        return [notice for notice, is_refuted in notices.items() if is_refuted == are_refuted]

    def findings(self, id: NodeId) -> Iterator[Finding]:
        """Yield what the search has not covered."""
        if lost := [text for text, is_retrieved in self._is_retrieved.items() if not is_retrieved]:
            text = f"{id}: a background task or callback raised {' or '.join(lost)}, and no code noticed"
            yield Finding("exception-never-retrieved", text)
        if self._unknown_types:
            yield Finding(
                "states-not-merged",
                f"{id} holds a {enumerated(sorted(self._unknown_types))} across an await; such values cannot be "
                f"compared, so equal states were searched again",
                rests_on=Basis.SAMPLE,
            )
        if self._skipped_replays:
            yield assumption(
                "clean-replay-skipped",
                f"{id} keeps no hidden state between runs, such as in a C extension; this was not "
                f"tested in a fresh interpreter, because {enumerated(list(self._skipped_replays))}",
            )
        if self._has_long_timer_chain:
            yield assumption(
                "timers-approximated",
                f"{id} fires {MAX_OUTLIVED} timers in a row; a timer that outlives them may fire earlier than it can",
            )
