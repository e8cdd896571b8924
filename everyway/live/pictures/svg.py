"""Draws a run against real servers: a column for each actor and each server, and arrows to the rows and keys."""

import itertools

from everyway.counterexamples.drawing.canvas import Canvas, escaped
from everyway.counterexamples.drawing.layout import LINE_HEIGHT, PAD, SMALL_SIZE, STORY_SIZE, time_lines
from everyway.counterexamples.drawing.theme import THEMES, ThemeName
from everyway.counterexamples.trace import Kind, Trace
from everyway.counterexamples.wording.metrics import text_width, wrapped
from everyway.support.duration import fitting_unit, format_time

from .log import DataAccess, RequestLog, RequestStep, StepFold

TEXT_WIDTH = 420.0
"""The width of the column of statements."""
MIN_ACTOR_WIDTH, MIN_BOX_WIDTH, MAX_BOX_WIDTH = 60.0, 90.0, 245.0
ARROW_ROOM = 50.0
"""Between the actors and the servers, for the labels of arrows."""
BRACKET_ROOM = 56.0
"""To the right of the bracket that joins the conflict."""
MAX_ACCESSES = 4
"""The number of rows and keys that are drawn for one step."""
_TEXT_LEFT = PAD + 34


def paint_trace(trace: Trace, theme: ThemeName) -> str:
    """Return the SVG document of a trace that has ``requests``. This is the ``painter`` of such a trace."""
    return requests_to_svg(trace, trace.requests, theme)


def requests_to_svg(
    trace: Trace, log: RequestLog, theme: ThemeName, *, is_folded: bool = True, has_heading: bool = True
) -> str:
    """Return the SVG document. The group of each row has its first step's number as ``data-step``."""
    return _Painter(trace, log, theme, is_folded=is_folded).paint(has_heading=has_heading)


