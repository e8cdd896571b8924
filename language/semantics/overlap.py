"""Overlapping requests: which worker of a process takes a step, and what that step does to the whole node.

A request goes to the first free worker, and an answer to the worker that made the call. Any other handler may run on
each busy worker, and on a free one. Without ``workers``, a free worker starts beside busy ones only for a request.

A link lists the requests that its callee is serving in the order of their workers (``Calls.at_work``).
"""

import itertools
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from attrs import evolve

from everyway.inspection.places import member_place
from everyway.language.action import Action, Kind
from everyway.language.finding import Finding, request_waited, workers_unknown
from everyway.language.handler import Handler, Occasion
from everyway.language.message import Call, Envelope, NodeId
from everyway.language.node import Node, Process, role_of
from everyway.language.workers import (
    busy_workers,
    declared_workers,
    declares_several_workers,
    has_workers,
    is_busy,
    kept_field,
    may_overlap,
    view,
    with_view,
)
from everyway.support.errors import ModelError
from everyway.support.naming import counted

from .behaviour import NOTHING, Answer, Behaviour, NeedsCell, Seen
from .call_changes import CallEnd, Change, RequestNumbering
from .handler_outcome import HandlerOutcome

REQUESTS_OF_ONE_CALLER = 2
"""How many requests of one caller overlap if a class does not set ``workers``. Retries need some limit."""


