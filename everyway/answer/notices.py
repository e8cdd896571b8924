"""Words the notices of a report. One about a handler that never did anything gets the condition that stopped it."""

from __future__ import annotations

import itertools
from collections.abc import Collection, Hashable, Sequence
from typing import TYPE_CHECKING

from attrs import evolve

from everyway.explorer import Check, Finding
from everyway.explorer.conclusion.dead_parts import DEAD_PART
from everyway.explorer.mistakes.vacuity import DEAD_ACTION, IDLE_HANDLER, IDLE_TIMEOUTS
from everyway.language.finding_kinds import kind_of
from everyway.language.handler import Occasion, handlers_for
from everyway.language.node import role_of
from everyway.language.transition_system import initial_nodes, short_lookahead
from everyway.support.errors import ModelError
from everyway.support.naming import enumerated
lazy from everyway.counterexamples.conditions.calls import probing
lazy from everyway.counterexamples.conditions.idle import own_guard

from .caveats import describe_group

if TYPE_CHECKING:
    from everyway.counterexamples.conditions.calls import HandlerCall
    from everyway.counterexamples.trace import Trace

MAX_RUNS = 12
"""The number of sample runs in which the handlers are watched. A check with such a notice may pass, so it is small."""


def describe_notices(
    check: Check,
    notices: Sequence[Finding],
    drawn: Sequence[Trace] = (),
    reasons: Collection[str] = (),
) -> list[str]:
    """Return the notices as lines, without what a report prints elsewhere.

    It has ``drawn`` some runs with their conditions, and ``reasons`` says why its promises are undecided.
    """
    shown = {(test.file, test.line) for trace in drawn for test in trace.deciding}
    dead = {(one.role, one.subject) for one in notices if one.code == DEAD_PART}
    notices = [one for one in notices if one.text not in reasons]
    subjects = [_handlers_in(check, notice) for notice in notices]
    calls = _furthest_calls(check) if any(subjects) else {}
    groups: dict[Hashable, list[Finding]] = {}
    for position, (notice, handlers) in enumerate(zip(notices, subjects, strict=True)):
        refusals = [calls[handler] for handler in handlers if handler in calls]
        new = [text for call in refusals for text in _quote_guard(check, call, shown)]
        if handlers and (notice.role, notice.subject) in dead:  # that finding has all but the guard
            if new:
                names = enumerated(list(dict.fromkeys(name for _, name in handlers)))
                groups[position] = [evolve(notice, text=f"in {names}, {'; '.join(new)}")]
        elif new:
            groups[position] = [evolve(notice, text=f"{notice.text}; for example, {'; '.join(new)}")]
        elif shown and notice.subject and kind_of(notice.code).plural:
            # One slip in a guard leaves all later messages and handlers unused, so these share a line.
            groups.setdefault((notice.code, notice.role), []).append(notice)
        else:
            groups[position] = [notice]
    return [describe_group(group) for group in groups.values()]


def _quote_guard(check: Check, call: HandlerCall, shown: Collection[tuple[str, int]]) -> list[str]:
    """Return the conditions of the guard that made a call refuse, unless the run shows why it refuses."""
    reasons = [test.describe() for test in call.last_test]
    if all((reason.file, reason.line) in shown for reason in reasons):
        return []
    guard = [test.describe() for test in own_guard(check.system, call)]
    return [test.located for test in guard if (test.file, test.line) not in shown]


def _handlers_in(check: Check, notice: Finding) -> list[tuple[str, str]]:
    """Return the role and name of each handler of which a notice says that it never did anything."""
    if notice.code == IDLE_TIMEOUTS:
        kinds = dict.fromkeys(map(type, initial_nodes(check.system).values()))
        return [
            (role_of(kind), handler.name)
            for kind in kinds
            for handler in handlers_for(kind, Occasion.TIMEOUT)
        ]
    return [(notice.role, notice.subject)] if notice.code in (IDLE_HANDLER, DEAD_ACTION) else []


def _furthest_calls(check: Check) -> dict[tuple[str, str], HandlerCall]:
    from everyway.counterexamples.conditions.idle import idle_handlers
    from everyway.counterexamples.runs.sample_runs import sample_runs

    try:
        with short_lookahead(check.system):
            runs = list(itertools.islice(sample_runs(check.system, check.timing), MAX_RUNS))
    except ModelError:  # in a state that the search did not need
        return {}
    with probing(check.system) as prober:
        return idle_handlers(check.system, (call for run in runs for call in prober.along(run.schedule)))
