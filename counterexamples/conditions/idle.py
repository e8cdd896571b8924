"""Finds the conditions that keep a handler or an action from ever doing anything. No step can show these."""

import inspect
from collections.abc import Iterable

from everyway.language.node import role_of
from everyway.language.transition_system import TransitionSystem, initial_nodes, model_of

from .calls import HandlerCall
from .recorders import Evaluation, Place


def idle_handlers(
    system: TransitionSystem, calls: Iterable[HandlerCall]
) -> dict[tuple[str, str], HandlerCall]:
    """Return the handlers that refuse in all of some calls, by role and name, each with the call that got furthest."""
    roles = {name: role_of(type(node)) for name, node in initial_nodes(system).items()}
    by_handler: dict[tuple[str, str], list[HandlerCall]] = {}
    for call in calls:
        by_handler.setdefault((roles.get(call.node, ""), call.handler), []).append(call)
    return {
        handler: max(reversed(own), key=lambda call: call.progress)
        for handler, own in by_handler.items()
        if not any(call.is_enabled for call in own)
    }


def own_guard(system: TransitionSystem, call: HandlerCall) -> list[Evaluation]:
    """Return the conditions that made a call refuse, without those inside the helpers that its guard calls."""
    guard = call.last_test[-1].skipped if call.last_test else None
    lines = lines_of_handler(system, call)
    if guard is None:
        return [test for test in call.last_test if test.site[:2] in lines]
    site, skipped_outcome = guard
    lines.add(site[:2])  # a handler may leave all its work to another method, as with super()
    own = [test for test in call.last_test if test.site[:2] in lines]
    # A helper that returns a Boolean is recorded only by its inner conditions.
    return own or [Evaluation(site, not skipped_outcome)]


def lines_of_handler(system: TransitionSystem, call: HandlerCall) -> set[Place]:
    """Return the lines of the handler or the action that a call has run, without those of its helpers."""
    owner = initial_nodes(system)[call.node] if call.node else model_of(system)
    handler = getattr(type(owner), call.handler, None)
    code = getattr(handler and inspect.unwrap(handler), "__code__", None)
    if code is None:
        return set()
    last = max(end or 0 for _, end, _, _ in code.co_positions())
    return {(code.co_filename, line) for line in range(code.co_firstlineno, last + 1)}