class OverlappingBehaviour(Behaviour):
    """Runs the handlers of a process on the views of its workers.

    Args:
        is_timed: whether time bounds apply. Clocks cannot tell two workers apart, so no requests overlap then.
        applied_rules: records that a request has waited.
    """

    def __init__(self, *arguments: Any, is_timed: bool, applied_rules: set[Finding], **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._is_timed = is_timed
        self._applied_rules = applied_rules
        self._known_occasions: dict[tuple[Any, ...], Answer] = {}
        """The results of ``on_occasion`` for nodes with workers. Merging the steps of the workers is slow."""

    def on_delivery(self, state: Node, envelope: Envelope, seen: Seen = NOTHING) -> Answer:
        """Return the outcomes of delivering a message to each worker that may take it."""
        if not has_workers(state) or state.open_pause:
            return super().on_delivery(state, envelope, seen)
        deliver = partial(super().on_delivery, envelope=envelope, seen=seen)
        if envelope.call is Call.ANSWER:
            return self._of_worker(state, envelope.worker, deliver)
        if envelope.call is not None:
            if (rule := self._reason_to_wait(state, envelope)) is None:
                return self._of_worker(state, _first_free(state), deliver)
            self._applied_rules.add(rule)
            return ()
        found = self._of_each_worker(state, deliver)
        if isinstance(found, NeedsCell):
            return found
        # The message is ignored only if every worker ignores it, so that none of them defers it.
        handled = tuple(outcome for outcome in found if outcome.action.handler)
        return handled or (found[:1] if len(found) == len(_available(state)) else ())

    def on_occasion(
        self,
        occasion: Occasion,
        state: Node,
        seen: Seen = NOTHING,
        *,
        handlers: tuple[Handler, ...] | None = None,
    ) -> Answer:
        """Return the outcomes of a choice, a timeout or a restart on each available worker."""
        if not has_workers(state):
            return super().on_occasion(occasion, state, seen, handlers=handlers)
        key = occasion, state, seen, None if handlers is None else tuple(one.name for one in handlers)
        if (answer := self._known_occasions.get(key)) is None:
            ask = partial(super().on_occasion, occasion, seen=seen, handlers=handlers)
            answer = self._known_occasions[key] = self._of_each_worker(state, ask)
        return answer

    def _suspect(self, state: Node, about: NodeId, seen: Seen, *, is_false: bool) -> Answer:
        ask = partial(super()._suspect, about=about, seen=seen, is_false=is_false)
        return self._of_each_worker(state, ask) if has_workers(state) else ask(state)

    def _reason_to_wait(self, state: Process, request: Envelope) -> Finding | None:
        """Return the rule by which a request waits; None if a worker is free for it."""
        busy = [worker for _, worker in busy_workers(state)]
        if not busy:
            return None
        role = role_of(type(state))
        if (count := declared_workers(state)) is not None:
            return request_waited(role, counted(count, "request")) if len(busy) == count else None
        # A worker without an open call waits for a plain message, and it is unknown which request that is meant for.
        if self._is_timed or not (may_overlap(state) and all(worker.calls for worker in busy)):
            return workers_unknown(type(state).__name__, is_timed=self._is_timed)
        if sum(worker.caller == request.sender for worker in busy) == REQUESTS_OF_ONE_CALLER:
            return request_waited(role, f"{REQUESTS_OF_ONE_CALLER} requests of one caller")
        return None

    def _of_each_worker(self, state: Process, ask: Callable[[Node], Answer]) -> Answer:
        found: tuple[HandlerOutcome, ...] = ()
        for worker in _available(state):
            if isinstance(more := self._of_worker(state, worker, ask), NeedsCell):
                return more
            found += more
        return found

    def _of_worker(self, state: Process, worker: int, ask: Callable[[Node], Answer]) -> Answer:
        """Return the steps of a worker's view as steps of its node."""
        answer = ask(view(state, worker))
        if isinstance(answer, NeedsCell) or not (
            worker or state.other_workers or declares_several_workers(state)
        ):
            return answer
        outcomes = (_of_whole_node(state, worker, outcome) for outcome in answer)
        return tuple(evolve(one, state=self._intern(one.state, lambda: state.id)) for one in outcomes)


def _first_free(state: Process) -> int:
    busy = dict(busy_workers(state))
    return next(worker for worker in itertools.count() if worker not in busy)


def _available(state: Process) -> list[int]:
    """Return the workers on which a handler may run that belongs to no request and no answer."""
    busy = [worker for worker, _ in busy_workers(state)]
    return [*busy, _first_free(state)] if len(busy) < (declared_workers(state) or 1) else busy


def _of_whole_node(state: Process, worker: int, outcome: HandlerOutcome) -> HandlerOutcome:
    """Turn a step of a worker's view into a step of its node. Raises ``ModelError`` if it ends with a field set."""
    before, after, action = outcome.before, outcome.state, outcome.action
    assert isinstance(before, Process)
    assert isinstance(after, Process)
    if name := kept_field(after):
        place = member_place(state, action.handler or name)
        raise ModelError(
            f"{place}: {type(state).__name__} keeps '{name}' after '{action}', but each request has its own volatile "
            f"fields.\nReset it to its default, or declare it volatile(..., shared=True) if all requests share it.",
            place=place,
        )
    is_new = action.envelope is not None and action.envelope.call in (Call.REQUEST, Call.FORGOTTEN)
    others = [one for one, seen in busy_workers(state) if one != worker and seen.caller == before.caller]
    position = sum(other < worker for other in others)
    number = len(others) if is_new else position  # a link lists the request that it has just delivered last

    def addressed(envelope: Envelope) -> Envelope:
        if envelope.call is Call.ANSWER:
            return evolve(envelope, number=number or None)
        return evolve(envelope, worker=worker) if envelope.call else envelope

    def of_worker(step: Action) -> Action:
        sent, unsent = tuple(map(addressed, step.sent)), tuple(map(addressed, step.unsent))
        is_free = step.kind is not Kind.DELIVERY and not is_busy(before)
        return evolve(step, worker=worker, is_worker_free=is_free, sent=sent, unsent=unsent)

    def changes() -> Iterator[Change]:
        if is_new and before.caller and after.caller:
            yield RequestNumbering(before.caller, state.id, position)
        elif is_new and before.caller and not action.handler:  # it is ignored
            yield CallEnd(before.caller, state.id, by_caller=False, number=number)

    return evolve(
        outcome,
        action=of_worker(action),
        interrupted=tuple(map(of_worker, outcome.interrupted)),
        state=with_view(state, worker, after),
        before=with_view(state, worker, before),
        changes=tuple(changes()),
    )
