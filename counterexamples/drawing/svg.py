"""Draws a trace as a space-time diagram in SVG, with time running downwards."""

import itertools
import math

from attrs import evolve, frozen

from everyway.counterexamples.runs.folding import describe_fold
from everyway.counterexamples.runs.stopped import MERGED, delayed_messages
from everyway.counterexamples.trace import Fate, Trace
from everyway.counterexamples.wording.metrics import shorten, text_width, wrapped

from .annotations import CONTINUATION_HEADING, frame_of
from .canvas import Anchor, Canvas, escaped
from .layout import (
    CHIP_HEIGHT,
    CHIP_SIZE,
    DIVIDER_HEIGHT,
    DOT_RADIUS,
    LABEL_SIZE,
    LINE_HEIGHT,
    PAD,
    ROW_HEIGHT,
    SMALL_SIZE,
    SPECIFICATION_WIDTH,
    STOPPED_HEIGHT,
    STORY_SIZE,
    STORY_WIDTH,
    TRACK_SPACING,
    Layout,
    Mark,
    Route,
    dangling_label,
    lay_out_picture,
    write_lines,
    writes_heading,
)
from .theme import THEMES, ThemeName
from .time_rules import BAR_GAP, BAR_WIDTHS, LABEL_HEIGHT, RULE_HEIGHT

_HANGING_INDENT = 12.0
"""The indentation of the further lines of a change."""
_MAX_GAP = 3.0
"""The largest distance between a mark and the start of an arrow that still looks connected."""
_BEND_RADIUS = 7.0
"""The radius with which an arrow turns from its track."""


def to_svg(trace: Trace, theme: ThemeName = "light") -> str:
    """Return a run as an SVG document.

    Args:
        trace: the run to draw.
        theme: ``"light"``, ``"dark"``, or ``"auto"`` to follow the reader's browser.
    """
    if trace.painter is not None:
        return trace.painter(trace, theme)
    layout = lay_out_picture(trace)
    frame = evolve(frame_of(trace), remark=" ".join(layout.undelivered))
    return frame.around(_Painter(layout, theme).paint(), layout.width, layout.end, theme)


@frozen
class _Pen:
    """The look of a message: the colours of its arrow and its label, its line, and its end."""

    colour: str
    ink: str
    width: float = 1.6
    is_dashed: bool = False
    has_cross: bool = False

    def draw(self, canvas: Canvas, path: str, x: float, y: float, direction: int) -> None:
        """Draw an SVG path, and a cross or an arrowhead at the point where it ends."""
        dashes = ' stroke-dasharray="5 4"' if self.is_dashed else ""
        canvas.add(
            f'<path d="{path}" fill="none" stroke="{self.colour}" stroke-width="{self.width}"{dashes}/>'
        )
        if self.has_cross:
            canvas.cross(x, y, 5, self.colour)
        else:
            canvas.arrowhead(x, y, direction, self.colour)


