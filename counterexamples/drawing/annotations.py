"""What pictures say about a run: a note at each tested cause and at the breaking step, and how the run ends."""

from everyway.counterexamples.explaining.headline import describe_round
from everyway.counterexamples.runs.continuation import continued
from everyway.counterexamples.trace import RootCause, Trace
from everyway.counterexamples.wording.modelled_network import split_notes
from everyway.counterexamples.wording.sentences import capitalized, format_steps

lazy from .frame import Frame

CONTINUATION_HEADING = "What happens next, for example:"


def step_notes(trace: Trace) -> dict[int, str]:
    """Return the note of each step that pictures mark, by step number."""
    notes = {cause.step: _describe_cause(cause, trace) for cause in trace.root_causes}
    for cause in trace.root_causes:
        notes |= dict.fromkeys(cause.repeats, f"Needed too, like step {cause.step}.")
    split = split_notes(trace)
    notes = split | notes
    if trace.divergence and trace.divergence.note:
        number = trace.divergence.step
        notes[number] = f"{trace.divergence.note} {notes.get(number, '')}".strip()
    notes = _refusal_notes(trace) | notes
    for setback in trace.setbacks:
        notes[setback.step] = f"{notes.get(setback.step, '')} {setback.note}".strip()
    if split or trace.repeated:
        return notes
    last = len(trace.steps)
    if trace.is_violation and trace.loop is None and last and (trace.blamed or trace.is_stuck):
        effect = "Stuck from here on." if trace.is_stuck else "The violation occurs here."
        effect = "No progress from here on." if trace.stall else effect
        effect = "The timeout keeps waiting." if trace.starves_timer else effect
        notes[last] = f"{notes[last]} {effect}" if last in notes else effect
    return notes


def _describe_cause(cause: RootCause, trace: Trace) -> str:
    text = cause.text.removesuffix(".")
    if not cause.is_fault:
        return f"Cause: {text}."
    return f"This run needs {text}." if trace.stall else f"Without {text}, the promise holds in this run."


def _refusal_notes(trace: Trace) -> dict[int, str]:
    """If a run is stuck from its start, return a note at the step whose message is refused, with the reason."""
    if trace.steps:
        return {}
    notes: dict[int, str] = {}
    for waiting in trace.waiting:
        if waiting.sent_by:
            notes.setdefault(waiting.sent_by, f"{waiting}.")
    return notes


def frame_of(trace: Trace) -> Frame:
    """Return the texts around a picture of a run. The name of the promise appears once."""
    # The summary begins with the number of steps, which does not count a continuation.
    summary = f"stuck after {trace.summary}" if trace.continuation and not trace.stall else trace.summary
    scope = f"{trace.subject} · {summary.replace('stuck after 0 steps', 'stuck from the start')}"
    if trace.description is None:  # such as a run that explains logs
        return Frame(
            trace.title, trace.promise, describe_ending(trace), trace.notes, scope, trace.is_violation
        )
    headline, promise, ending, notes = trace.title, trace.description, describe_ending(trace), trace.notes
    if trace.is_violation and trace.lead:  # the sentence only lists values, which belong below the last step
        headline = trace.with_faults(trace.lead)
        if trace.loop is None:
            notes = (trace.sentence, *notes)
        else:
            ending = trace.sentence  # it describes the loop too
    if not headline.lstrip("“").startswith((capitalized(trace.property), capitalized(trace.claim))):
        promise = _named_promise(trace)
    elif trace.is_violation:
        promise = trace.expectation
    notes = (*trace.advice, *notes)
    if trace.remedies and not ending:
        ending, notes = f"Remedy: {notes[0]}", notes[1:]
    noted = _refusal_notes(trace)
    notes = (*(str(waiting) for waiting in trace.waiting if waiting.sent_by not in noted), *notes)
    names = {bar.tone: bar.label.partition(" (")[0] for bar in trace.bars}
    if "wait" in names:
        rivals = ", and amber for the timers that race against it" if "near" in names else ""
        notes += (f"Key: a wide bar is one period of a timer: blue for {names['wait']}{rivals}.",)
    if trace.lasting:
        notes += (f"In this run, {trace.lasting}.",)
    if trace.variant:
        notes += (trace.variant,)
    if trace.stall:
        ending = "Undecided: progress may still come later."
        if trace.starves_timer:
            ending = "Undecided: what follows the timeout was not checked."
        if trace.round is not None:
            ending = f"{describe_ending(trace)} {ending}"
        return Frame(trace.with_faults(trace.headline), trace.expectation, ending, notes, scope, mark="?")
    if trace.is_unconfirmed:
        notes += ("The promise is undecided: this violation may depend on the bound on copies of a message.",)
        return Frame(f"Unconfirmed run: {headline}", promise, ending, notes, scope, mark="?")
    if not trace.is_violation:
        headline += ": an example"
    return Frame(
        headline, promise, ending, notes, scope, trace.is_violation, mark="!" if trace.is_warning else ""
    )


def _named_promise(trace: Trace) -> str:
    """Return the promise with its name. Below a headline that states the opposite, it must not read as a fact."""
    if not trace.description:
        return f"Promise: {trace.claim}"
    if trace.is_violation and not trace.is_forbidden:
        return f"{trace.expectation.removesuffix('.')} ({trace.property})."
    return f"{capitalized(trace.claim)}: {trace.description}"


def describe_period(trace: Trace) -> str:
    """Return how often the loop of a timed run repeats, such as " every 5 s"; empty if it takes no time."""
    period = None if trace.loop is None else trace.times[-1] - trace.times[trace.loop]
    return f" every {trace.time_format(period)}" if period else ""


def describe_ending(trace: Trace) -> str:
    """Return how a run goes on in which something never happens; empty for other runs."""
    whole = continued(trace)
    is_trap = trace.continuation is not None
    if trace.round is not None:
        return f"{capitalized(describe_round(trace.round))}."
    if whole.repeated:
        steps = format_steps(whole.repeated[0], whole.repeated[-1]).capitalize() + describe_period(whole)
        return f"{steps} forever." + (" No other order of steps reaches the goal." if is_trap else "")
    if whole.loop is not None:
        return "Nothing more happens: the wait never ends." if is_trap else "The run can stay here forever."
    if trace.starves_timer:
        return "The run goes on, and the timeout keeps waiting."
    if is_trap and trace.stall:
        return "The run goes on, and no order of steps that was tried reaches the goal."
    return "The run goes on, but no order of steps reaches the goal." if is_trap else ""
