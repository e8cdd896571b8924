"""Fault localisation: ranks the steps of a counterexample, and picks the few that a reader should inspect first.

A mark is advice and not a cause. It points to code, because that is what a fix changes. So a fault in which the model
has no say gets none, and neither does a second step that runs the same code to the same effect.
``benchmarks/causes.py`` measures how often a marked step is one that the correct protocol takes differently.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence

from everyway.counterexamples.trace import RootCause
from everyway.language.action import Action, Kind

from .run import Run

MAX_MARKS = 3


def marked_steps(run: Run, causes: Sequence[RootCause], facts: Sequence[RootCause]) -> tuple[int, ...]:
    """Return the numbers of the steps to inspect first, in order.

    The tested causes rank first, then the steps of the other ``facts``, and then those on which the end of the run
    depends, the latest first: a shortest run ends soon after the mistake.
    """
    erasing = {cause.step for cause in causes if cause.fields}
    if causes:  # then the step that merely submitted a value is no suspect
        facts = [fact for fact in facts if run.step(fact.step).kind is not Kind.CHOICE]
    groups = (
        [_handling_step(run, cause.step) for cause in causes],
        [cause.after for cause in causes if cause.after],
        [fact.step for fact in facts],
    )
    named = [number for group in groups for number in sorted(group, key=run.lateness, reverse=True)]
    marked = [number for number in dict.fromkeys(named) if _runs_the_model(run, number) or number in erasing]
    if run.experiments.is_stuck and any(not cause.is_fault and cause.fields for cause in causes):
        return tuple(sorted(marked[:MAX_MARKS]))  # the steps after a disabling write only show its effect

    writers = {cause.step for cause in run.blame} - {0}
    ends = {len(run.steps), *writers, *(cause.after for cause in causes if cause.after)}
    inputs = ends.union(*(run.flow.sources(number) for number in ends))
    ranked = sorted(
        (number for number in inputs if _runs_the_model(run, number)), key=run.lateness, reverse=True
    )
    for number in ranked:
        if all(_behaviour(run, number) != _behaviour(run, other) for other in marked):
            marked.append(number)
    return tuple(sorted(marked[:MAX_MARKS]))


def _handling_step(run: Run, number: int) -> int:
    """Return the step in which the model's code meets a cause: for a duplication, the delivery of the copy."""
    copies = (message for message in run.messages if message.copied_by == number)
    return next((copy.delivered_by for copy in copies if copy.delivered_by), number)


def _runs_the_model(run: Run, number: int) -> bool:
    """Return whether the model's code decides what a step does, and not only the network or a crash."""
    step = run.step(number)
    if not isinstance(step.action, Action):
        return True
    return step.node is not None and (bool(step.action.handler) or step.is_ignored or step.mark is not None)


def _behaviour(run: Run, number: int) -> Hashable:
    """Return what steps share if they run the same code to the same effect, on whichever node and data."""
    step = run.step(number)
    action = step.action
    if not isinstance(action, Action):
        variables = frozenset(name.partition("[")[0] for _, name in run.changed(number))
        return getattr(action, "name", str(action)), variables
    role = next(lifeline.role for lifeline in run.recording.lifelines if lifeline.node == step.node)
    sent = frozenset(type(envelope.message) for envelope in action.sent)
    return role, action.handler, action.label, step.source, sent, action.crashed