class _Painter:
    """Paints one layout."""

    def __init__(self, layout: Layout, theme: ThemeName) -> None:
        self.layout = layout
        self.trace = layout.trace
        self.delayed = set(delayed_messages(layout.trace))
        self.theme = THEMES[theme]
        self.canvas = Canvas(self.theme)
        self.overlay = Canvas(self.theme)
        """The labels, which no line may cover."""
        self.half_width = {mark.row: mark.half_width for mark in layout.marks if mark.row}

    def paint(self) -> Canvas:
        """Return the diagram. Later elements cover earlier ones."""
        self._column_headings()
        self._partition_sides()
        self._loop()
        self._time_rules()
        self._bars()
        self._lifelines()
        self._links()
        for route in self.layout.routes:
            self._route(route)
        self._stopped()
        for mark in self.layout.marks:
            self._mark(mark)
        self.canvas.elements += self.overlay.elements
        self._story()
        self._variables()
        self._specification()
        self._continuation()
        return self.canvas

    # Text around the diagram.

    def _column_headings(self) -> None:
        canvas, theme, layout = self.canvas, self.theme, self.layout
        for lifeline in self.trace.lifelines:
            x = layout.columns[lifeline.node]
            canvas.text(x, layout.top - 27, lifeline.node, 15, bold=True)
            if lifeline.role != lifeline.node:
                canvas.text(x, layout.top - 12, lifeline.role, SMALL_SIZE, theme.soft)
        if self.trace.lifelines or self.trace.shadow:
            canvas.line(PAD, layout.top - 3, layout.width - PAD, layout.top - 3, theme.line, 1)

    def _continuation(self) -> None:
        """Fade the steps after the counterexample, and paint a divider above them."""
        canvas, theme, layout = self.canvas, self.theme, self.layout
        if layout.continued_after is None:
            return
        y = layout.above_rule(layout.continued_after) - DIVIDER_HEIGHT + 4
        is_marked_later = any(number > layout.continued_after for number in layout.notes)
        if not (is_marked_later or self.trace.round):  # do not fade the step that the picture is about
            canvas.fade(y, layout.end)
        canvas.line(PAD, y, layout.width - PAD, y, theme.soft, 1, ' stroke-dasharray="2 4"')
        canvas.text(PAD, y + 17, CONTINUATION_HEADING, STORY_SIZE, theme.soft, "start", italic=True)

    def _story(self) -> None:
        canvas, theme, layout = self.canvas, self.theme, self.layout
        if layout.changes:
            self._lines(PAD + 34, layout.y(0), ("Start",), theme.soft)
            self._lines(PAD + STORY_WIDTH, layout.y(0), layout.changes[0], theme.soft)
        for step in layout.shown():
            if isinstance(step, range):
                words = wrapped(describe_fold(self.trace, step), STORY_SIZE, STORY_WIDTH - 46)
                self._lines(PAD + 34, layout.y(step[0]), tuple(words[:3]), theme.soft)
                continue
            lines = layout.story[step.number - 1]
            is_ringed = step.number in layout.notes
            y, colour = layout.y(step.number), theme.fault if is_ringed else theme.soft
            outline = f'stroke="{theme.fault}" stroke-width="2.2"' if is_ringed else f'stroke="{theme.line}"'
            canvas.add(
                f'<circle cx="{PAD + 12:.1f}" cy="{y:.1f}" r="10.5" fill="{theme.background}" {outline}/>'
            )
            canvas.text(PAD + 12, y + 3.8, str(step.number), SMALL_SIZE, colour, bold=True)
            source = layout.sources[step.number - 1]
            who = step.description.split()[0].rstrip(":") if self.trace.call_rows else step.node or ""
            who = who if who in layout.columns else ""
            self._lines(PAD + 34, y - LINE_HEIGHT * len(source) / 2, lines, theme.ink, who=who)
            if is_ringed:
                # Without nodes, a note is wide enough to pass below the step's changes.
                top = (
                    y + LINE_HEIGHT * len(lines + source) / 2 + 5
                    if layout.columns
                    else layout.below(step.number)
                )
                canvas.note(PAD + 34, top, layout.notes[step.number], LABEL_SIZE)
            for number, line in enumerate(source):
                below = y + 4.3 + LINE_HEIGHT * (number + (len(lines) - len(source) + 1) / 2)
                canvas.text(PAD + 34, below, line, SMALL_SIZE, theme.tones["wait"].ink, "start")
            if layout.changes:
                self._changes(step.number)

    def _changes(self, number: int) -> None:
        """Paint the changes of a step in a system without nodes; in bold the lines with a blamed one."""
        lines, blamed = self.layout.changes[number], self.trace.blamed_edits(number)
        starts = {one.partition(" ")[0] for one in self.trace.steps[number - 1].edits}
        for at, line in enumerate(lines):
            has_blamed = not blamed or any(line in one or one in line for one in blamed)
            is_blamed = number in self.trace.blamed and has_blamed
            ink = self._blame_colours(number)[0] if is_blamed else self.theme.ink
            y = self.layout.y(number) + LINE_HEIGHT * (at - (len(lines) - 1) / 2)
            indent = _HANGING_INDENT if at and starts and line.partition(" ")[0] not in starts else 0
            self._lines(PAD + STORY_WIDTH + indent, y, (line,), ink, bold=is_blamed)

    def _blame_colours(self, number: int) -> tuple[str, str | None]:
        """Return the ink and the background of a step's blamed changes, which are red only in a marked step."""
        return (self.theme.fault, self.theme.glow) if number in self.layout.notes else (self.theme.ink, None)

    def _lines(
        self, x: float, y: float, lines: tuple[str, ...], colour: str, *, who: str = "", bold: bool = False
    ) -> None:
        """Write lines centred vertically on ``y``. A leading node name ``who`` is set in bold."""
        y += 4.3 - (len(lines) - 1) * LINE_HEIGHT / 2
        for number, line in enumerate(lines):
            lead = who if not number and line.startswith((f"{who} ", f"{who}: ")) else ""
            self.canvas.text(
                x, y + LINE_HEIGHT * number, line, STORY_SIZE, colour, "start", bold=bold, lead=lead
            )

    def _variables(self) -> None:
        """Paint the changed fields and the writes to shared variables, in a column of their own."""
        canvas, theme, layout = self.canvas, self.theme, self.layout
        if not any(layout.writes):
            return
        x = layout.lanes[1] + PAD + 10
        canvas.text(x, layout.top - 27, writes_heading([self.trace]), 13, theme.soft, "start", bold=True)
        canvas.line(x - 14, layout.top + 4, x - 14, layout.end, theme.line, 1)
        for step in layout.shown():
            if isinstance(step, range):
                continue
            lines = layout.writes[step.number - 1]
            blamed = (*self.trace.blamed_edits(step.number), *self.trace.blamed_writes(step.number))
            continued = {line for one in (*step.edits, *step.writes) for line in write_lines(one)[1:]}
            for number, line in enumerate(lines):
                y = layout.y(step.number) + 4.3 + LINE_HEIGHT * (number - (len(lines) - 1) / 2)
                is_blamed = any(line in write_lines(one) for one in blamed)
                ink, plate = self._blame_colours(step.number) if is_blamed else (theme.ink, None)
                canvas.text(
                    x + _HANGING_INDENT * (line in continued),
                    y,
                    line,
                    STORY_SIZE,
                    ink,
                    "start",
                    bold=is_blamed,
                    plate=plate,
                )

    def _specification(self) -> None:
        """Paint the states of the specification, in a column of their own."""
        canvas, theme, layout, trace = self.canvas, self.theme, self.layout, self.trace
        if not trace.shadow:
            return
        middle = layout.width - PAD - SPECIFICATION_WIDTH / 2
        canvas.text(middle, layout.top - 27, "specification", 13, theme.soft, bold=True)
        canvas.text(middle, layout.top - 12, "its state after the step", SMALL_SIZE, theme.soft)
        texts = [(row, words) for row in range(len(trace.shadow)) if (words := trace.shadow_after(row))]
        for (above, _), (below, _) in itertools.pairwise(texts):
            dashes = ' stroke-dasharray="3 3"'
            canvas.line(middle, layout.y(above), middle, layout.y(below), theme.line, 1.4, dashes)
        for row, words in texts:
            is_wrong = trace.is_violation and row == len(trace.steps)
            lines = wrapped(words, SMALL_SIZE, SPECIFICATION_WIDTH - 14)[:3]
            half = LINE_HEIGHT * len(lines) / 2 + 3
            fill, edge = (theme.glow, theme.fault) if is_wrong else (theme.card, theme.line)
            canvas.rounded_box(middle, layout.y(row), SPECIFICATION_WIDTH / 2, half, 6, fill, edge, 1.4)
            for number, line in enumerate(lines):
                y = layout.y(row) + 3.8 + LINE_HEIGHT * (number - (len(lines) - 1) / 2)
                canvas.text(middle, y, line, SMALL_SIZE, theme.fault if is_wrong else theme.ink)

    # Background.

    def _partition_sides(self) -> None:
        layout, theme = self.layout, self.theme
        nodes, (first, last) = list(layout.columns), layout.lanes
        for area in layout.partition_sides:
            left, right = nodes.index(area.nodes[0]), nodes.index(area.nodes[-1])
            x0 = (layout.columns[nodes[left - 1]] + layout.columns[nodes[left]]) / 2 + 4 if left else first
            x1 = (
                (layout.columns[nodes[right]] + layout.columns[nodes[right + 1]]) / 2 - 4
                if right + 1 < len(nodes)
                else last
            )
            y0, y1 = layout.y(area.first - 0.3), layout.bottom(area.last)
            self.canvas.add(
                f'<rect x="{x0:.1f}" y="{y0:.1f}" width="{x1 - x0:.1f}" height="{y1 - y0:.1f}" rx="9" '
                f'fill="{theme.other_band if area.side else theme.band}"/>'
            )
            words, room = " ".join(area.members), x1 - x0 - 18
            if text_width(words, SMALL_SIZE, bold=True) > room:
                others = f" +{len(area.members) - 1}" if len(area.members) > 1 else ""
                room -= text_width(others, SMALL_SIZE, bold=True)
                words = shorten(area.nodes[0], SMALL_SIZE, room, bold=True) + others
            plate = theme.other_band if area.side else theme.band
            self.overlay.text(x0 + 9, y0 + 17, words, SMALL_SIZE, theme.wall, "start", bold=True, plate=plate)

    def _loop(self) -> None:
        """Paint a dashed box around the loop of a lasso, with an arrow back to its first step."""
        layout, theme = self.layout, self.theme
        if not self.trace.repeated:
            return
        left, right = layout.lanes
        if not layout.columns:  # the rows are lines of text
            left = PAD - 6
        top, bottom = layout.above_rule(self.trace.repeated[0] - 1) + 2, layout.end - 2
        self.canvas.add(
            f'<rect x="{left:.1f}" y="{top:.1f}" width="{right - left:.1f}" height="{bottom - top:.1f}" rx="10" '
            f'fill="{theme.band}" stroke="{theme.wall}" stroke-dasharray="4 4"/>'
            f'<path d="M{right:.1f} {bottom - 16:.1f}h6q7 0 7 -7V{top + 23:.1f}q0 -7 -7 -7h-2" fill="none" '
            f'stroke="{theme.wall}" stroke-width="2"/>'
        )
        self.canvas.arrowhead(right, top + 16, -1, theme.wall)

    def _time_rules(self) -> None:
        """Paint a rule wherever time advances, with the new time."""
        layout, theme = self.layout, self.theme
        for number, rule in layout.rules.items():
            y = layout.bottom(number - 1) - RULE_HEIGHT / 2
            start = PAD + text_width(rule.time, STORY_SIZE, bold=True) + 8
            self.canvas.line(start, y, layout.width - PAD, y, theme.soft, 3 if rule.is_long else 0.7)
            self.canvas.text(PAD, y + 4.3, rule.time, STORY_SIZE, theme.ink, "start", bold=True)

    def _bars(self) -> None:
        layout = self.layout
        for bar in self.trace.bars:
            top = layout.y(bar.first) + BAR_GAP if bar.first else layout.top + 4
            bottom = max(top, min(layout.y(bar.last) - BAR_GAP, layout.end))
            x, shade = layout.columns.get(bar.node, layout.lanes[0]), self.theme.tones[bar.tone]
            self.canvas.line(x, top, x, bottom, shade.edge, BAR_WIDTHS[bar.tone], ' opacity=".35"')
            if bar in (labelled := layout.bars_from(bar.first)):
                x = min(x, layout.width - PAD - text_width(bar.label, STORY_SIZE, bold=True) / 2)
                baseline = layout.below(bar.first) - LABEL_HEIGHT * labelled.index(bar) - 6
                self.overlay.text(x, baseline, bar.label, STORY_SIZE, shade.ink, bold=True, plate=shade.fill)

    def _lifelines(self) -> None:
        layout, theme = self.layout, self.theme
        for one in layout.segments:
            x = layout.columns[one.node]
            top = layout.y(one.first) if one.first else layout.top + 4
            bottom = min(layout.y(one.last), layout.end)
            colour, more = theme.tones[one.tone].edge, ' opacity=".5"'
            if not one.is_up:
                colour, more = theme.soft, ' stroke-dasharray="1 7" stroke-linecap="round"'
            elif one.is_paused:
                colour, more = theme.tones["stop"].edge, ' stroke-dasharray="7 5"'
            self.canvas.line(x, top, x, bottom, colour, 3, more)

    # Messages.

    def _links(self) -> None:
        """Paint each cut or heal of a link as a dotted arrow from its sender to its receiver, crossed out if cut."""
        canvas, layout = self.canvas, self.layout
        for step in layout.shown():
            if isinstance(step, range) or step.link is None:
                continue
            (start, end), y = (layout.columns[name] for name in step.link), layout.y(step.number)
            turn, colour = 1 if end > start else -1, self.theme.fault if step.is_fault else self.theme.wall
            canvas.line(start + turn * 6, y, end - turn * 12, y, colour, 1.6, ' stroke-dasharray="2 4"')
            canvas.arrowhead(end - turn * 6, y, turn, colour)
            words = "link cut" if step.is_fault else "link healed"
            anchor: Anchor = "end" if turn > 0 else "start"
            canvas.text(end - turn * 18, y - 9, words, LABEL_SIZE, colour, anchor, bold=True)
            if step.is_fault:
                canvas.cross(end - turn * 40, y, 5, colour)

    def _arrow_path(self, sender: str, sent: int, track: float, stop: float, y: float) -> str:
        """Return the SVG path from step ``sent``, down the track at x = ``track``, and across to a point."""
        layout = self.layout
        origin, half_width = layout.columns[sender], self.half_width.get(sent, 0)
        if half_width and abs(track - origin) > half_width + _MAX_GAP:  # the track does not touch the mark
            start = layout.y(sent)
            path = f"M{origin + math.copysign(half_width, track - origin):.1f} {start:.1f}H{track:.1f}"
        else:
            below = CHIP_HEIGHT / 2 if half_width > 10 else DOT_RADIUS
            start = layout.y(sent) + below if layout.rows[sent] else layout.top
            start = min(start, y)  # a silent step may receive it in the same row
            path = f"M{track:.1f} {start:.1f}"
        bend, turn = min(_BEND_RADIUS, max(y - start, 0)), 1 if stop > track else -1
        return f"{path}V{y - bend:.1f}q0 {bend:.1f} {turn * bend:.1f} {bend:.1f}H{stop - turn * 5:.1f}"

    def _pen(self, *, is_late: bool, is_lost: bool, is_copy: bool = False) -> _Pen:
        if is_late:
            amber = self.theme.tones["near"]
            return _Pen(amber.edge, amber.ink, width=2.6)
        if is_lost:
            return _Pen(self.theme.fault, self.theme.fault, is_dashed=True, has_cross=True)
        return _Pen(self.theme.arrow, self.theme.ink, is_dashed=is_copy)

    def _route(self, route: Route) -> None:
        if route.fate == MERGED:  # it is among the messages that never arrive
            return
        layout, message = self.layout, route.message
        x, y = layout.track_x(route), layout.y(route.end)
        stop, heading = self._stop(route)
        is_late = message in self.delayed or route.fate == Fate.TOO_LATE.value
        pen = self._pen(is_late=is_late, is_lost=route.is_lost, is_copy=message.copy_of is not None)
        words = f"{message.label} from {message.sender} to {message.to}, {route.fate} in step {route.end}"
        self.canvas.add(f"<g><title>{escaped(words)}</title>")
        beyond = x + heading * 16
        if (stop - beyond) * heading > 12:  # lifelines and tracks that it crosses are interrupted
            self.canvas.line(beyond, y, stop - heading * 9, y, self._background(route), 6)
        pen.draw(self.canvas, self._arrow_path(message.sender, route.sent, x, stop, y), stop, y, heading)
        self.canvas.add("</g>")
        self._label(route, pen)

    def _stopped(self) -> None:
        """Paint each group of messages that never arrive as an arrow that ends in mid-air."""
        layout = self.layout
        for group in layout.stopped:
            below = layout.stopped_after(group.step)
            y = layout.below(group.step) + STOPPED_HEIGHT * (below.index(group) + 0.6)
            side, label = layout.side_of(group), dangling_label(group)
            busy = [
                route.track
                for route in layout.routes
                if (route.message.sender, route.side) == (group.sender, side)
                and route.sent <= group.step
                and route.end > group.sent
            ]
            x = layout.columns[group.sender] + side * (7 + TRACK_SPACING * (max(busy, default=-1) + 1))
            half_width = text_width(label, LABEL_SIZE) / 2 + 8
            stop = x + side * half_width  # half way, or it would seem to reach the next node
            pen = self._pen(is_late=group.is_late, is_lost=True)
            if group.is_incidental:
                pen = _Pen(self.theme.soft, self.theme.soft, width=1.2)
            elif group.arrives and group.receivers[0] != group.sender:
                pen = _Pen(self.theme.fault, self.theme.fault)
                stop = layout.columns[group.receivers[0]] - side * 3
            pen.draw(self.canvas, self._arrow_path(group.sender, group.sent, x, stop, y), stop, y, side)
            self.overlay.text(x + side * half_width, y - 12, label, LABEL_SIZE, pen.ink)

    def _stop(self, route: Route) -> tuple[float, int]:
        """Return the x coordinate at which an arrow ends, and its direction: 1 is rightwards, -1 leftwards."""
        layout, message = self.layout, route.message
        x, to = layout.track_x(route), layout.columns[message.to]
        half_width = self.half_width.get(route.end, DOT_RADIUS) + 2
        if message.sender == message.to:  # around its own chip, and in again from the right
            return to + half_width, -1
        side = 1 if to > x else -1
        is_lost_on_the_way = route.is_lost and self.trace.steps[route.end - 1].node is None
        if is_lost_on_the_way and not self._is_down(route):
            return to - side * (half_width + 10 + text_width(route.label, LABEL_SIZE) / 2), side
        return to - side * half_width, side

    def _is_down(self, route: Route) -> bool:
        """Return whether a message was lost because it came to a node that was down."""
        return any(
            not one.is_up and one.node == route.message.to and one.first < route.end < one.last
            for one in self.layout.segments
        )

    def _background(self, route: Route) -> str:
        """Return the background colour at the end of an arrow."""
        if route.end in self.trace.repeated:
            return self.theme.band
        for area in self.layout.partition_sides:
            if area.first <= route.end <= area.last and route.message.to in area.nodes:
                return self.theme.other_band if area.side else self.theme.band
        return self.theme.background

    def _label(self, route: Route, pen: _Pen) -> None:
        """Write a message's label above its arrow, next to the receiver."""
        layout, message = self.layout, route.message
        to = layout.columns[message.to]
        side = -1 if layout.columns[message.sender] < to else 1
        words, y = route.label, layout.y(route.end)
        near = to + side * (self.half_width.get(route.end, DOT_RADIUS) + 12)
        if message.sender == message.to:
            near = layout.track_x(route) + 6
        anchor: Anchor = "end" if side < 0 else "start"
        plate = self._background(route)
        self.overlay.text(
            near, y - (12 if pen.has_cross else 6), words, LABEL_SIZE, pen.ink, anchor, plate=plate
        )
        # A track that passes behind a later chip or ring of its sender would seem to start there.
        is_covered = any(
            mark.node == message.sender
            and route.sent < mark.row < route.end
            and (mark.text or mark.is_blamed)
            for mark in layout.marks
        )
        if message.sent_by and not pen.has_cross and (is_covered or message in self.delayed):
            sent = f"sent in step {message.sent_by}"
            self.overlay.text(near, y + 14, sent, SMALL_SIZE, pen.ink, anchor, italic=True, plate=plate)

    # States.

    def _mark(self, mark: Mark) -> None:
        canvas, theme, layout = self.canvas, self.theme, self.layout
        x, y = layout.columns[mark.node], layout.y(mark.row)
        canvas.add(f"<g><title>{escaped(mark.title)}</title>")
        if not mark.text:
            rings = [(DOT_RADIUS + 4, theme.fault, 2.6)] if mark.is_blamed else []
            for radius, edge, width in [*rings, (DOT_RADIUS, theme.arrow, 1.6)]:
                canvas.add(
                    f'<circle cx="{x:.1f}" cy="{y:.1f}" r="{radius}" fill="{theme.background}" stroke="{edge}" '
                    f'stroke-width="{width}"/>'
                )
            canvas.add("</g>")
            return
        half = mark.half_width - 4 * mark.is_blamed
        shade = theme.tones[mark.tone]
        fill, edge, ink = shade.fill, shade.edge, shade.ink
        if mark.is_crash:
            fill, edge, ink = theme.glow, theme.fault, theme.fault
        if mark.is_blamed:
            canvas.rounded_box(x, y, half + 4, CHIP_HEIGHT / 2 + 4, 10, theme.background, theme.fault, 2.6)
        canvas.rounded_box(x, y, half, CHIP_HEIGHT / 2, 7, fill, edge, 1.4)
        if mark.is_crash:
            canvas.cross(x - text_width(mark.text, CHIP_SIZE, bold=True) / 2 - 1, y, 3.6, ink, 2.2)
        canvas.text(x + 6.5 * mark.is_crash, y + 4.2, mark.text, CHIP_SIZE, ink, bold=True)
        canvas.add("</g>")


assert ROW_HEIGHT > CHIP_HEIGHT + LABEL_SIZE  # a label fits between the chips of two rows
