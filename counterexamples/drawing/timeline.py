"""Draws operations as intervals on a time axis, one per row, as text or as SVG."""

from collections.abc import Sequence

from attrs import frozen
from rich.cells import cell_len, set_cell_size

from everyway.counterexamples.wording.metrics import PAD, shorten, text_width
from everyway.support.printable import printable

from .canvas import Canvas
from .frame import Frame
from .theme import THEMES, ThemeName

_ROW_HEIGHT, _TICK_WIDTH, _FONT_SIZE, _MAX_LABEL_WIDTH = 28, 26, 12.5, 400
_MAX_TICK_COLUMNS, _MAX_PROCESS_COLUMNS = 4, 10


@frozen
class Interval:
    """One operation."""

    line: int
    process: str
    label: str
    start: float
    end: float | None
    """None if the outcome is unknown."""
    is_unexplained: bool


def _ticks(intervals: Sequence[Interval]) -> dict[float | None, int]:
    """Return the position of each time on the axis. Only the order is kept, and None comes last."""
    times = sorted({time for one in intervals for time in (one.start, one.end) if time is not None})
    ticks: dict[float | None, int] = {time: tick for tick, time in enumerate(times)}
    return ticks | {None: len(times)}


def timeline_lines(intervals: Sequence[Interval], width: int) -> list[str]:
    """Return a heading and one line per interval, to fit into ``width`` columns."""
    ticks = _ticks(intervals)
    rows = [("line", "process", "operation")]
    rows += [(str(one.line), printable(one.process), printable(one.label)) for one in intervals]
    line_width, process_width, label_width = (max(map(cell_len, cells)) for cells in zip(*rows, strict=True))
    process_width = min(process_width, _MAX_PROCESS_COLUMNS)
    room = width - line_width - process_width - 8
    label_width = max(min(label_width, room - len(ticks)), len("operation"))
    scale = max(1, min(_MAX_TICK_COLUMNS, (room - label_width) // len(ticks)))
    bars, marks = ["time →"], [" "]
    for one in intervals:
        left, middle, right = "┣━┫" if one.is_unexplained else "├╌╌" if one.end is None else "├─┤"
        start, end = ticks[one.start] * scale, ticks[one.end] * scale
        bar = " " * start + left + middle * (end - start - 1) + right
        bars.append(bar)
        marks.append("✗" if one.is_unexplained else " ")
    return [
        f"{mark} {line:>{line_width}}  {_fit(process, process_width)}  {_fit(label, label_width)}  {bar}"
        for mark, (line, process, label), bar in zip(marks, rows, bars, strict=True)
    ]


def _fit(text: str, width: int) -> str:
    """Pad text to a width, or cut out its middle: appended values differ at their ends."""
    if cell_len(text) <= width:
        return set_cell_size(text, width)
    tail = (width - 2) // 2
    return set_cell_size(text, width - 2 - tail) + ".." + set_cell_size(text[::-1], tail)[::-1]


def timeline_svg(
    intervals: Sequence[Interval], headline: str, subject: str, sentence: str, theme: ThemeName = "light"
) -> str:
    """Return the timeline as an SVG document, with ``sentence`` below it."""
    canvas, ticks = Canvas(THEMES[theme]), _ticks(intervals)
    colours = canvas.theme
    labels = [shorten(one.label, _FONT_SIZE, _MAX_LABEL_WIDTH, bold=True) for one in intervals]
    process_x, label_x, top = PAD + 62, PAD + 148, 20
    axis_x = label_x + max(60, *(text_width(label, _FONT_SIZE, bold=True) for label in labels)) + 24
    width = max(axis_x + _TICK_WIDTH * ticks[None] + PAD, 640)
    step = (width - PAD - axis_x) / ticks[None]
    for x, heading in ((PAD, "line"), (process_x, "process"), (label_x, "operation"), (axis_x, "time")):
        canvas.text(x, top - 8, heading, 11.5, colours.soft, "start")
    canvas.arrow(axis_x + 30, axis_x + 70, top - 12, colours.soft, 1)
    for row, (one, label) in enumerate(zip(intervals, labels, strict=True)):
        y = top + row * _ROW_HEIGHT
        ink = colours.fault if one.is_unexplained else colours.ink
        canvas.line(PAD, y, width - PAD, y, colours.line, 0.6)
        for x, text in (
            (PAD, str(one.line)),
            (process_x, shorten(one.process, _FONT_SIZE, 80, bold=True)),
            (label_x, label),
        ):
            canvas.text(x, y + 18, text, _FONT_SIZE, ink, "start", bold=one.is_unexplained)
        shade = colours.tones["idle" if one.end is None else "wait"]
        fill, edge = (colours.glow, colours.fault) if one.is_unexplained else (shade.fill, shade.edge)
        dashes = ' stroke-dasharray="4 3"' if one.end is None else ""
        canvas.add(
            f'<rect x="{axis_x + ticks[one.start] * step:.1f}" y="{y + 6}" height="16" rx="4" fill="{fill}" '
            f'width="{(ticks[one.end] - ticks[one.start]) * step:.1f}" stroke="{edge}"{dashes}/>'
        )
    return Frame(headline, subject, sentence).around(canvas, width, top + len(intervals) * _ROW_HEIGHT, theme)
