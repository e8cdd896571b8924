"""Finds the pairs of calls that leave a service or a database in different states in their two orders.

``dataflow.py`` cannot see the fields of production code, so these calls are run again on the state of their node alone.
A call may be a write although it changed nothing in the run, such as the deletion of a key that is only written later.
"""

import itertools
from collections.abc import Iterator
from typing import Any, NamedTuple

from everyway.counterexamples.trace import TraceStep
from everyway.language.calls import received
from everyway.language.copying import with_fields
from everyway.language.handler import message_handlers
from everyway.language.message import Envelope
from everyway.language.node import Node, Server
from everyway.support.errors import EverywayError

from .run import Run

MAX_PAIRS = 16
"""The number of pairs that are run in both orders."""


class WriteConflict(NamedTuple):
    """Two steps of one node that do not commute."""

    first: int
    second: int
    has_same_answers: bool
    """Whether both callers get the same answers in the other order, so that neither can notice it."""


def conflicting_writes(run: Run) -> Iterator[WriteConflict]:
    """Yield the conflicts between a call that changed its node and an earlier one, the likeliest causes first."""
    calls = [step for step in run.steps if _is_atomic_call(run, step)]
    pairs = [
        (first, second)
        for first, second in itertools.combinations(calls, 2)
        if first.node == second.node
        and any(change.where == second.node for change in second.changes)
        and first.number not in run.flow.sources(second.number)
    ]
    blamed = {cause.step for cause in run.blame}
    pairs.sort(
        key=lambda pair: (_may_share_key(*pair), pair[1].number in blamed, pair[1].number, pair[0].number),
        reverse=True,
    )
    for first, second in pairs[:MAX_PAIRS]:
        node = run.experiments.states[first.number - 1][first.node]
        requests = first.action.envelope, second.action.envelope
        try:
            actual, swapped = _outcomes(node, *requests), _outcomes(node, *reversed(requests))
        except EverywayError:  # the model need not cope with a state that the search has not reached
            continue
        if {state for state, _, _ in actual} != {state for state, _, _ in swapped}:
            is_same = {(one, other) for _, one, other in actual} == {
                (one, other) for _, other, one in swapped
            }
            yield WriteConflict(first.number, second.number, is_same)


def _is_atomic_call(run: Run, step: TraceStep) -> bool:
    if step.node is None or run.received(step.number) is None:
        return False
    node = run.experiments.states[0][step.node]
    return bool(node._runs()) and not isinstance(node, Server)


def _may_share_key(first: TraceStep, second: TraceStep) -> bool:
    """Return False if two calls have several arguments and differ in the first, which usually selects a record."""
    one, other = (step.action.envelope.message.args for step in (first, second))
    return min(len(one), len(other)) == 0 or max(len(one), len(other)) == 1 or one[0] == other[0]


def _outcomes(node: Node, first: Envelope, second: Envelope) -> list[tuple[Node, Any, Any]]:
    """Return the states that a node can have after two calls, each with the two answers."""
    return [
        (after, first_answer, second_answer)
        for between, first_answer in _answers(node, first)
        for after, second_answer in _answers(between, second)
    ]


def _answers(node: Node, request: Envelope) -> Iterator[tuple[Node, Any]]:
    """Yield each state that a node can have after a call, with the answer."""
    for handler in message_handlers(type(node), type(request.message)):
        result = handler.call(received(node, request) or node, None, request.message)
        for step in result if isinstance(result, Iterator) else [result]:
            yield with_fields(step.state, {"caller": None}), tuple(send.message for send in step.sends)
