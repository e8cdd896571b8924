"""Finds the first steps of a run of production code that only lead up to its marked steps.

Each step of a function happens before all its later ones, so the happened-before order would keep everything. The steps
that a mark *depends on* are therefore a slice by values. It holds the call of each marked step, the last result that
its caller had received, the calls whose results reappear in the arguments, and the last write before each of these
reads. Values that a process keeps in memory are not followed, so the row of the fold names the writes that it hides.
"""

from collections.abc import Iterator

from everyway.counterexamples.trace import Trace
from everyway.support.naming import counted, enumerated

from .call_log import CallLog, RecordedCall, runs_tasks, values_in

MAX_WRITES_CHARS = 46
"""If the texts of the hidden writes are longer together, the row of the fold only counts them."""


def count_leading_steps(trace: Trace, log: CallLog) -> int:
    """Return the number of steps before the first that a mark depends on; 0 if no cause of the violation is known."""
    causes = {*trace.explaining, *(setback.step for setback in trace.setbacks)}
    if not causes:
        return 0
    needed = {*causes, *trace.all_marked, *trace.blamed, *trace.repeated[:1]} - {0}
    needed.update(step.number for step in trace.steps if step.is_fault)
    needed.update(message.lost_by for message in trace.messages if message.lost_by)
    count = min([*needed, *(call.begun_by for call in _slice(trace, log, causes))]) - 1
    # No call is cut in two. That of a queue begins with the row of its delivery.
    firsts = {
        call: call.begun_by if runs_tasks(trace, call.request.sender) else call.request.sent_by
        for call in log.calls
    }
    for call in sorted(firsts, key=firsts.__getitem__, reverse=True):
        if firsts[call] <= count < (call.ended_by or len(trace.steps)):
            count = firsts[call] - 1
    return count


def describe_leading_steps(log: CallLog, fold: range) -> str:
    """Return the text of their row, e.g. "13 steps omitted, with config.set(phase=1)"."""
    writes = [call for call in log.calls if call.begun_by in fold and log.is_write(call.begun_by)]
    words = enumerated([call.text for call in writes]) if writes else "no write"
    if len(words) > MAX_WRITES_CHARS:
        nodes = list(dict.fromkeys(call.request.to for call in writes))
        words = f"{counted(len(writes), 'write')} to {enumerated(nodes)}"
    return f"{counted(len(fold), 'step')} omitted, with {words}"


def _slice(trace: Trace, log: CallLog, causes: set[int]) -> list[RecordedCall]:
    """Return the calls that some steps depend on."""
    found: list[RecordedCall] = []
    for number in causes:
        step, call = trace.steps[number - 1], log.begun_in(number) or log.answered_in(number)
        if call is not None:
            found += [call, *_results_before(log, call.request.sender, call.request.sent_by)[-1:]]
        elif step.message is not None:  # a message is lost or copied
            message = trace.messages[step.message]
            found += log.ended_in(message.sent_by)
            found += _results_before(log, message.sender, message.sent_by)[-1:]
        elif step.node is not None:
            found += _results_before(log, step.node, number)[-1:]
    for call in found:  # the list grows
        found += [source for source in _sources(log, call) if source not in found]
    return found


def _sources(log: CallLog, call: RecordedCall) -> Iterator[RecordedCall]:
    """Yield the calls that may have supplied the arguments of a call, and the last write before its result."""
    arguments = values_in(call.envelope.message)
    for earlier in _results_before(log, call.request.sender, call.request.sent_by):
        if arguments & values_in(earlier.result):
            yield earlier
    if call.has_result:
        calls = [
            one for one in log.calls if one.request.to == call.request.to and one.begun_by < call.begun_by
        ]
        yield from [one for one in calls if log.is_write(one.begun_by)][-1:]


def _results_before(log: CallLog, node: str, number: int) -> list[RecordedCall]:
    """Return the calls whose results a node has received up to a step."""
    return [
        call
        for call in log.calls
        if call.request.sender == node and call.has_result
        if call.answer is not None and 0 < (call.answer.delivered_by or 0) <= number
    ]
