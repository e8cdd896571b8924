"""Draws the state graph of one run in SVG: each state is a row, and each field keeps its column.

Graphviz cannot align the fields of different nodes, and a chain needs no graph layout. Sizes are in pixels.
"""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from pathlib import Path

from everyway.counterexamples.continuation import continued
from everyway.counterexamples.render import save_picture
from everyway.counterexamples.stopped import dangling_messages
from everyway.counterexamples.trace import Trace, TraceStep

from .annotations import CONTINUATION_HEADING, describe_ending, step_notes
from .canvas import Canvas
from .frame import PAD, Frame
from .metrics import clipped, text_width, wrapped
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
from .stategraph import MAX_PIXELS, to_graphviz
from .theme import THEMES, ThemeName

_SIZE, _SPACING = 12.5, 16
_LEFT = PAD + 16
"""The left edge of the states. The arrow of a loop runs left of it."""
_ARROW_X, _TEXT_X = _LEFT + 18, _LEFT + 34
_CELL_PADDING, _MAX_CELL_WIDTH, _MAX_CELL_LINES = 12, 210, 4
_MIN_STATE_WIDTH, _BRANCH_WIDTH, _BRANCH_GAP = 640, 220, 36
_MAX_STATES = 40
_MAX_LISTED_STEPS = 12
"""Of more steps between two states, those in the middle are only counted."""


def save_run_graph(trace: Trace, path: Path, theme: ThemeName = "light") -> Path:
    """Save the state graph of a run, as ``render.save`` saves its diagram."""
    return save_picture(
        path,
        theme,
        lambda theme: run_graph_svg(trace, theme),
        lambda theme: to_graphviz(as_state_graph(trace), theme).source,
    )


def run_graph_svg(trace: Trace, theme: ThemeName = "light") -> str:
    """Return the state graph of a run as an SVG document, folded until it is at most ``MAX_PIXELS`` tall."""
    columns = select_columns(trace)
    optional, listed = eventful_states(trace, columns)[:_MAX_STATES], _MAX_LISTED_STEPS
    while True:
        painter = _Painter(trace, columns, theme, listed)
        height = painter.paint(sorted({*essential_states(trace), *optional}))
        if height <= MAX_PIXELS or not optional:
            title = f"{trace.headline}: {trace.subject}"
            return painter.canvas.page(title, trace.sentence, trace.summary, painter.width, height, theme)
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
        self.dangling = dangling_messages(continued(trace))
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
        self.frame = Frame.of(trace, self.width, describe_ending(trace))
        self.y = self.frame.top

    def _column_width(self, column: Column) -> float:
        lines = (line for text in {column.owner, column.name, *column.values} for line in self.cells[text])
        return max(text_width(line, _SIZE, bold=True) for line in lines) + 2 * _CELL_PADDING

    def paint(self, numbers: Sequence[int]) -> float:
        """Paint the states after the steps with these numbers, and return the height of the picture."""
        trace = self.trace
        self._headings()
        middles = {0: self._state(0, 0)}
        for before, after in itertools.pairwise(numbers):
            self._arrow(trace.steps[before:after])
            middles[after] = self._state(after, before)
        if trace.repeated:
            self._loop(middles[trace.repeated[0] - 1], middles[trace.repeated[-1]])
        if trace.continuation is not None and trace.continuation.steps:
            self.y += 6
            self._write(CONTINUATION_HEADING, self.theme.ink)
            for step in trace.continuation.steps:
                self._step(step, self.theme.soft, [])
        if trace.way_out is not None:
            self._branch(middles[trace.way_out[0] - 1], *trace.way_out)
        self.frame.paint(self.canvas, self.y)
        return self.y + self.frame.footer_height

    def _headings(self) -> None:
        self.y += _SPACING * (2 if any(column.owner for column in self.columns) else 1)
        for column, left in zip(self.columns, self.edges, strict=False):
            x = left + _CELL_PADDING
            self.canvas.text(
                x, self.y - _SPACING, self.cells[column.owner][0], _SIZE, anchor="start", bold=True
            )
            self.canvas.text(
                x, self.y, self.cells[column.name][0], _SIZE, anchor="start", bold=not column.owner
            )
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
        """Paint the steps between two states. All but the last are uneventful, and so are pale."""
        theme, top = self.theme, self.y
        self.y += 4
        if len(steps) > self.max_listed:
            kept = self.max_listed // 3
            for step in steps[:kept]:
                self._step(step, theme.soft, [])
            self._write(f"… {len(steps) - 2 * kept} more steps", theme.soft)
            steps = steps[-kept:]
        *uneventful, last = steps
        for step in uneventful:
            self._step(step, theme.soft, [])
        # A change is repeated beside the step if its cell is too long to show it at a glance.
        short = [column for column in self.columns if len(self.cells[column.values[last.number]]) < 3]
        self._step(last, theme.ink, short)
        is_marked = last.number in self.notes
        if is_marked:
            lines = wrapped(self.notes[last.number], _SIZE, self.right - _TEXT_X - 14)
            self.canvas.note(_TEXT_X, self.y + 7, lines, _SIZE)
            self.y += _SPACING * len(lines) + 10
        self.y += 13
        colour = theme.fault if is_marked else theme.arrow
        self.canvas.line(_ARROW_X, top, _ARROW_X, self.y - 8, colour, 2.6 if is_marked else 1.6)
        self.canvas.add(f'<path d="M{_ARROW_X} {self.y - 1:.1f}l-5 -9h10z" fill="{colour}"/>')

    def _step(self, step: TraceStep, colour: str, visible: list[Column]) -> None:
        changes = other_changes(step, visible)
        self._write(f"{step.number}. {step.description}" + (f" · {changes}" if changes else ""), colour)
        for group in self.dangling:
            if group.step == step.number and group.messages:
                self._write(group.text, self.theme.fault, indent=_SPACING)

    def _write(self, text: str, colour: str, indent: float = 0) -> None:
        for row, line in enumerate(clipped(text, _SIZE, self.right - _TEXT_X - _SPACING, _MAX_CELL_LINES)):
            self.y += _SPACING
            self.canvas.text(_TEXT_X + (_SPACING if row else indent), self.y, line, _SIZE, colour, "start")

    def _loop(self, top: float, bottom: float) -> None:
        colour = self.theme.fault
        self.canvas.add(
            f'<path d="M{_LEFT} {bottom:.1f}h-12q-8 0 -8 -8V{top + 8:.1f}q0 -8 8 -8h4" fill="none" '
            f'stroke="{colour}" stroke-width="2"/><path d="M{_LEFT} {top:.1f}l-9 -5v10z" fill="{colour}"/>'
        )

    def _branch(self, y: float, number: int, way: str) -> None:
        """Paint the last safe alternative, to the right of the state from which it starts."""
        canvas, theme, left = self.canvas, self.theme, self.right + _BRANCH_GAP
        lines = [
            *clipped(f"Instead of step {number}: {way}.", _SIZE, _BRANCH_WIDTH - 2 * _CELL_PADDING, 5),
            SAFE_TEXT,
        ]
        half_width, half_height = _BRANCH_WIDTH / 2, _SPACING * len(lines) / 2 + 6
        canvas.line(self.right, y, left - 8, y, theme.success)
        canvas.add(f'<path d="M{left:.1f} {y:.1f}l-9 -5v10z" fill="{theme.success}"/>')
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
