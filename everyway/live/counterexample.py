"""Turns a failing schedule into the ``Trace`` that diagrams are drawn from."""

import re
from collections.abc import Sequence
from fractions import Fraction

from everyway.counterexamples.trace import Cause, Kind, Lifeline, RootCause, Tone, Trace, TraceStep
from everyway.support.naming import counted, truncate

from .events import LiveEvent, ScheduleFailure
from .explanation.request_log import PHRASES
from .pictures.log import RequestLog
from .pictures.svg import paint_trace
from .scenario import Scenario
from .search.schedule import CLOCK, FAULTS, TICK, Move
from .shim import SECOND

MAX_CHIP_CHARACTERS = 22
_HASH = re.compile(r"\b(?=\d*[a-f])([0-9a-f]{8})[0-9a-f-]{24,}\b")
"""A hash or UUID. Diagrams show its first digits only, which leaves room for the answer."""
_KINDS = {
    Move.STEP: Kind.CHOICE,
    Move.LOSS: Kind.CHOICE,
    Move.DROP: Kind.CHOICE,
    Move.CRASH: Kind.CRASH,
    Move.RESTART: Kind.RESTART,
}
_PROMISES = {
    "check": "The check must pass after every schedule.",
    "exception": "No actor may raise an exception that is not in raises=.",
    "stuck": "Every actor must end, unless it is in forever=.",
}


def describe_failure(failure: ScheduleFailure) -> str:
    """Return a failure in one line."""
    message = failure.message.partition("\n")[0]
    place = f" at {failure.source}" if failure.source else ""
    if failure.kind == "stuck":
        return message
    checker = f"the fake {failure.service}" if failure.service else "the check"
    return f"{failure.actors[0] if failure.actors else checker} fails{place}: {message}"


def make_trace(
    scenario: Scenario, events: Sequence[LiveEvent], failure: ScheduleFailure, log: RequestLog
) -> Trace:
    """Return a failing schedule as a trace with one lifeline for each actor."""
    steps: list[TraceStep] = []
    tones: dict[str, Tone] = {"started": "idle"}
    has_time = any(event.option.actor == CLOCK and event.option != TICK for event in events)
    last_steps: dict[str | None, int] = {}
    for number, (event, shown) in enumerate(zip(events, log.steps, strict=True), 1):
        actor, move = event.option.actor, event.option.move
        node = None if actor == CLOCK else actor
        outcome = shown.answer
        detail = _HASH.sub(r"\1…", shown.request + (f" → {outcome}" if outcome else ""))
        place = f", {event.source}" if event.source else ""
        story = (
            detail if node is None else f"{node} {detail}" if move in PHRASES else f"{node}{place}: {detail}"
        )
        summary = truncate(_HASH.sub(r"\1…", event.summary), MAX_CHIP_CHARACTERS)
        chip = "started" if move is Move.RESTART else summary or None
        if chip:
            tones.setdefault(chip, _tone(chip))
        previous, last_steps[node] = last_steps.get(node) if node else None, number
        steps.append(
            TraceStep(
                number,
                _KINDS.get(move, Kind.TIMEOUT),
                story,
                event.option,
                node=node,
                chip=chip,
                note=outcome,
                crashed=move is Move.CRASH,
                is_fault=move in FAULTS and move is not Move.TICK,
                time=Fraction(event.time, SECOND) if has_time else None,
                causes=(previous,) if previous else (),
                story=story,
            )
        )
    sentence, faults = describe_failure(failure), scenario.describe_faults()
    return Trace(
        headline=f"{failure.kind.capitalize()} violated" if failure.kind == "check" else "An actor fails",
        subject=", ".join(scenario.actors),
        summary=f"{counted(len(steps), 'step')} · {f'at most {faults}' if faults else 'no faults'}",
        sentence=sentence[0].upper() + sentence[1:] if failure.kind == "check" else sentence,
        promise=_PROMISES[failure.kind],
        property=failure.kind,
        lifelines=tuple(
            Lifeline(name, "loop" if name in scenario.forever else "actor") for name in scenario.actors
        ),
        initial=dict.fromkeys(scenario.actors, "started"),
        steps=tuple(steps),
        messages=(),
        states=tuple(range(len(steps) + 1)),
        tones=tones,
        requests=log,
        painter=paint_trace,
        root_causes=(RootCause(log.cause, log.description),) if log.cause else (),
        blame=tuple(
            sorted((Cause(last_steps.get(one, 0), one) for one in failure.actors), key=lambda one: one.step)
        ),
    )


def _tone(chip: str) -> Tone:
    verb = chip.partition(" ")[0].upper()
    if verb in ("COMMIT", "AUTOCOMMIT", "DONE"):
        return "good"
    if verb in ("ROLLBACK", "DISCONNECT"):
        return "stop"
    return "wait" if verb in ("SELECT", "GET", "LOCK") else "near"
