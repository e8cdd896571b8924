"""Presents a failing schedule: as a listing with all values, and as the ``Trace`` that diagrams are drawn from."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterator, Sequence
from fractions import Fraction

from everyway.counterexamples.trace import Cause, Kind, Lifeline, Tone, Trace, TraceStep
from everyway.support.naming import counted, truncate

from .events import LiveEvent, ScheduleFailure
from .scenario import Scenario
from .search.schedule import CLOCK, FAULTS, TICK, Move
from .shim import SECOND

MAX_REQUEST_CHARACTERS, MAX_ANSWER_CHARACTERS = 600, 300
MAX_CHIP_CHARACTERS = 22
_HASH = re.compile(r"\b(?=\d*[a-f])([0-9a-f]{8})[0-9a-f-]{24,}\b")
"""A hash or UUID. Diagrams show its first digits only, which leaves room for the answer."""
_KINDS = {Move.STEP: Kind.CHOICE, Move.LOSS: Kind.CHOICE, Move.CRASH: Kind.CRASH, Move.RESTART: Kind.RESTART}
_PHRASES = {
    Move.CRASH: "crashes",
    Move.RESTART: "restarts",
    Move.WAIT: "{} pass",
    Move.PAUSE: "{} pass while the actors are paused",
    Move.PREMATURE: "{} pass while a request is pending",
    Move.TICK: "from here on, each step takes a microsecond",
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


def _action(event: LiveEvent) -> str:
    phrase = _PHRASES.get(event.option.move)
    return phrase.format(event.request) if phrase else truncate(event.request, MAX_REQUEST_CHARACTERS)


def _consequences(event: LiveEvent) -> list[str]:
    answer = truncate(event.answer, MAX_ANSWER_CHARACTERS)
    lost = "the answer is lost" if event.option.move is Move.LOSS else ""
    return [part for part in (answer, lost, truncate(event.ending, MAX_ANSWER_CHARACTERS)) if part]


def format_listing(events: Sequence[LiveEvent], width: int = 76) -> Iterator[str]:
    """Yield the lines of a schedule: for each step the actor, its source line, the request and the answer."""
    for number, event in enumerate(events, 1):
        head = f"{number:>3}  {event.option.actor}" + (f"  {event.source}" if event.source else "")
        yield from textwrap.wrap(f"{head}  {_action(event)}", width, subsequent_indent=" " * 9)
        if consequences := _consequences(event):
            text = "; ".join(consequences)
            yield from textwrap.wrap(text, width, initial_indent=" " * 6 + "-> ", subsequent_indent=" " * 9)


def make_trace(scenario: Scenario, events: Sequence[LiveEvent], failure: ScheduleFailure) -> Trace:
    """Return a failing schedule as a trace with one lifeline for each actor."""
    steps: list[TraceStep] = []
    tones: dict[str, Tone] = {"started": "idle"}
    has_time = any(event.option.actor == CLOCK and event.option != TICK for event in events)
    for number, event in enumerate(events, 1):
        actor, move = event.option.actor, event.option.move
        node = None if actor == CLOCK else actor
        outcome = "; ".join(_consequences(event))
        detail = _HASH.sub(r"\1…", _action(event) + (f" → {outcome}" if outcome else ""))
        place = f", {event.source}" if event.source else ""
        story = (
            detail if node is None else f"{node} {detail}" if move in _PHRASES else f"{node}{place}: {detail}"
        )
        summary = truncate(_HASH.sub(r"\1…", event.summary), MAX_CHIP_CHARACTERS)
        chip = "started" if move is Move.RESTART else summary or None
        if chip:
            tones.setdefault(chip, _tone(chip))
        previous = next((step.number for step in reversed(steps) if node and step.node == node), None)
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
    last_steps = {step.node: step.number for step in steps}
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
