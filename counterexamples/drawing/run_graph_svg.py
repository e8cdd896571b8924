"""Draws the state graph of one run in SVG: each state is a row, and each field keeps its column.

Graphviz cannot align the fields of different nodes, and a chain needs no graph layout. Sizes are in pixels.
"""

import itertools
from collections.abc import Sequence
from pathlib import Path

from everyway.counterexamples.drawing.render import save_picture
from everyway.counterexamples.runs.continuation import continued
from everyway.counterexamples.runs.stopped import dangling_messages, delayed_messages
from everyway.counterexamples.trace import Trace, TraceStep
from everyway.counterexamples.wording.metrics import PAD, clipped, text_width, wrapped
from everyway.support.naming import enumerated

from .annotations import CONTINUATION_HEADING, frame_of, step_notes
from .canvas import MAX_PIXELS, Canvas, size_of
from .layout import format_times
from .run_graph import (
    SAFE_TEXT,
    Column,
    as_state_graph,
    essential_states,
    eventful_states,
    is_bad,
    other_changes,
    select_columns,
)
from .stategraph import to_dot
from .theme import THEMES, ThemeName

_SIZE, _SPACING = 12.5, 16
_LEFT = PAD + 16
"""The left edge of the states. The arrow of a loop runs left of it."""
_ARROW_X, _TEXT_X = _LEFT + 18, _LEFT + 34
_CELL_PADDING, _MAX_CELL_WIDTH, _MAX_CELL_LINES = 12, 250, 4
_MIN_STATE_WIDTH, _BRANCH_WIDTH, _BRANCH_GAP = 680, 250, 36
_MAX_STATES = 40
_MAX_LISTED_STEPS = 18
"""Of more steps between two states, those in the middle are only counted."""


def save_run_graph(trace: Trace, path: Path, theme: ThemeName = "light") -> Path:
    """Save the state graph of a run, as ``render.save`` saves its diagram."""
    return save_picture(
        path,
        theme,
        lambda theme: run_graph_svg(trace, theme),
        lambda theme: to_dot(as_state_graph(trace), theme),
    )