class _Painter:
    """Paints the rows from top to bottom."""

    def __init__(self, trace: Trace, log: RequestLog, theme: ThemeName, *, is_folded: bool) -> None:
        self.trace, self.log, self.rows = trace, log, log.rows(is_folded=is_folded)
        self.theme_name: ThemeName = theme
        self.theme = THEMES[theme]
        self.canvas = Canvas(self.theme)
        x = _TEXT_LEFT + TEXT_WIDTH + 10
        self.actors: dict[str, float] = {}
        for lifeline in trace.lifelines:
            width = max(MIN_ACTOR_WIDTH, text_width(lifeline.node, 15, bold=True) + 14)
            self.actors[lifeline.node], x = x + width / 2, x + width
        x += ARROW_ROOM
        self.servers: dict[str, tuple[float, float]] = {}
        """The left edge and the width of each server's boxes."""
        accesses = [one for row in self.rows if isinstance(row, RequestStep) for one in row.accesses]
        for server in dict.fromkeys(step.server for step in log.steps if step.server):
            texts = [text for one in accesses if one.server == server for text in (one.subject, one.value)]
            widest = max(text_width(text, SMALL_SIZE, bold=True) for text in [server, *texts]) + 18
            width = max(MIN_BOX_WIDTH, min(MAX_BOX_WIDTH, widest), text_width(server, 15, bold=True))
            self.servers[server], x = (x, width), x + width + 14
        self.width = x + BRACKET_ROOM + PAD
        self.down: set[str] = set()
        self.marked: list[tuple[float, float]] = []
        """The right edge and the height of each part of the conflict."""
        self.unit = fitting_unit(step.time for step in trace.steps if step.time is not None)

    def paint(self, *, has_heading: bool) -> str:
        """Return the document."""
        y = self._column_heads(self._heading() if has_heading else 0.0)
        for row in self.rows:
            number = row.first if isinstance(row, StepFold) else row.number
            kind = "fold" if isinstance(row, StepFold) else "request"
            self.canvas.add(f'<g class="{kind}" data-step="{number}">')
            y = self._fold(row, y) if isinstance(row, StepFold) else self._step(row, y)
            self.canvas.add("</g>")
        self._bracket()
        trace = self.trace
        title = f"{trace.headline}: {trace.subject}"
        return self.canvas.page(
            title, trace.sentence, self.log.description, self.width, y + PAD, self.theme_name
        )

    def _heading(self) -> float:
        canvas, theme, trace, log = self.canvas, self.theme, self.trace, self.log
        canvas.cross(PAD + 8, PAD + 9, 6, theme.fault, 3.4)
        y, room = PAD + 16, self.width - 2 * PAD
        for line in wrapped(log.conflict or trace.title, 19, room - 30, bold=True):
            canvas.text(PAD + 28, y, line, 19, theme.ink, "start", bold=True)
            y += 24
        paragraphs = [
            (log.description, 14.0, theme.ink),
            *(
                (text, 12.5, theme.ink)
                for text in (log.experiment, trace.title if log.conflict else "", *log.notes)
            ),
            (f"{trace.subject} · {trace.summary}", 12.0, theme.soft),
        ]
        for text, size, colour in paragraphs:
            for line in wrapped(text, size, room) if text else ():
                canvas.text(PAD, y, line, size, colour, "start")
                y += size + 5
            y += 3 * bool(text)
        return y

    def _column_heads(self, y: float) -> float:
        canvas, theme = self.canvas, self.theme
        heads = [(one.node, one.role, self.actors[one.node]) for one in self.trace.lifelines]
        heads += [(name, "server", left + width / 2) for name, (left, width) in self.servers.items()]
        for name, role, x in heads:
            canvas.text(x, y + 18, name, 15, bold=True)
            canvas.text(x, y + 33, role, SMALL_SIZE, theme.soft)
        canvas.line(PAD, y + 41, self.width - PAD, y + 41, theme.line, 1)
        return y + 44

    def _ground(self, top: float, height: float) -> None:
        """Paint the background of a row, with its piece of each column."""
        canvas, theme = self.canvas, self.theme
        canvas.add(
            f'<rect class="ground" x="{PAD - 6}" y="{top:.1f}" width="{self.width - 2 * PAD + 12:.1f}" '
            f'height="{height:.1f}" fill="{theme.background}"/>'
        )
        for left, width in self.servers.values():
            canvas.line(left + width / 2, top, left + width / 2, top + height, theme.line, 1.4)
        for name, x in self.actors.items():
            dashes = ' stroke-dasharray="2 6"' if name in self.down else ' opacity=".5"'
            canvas.line(x, top, x, top + height, theme.tones["idle"].edge, 3, dashes)

    def _fold(self, fold: StepFold, top: float) -> float:
        lines = wrapped(fold.text, SMALL_SIZE, TEXT_WIDTH)
        height = LINE_HEIGHT * len(lines) + 12
        self._ground(top, height)
        numbers = f"{fold.first}–{fold.last}" if fold.last > fold.first else str(fold.first)
        self.canvas.text(PAD + 12, top + 17, numbers, 10, self.theme.soft)
        for index, line in enumerate(lines):
            y = top + 17 + LINE_HEIGHT * index
            self.canvas.text(_TEXT_LEFT, y, line, SMALL_SIZE, self.theme.soft, "start", italic=True)
        return top + height

    def _step(self, step: RequestStep, top: float) -> float:
        canvas, theme, traced = self.canvas, self.theme, self.trace.steps[step.number - 1]
        is_marked = step.number in self.log.conflicting
        is_red = is_marked or traced.is_fault
        texts = [
            (step.request, STORY_SIZE, theme.fault if traced.is_fault else theme.ink),
            (f"→ {step.answer}" if step.answer else "", SMALL_SIZE, theme.soft),
            (step.source, SMALL_SIZE, theme.tones["wait"].ink),
        ]
        lines = [
            (line, size, ink) for text, size, ink in texts if text for line in wrapped(text, size, TEXT_WIDTH)
        ]
        boxes = [(one, self._box_lines(one)) for one in step.accesses[:MAX_ACCESSES]]
        heights = [LINE_HEIGHT * len(content) + 12 for _, content in boxes]
        times = []
        if traced.time and traced.time != self.trace.steps[step.number - 2].time:
            times = time_lines(format_time(traced.time, self.unit))
        height = max(LINE_HEIGHT * len(lines) + 14, sum(heights) + 8, 40 + 2 * LINE_HEIGHT * len(times[1:]))
        middle = top + height / 2
        if traced.kind is Kind.RESTART:
            self.down.discard(step.actor)
        self._ground(top, height)
        canvas.add(f"<title>{escaped(step.full_request)}</title>")
        fill = theme.fault if is_marked else theme.background
        canvas.add(
            f'<circle cx="{PAD + 12}" cy="{middle:.1f}" r="10.5" fill="{fill}" '
            f'stroke="{theme.fault if is_red else theme.line}"/>'
        )
        ink = theme.background if is_marked else theme.fault if is_red else theme.soft
        canvas.text(PAD + 12, middle + 3.8, str(step.number), SMALL_SIZE, ink, bold=True)
        for index, line in enumerate(times):
            canvas.text(PAD + 12, middle + 20 + LINE_HEIGHT * index, line, 9.5, theme.soft)
        for index, (line, size, ink) in enumerate(lines):
            y = middle + 4.3 + LINE_HEIGHT * (index - (len(lines) - 1) / 2)
            canvas.text(_TEXT_LEFT, y, line, size, ink, "start")
        if step.actor:
            self._actor(step, middle, heights, boxes)
        elif is_marked:
            self.marked.append((_TEXT_LEFT + TEXT_WIDTH, middle))
        self._role(step.number, middle)
        return top + height

    def _role(self, number: int, middle: float) -> None:
        """Say beside the bracket which step is the cause, and which does the damage after a stale read."""
        log, x, red = self.log, self.width - PAD - BRACKET_ROOM + 6, self.theme.fault
        if number == log.cause == log.stale_read:
            self.canvas.text(x, middle - 3, "cause", 12, red, "start", bold=True)
            self.canvas.text(x, middle + 11, "stale read", SMALL_SIZE, red, "start")
        elif number == log.cause:
            self.canvas.text(x, middle + 4, "cause", 12, red, "start", bold=True)
        elif number == log.culprit and log.cause:
            self.canvas.text(x, middle + 4, "effect", SMALL_SIZE, red, "start")

    def _actor(
        self,
        step: RequestStep,
        middle: float,
        heights: list[float],
        boxes: list[tuple[DataAccess, list[tuple[str, bool]]]],
    ) -> None:
        canvas, theme, x = self.canvas, self.theme, self.actors[step.actor]
        is_marked = step.number in self.log.conflicting
        edges = itertools.accumulate(heights, initial=middle - sum(heights) / 2)
        for (access, content), (upper, lower) in zip(boxes, itertools.pairwise(edges), strict=True):
            self._access(access, content, x, (upper + lower) / 2, is_marked=is_marked)
        if self.trace.steps[step.number - 1].crashed:
            self.down.add(step.actor)
            canvas.cross(x, middle, 7, theme.fault, 3.4)
        elif not boxes:
            canvas.add(f'<circle cx="{x:.1f}" cy="{middle:.1f}" r="4" fill="{theme.arrow}"/>')
        if is_marked and not boxes:
            self.marked.append((x + 14, middle))

    def _box_lines(self, access: DataAccess) -> list[tuple[str, bool]]:
        room = self.servers[access.server][1] - 12
        texts = ((access.subject, False), (access.value, True))
        return [
            (line, bold)
            for text, bold in texts
            if text
            for line in wrapped(text, SMALL_SIZE, room, bold=bold)
        ]

    def _access(
        self, access: DataAccess, content: list[tuple[str, bool]], x: float, y: float, *, is_marked: bool
    ) -> None:
        """Paint a row or key, with an arrow that points to it for a write, and to the actor for a read."""
        canvas, theme = self.canvas, self.theme
        left, width = self.servers[access.server]
        shade = theme.tones["wait" if access.is_read else "good" if access.verb == "commits" else "near"]
        colour, half = theme.fault if is_marked else theme.arrow, LINE_HEIGHT * len(content) / 2 + 4
        canvas.line(x, y, left - 2, y, colour, 1.6, ' stroke-dasharray="5 3"' * access.is_read)
        tip, back = (x + 4, 9) if access.is_read else (left - 1, -9)
        canvas.add(f'<path d="M{tip:.1f} {y:.1f}l{back} -4.5v9z" fill="{colour}"/>')
        canvas.add(f'<circle cx="{x:.1f}" cy="{y:.1f}" r="4" fill="{colour}"/>')
        canvas.text(x + 14, y - 6, access.verb, SMALL_SIZE, colour, "start", plate=theme.background)
        canvas.add(
            f'<rect x="{left:.1f}" y="{y - half:.1f}" width="{width:.1f}" height="{2 * half:.1f}" rx="6" '
            f'fill="{shade.fill}" stroke="{theme.fault if is_marked else shade.edge}" '
            f'stroke-width="{2.6 if is_marked else 1}"/>'
        )
        for index, (line, bold) in enumerate(content):
            baseline = y + 3.8 + LINE_HEIGHT * (index - (len(content) - 1) / 2)
            canvas.text(left + width / 2, baseline, line, SMALL_SIZE, shade.ink, bold=bold)
        if is_marked:
            self.marked.append((left + width, y))

    def _bracket(self) -> None:
        """Join the parts of the conflict at the right edge."""
        if not self.marked:
            return
        x, (_, first), (_, last) = self.width - PAD - BRACKET_ROOM, self.marked[0], self.marked[-1]
        path = "".join(f"M{left:.1f} {y:.1f}H{x:.1f}" for left, y in self.marked)
        self.canvas.add(
            f'<path d="{path}M{x:.1f} {first:.1f}V{last:.1f}" fill="none" stroke="{self.theme.fault}" '
            f'stroke-width="1.6" stroke-dasharray="1.5 3" pointer-events="none"/>'
        )
