"""Formats a failing schedule for the terminal: first its conflict, then its steps."""

import re
import textwrap
from collections.abc import Iterator

from attrs import evolve

from everyway.support.naming import counted

from .pictures.log import RequestLog, RequestStep, StepFold

WIDTH = 70
"""pytest indents the message of an exception by 10 columns."""
MAX_LEAD_LINES = 20
"""With the failure above it, the conflict has at most 25 lines, unless the conditions of its statements need more."""
_INDENT = " " * 7
_CLAUSE_START = re.compile(
    r"(?<!DELETE) (?=(?:FROM|WHERE|VALUES|RETURNING|(?:INNER|LEFT OUTER) JOIN|ORDER BY) )"
)


def wrap(text: str, first: str = "", indent: str = "") -> list[str]:
    """Return text in lines. Paths and values are not broken at a hyphen or an equals sign."""
    glued = re.sub(r"(?<=step) (?=\d)", "\0", text.replace(" = ", "\0=\0"))
    lines = textwrap.wrap(
        glued, WIDTH, initial_indent=first, subsequent_indent=indent, break_on_hyphens=False
    )
    return [line.replace("\0", " ") for line in lines]


def _append(lines: list[str], request: str, gap: str) -> list[str]:
    """Add a request to some lines, with breaks between its clauses where these fit on a line."""
    *lines, last = lines
    for clause in _CLAUSE_START.split(request):
        if len(last) + len(gap) + len(clause) <= WIDTH:
            last += gap + clause
        else:
            *more, last = last, *wrap(clause, _INDENT + "  ", _INDENT + "    ")
            lines += more
        gap = " "
    return [*lines, last]


def format_conflict(log: RequestLog) -> list[str]:
    """Return the conflict in words, its steps, and as many of the notes as fit."""
    lines = []
    if log.conflict:
        lines = [*wrap(f"{log.conflict}: {log.description}"), ""]
        steps = [log.steps[number - 1] for number in log.conflicting]
        if len(lines) + sum(len(_format_step(step, log)) for step in steps) > MAX_LEAD_LINES:
            steps = [evolve(step, answer="") for step in steps]  # the description has their values
        lines += [line for step in steps for line in _format_step(step, log)]
    notes: list[str] = []
    for note in log.notes:
        more = wrap(note.replace("→", "->"), indent="  ")
        notes += more if len(lines + notes + more) < MAX_LEAD_LINES else []
    return lines + [""] * bool(lines and notes) + notes


def format_schedule(log: RequestLog) -> Iterator[str]:
    """Yield the lines of a schedule: for each step the actor, its source line, the request and the answer."""
    marks = "; * marks the conflict" if log.conflict else ""
    yield f"The schedule ({counted(len(log.steps), 'step')}{marks}):"
    for row in log.rows():
        if isinstance(row, StepFold):
            numbers = f"{row.first}-{row.last}" if row.last > row.first else str(row.first)
            yield from wrap(f"({row.text})", f"{numbers:>5}  ", _INDENT)
        else:
            yield from _format_step(row, log)


def _format_step(step: RequestStep, log: RequestLog) -> list[str]:
    number = f"{'* ' * (step.number in log.conflicting)}{step.number}"
    head = f"{number:>5}  {step.actor or 'clock'}" + (f"  {step.source}" if step.source else "")
    lines = _append(wrap(head, indent=_INDENT + "  "), step.request, "  ")
    if not step.answer:
        return lines
    if len(lines[-1]) + len(step.answer) + 4 <= WIDTH:
        return [*lines[:-1], f"{lines[-1]} -> {step.answer}"]
    return lines + wrap(step.answer, f"{_INDENT}  -> ", f"{_INDENT}     ")
