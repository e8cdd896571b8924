"""Pairs the requests and the answers in a run of production code, so that each call can be told as a whole."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from attrs import define

from everyway.counterexamples.trace import Trace, TraceMessage, TraceStep
from everyway.counterexamples.wording.call_texts import format_call, is_request_to_code
from everyway.language.message import Call, Envelope
from everyway.language.node import Server
from everyway.language.world import World


@define(eq=False)
class RecordedCall:
    """A request that has reached its callee."""

    request: TraceMessage
    envelope: Envelope
    text: str
    """E.g. "store.put(key=x, value=1)"."""
    begun_by: int
    """The step that delivered the request."""
    ended_by: int = 0
    """The step that sent the answer; 0 if there is none."""
    answer: TraceMessage | None = None
    result: object = None
    """The content of the answer."""

    @property
    def method(self) -> tuple[str, str]:
        """The callee and the name of its method."""
        return self.envelope.to, self.envelope.message.method

    @property
    def has_result(self) -> bool:
        """Whether it has returned a value other than None, or raised an exception."""
        return getattr(self.result, "value", self.result) is not None


class CallLog:
    """The calls of one run, in the order in which they reach their callees."""

    def __init__(self, trace: Trace) -> None:
        self._trace = trace
        self.calls: list[RecordedCall] = []
        self._ended: dict[int, list[RecordedCall]] = {}
        running: list[RecordedCall] = []
        for step in trace.steps:
            request, envelope = self.received(step), step.action.envelope
            if request is not None and envelope.call is not Call.ANSWER:
                text = f"{envelope.to}.{format_call(envelope, trace.states[0])}"
                self.calls.append(RecordedCall(request, envelope, text, step.number))
                running.append(self.calls[-1])
            for number, sent in zip(step.sent, step.action.sent_by_node, strict=True):
                if sent.call is Call.ANSWER and (call := self._answered(step, sent, running)):
                    call.ended_by = step.number
                    call.answer = trace.messages[number]
                    call.result = sent.message
                    self._ended.setdefault(step.number, []).append(call)
                    running.remove(call)
            if step.crashed:
                running = [call for call in running if call.request.to != step.node]
        self._begun = {call.begun_by: call for call in self.calls}
        self._answered_by_step = {call.answer.delivered_by: call for call in self.calls if call.answer}

    def _answered(
        self, step: TraceStep, answer: Envelope, running: Sequence[RecordedCall]
    ) -> RecordedCall | None:
        """Return the call that an answer ends. Of equal ones, this is the one that led to the step, else the oldest."""
        calls = [call for call in running if call.envelope.ends == answer.ends]
        callee = self._trace.states[step.number][answer.sender]
        served = callee._served_requests() if isinstance(callee, Server) else ()
        unfinished = Counter(request for caller, request in served if caller == answer.to)
        finished = Counter(call.envelope.message for call in calls) - unfinished
        calls = [call for call in calls if call.envelope.message in finished]
        chain = set(self.message_chain(step.number, since=calls[0].begun_by)) if calls else set()
        return max(calls, key=lambda call: call.begun_by if call.begun_by in chain else 0, default=None)

    def received(self, step: TraceStep) -> TraceMessage | None:
        """Return the message that a step delivers."""
        is_delivery = step.kind.effects.delivers and step.message is not None
        return self._trace.messages[step.message or 0] if is_delivery else None

    def is_received_late(self, step: TraceStep) -> bool:
        """Return whether a step's node has done something else while the step's message was on its way."""
        message = self.received(step)
        between = self._trace.steps[message.sent_by : step.number - 1] if message else ()
        return any(other.node == step.node for other in between)

    def message_chain(self, number: int, *, since: int) -> Iterator[int]:
        """Yield a step, the step that sent its message, and so on, but none before the step ``since``."""
        while number >= max(since, 1):
            yield number
            message = self.received(self._trace.steps[number - 1])
            number = message.sent_by if message else 0

    def is_write(self, number: int) -> bool:
        """Return whether a step changes a service, a database or a queue."""
        step = self._trace.steps[number - 1]
        is_changed = any(change.where == step.node for change in step.changes)
        return is_changed and not runs_tasks(self._trace, step.node)

    def begun_in(self, number: int) -> RecordedCall | None:
        """Return the call whose request a step delivers."""
        return self._begun.get(number)

    def ended_in(self, number: int) -> list[RecordedCall]:
        """Return the calls that a step answers."""
        return self._ended.get(number, [])

    def answered_in(self, number: int) -> RecordedCall | None:
        """Return the call whose answer a step delivers."""
        return self._answered_by_step.get(number)


def has_only_calls(trace: Trace) -> bool:
    """Return whether all nodes of a run are from ``everyway.code``, and all its messages belong to their calls."""
    start = trace.states[0] if trace.states else None
    if not (isinstance(start, World) and all(node._runs() or isinstance(node, Server) for node in start)):
        return False
    sent = (envelope for step in trace.steps for envelope in step.action.sent)
    return all(envelope.call is Call.ANSWER or is_request_to_code(envelope.message) for envelope in sent)


def runs_tasks(trace: Trace, node: str | None) -> bool:
    """Return whether a node runs ``async`` functions, as opposed to a service, a database, a queue or the network."""
    return node is not None and isinstance(state := trace.states[0][node], Server) and bool(state._runs())


def results_of(step: TraceStep) -> dict[str, Any]:
    """Return the results of the functions that a client or a worker ends in a step."""
    return {
        entry[0]: change.after[entry[0]]
        for change in step.changes
        if (change.where, change.field) == (step.node, "results")
        for entry in change.after.entries  # these are encoded, so no ``__eq__`` of the user's decides
        if entry not in change.before.entries
    }


def values_in(message: Any) -> set[str]:
    """Return the elementary values in a request or a result as text, with the keys of mappings."""
    texts = message._parts()[1] if hasattr(message, "_parts") else ()
    return {part for text in texts for part in text.split("=")}
