"""Finds the write to mark in a stuck run of production code whose point of no return is unknown or says little.

Without faults, a wrong design often cannot reach its goal from the first request on, and a proof of that would visit
most of its states. The reader needs the step at which the request is dropped, such as an acknowledgement. That step is
chosen by the values in its call, but it is only marked if a search proves that the goal is unreachable after it.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress

from everyway.counterexamples.runs.call_log import CallLog, RecordedCall, has_only_calls, values_in
from everyway.counterexamples.runs.folding import causal_past
from everyway.counterexamples.trace import Setback, SetbackKind, Trace
from everyway.support.naming import enumerated

from .prospects import UNKNOWN_OUTCOME, Prospects

MAX_WORK = 10_000
"""The limit of the searches for this write, in the unit of ``prospects.MAX_WORK``."""


def find_last_write(trace: Trace, prospects: Prospects, *, after: int | None) -> Setback | None:
    """Return the last write that names a ``subject`` of a run, or else the first that is known to be too late.

    Its note has no full stop, because a proviso may follow.

    Args:
        trace: the run.
        prospects: the searches that have looked for its point of no return.
        after: that point; None if they have not found one.
    """
    if trace.loop is None or not has_only_calls(trace):
        return None
    log = CallLog(trace)
    writes = {
        step.number: call
        for step in trace.steps[after : trace.loop]
        if log.is_write(step.number) and (call := log.begun_in(step.number) or log.answered_in(step.number))
    }
    prospects.renew_work(MAX_WORK)
    found = _last_on_subjects(trace, prospects, writes)
    if found is None and after is None and not trace.root_causes:
        return _first_without_hope(trace, prospects, list(writes))
    return found


def _last_on_subjects(
    trace: Trace, prospects: Prospects, writes: Mapping[int, RecordedCall]
) -> Setback | None:
    def subjects_of(number: int) -> list[str]:
        arguments = values_in(writes[number].envelope.message)
        return [f"{name} = {value}" for name, value in trace.subjects if value in arguments]

    def depth(number: int) -> tuple[int, int]:
        """Return a sort key by the happened-before order, because independent steps may be in any order."""
        return len(list(causal_past(trace.steps, [number]))), number

    last = max(filter(subjects_of, writes), key=depth, default=None)
    with suppress(*UNKNOWN_OUTCOME):
        if last is not None and not prospects.can_reach_goal(trace.states[last]):
            note = f"This call has {enumerated(subjects_of(last))}. After it, the goal is unreachable"
            return Setback(last, SetbackKind.NO_RETURN, note)
    return None


def _first_without_hope(trace: Trace, prospects: Prospects, writes: Sequence[int]) -> Setback | None:
    """Return the earliest write after which the goal is proved unreachable, unless it has been so from the start."""
    first = None
    with suppress(*UNKNOWN_OUTCOME):
        for number in reversed([0, *writes]):
            if prospects.can_reach_goal(trace.states[number]):
                break
            first = number
    if not first:
        return None
    return Setback(first, SetbackKind.NO_RETURN, "After this step at the latest, the goal is unreachable")
