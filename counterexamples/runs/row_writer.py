"""The texts of the rows and arrows of a run in which each call has one row; see ``call_rows.py``."""

import os
import re
from collections import Counter
from typing import Any

from attrs import evolve

from everyway.counterexamples.trace import Kind, SourceLine, Trace, TraceMessage, TraceStep
from everyway.counterexamples.wording.call_texts import (
    format_answer,
    format_call,
    format_outcome,
    with_call_texts,
)
from everyway.counterexamples.wording.requests import with_requests
from everyway.counterexamples.wording.sentences import conjugate
from everyway.language.message import Call, Envelope
from everyway.language.node import Server
from everyway.support.naming import enumerated

from .call_log import CallLog, RecordedCall, results_of, runs_tasks

_SILENCE = re.compile(r"nothing (from|arrives)[^;]*")
"""The usual reason for a timeout, which a row that names the call need not repeat."""


class RowWriter:
    """Words the steps and the messages of a run, once it is known which steps are silent."""

    def __init__(self, trace: Trace, log: CallLog, silent: frozenset[int]) -> None:
        self._trace = trace
        self._log = log
        self._silent = silent
        self.whole = {
            call
            for call in log.calls
            if call.ended_by == call.begun_by
            or (call.ended_by in silent and runs_tasks(trace, call.request.sender))
        }
        """The calls whose first row also has their result."""
        self._short_labels = {message.label: message.short_label for message in trace.messages}
        self._methods_with_values = {
            call.method for call in log.calls if getattr(call.result, "value", None) is not None
        }

    def arrow(self, message: TraceMessage) -> TraceMessage:
        """Return a message. If its answer has no arrow, the label of a request has the result."""
        call = self._log.begun_in(message.delivered_by or 0)
        if call is None or call.answer is None or call not in self.whole:
            return message
        if not call.has_result or call.answer.delivered_by not in self._silent:
            return message
        request, answer = (one.short_label or one.label for one in (message, call.answer))
        return evolve(message, short_label=f"{request} → {answer}")

    def row(self, step: TraceStep) -> TraceStep:
        """Return a step with the text of its row. Only a marked step that is no call keeps the text of its line."""
        call, has_tasks = self._log.begun_in(step.number), runs_tasks(self._trace, step.node)
        is_special = (
            step.crashed or step.paused or step.kind not in (Kind.DELIVERY, Kind.CHOICE, Kind.TIMEOUT)
        )
        is_code = (call or has_tasks) and not is_special
        story = "; ".join(self._clauses(step)) if is_code else self._describe_other(step)
        lines = self._line_of(call.request, call.envelope) if call else ()
        source = step.source if step.number in self._trace.all_marked and not lines else ""
        step = evolve(step, short_story=story, lines=lines, main_lines=(), source=source)
        if has_tasks and step.kind.effects.starts_node:
            return evolve(step, mark="restarted")
        # The label of a process names its task, and that of a queue repeats the row.
        return evolve(step, mark="") if has_tasks or step.mark is None else step

    def _clauses(self, step: TraceStep) -> list[str]:
        """Return what triggers a step of code, unless that is evident, and which functions end in it."""
        begun = self._log.begun_in(step.number)
        ended = [call for call in self._log.ended_in(step.number) if call not in self.whole]
        clauses = [f"{self._with_caller(call)} {self._outcome(call)}" for call in ended]
        for name, value in results_of(step).items():
            is_error = isinstance(value, type) and issubclass(value, BaseException)
            outcome = format_outcome(value.__name__ if is_error else value, is_error=is_error)
            clauses.append(f"{step.node}: {name}() {outcome}")
        if begun is not None:
            return [self._describe_call(begun), *clauses]
        if step.kind is Kind.TIMEOUT:
            return [self._describe_timeout(step), *clauses]
        answered = self._log.answered_in(step.number)
        if answered and (not clauses or self._log.is_received_late(step)):
            return [f"{self._actor(step)} resumes: {answered.text} {self._outcome(answered)}", *clauses]
        return clauses or [self._describe_other(step)]

    def _describe_call(self, call: RecordedCall) -> str:
        words = self._with_caller(call)
        is_delivery = not runs_tasks(self._trace, call.request.sender)
        if is_delivery and call.request.sent_by in self._silent:
            words = self.sentence(self._trace.steps[call.request.sent_by - 1])
        if call not in self.whole:
            words += " begins"
        elif (outcome := self._outcome(call, "→")) != "→":
            words += f" {outcome}"
        if call.envelope.call is Call.FORGOTTEN and call.request.copy_of is None:
            words += ", no longer awaited"
        elif is_delivery and call.answer and call.answer.delivered_by in self._silent:
            words += ", acknowledged"
        return words

    def _outcome(self, call: RecordedCall, verb: str = "returns") -> str:
        """Return how a call ends. None is only shown if the same method returns a value elsewhere in the run."""
        if not call.has_result and call.method in self._methods_with_values:
            return f"{verb} none"
        return format_answer(call.result, verb)

    def _with_caller(self, call: RecordedCall) -> str:
        action = self._trace.steps[call.begun_by - 1].action
        envelope = with_requests(action, self._trace.states[call.begun_by - 1]).envelope
        assert envelope is not None
        return f"{envelope.sender}: {call.text}"

    def _actor(self, step: TraceStep) -> str:
        return str(with_requests(step.action, self._trace.states[step.number - 1]).node)

    def _describe_timeout(self, step: TraceStep) -> str:
        """Return a timeout with the calls that it abandons. A timer of a process without calls ends a sleep."""
        before, after = (Counter(request for request, _ in self._open_calls(step, at)) for at in (-1, 0))
        abandoned = before - (after - Counter(envelope.message for envelope in step.action.sent))
        words = step.action.describe_event() if before or step.is_fault else f"{step.node} wakes up"
        if calls := [text for request in abandoned if (text := self._last_call_with(request, step))]:
            words += f" on {enumerated(calls)}"
        reason = step.note.removeprefix("timeout: ")
        is_evident = reason in (step.action.label, "timeout") or reason in words or _SILENCE.fullmatch(reason)
        return words if is_evident else f"{words} ({reason})"

    def _last_call_with(self, request: Any, step: TraceStep) -> str:
        """Return the text of the last call with a request that a step's node has made before that step."""
        for earlier in reversed(self._trace.steps[: step.number - 1]):
            for envelope in earlier.action.sent if earlier.node == step.node else ():
                if envelope.message == request:
                    return f"{envelope.to}.{format_call(envelope, self._trace.states[0])}"
        return ""

    def _describe_other(self, step: TraceStep) -> str:
        answered = self._log.answered_in(step.number)
        if answered and not step.is_fault and not runs_tasks(self._trace, step.node):
            reaction = conjugate(step.action.label)
            return f"{answered.text} {format_answer(answered.result)}, and {step.node} {reaction}"
        if step.kind.effects.starts_node and not step.is_fault and runs_tasks(self._trace, step.node):
            return str(step.action.describe_event())
        return self.sentence(step)

    def sentence(self, step: TraceStep) -> str:
        """Return the usual sentence of a step, with its requests written as calls."""
        action, start = step.action, self._trace.states[0]
        involved = filter(None, (action.envelope, *action.sent, *action.unsent, *action.held))
        pairs = [
            (label, format_call(envelope, start))
            for envelope in involved
            if envelope.call is not Call.ANSWER
            for label in filter(None, (str(envelope.message), self._short_labels.get(str(envelope.message))))
            if label not in self._trace.initial  # a node may have the name of a method
        ]
        return with_call_texts(step.description, pairs)

    def _line_of(self, request: TraceMessage, envelope: Envelope) -> tuple[SourceLine, ...]:
        """Return the line that made a call; nothing if a queue made it."""
        step = self._trace.steps[request.sent_by - 1]
        before, after = (Counter(self._open_calls(step, at)) for at in (-1, 0))
        lines = [
            line for message, line in (*(after - before), *after) if message == envelope.message and line
        ]
        return tuple(SourceLine(os.path.basename(file), number) for file, number in lines[:1])

    def _open_calls(self, step: TraceStep, offset: int) -> list[tuple[Any, tuple[str, int] | None]]:
        """Return the open calls of a step's node after that step, or with an ``offset`` of -1 before it."""
        node = self._trace.states[step.number + offset][step.node]
        return list(node._awaited_requests()) if isinstance(node, Server) else []
