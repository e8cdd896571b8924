"""Presents a run of production code with one row for each call, for the terminal, the pictures and the run page.

A call takes three steps: the caller sends a request, the callee runs it, and the caller receives the answer. Its row
stands at the second, because that is when the call takes effect. The other two steps are *silent*: they have no row,
unless something came between. That is the case if the caller took another step while the answer was on its way, or if
an unrelated row falls between the beginning and the end of a call to a process. Rows keep the numbers of their steps.
A queue's delivery to a service is such a call too.
"""

import itertools
from collections import Counter
from collections.abc import Collection, Iterator

from attrs import evolve

from everyway.counterexamples.trace import CallRows, Kind, Trace, TraceStep
from everyway.language.message import Call

from .call_log import CallLog, RecordedCall, has_only_calls, results_of, runs_tasks
from .continuation import continued
from .folding import MAX_ROWS, folds
from .leading_steps import count_leading_steps, describe_leading_steps
from .row_writer import RowWriter
from .stopped import dangling_messages

MAX_STEPS_SHOWN_SINGLY = 12
"""A run of up to this length fits on a screen with all its steps and source lines."""
MIN_FOLDED_ROWS = 3


def with_call_rows(trace: Trace, *, length: int) -> Trace:
    """Return a trace for display that has ``call_rows``; the same trace if it is short, or not of production code.

    Args:
        trace: the run, with as much of its continuation as is shown.
        length: the number of steps before the continuation.
    """
    if len(trace.steps) <= MAX_STEPS_SHOWN_SINGLY or not has_only_calls(trace):
        return trace
    log = CallLog(trace)
    boundary = [length] if length < len(trace.steps) else []
    silent = _silent_steps(trace, log, {*boundary, *_pinned_steps(trace)})
    writer = RowWriter(trace, log, silent)
    folded, leading = _folds(trace, log, silent, length)
    answers = (call.answer for call in log.calls if call.answer and call.answer.delivered_by in silent)
    rows = CallRows(
        silent=silent,
        silent_answers=frozenset(answer.number for answer in answers),
        depths=Counter(number for call in writer.whole for number in range(call.begun_by + 1, call.ended_by)),
        sent_earlier={
            call.begun_by: call.request.sent_by for call in log.calls if _is_overtaken(trace, call)
        },
        folds=folded,
        captions={fold: describe_leading_steps(log, fold) for fold in folded if fold == leading},
    )
    steps, messages = map(writer.row, trace.steps), map(writer.arrow, trace.messages)
    return evolve(trace, steps=tuple(steps), messages=tuple(messages), call_rows=rows)


def with_named_arguments(trace: Trace) -> Trace:
    """Return a trace for display that keeps all its rows, but writes the requests of production code as calls."""
    if trace.call_rows or not has_only_calls(trace):
        return trace
    writer = RowWriter(trace, CallLog(trace), frozenset())
    return evolve(trace, steps=tuple(evolve(step, short_story=writer.sentence(step)) for step in trace.steps))


def _pinned_steps(trace: Trace) -> Iterator[int]:
    """Yield the steps that a report points at, or beside which it draws something."""
    yield from (*trace.all_marked, *trace.blamed, *trace.repeated[:1])
    yield from (group.step for group in dangling_messages(continued(trace)) if not group.is_incidental)
    yield from (step.number for step in trace.steps if step.edits or trace.shadow_after(step.number))


def _silent_steps(trace: Trace, log: CallLog, pinned: Collection[int]) -> frozenset[int]:
    silent: set[int] = set()

    def is_uninterrupted(first: int, last: int) -> bool:
        """Return whether the messages lead from one step to another, and no other step between them has a row."""
        chain = set(log.message_chain(last, since=first))
        return first in chain and all(number in chain or number in silent for number in range(first, last))

    def is_told_elsewhere(call: RecordedCall) -> bool:
        """Return whether the end of a call is told in its first row, or in the row in which a queue reacts to it."""
        assert call.answer is not None
        if runs_tasks(trace, call.request.sender):
            return is_uninterrupted(call.begun_by, call.ended_by)
        return call.answer.delivered_by is not None

    for step in trace.steps:
        is_ordinary = not step.is_fault and (step.kind in (Kind.DELIVERY, Kind.CHOICE) or _polls(trace, step))
        has_result = any(value is not None for value in results_of(step).values())
        if step.number in pinned or has_result or not (is_ordinary and runs_tasks(trace, step.node)):
            continue
        if call := log.begun_in(step.number):
            # A queue has a row for each delivery, which also stands for an immediate receipt.
            is_new = runs_tasks(trace, call.request.sender) or call.request.copy_of is not None
            if is_new or not is_uninterrupted(call.request.sent_by, step.number):
                continue
        elif log.is_received_late(step):
            continue
        if all(map(is_told_elsewhere, log.ended_in(step.number))):
            silent.add(step.number)
    return frozenset(silent).union(set(_silent_queue_steps(trace, log)).difference(pinned))


def _silent_queue_steps(trace: Trace, log: CallLog) -> Iterator[int]:
    """Yield the deliveries directly before a call of a service, and the acknowledgements directly after one."""
    for call in log.calls:
        is_delivery = trace.states[0][call.request.sender]._is_queue and not runs_tasks(
            trace, call.request.to
        )
        if not is_delivery or trace.steps[call.begun_by - 1].is_fault:
            continue
        if call.request.sent_by == call.begun_by - 1:
            yield call.request.sent_by
        is_acknowledged = call.answer and call.answer.delivered_by == call.begun_by + 1
        # The headline of a stuck run names its last step.
        if is_acknowledged and hasattr(call.result, "value") and call.begun_by + 1 < len(trace.steps):
            yield call.begun_by + 1


def _polls(trace: Trace, step: TraceStep) -> bool:
    """Return whether a step in the loop of a run only ends a sleep, and makes the next call."""
    if step.kind is not Kind.TIMEOUT or step.number not in trace.repeated:
        return False
    return bool(step.sent) and not trace.states[step.number - 1][step.node].calls


def _is_overtaken(trace: Trace, call: RecordedCall) -> bool:
    """Return whether the callee has changed, or the caller has given up, while a request was on its way."""
    between = trace.steps[call.request.sent_by : call.begun_by - 1]
    has_changed = any(step.node == call.request.to and step.changes for step in between)
    return has_changed or call.envelope.call is Call.FORGOTTEN


def _folds(
    trace: Trace, log: CallLog, silent: frozenset[int], length: int
) -> tuple[tuple[range, ...], range]:
    """Return the ranges of steps that are folded, and the one among them with which the run begins, if any."""
    leading = count_leading_steps(trace, log)
    hidden = {*silent, *range(1, leading + 1), *trace.unrelated}
    if len(trace.steps) - len(silent) > MAX_ROWS:
        hidden.update(*folds(trace))
    hidden -= {*trace.repeated[:1], *trace.repeated[-1:], length + 1}  # a rule stands beside these steps
    groups = itertools.groupby(range(1, len(trace.steps) + 1), hidden.__contains__)
    ranges = [list(numbers) for is_hidden, numbers in groups if is_hidden]
    found = tuple(range(one[0], one[-1] + 1) for one in ranges if len(set(one) - silent) >= MIN_FOLDED_ROWS)
    return found, next((fold for fold in found if leading in fold), range(0))
