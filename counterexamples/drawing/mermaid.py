"""Writes a trace as a Mermaid sequence diagram, which Markdown viewers and code hosts render.

It has the rows of the SVG picture. Mermaid's arrows are horizontal, so a message is drawn at the step in which it
arrives or is lost, and names the step that sent it unless that is the previous one.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import groupby

lazy from rich.cells import cell_len, chop_cells

from everyway.counterexamples.runs.folding import describe_fold
from everyway.counterexamples.trace import Trace, TraceStep
from everyway.counterexamples.wording.labels import repeats_label
from everyway.counterexamples.wording.sentences import calm
from everyway.support.printable import printable, with_ordered_arrows

from .annotations import CONTINUATION_HEADING, frame_of, step_notes
from .layout import Route, lay_out_picture, start_values

_LINE_CHARS = 36
_CHARS_PER_COLUMN = 22
"""Mermaid does not widen a note that spans several columns, so its lines must fit their minimum width."""
_SINGLE_COLUMN_CHARS = 72
_MARKED = "rect rgba(255, 0, 0, 0.15)"
"""The colour is translucent, so that it suits light and dark pages."""
_SYNTAX = re.compile(
    r"""
      [#;%]        # comments, directives, and the end of a statement
    | [<&$`]       # HTML, formulas, and the fence of a Markdown block
    | \\           # from version 13 on, the start of a line break
    | [ﬂ¶]         # Mermaid's internal spelling of entity codes
    | (?<=wrap):   # the prefixes "wrap:" and "nowrap:"
    """,
    re.VERBOSE,
)
_COLON_BEFORE_ENTITY = re.compile(r":(?=\S*#)")
"""After the word "style", Mermaid takes this for a CSS colour, and removes the last semicolon of the line."""


def to_mermaid(trace: Trace) -> str:
    """Return the source of a trace's sequence diagram."""
    lines = ["sequenceDiagram", *_indent(_Writer(trace).statements())]
    return "\n".join(lines) + "\n"


def _escape(*lines: str) -> str:
    """Join the lines of a label, with an entity code for each character that Mermaid would interpret."""

    def entity_code(found: re.Match[str]) -> str:
        return f"#{ord(found[0])};"

    label = "<br/>".join(_SYNTAX.sub(entity_code, with_ordered_arrows(line)) for line in lines)
    return _COLON_BEFORE_ENTITY.sub(entity_code, label)


def _label(texts: Iterable[str], width: int = _LINE_CHARS) -> str:
    """Return a label in which each text begins a line. Empty texts take no room."""
    return _escape(*(line for text in texts for line in _wrap(printable(text), width)))


def _wrap(text: str, width: int) -> list[str]:
    """Break a text into lines of at most ``width`` cells. A Chinese character takes two."""
    lines: list[str] = []
    for word in re.findall(r"[^ ]+", text):
        if lines and cell_len(f"{lines[-1]} {word}") <= width:
            lines[-1] += f" {word}"
        else:
            lines += chop_cells(word, width)
    return lines


def _indent(statements: Iterable[str]) -> list[str]:
    return [f"    {statement}" for statement in statements]


def _block(opening: str, statements: Iterable[str]) -> list[str]:
    return [opening, *_indent(statements), "end"]


class _Writer:
    """Yields the statements of one diagram."""

    def __init__(self, trace: Trace) -> None:
        self.frame = frame_of(trace)
        self.notes = step_notes(trace)
        self.layout = lay_out_picture(trace)
        self.trace = self.layout.trace
        names = list(self.layout.columns) or ["system"]
        self.ids = {name: f"n{number}" for number, name in enumerate(names, 1)}
        """A node's name cannot be its identifier, because it may be a keyword such as ``end``."""

    def statements(self) -> Iterator[str]:
        frame = self.frame
        yield f"accTitle: {_escape(printable(frame.headline))}"
        for name, identifier in self.ids.items():
            yield f"participant {identifier} as {_escape(printable(name))}"
        yield from self._note([f"{self.trace.mark} {frame.headline}", frame.promise])
        yield from self._start()
        for is_repeated, rows in groupby(self.layout.shown(), key=self._is_repeated):
            statements = [statement for row in rows for statement in self._row(row)]
            yield from (
                _block(f"loop {self._describe_repetition()}", statements) if is_repeated else statements
            )
        yield from self._note([frame.ending, *frame.notes])
        yield from self._note([" ".join(self.layout.undelivered), frame.scope])

    def _describe_repetition(self) -> str:
        if self.trace.round is None:
            return "forever"
        growth = self.trace.round.growth
        return _label([f"while {growth}" if growth else "without progress"])

    def _is_repeated(self, row: TraceStep | range) -> bool:
        number = row[0] if isinstance(row, range) else row.number
        return number in self.trace.repeated

    def _note(self, texts: Iterable[str], node: str | None = None) -> Iterator[str]:
        """Yield a note on one lifeline, or else across all; nothing if the texts are empty."""
        first, *others = self.ids.values()
        if not others:
            place, width = first, _SINGLE_COLUMN_CHARS
        elif node is None:
            place, width = f"{first},{others[-1]}", _CHARS_PER_COLUMN * len(others) + 4
        else:
            place, width = self.ids[node], _LINE_CHARS
        if label := _label(texts, width):
            yield f"Note over {place}: {label}"

    def _start(self) -> Iterator[str]:
        if not self.trace.lifelines:
            yield from self._note([f"start: {', '.join(start_values(self.trace))}"])
        for node, label in self.trace.initial_roles.items():
            yield from self._note([f"[{calm(label, self.ids)}]"], node)
        yield from self._after(0)

    def _row(self, row: TraceStep | range) -> Iterator[str]:
        if isinstance(row, range):
            yield from self._note([describe_fold(self.trace, row)])
            return
        statements = [self._arrow(route) for route in self.layout.routes if route.end == row.number]
        statements += self._note(self._describe(row), row.node)
        yield from _block(_MARKED, statements) if row.number in self.notes else statements
        yield from self._after(row.number)

    def _arrow(self, route: Route) -> str:
        message = route.message
        text = message.short_label or message.label
        if route.is_lost:
            text += f" is {route.fate}"
        remarks = []
        if message.copy_of is not None:
            remarks.append("a copy")
        if 0 < route.sent < route.end - 1:
            remarks.append(f"sent in step {route.sent}")
        label = _label([text, f"({', '.join(remarks)})" if remarks else ""])
        arrow = "--x" if route.is_lost else "->>"
        return f"{self.ids[message.sender]}{arrow}{self.ids[message.to]}: {label}"

    def _describe(self, step: TraceStep) -> Iterator[str]:
        """Yield the texts of a step: what happens, what changes, why, and its part in the violation."""
        time = self.layout.times[step.number - 1]
        yield f"{step.number}. {step.description}" + (f" (at {time})" if time else "")
        if step.edits or self.trace.lifelines:
            yield from step.edits
        else:
            yield from self.layout.changes[step.number]
        yield from step.writes
        is_request = self.trace.requests is not None  # its label only abbreviates its description
        if step.label and not (repeats_label(step) or is_request):
            yield f"[{step.mark or calm(step.label, self.ids)}]"
        if step.crashed:
            yield "✗ down"
        if step.paused:
            yield "paused"
        yield step.source
        yield from map(str, step.deciding)
        if step.number in self.notes:
            yield f"► {self.notes[step.number]}"

    def _after(self, number: int) -> Iterator[str]:
        """Yield what stands between a step and the next, such as the messages that never arrive."""
        for group in self.layout.stopped_after(number):
            arrow = "--)" if group.is_late or group.arrives else "--x"
            label = _label([f"{group.label} {group.fate}"])
            for receiver in group.receivers:
                yield f"{self.ids[group.sender]}{arrow}{self.ids[receiver]}: {label}"
        if specified := self.trace.shadow_after(number):
            yield from self._note([f"specification: {specified}"])
        if number == self.layout.continued_after:
            yield from self._note([CONTINUATION_HEADING])
