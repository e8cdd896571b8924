"""What pictures say about a run: a note at each tested cause and at the breaking step, and how the run ends."""

from __future__ import annotations

from collections.abc import Iterator

from everyway.counterexamples.continuation import continued
from everyway.counterexamples.narration import format_steps
from everyway.counterexamples.stopped import dangling_messages
from everyway.counterexamples.trace import RootCause, Trace, TraceStep
from everyway.language.action import Action
from everyway.language.faults import FAULTS

CONTINUATION_HEADING = "What happens next, for example:"


def step_notes(trace: Trace) -> dict[int, str]:
    """Return the note of each step that pictures mark, by step number."""
    notes = {cause.step: f"Cause: {shorten_cause(trace, cause)}." for cause in trace.root_causes}
    last = len(trace.steps)
    if trace.is_violation and trace.loop is None and last:
        effect = "Stuck from here on." if trace.is_stuck else "This step breaks the promise."
        notes[last] = f"{notes[last]} {effect}" if last in notes else effect
    return notes


def shorten_cause(trace: Trace, cause: RootCause) -> str:
    """Return the text of a cause without the descriptions of its steps, which the picture has already."""
    step = trace.steps[cause.step - 1]
    text = cause.text
    if cause.after:
        text = text.replace(f" ({trace.steps[cause.after - 1].description})", "")
    for description in (step.story, step.description):
        if description and text.lower().startswith(description.lower()):
            rest = text[len(description) :]
            if rest.startswith("; ") and not step.is_fault:
                return rest[2:]
            if not rest or rest.startswith((",", ";", ":", " (")):
                return f"this {_noun(step)}{rest}"
    return text


def _noun(step: TraceStep) -> str:
    """Return the name of a step's fault, or "step"."""
    if not (step.is_fault and isinstance(step.action, Action)):
        return "step"
    return next((kind.singular for kind in FAULTS.values() if kind.is_spent_by(step.action)), "step")


def describe_ending(trace: Trace) -> str:
    """Return how a run goes on in which something never happens; empty for other runs."""
    whole = continued(trace)
    is_trap = trace.continuation is not None
    if whole.repeated:
        steps = format_steps(whole.repeated[0], whole.repeated[-1]).capitalize()
        return f"{steps} for ever." + (" No other order of steps reaches the goal." if is_trap else "")
    if whole.loop is not None:
        return "Nothing more happens: the wait never ends." if is_trap else "The run can stay here for ever."
    return "The run goes on, but no order of steps reaches the goal." if is_trap else ""


def describe_continuation(trace: Trace) -> Iterator[str]:
    """Yield what happens after a run that ends in a trap, as lines of text."""
    if trace.continuation is None or not trace.continuation.steps:
        return
    yield CONTINUATION_HEADING
    dangling = dangling_messages(continued(trace))
    for step in trace.continuation.steps:
        fates = [group.text for group in dangling if group.step == step.number]
        yield "; ".join([f"{step.number}. {step.description}", *fates])
    yield describe_ending(trace)