def run_graph_svg(trace: Trace, theme: ThemeName = "light") -> str:
    """Return the state graph of a run as an SVG document, folded until it is at most ``MAX_PIXELS`` tall."""
    columns = select_columns(trace)
    optional, listed = eventful_states(trace, columns)[:_MAX_STATES], _MAX_LISTED_STEPS
    while True:
        painter = _Painter(trace, columns, theme, listed)
        painter.paint(sorted({*essential_states(trace), *optional}))
        svg = frame_of(trace).around(painter.canvas, painter.width, painter.y, theme)
        if max(size_of(svg)) <= MAX_PIXELS or not optional:
            return svg
        optional = optional[: len(optional) * 3 // 4]
        listed = max(listed // 2, 3)


def _cell_lines(value: str) -> list[str]:
    return clipped(value, _SIZE, _MAX_CELL_WIDTH, _MAX_CELL_LINES, bold=True)


class _Painter:
    """Paints from top to bottom; ``y`` is the lower edge of what has been painted."""

    def __init__(self, trace: Trace, columns: list[Column], theme: ThemeName, max_listed: int) -> None:
        self.trace, self.columns, self.max_listed = trace, columns, max_listed
        self.theme = THEMES[theme]
        self.canvas = Canvas(self.theme)
        self.notes = step_notes(trace)
        self.whole = continued(trace)
        self.dangling, self.delayed = dangling_messages(self.whole), list(delayed_messages(trace))
        self.times = list(format_times(self.whole))
        self.cells = {
            text: _cell_lines(text)
            for column in columns
            for text in {column.owner, column.name, *column.values}
        }
        widths = [self._column_width(column) for column in columns]
        spare = max(_MIN_STATE_WIDTH - sum(widths), 0)
        self.edges = list(
            itertools.accumulate((width + spare / len(widths) for width in widths), initial=_LEFT)
        )
        self.right = _LEFT + sum(widths) + spare
        self.width = self.right + (_BRANCH_GAP + _BRANCH_WIDTH if trace.way_out else 0) + PAD
        self.text_room = self.right - _TEXT_X - _SPACING
        self.y = 0.0

    def _column_width(self, column: Column) -> float:
        lines = (line for text in {column.owner, column.name, *column.values} for line in self.cells[text])
        return max(text_width(line, _SIZE, bold=True) for line in lines) + 2 * _CELL_PADDING

    def paint(self, numbers: Sequence[int]) -> None:
        """Paint the states after the steps with these numbers."""
        trace, whole = self.trace, self.whole
        self._headings()
        middles = {0: self._state(0, 0)}
        end_of_run = self.y
        for before, after in itertools.pairwise(numbers):
            self._arrow(whole.steps[before:after])
            middles[after] = self._state(after, before)
            if after == len(trace.steps):
                end_of_run = self.y
        if trace.steps and self.y > end_of_run:
            self.canvas.fade(end_of_run + 1, self.y + 1)
        if whole.repeated:
            self._loop(middles[whole.repeated[0] - 1], middles[whole.repeated[-1]])
        if trace.way_out is not None:
            self._branch(middles[trace.way_out[0] - 1], *trace.way_out)

    def _headings(self) -> None:
        """Paint the name of each field, and above the fields of a node its name and role."""
        canvas, theme = self.canvas, self.theme
        if any(column.owner for column in self.columns):
            self.y += _SPACING
        for lifeline in self.trace.lifelines:
            owned = [index for index, column in enumerate(self.columns) if column.owner == lifeline.node]
            if not owned:
                continue
            left, right = self.edges[owned[0]] + _CELL_PADDING, self.edges[owned[-1] + 1] - _CELL_PADDING
            name = self.cells[lifeline.node][0]
            text = f"{name} ({lifeline.role})"
            if lifeline.role == name or text_width(text, _SIZE, bold=True) > right - left:
                text = name
            canvas.text(left, self.y - 3, text, _SIZE, anchor="start", lead=name)
            canvas.line(left, self.y + 2, right, self.y + 2, theme.line, 1)
        if any(column.name for column in self.columns):
            self.y += _SPACING
        for column, left in zip(self.columns, self.edges, strict=False):
            name = self.cells[column.name][0]
            canvas.text(left + _CELL_PADDING, self.y, name, _SIZE, anchor="start", bold=not column.owner)
        self.y += 8

    def _state(self, number: int, previous: int) -> float:
        """Paint a state, with the values in bold that differ from the previous one. Return the y of its middle."""
        canvas, theme = self.canvas, self.theme
        cells = [self.cells[column.values[number]] for column in self.columns]
        half_height = _SPACING * max(map(len, cells), default=1) / 2 + 6
        middle, is_violation = self.y + half_height, is_bad(self.trace, number)
        fill, edge = (theme.glow, theme.fault) if is_violation else (theme.card, theme.tones["idle"].edge)
        canvas.rounded_box(
            (_LEFT + self.right) / 2, middle, (self.right - _LEFT) / 2, half_height, 8, fill, edge, 1.3
        )
        for column, lines, left in zip(self.columns, cells, self.edges, strict=False):
            if left > _LEFT:
                canvas.line(left, self.y, left, middle + half_height, edge, 0.4)
            has_changed = column.values[number] != column.values[previous]
            ink = theme.ink if has_changed or is_violation else theme.soft
            plate = theme.tones["wait"].fill if has_changed and not is_violation else None
            for row, line in enumerate(lines, 1):
                y = self.y + 2 + _SPACING * row
                canvas.text(left + _CELL_PADDING, y, line, _SIZE, ink, "start", bold=has_changed, plate=plate)
        self.y = middle + half_height
        return middle

    def _arrow(self, steps: Sequence[TraceStep]) -> None:
        """Paint the steps between two states."""
        theme, top = self.theme, self.y
        self.y += 4
        if self.trace.steps and steps[0].number == len(self.trace.steps) + 1:
            self._write(CONTINUATION_HEADING, theme.ink, bold=True)
        if len(steps) > self.max_listed:
            kept = self.max_listed // 3
            for step in steps[:kept]:
                self._step(step, [])
            self._write(f"… {len(steps) - 2 * kept} more steps", theme.soft)
            steps = steps[-kept:]
        *uneventful, last = steps
        for step in uneventful:
            self._step(step, [])
        # A change is repeated beside the step if its cell is too long to show it at a glance.
        short = [column for column in self.columns if len(self.cells[column.values[last.number]]) < 3]
        self._step(last, short)
        is_marked = last.number in self.notes
        if is_marked:
            lines = wrapped(self.notes[last.number], _SIZE, self.right - _TEXT_X - 14)
            self.canvas.note(_TEXT_X, self.y + 7, lines, _SIZE)
            self.y += _SPACING * len(lines) + 10
        self.y += 13
        colour = theme.fault if is_marked else theme.arrow
        self.canvas.line(_ARROW_X, top, _ARROW_X, self.y - 8, colour, 2.6 if is_marked else 1.6)
        self.canvas.add(f'<path d="M{_ARROW_X} {self.y - 1:.1f}l-5 -9h10z" fill="{colour}"/>')

    def _step(self, step: TraceStep, visible: list[Column]) -> None:
        """Paint a step with the changes that are not ``visible``, or with its reply if that is its only effect."""
        effect = other_changes(step, visible)
        if (
            step.message is not None
            and step.sent
            and all(change.where == "network" for change in step.changes)
        ):
            replies = (self.whole.messages[number] for number in step.sent)
            labels = dict.fromkeys(f"“{reply.short_label or reply.label}”" for reply in replies)
            effect = f"sends {enumerated(list(labels))}"
        time = self.times[step.number - 1]
        text = f"{step.number}. {step.description}" + (f" (at {time})" if time else "")
        is_marked = step.number in self.notes
        if effect and text_width(f"{text} · {effect}", _SIZE, bold=is_marked) <= self.text_room:
            text, effect = f"{text} · {effect}", ""
        self._write(text, self.theme.ink, bold=is_marked)
        if effect:
            self._write(effect, self.theme.ink, indent=_SPACING)
        amber = self.theme.tones["near"].ink
        for group in self.dangling:
            if group.step == step.number and group.messages:
                self._write(group.text, amber if group.is_late else self.theme.fault, indent=_SPACING)
        for message in self.delayed:
            if message.sent_by == step.number:
                label = message.short_label or message.label
                text = f"sends “{label}” to {message.to}, which is delayed until step {message.delivered_by}"
                self._write(text, amber, indent=_SPACING)

    def _write(self, text: str, colour: str, indent: float = 0, *, bold: bool = False) -> None:
        for row, line in enumerate(clipped(text, _SIZE, self.text_room, _MAX_CELL_LINES, bold=bold)):
            self.y += _SPACING
            self.canvas.text(
                _TEXT_X + (_SPACING if row else indent), self.y, line, _SIZE, colour, "start", bold=bold
            )

    def _loop(self, top: float, bottom: float) -> None:
        colour = self.theme.fault
        self.canvas.add(
            f'<path d="M{_LEFT} {bottom:.1f}h-12q-8 0 -8 -8V{top + 8:.1f}q0 -8 8 -8h4" fill="none" '
            f'stroke="{colour}" stroke-width="2"/>'
        )
        self.canvas.arrowhead(_LEFT, top, 1, colour)

    def _branch(self, y: float, number: int, way: str) -> None:
        """Paint the last safe alternative, to the right of the state from which it starts."""
        canvas, theme, left = self.canvas, self.theme, self.right + _BRANCH_GAP
        lines = [
            *clipped(f"Instead of step {number}: {way}.", _SIZE, _BRANCH_WIDTH - 2 * _CELL_PADDING, 5),
            SAFE_TEXT,
        ]
        half_width, half_height = _BRANCH_WIDTH / 2, _SPACING * len(lines) / 2 + 6
        canvas.arrow(self.right, left, y, theme.success)
        middle = y - 14 + half_height
        canvas.rounded_box(
            left + half_width, middle, half_width, half_height, 8, theme.success_glow, theme.success, 1.3
        )
        for row, line in enumerate(lines):
            canvas.text(
                left + _CELL_PADDING,
                y + 4 + _SPACING * row,
                line,
                _SIZE,
                anchor="start",
                bold=line == SAFE_TEXT,
            )
        self.y = max(self.y, middle + half_height)
