"""Draws a trace as terminal text, from the same layout as the SVG picture.

Each step takes one line, and arrows carry their labels. A wide terminal also shows the step descriptions on the left.
If steps list the fields that they changed, or the arrows are too short for their labels, the diagram is *compact*: bare
lifelines and arrows on the left, and all text on the right. Without room for that, or without nodes, it is a list.
"""

from __future__ import annotations

import io
import itertools
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from attrs import define, evolve, field, frozen
from rich.cells import cell_len
from rich.text import Text

from everyway.support.deprecation import accept_old_keywords, alias_attribute, deprecated
from everyway.support.naming import enumerated
from everyway.support.printable import encodable, printable

from .drawing.annotations import describe_continuation
from .drawing.layout import WRITES_HEADING, Mark, Route, lay_out, start_values
from .drawing.metrics import cut, pieces
from .explanation import HEADINGS, MAIN_SECTIONS, Explanation, cause_sections, describe_cause
from .folding import describe_fold
from .labels import handler_place, repeats_label
from .narration import format_steps
from .stopped import Stopped, dangling_messages
from .story import calm
from .trace import Kind, Tone, Trace, TraceStep

if TYPE_CHECKING:
    from rich.console import Console, ConsoleOptions, RenderResult

MIN_COLUMN_GAP = 12
"""The minimum distance between two lifelines, in cells. Below it, a list replaces the diagram."""
_MARGIN = 5
"""Room for the step's number."""
_PIXELS_PER_CELL = 6.5
"""The number of layout pixels per terminal cell, if the terminal is wide enough."""
_MIN_STORY_WIDTH = 34
"""The minimum width of the column of step descriptions, in cells."""
_CODE_MARGIN = 8
"""Room left of the first lifeline in a diagram of production code."""
_MIN_COMPACT_GAP = 4
"""The minimum distance between two lifelines of a compact diagram, in cells."""
_MAX_COMPACT_TRACKS = 3
"""Further messages on one side of a lifeline share the last track."""
_MAX_COMPACT_SHARE = 0.4
"""The largest share of the width that the lifelines of a compact diagram take."""
_BLAMED_STYLE = "bold reverse red"
_MAX_LIST_INDENT = 24
"""In a list, changes go below their action if they need several lines beside a wider one."""
_SOURCE_STYLE = "cyan"
_STYLES: dict[Tone, str] = {
    "idle": "",
    "wait": "bright_blue",
    "near": "yellow",
    "good": "green",
    "stop": "magenta",
}


@frozen
class Glyphs:
    """The characters of the drawing."""

    lifeline: str
    dead: str
    track: str = "│"
    right_turn: str = "╰"
    left_turn: str = "╯"
    own_turn: str = "╮"
    dash: str = "─"
    right: str = "▶"
    left: str = "◀"
    cross: str = "✗"
    lost: str = "╌"
    rule: str = "═"
    wall: str = "║"
    circle: str = "●"
    good: str = "✓"
    ellipsis: str = "…"
    is_ascii: bool = False
    encoding: str = field(default="ascii", kw_only=True)
    """If ``is_ascii``: the encoding whose letters are kept."""

    def written(self, words: str) -> str:
        """Return text on one line, with control characters escaped; in ASCII if ``is_ascii``."""
        words = printable(words)
        if self.is_ascii:
            words = encodable(words.translate(_ASCII), self.encoding)
        # The only unprintable characters left are unusual spaces. Drop the variation selector, because it changes the
        # width that rich measures for the preceding character.
        return "".join(c if c.isprintable() else " " for c in words if c != "\N{VARIATION SELECTOR-16}")

    def cut(self, words: str, room: int, beside: str = "") -> str:
        """Return text as ``written`` does, shortened to ``room`` cells; see ``metrics.cut``."""
        if room <= 0:
            return ""
        return cut(
            self.written(words), lambda text: cell_len(text) <= room, self.written(beside), self.ellipsis
        )

    def wrapped(self, words: str, width: int, indent: str = "", hanging: str = "") -> Iterator[str]:
        """Yield text as ``written`` does, wrapped to ``width`` cells. A word wider than a line is split."""
        line = indent
        is_empty = True
        room = width - max(cell_len(indent), cell_len(hanging))
        whole = (self.written(one) for one in words.replace("\n", " ").split(" ") if one)
        for piece in (piece for one in whole for piece in pieces(one, lambda text: cell_len(text) <= room)):
            word = self.cut(piece, room)
            if not is_empty and cell_len(line) + 1 + cell_len(word) > width:
                yield line
                line, is_empty = hanging, True
            line += word if is_empty else f" {word}"
            is_empty = False
        if not is_empty:
            yield line

    @property
    @deprecated("Glyphs.clock is deprecated: diagrams name timeouts in words.")
    def clock(self) -> str:
        """Deprecated."""
        return "timeout " if self.is_ascii else "◷ "

    @property
    @deprecated("Glyphs.again is deprecated: diagrams name restarts in words.")
    def again(self) -> str:
        """Deprecated."""
        return "restart " if self.is_ascii else "↻ "

    @property
    @deprecated("Glyphs.arrow is deprecated: use written('→').")
    def arrow(self) -> str:
        """Deprecated."""
        return self.written("→")


accept_old_keywords(Glyphs, {"deed": "circle", "clock": None, "again": None, "arrow": None})
alias_attribute(Glyphs, "deed", "circle")

FINE = Glyphs("┃", "┊")
PLAIN = Glyphs("|", ".", ":", "`", "'", ".", "-", ">", "<", "x", "~", "=", "#", "o", "ok", "~", is_ascii=True)
_ASCII = str.maketrans(
    {
        "\N{NO-BREAK SPACE}": " ",
        "≤": "<=",
        "≥": ">=",
        "≠": "!=",
        "·": "-",
        "→": "->",
        "…": "~",
        "–": "-",
        "’": "'",
        "“": '"',
        "”": '"',
    }
)


@frozen
class Caption:
    """The heading of a run that is part of a report. The report states the scope, so the run does not repeat it."""

    title: str
    promise: str = ""
    is_known_limit: bool = False
    is_verbose: bool = False
    """Whether to add the whole explanation, and the messages that are still in flight."""


@frozen
class TerminalDiagram:
    """A rich renderable that draws a trace in the console's width, or in ``width`` if that is smaller."""

    trace: Trace
    width: int | None = None
    ascii_only: bool = False
    explanation: Explanation | None = None
    encoding: str = field(default="ascii", kw_only=True)
    caption: Caption | None = field(default=None, kw_only=True)

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        width = min(self.width or options.max_width, options.max_width)
        glyphs = evolve(PLAIN, encoding=self.encoding) if self.ascii_only else FINE
        yield from _Painter(self.trace, width, glyphs, self.explanation, self.caption).lines()

    def as_text(self) -> str:
        """Return the drawing without colours."""
        from rich.console import Console

        # Without these arguments, the console would detect terminals, notebooks and colour support.
        console = Console(
            width=self.width,
            file=io.StringIO(),
            no_color=True,
            force_terminal=False,
            force_jupyter=False,
            legacy_windows=False,
        )
        with console.capture() as capture:
            console.print(self)
        return capture.get()


def to_terminal(
    trace: Trace,
    width: int | None = None,
    ascii_only: bool = False,
    explanation: Explanation | None = None,
    *,
    encoding: str = "ascii",
) -> TerminalDiagram:
    """Return a rich renderable for a trace.

    Args:
        trace: the run to draw.
        width: in columns; by default that of the terminal.
        ascii_only: whether to use only ASCII characters.
        explanation: the explanation of the violation, to print below the diagram.
        encoding: with ``ascii_only``, the model's own words keep the characters that this encoding has.
    """
    return TerminalDiagram(trace, width, ascii_only, explanation, encoding=encoding)


def to_text(trace: Trace, width: int = 80, ascii_only: bool = False) -> str:
    """Return a trace as plain text without colours; the arguments are those of ``to_terminal``."""
    return to_terminal(trace, width, ascii_only).as_text()


@define
class _Line:
    """One line of the diagram: a character and a style for each terminal cell.

    A double-width character also occupies the next cell, which holds an empty string.
    """

    width: int
    cells: list[tuple[str, str]] = field(init=False)

    def __attrs_post_init__(self) -> None:
        self.cells = [(" ", "")] * self.width

    def put(self, at: int, words: str, style: str = "") -> tuple[int, int]:
        """Write text at a cell, shifted as needed to fit the line; return its start and end."""
        at = end = max(0, min(self.width - cell_len(words), at))
        for character in words:
            size = cell_len(character)
            if end + size > self.width:
                break
            if not size and end > at:  # a combining character
                before = end - 1 if self.cells[end - 1][0] else end - 2
                self.cells[before] = (self.cells[before][0] + character, style)
                continue
            self.cells[end : end + size] = [(character, style), ("", style)][:size]
            end += size
        # Erase double-width characters that were half overwritten at either end.
        if at > 0 and cell_len(self.cells[at - 1][0]) == 2:
            self.cells[at - 1] = (" ", "")
        if end < self.width and self.cells[end][0] == "":
            self.cells[end] = (" ", "")
        return at, end

    def as_text(self) -> Text:
        """Return the line as styled text."""
        text = Text(no_wrap=True, end="")
        for style, run in itertools.groupby(self.cells, key=lambda cell: cell[1]):
            text.append("".join(character for character, _ in run), style)
        return text


def _trimmed(line: Text) -> Text:
    """Return a line without trailing spaces, and with its line break."""
    line.rstrip()
    return line.append("\n")


class _Painter:
    """Paints the layout of one trace in one width."""

    def __init__(
        self,
        trace: Trace,
        width: int,
        glyphs: Glyphs,
        explanation: Explanation | None,
        caption: Caption | None,
    ) -> None:
        self.trace, self.glyphs, self.explanation = trace, glyphs, explanation
        self.caption = caption
        self.is_verbose = caption is None or caption.is_verbose
        layout = lay_out(trace)
        if not self.is_verbose:  # these take the place of the list of all messages in flight
            stopped = tuple(
                group for group in dangling_messages(trace) if group.is_late or group in layout.stopped
            )
            layout = evolve(layout, stopped=stopped, undelivered=())
        self.layout = layout
        self.places = {
            step.number: place for step in trace.steps if caption and (place := handler_place(trace, step))
        }
        self.page = max(width, 20)
        # Without any marked step, the writes of the promise's values are the best hint.
        self.highlighted = set(trace.marked or trace.blamed)
        self.is_compact = False
        times = max((cell_len(glyphs.written(time)) for time in layout.times), default=0)
        self.margin = _MARGIN + (times + 1 if times else 0)
        written = [cell_len(glyphs.written(one)) for step in trace.steps for one in step.writes]
        self.variables = min(max(*written, len(WRITES_HEADING)) + 2, self.page // 3) if written else 0
        """The width of the column of shared variables; 0 if no step writes one."""
        left, right = layout.lanes
        self.story = self.page - self.margin - self.variables - int((right - left) / _PIXELS_PER_CELL)
        """The width of the column of step descriptions; 0 if it does not fit."""
        if self.story < _MIN_STORY_WIDTH:
            self.story = 0
        self.width = self.page - self.margin - self.variables - self.story
        scale = min((right - left) / self.width, _PIXELS_PER_CELL)
        gaps = [int((b - a) / scale) for a, b in itertools.pairwise((left, *layout.columns.values(), right))]
        while sum(gaps) > self.width:  # shrink the widest gaps first
            gaps[gaps.index(max(gaps))] -= 1
        if len(gaps) > 2 and any(
            step.source for step in trace.steps
        ):  # calls need the room between lifelines
            spare = max(gaps[0] - _CODE_MARGIN, 0)
            gaps = [gaps[0] - spare, *(gap + spare // (len(gaps) - 2) for gap in gaps[1:-1]), gaps[-1]]
        self.x = dict(zip(layout.columns, itertools.accumulate(gaps), strict=False))
        self.is_diagram = bool(self.x) and all(gap >= MIN_COLUMN_GAP for gap in gaps[1:-1])
        if self.x and not any(step.mark is not None for step in trace.steps) and self._needs_more_room():
            self._make_compact()

    def _needs_more_room(self) -> bool:
        """Return whether the usual diagram would leave out changed fields, or shorten a text. Reports never use it."""
        if self.caption or any(step.edits for step in self.trace.steps):
            return True
        if self.story or not self.is_diagram:
            return False
        labels = (
            self.glyphs.written(one.message.short_label or one.message.label) for one in self.layout.routes
        )
        shown = (step for step in self.layout.shown() if not isinstance(step, range))
        lines = [line.plain for step in shown for line in self._step(step)]
        is_cut = (
            self.glyphs.ellipsis in "".join(lines) and not self.glyphs.is_ascii
        )  # "~" also draws lost messages
        return is_cut or not all(any(label in line for line in lines) for label in labels)

    def _make_compact(self) -> None:
        """Move the lifelines close together, with room for the names if possible; else prepare for a list."""
        nodes = list(self.x)
        tracks = dict.fromkeys(itertools.product(nodes, (-1, 1)), 0)
        for route in self.layout.routes:
            key = route.message.sender, route.side
            tracks[key] = max(tracks[key], min(route.track + 1, _MAX_COMPACT_TRACKS))
        least = [
            max(tracks[a, 1] + tracks[b, -1] + 3, _MIN_COMPACT_GAP) for a, b in itertools.pairwise(nodes)
        ]
        named = [
            max(gap, cell_len(self.glyphs.written(node)) + 1) for gap, node in zip(least, nodes, strict=False)
        ]
        last = 3 + (tracks[nodes[-1], 1] + 1 if tracks[nodes[-1], 1] else 0)
        room = (self.page - self.margin) * _MAX_COMPACT_SHARE
        gaps = named if sum(named) + last <= 0.75 * room else least
        self.story = self.variables = 0
        self.x = dict(zip(nodes, itertools.accumulate(gaps, initial=0), strict=True))
        self.width = sum(gaps) + last
        self.is_compact, self.is_diagram = True, self.width <= room

    def lines(self) -> Iterator[Text]:
        yield from self._header()
        if self.trace.steps or not (self.caption and self.trace.lifelines):
            yield from (
                self._compact() if self.is_compact else self._diagram() if self.is_diagram else self._list()
            )
        if self.caption and (self.is_verbose or not self.trace.steps):
            for words in describe_continuation(self.trace):
                yield from self._lines_of(words, "", "  ", " " * _MARGIN)
        if self.layout.undelivered:
            yield Text("\n", end="")
            yield from self._lines_of(" ".join(self.layout.undelivered), "dim", " " * _MARGIN, " " * _MARGIN)
        yield from self._footer()

    # Text around the diagram.

    def _lines_of(self, words: str, style: str, indent: str = "", hanging: str = "  ") -> Iterator[Text]:
        for line in self.glyphs.wrapped(words, self.page, indent, hanging):
            yield Text(f"{line}\n", style, end="")

    def _header(self) -> Iterator[Text]:
        is_bad = self.trace.is_violation
        mark, style = (self.glyphs.cross, "bold red") if is_bad else (self.glyphs.good, "bold green")
        caption = self.caption or Caption(self.trace.title)
        if caption.is_known_limit:
            mark, style = "!", "bold magenta"
        yield from self._lines_of(f"{mark} {caption.title}", style)
        yield from self._lines_of(self.trace.promise if self.is_verbose else caption.promise, "", "  ")
        for note in self.trace.notes:
            yield from self._lines_of(note, "", "  ")
        if self.is_verbose:
            yield from self._lines_of(f"{self.trace.subject} · {self.trace.summary}", "dim", "  ")
        yield Text("\n", end="")

    def _footer(self) -> Iterator[Text]:
        """Yield the explanation, with each section's heading on the left."""
        sections = self.explanation.finished_facts(self.trace) if self.explanation is not None else ()
        is_analysed = self.trace.read or self.trace.root_causes
        if self.explanation is None and is_analysed:
            sections = cause_sections(self.trace)
        facts = [
            (HEADINGS[name], [describe_cause(self.trace)] if name == "what broke it" else lines)
            for name, lines in sections
            if self.is_verbose or name in MAIN_SECTIONS
        ]
        if facts:
            yield Text("\n", end="")
        size = max((cell_len(heading) for heading, _ in facts), default=0) + 2
        for heading, texts in facts:
            hanging = "  " if len(texts) > 1 else ""
            for number, words in enumerate(texts):
                lead = f"{'' if number else self.glyphs.written(heading):<{size}}"
                for line, text in enumerate(
                    self.glyphs.wrapped(words, max(self.page - size, 20), "", hanging)
                ):
                    yield Text.assemble((" " * size if line else lead, "dim"), f"{text}\n", end="")

    def _row(self, number: int, lines: Iterator[Text]) -> Iterator[Text]:
        """Yield a step's lines with its number and time, plus loop markers and changes of the specification's state."""
        repeated = self.trace.repeated
        if repeated and number == repeated[0]:
            yield self._rule(f"loop: {format_steps(number, repeated[-1])}")
        stamp = Text(f"{number or '':>3}  ", "dim")
        if number in self.trace.marked:
            stamp = Text(f">{number:>2}".ljust(_MARGIN), "bold red")
        time = self.glyphs.written(self.layout.times[number - 1]) if number else ""
        if time:
            time += " "  # keeps it apart from the mark of a cause
        for line in self._with_variables(number, lines):
            yield _trimmed(Text.assemble((f"{time:>{self.margin - _MARGIN}}", "cyan"), stamp, line, end=""))
            stamp, time = Text(" " * _MARGIN), ""
        for group in self.layout.stopped_after(number):
            yield from self._stopped(group)
        if specified := self.trace.shadow_after(number):
            is_wrong = self.trace.is_violation and number == len(self.trace.steps)
            mark, style = (self.glyphs.cross, "bold red") if is_wrong else ("=", "cyan")
            indent = " " * self.margin
            yield from self._lines_of(f"{mark} specification: {specified}", style, indent, f"{indent}    ")
        if repeated and number == repeated[-1]:
            yield self._rule(f"back to step {repeated[0]}")

    def _stopped(self, group: Stopped) -> Iterator[Text]:
        """Yield the lines for messages that never arrive: a short arrow that ends in a cross, and their names."""
        glyphs, indent = self.glyphs, self.margin + self.story
        lanes = self._lanes(group.step + 0.5)[0] if self.is_diagram else _Line(0)
        if self.is_diagram:
            x = self.x[group.sender]
            if self.layout.side_of(group) > 0:
                lanes.put(
                    x + 1, glyphs.right_turn + glyphs.lost * (not self.is_compact) + glyphs.cross, "red"
                )
            else:
                arrow = glyphs.cross + glyphs.lost * (not self.is_compact) + glyphs.left_turn
                lanes.put(x - len(arrow), arrow, "red")
            words = f" {glyphs.written(group.text)} "
            left = x + 4 if self.layout.side_of(group) > 0 else x - 3 - cell_len(words)
            if not self.is_compact and 0 <= left <= self.width - cell_len(words):
                lanes.put(left, words, "red")
                yield _trimmed(Text.assemble(" " * indent, lanes.as_text(), end=""))
                return
        if self.is_diagram and not self.is_compact:  # the text has no room beside the arrow
            yield _trimmed(Text.assemble(" " * indent, lanes.as_text(), end=""))
            lanes, indent = _Line(0), self.margin
        for words in glyphs.wrapped(group.text, self.page - indent - lanes.width, "", "  "):
            yield _trimmed(Text.assemble(" " * indent, lanes.as_text(), (words, "red"), end=""))
            lanes = self._lanes(group.step + 0.5)[0] if lanes.width else lanes

    def _with_variables(self, number: int, lines: Iterator[Text]) -> Iterator[Text]:
        """Yield a step's lines with the shared variables that it wrote on their right; for step 0, the heading."""
        if not self.variables:
            yield from lines
            return
        blamed = self.trace.blamed_writes(number) if number in self.highlighted else ()
        writes = [
            (line, _BLAMED_STYLE if one in blamed else "" if number else "dim")
            for one in (self.trace.steps[number - 1].writes if number else [WRITES_HEADING])
            for line in self.glyphs.wrapped(one, self.variables - 2)
        ]
        for line, write in itertools.zip_longest(lines, writes):
            if line is None:
                lanes = self._lanes(number + 0.5)[0].as_text() if self.is_diagram else ""
                line = Text.assemble(" " * self.story, lanes, end="")
            line.truncate(self.page - self.margin - self.variables, pad=True)
            yield Text.assemble(line, "  ", write or "", end="")

    def _rule(self, words: str) -> Text:
        """Return a horizontal rule with a caption."""
        line = _Line(self.page)
        line.put(_MARGIN, self.glyphs.dash * (self.page - _MARGIN), "dim")
        line.put(_MARGIN + 2, f" {self.glyphs.cut(words, self.page - _MARGIN - 4)} ", "bold")
        return line.as_text().append("\n")

    # The diagram.

    def _diagram(self) -> Iterator[Text]:
        heads = [_Line(self.width), _Line(self.width)]
        for lifeline in self.trace.lifelines:
            self._centred(heads[0], lifeline.node, lifeline.node, "bold")
            self._centred(heads[1], lifeline.node, lifeline.role, "dim")
        if any(mark.row == 0 for mark in self.layout.marks):
            heads.append(self._lanes(0)[0])
        yield from self._row(0, (Text.assemble(" " * self.story, line.as_text(), end="") for line in heads))
        for step in self.layout.shown():
            if isinstance(step, range):
                yield self._rule(describe_fold(self.trace, step))
            else:
                yield from self._row(step.number, self._step(step))

    def _step(self, step: TraceStep) -> Iterator[Text]:
        """Yield the lines of a step. Lifelines and tracks continue through any extra lines of text."""
        if self.story:
            parts = (step.description, "red" if step.is_fault else ""), (step.source, _SOURCE_STYLE)
            texts = [
                (line, style) for text, style in parts for line in self.glyphs.wrapped(text, self.story - 2)
            ]
            for number, (words, style) in enumerate(texts):
                lead = words + " " * (self.story - cell_len(words))
                line, *_ = self._lanes(step.number + number / len(texts))
                yield Text.assemble((lead, style), line.as_text(), end="")
            return
        line, low, high = self._lanes(step.number)
        below, *_ = self._lanes(step.number + 0.5)
        is_beside = self._annotate(line, below, step, low, high)
        yield line.as_text()
        if not is_beside:
            yield below.as_text()
        if step.node and step.source:
            line, *_ = self._lanes(step.number + 0.5)
            words = f" {self.glyphs.cut(step.source, self.width - 2)} "
            line.put(self.x[step.node] - cell_len(words) // 2, words, _SOURCE_STYLE)
            yield line.as_text()

    def _lanes(self, row: float) -> tuple[_Line, int, int]:
        """Draw a row; return the line, and the first and last cell covered by its mark and arrow.

        A fractional ``row`` draws the space between two rows.
        """
        line, layout, glyphs = _Line(self.width), self.layout, self.glyphs
        for one in layout.segments:
            if one.first <= row < one.last:
                glyph, style = (glyphs.lifeline, _STYLES[one.tone]) if one.is_up else (glyphs.dead, "dim")
                line.put(self.x[one.node], glyph, style)
        for left, right in itertools.pairwise(layout.partition_sides):
            if left.first == right.first and left.first <= row < left.last + 1:
                line.put((self.x[left.nodes[-1]] + self.x[right.nodes[0]]) // 2, glyphs.wall, "magenta")
        for route in layout.routes:
            if route.sent < row < route.end:
                line.put(self._track(route), glyphs.track, "dim")
        for step in self.trace.steps[int(row) - 1 : int(row)]:
            if step.link and step.number == row:
                self._link(line, *(self.x[name] for name in step.link), is_cut=step.is_fault)
        marked = {mark.node: self._mark(line, mark) for mark in layout.marks if mark.row == row}
        low, high = next(iter(marked.values()), (0, 0))
        edge = high
        for route in layout.routes:
            if route.end == row:
                first, last = self._route(line, route, *marked.get(route.message.to, (0, 0)))
                low, high = min(low, first), max(high, last)
            elif (
                route.sent == row
                and route.message.sender == route.message.to
                and marked
                and high < self.width
            ):
                high = max(
                    high, line.put(edge, glyphs.dash * (self._track(route) - edge) + glyphs.own_turn)[1]
                )
        return line, low, high

    def _link(self, line: _Line, start: int, end: int, *, is_cut: bool) -> None:
        """Draw a link that is cut or heals, from the lifeline of its sender to that of its receiver."""
        glyphs, style = self.glyphs, "red" if is_cut else "magenta"
        turn = 1 if end > start else -1
        line.put(min(start, end) + 1, glyphs.lost * (abs(end - start) - 1), style)
        line.put(end - turn, glyphs.right if turn > 0 else glyphs.left, style)
        if is_cut:
            line.put(end - 4 * turn, glyphs.cross, style)

    def _max_state_width(self, node: str) -> int:
        """Return the maximum width of a node's state label that leaves room for arrows."""
        gaps = (abs(x - self.x[node]) for other, x in self.x.items() if other != node)
        return min(gaps, default=self.width // 2) - 1

    def _centred(self, line: _Line, node: str, words: str, style: str) -> tuple[int, int]:
        """Write text centred on a node's lifeline."""
        words = self.glyphs.cut(words, self._max_state_width(node))
        return line.put(self.x[node] - cell_len(words) // 2, words, style)

    def _mark(self, line: _Line, mark: Mark) -> tuple[int, int]:
        colour = "red" if mark.is_crash else _STYLES[mark.tone]
        style = f"bold reverse {colour or 'red'}" if mark.is_blamed else f"bold {colour}".strip()
        if self.is_compact:
            return line.put(
                self.x[mark.node], self.glyphs.cross if mark.is_crash else self.glyphs.circle, style
            )
        if not mark.text:
            return self._centred(line, mark.node, self.glyphs.circle, style)
        earlier = (one for one in self.layout.marks if one.node == mark.node and one.row < mark.row)
        before = [one.text for one in earlier if one.text and not one.is_crash]
        words = f"{self.glyphs.cross} {mark.text}" if mark.is_crash else mark.text
        words = self.glyphs.cut(words, self._max_state_width(mark.node) - 2, before[-1] if before else "")
        return self._centred(line, mark.node, f"[{words}]", style)

    def _track(self, route: Route) -> int:
        """Return the cell of a message's track. A message to its own sender is routed around the state labels."""
        node, room = route.message.sender, self._max_state_width(route.message.sender)
        if self.is_compact:
            track = min(route.track, _MAX_COMPACT_TRACKS - 1)
            return self.x[node] + route.side * (1 + (node == route.message.to) + track)
        if node == route.message.to:
            widest = max((cell_len(mark.text) for mark in self.layout.marks if mark.node == node), default=0)
            return self.x[node] + min(widest + 2, room) // 2 + 2 + route.track
        return self.x[node] + route.side * (1 + min(route.track, room // 3))

    def _route(self, line: _Line, route: Route, low: int, high: int) -> tuple[int, int]:
        """Draw a message that crosses over to its receiver, or is lost on the way."""
        glyphs, track = self.glyphs, self._track(route)
        style = "red" if route.is_lost else ""
        if not high:  # no mark: the network lost it, or the receiver is down
            low, high = self.x[route.message.to], self.x[route.message.to] + 1
        if route.message.sender == route.message.to:
            head = glyphs.cross if route.is_lost else glyphs.left
            words = f"{head}{glyphs.dash * (track - high - 1)}{glyphs.left_turn}"
            words += "" if self.is_compact else f" {route.label}"
            return low, line.put(high, glyphs.cut(words, self.width - high), style)[1]
        size = (low - track if route.side > 0 else track + 1 - high) - 2  # without the turn and the head
        if route.is_lost and self.trace.steps[route.end - 1].kind.effects.verb:
            size -= min(4, size // 4)
        words = "" if self.is_compact else glyphs.cut(route.label, size, route.shared_prefix)
        words = f" {words} " if words and cell_len(words) + 2 <= size else words
        dashes = (glyphs.lost if route.is_lost else glyphs.dash) * (size - cell_len(words))
        near, far = dashes[:1], dashes[1:]
        if route.side > 0:
            arrow = glyphs.right_turn + far + words + near + (glyphs.cross if route.is_lost else glyphs.right)
            line.put(track, arrow, style)
            return 0, high
        arrow = (glyphs.cross if route.is_lost else glyphs.left) + near + words + far + glyphs.left_turn
        line.put(track + 1 - cell_len(arrow), arrow, style)
        return low, self.width

    def _annotate(self, line: _Line, below: _Line, step: TraceStep, low: int, high: int) -> bool:
        """Write a step's note beside its mark, or else on the line ``below``; return whether it is beside it."""
        words, style = step.description, "italic red" if step.is_fault else "italic"
        if not high:  # a step of the network
            line.put(0, self.glyphs.rule * self.width, "magenta")
            line.put(2, f" {self.glyphs.cut(words, self.width - 6)} ", "magenta")
            return True
        if step.message is not None:
            unsent = enumerated(step.crashed_before_sending)
            words = f"before sending {unsent}" if unsent else step.note
            words = (
                f"after writing {step.mark}, {words}".rstrip(", ") if step.crashed and step.mark else words
            )
        words = self.glyphs.written(words.removeprefix(f"{step.node} "))
        size = cell_len(words) + 2
        if not words or high + size <= self.width:
            line.put(high, f" {words} " if words else "", style)
        elif size <= low:
            line.put(low - size, f" {words} ", style)
        else:
            words = self.glyphs.cut(words, self.width - 2)
            below.put(self.x[step.node or ""] - cell_len(words) // 2 - 1, f" {words} ", style)
            return False
        return True

    # The compact diagram.

    def _compact(self) -> Iterator[Text]:
        if self.is_diagram:
            yield from self._row(0, self._names())
        if roles := self.trace.initial_roles:
            start = ", ".join(f"{node} {calm(label, self.trace.initial)}" for node, label in roles.items())
            yield from self._lines_of(
                f"at the start: {start}", "dim", " " * self.margin, " " * (self.margin + 2)
            )
        for step in self.layout.shown():
            if isinstance(step, range):
                yield self._rule(describe_fold(self.trace, step))
            else:
                yield from self._row(step.number, self._compact_step(step))

    def _names(self) -> Iterator[Text]:
        """Yield the nodes' names above their lifelines: in one line if they fit, or else one below the other."""
        names = {x: self.glyphs.written(node) for node, x in self.x.items()}
        is_one_line = all(x + cell_len(names[x]) < after for x, after in itertools.pairwise(names))
        for group in [list(names)] if is_one_line else [[x] for x in names]:
            line = _Line(self.page - self.margin)
            for x in names:
                if x in group:
                    line.put(x, self.glyphs.cut(names[x], line.width - x), "bold")
                elif x < group[0]:
                    line.put(x, self.glyphs.lifeline, "dim")
            yield line.as_text()

    def _compact_step(self, step: TraceStep) -> Iterator[Text]:
        """Yield a step's sentence and its changes beside the lifelines. A change starts a new line unless it fits."""
        lanes = self.width if self.is_diagram else 0
        room = self.page - self.margin - lanes
        is_unrelated = step.number in self.trace.unrelated
        style = "red" if step.is_fault else "dim" if is_unrelated else ""
        texts = [Text(line, style) for line in self.glyphs.wrapped(self._with_fates(step), room, "", "  ")]
        blamed = (*self.trace.blamed_edits(step.number), *self.trace.blamed_writes(step.number))
        is_new = step.label and not (step.crashed or step.kind is Kind.RESTART or repeats_label(step))
        changes = [
            *step.edits,
            *step.writes,
            *([f"[{calm(step.label, self.trace.initial)}]"] if is_new else []),
        ]
        marked = _BLAMED_STYLE if step.number in self.highlighted else "cyan"
        styled = [(one, marked if one in blamed else "dim" if is_unrelated else "cyan") for one in changes]
        whole = Text(", ").join(Text(self.glyphs.written(one), style) for one, style in styled)
        if len(texts) == 1 and texts[0].cell_len + 3 + whole.cell_len <= room:
            texts[0] = Text.assemble(texts[0], "   ", whole)
        else:
            texts += [Text.assemble("    ", line) for line in self._filled(styled, room - 4)]
        for number, text in enumerate(texts):
            left = self._lanes(step.number + number / len(texts))[0].as_text() if lanes else ""
            yield Text.assemble(left, text, end="")

    def _with_fates(self, step: TraceStep) -> str:
        """Return a step's description, with a repeated delivery, the messages that vanish, and the source line."""
        remarks = []
        for message in (route.message for route in self.layout.routes if route.end == step.number):
            if message.number != step.message:
                remarks.append(
                    f"{message.short_label or message.label} to {message.to} is {message.fate.value}"
                )
            elif message.copy_of is not None:
                remarks.append("again")
        if step.number in self.places:
            file, line = self.places[step.number]
            earlier = [name for number, (name, _) in self.places.items() if number < step.number]
            remarks.append(f":{line}" if earlier[-1:] == [file] else f"{file}:{line}")
        return step.description + (f" ({'; '.join(remarks)})" if remarks else "")

    def _filled(self, items: Sequence[tuple[str, str]], room: int) -> list[Text]:
        """Return styled items as lines, separated by commas. An item is broken only if it is longer than a line."""
        lines: list[Text] = []
        is_open = False
        for number, (words, style) in enumerate(items, 1):
            parts = [Text(part, style) for part in self.glyphs.wrapped(words, room - 1, "", "  ")] or [Text()]
            if is_open and len(parts) == 1 and lines[-1].cell_len + parts[0].cell_len + 2 <= room:
                lines[-1] = Text.assemble(lines[-1], " ", parts[0])
            else:
                lines += parts
            lines[-1].append("," * (number < len(items)))
            is_open = len(parts) == 1
        return lines

    # The list of steps.

    def _list(self) -> Iterator[Text]:
        """Yield each step as a sentence, beside its node's new state or, without nodes, the changed fields."""
        changes = [" ".join(lines) for lines in self.layout.changes]
        rows = {0: ("start", ", ".join(start_values(self.trace)), "bold")} if changes else {}
        for step in self.trace.steps:
            chip = f"[{step.mark or calm(step.label, self.trace.initial)}]" if step.label else ""
            blamed = step.number in self.highlighted
            beside = changes[step.number] if changes else chip
            style = _BLAMED_STYLE if blamed and beside else "bold"
            source = f" ({step.source})" if step.source else ""
            rows[step.number] = (f"{step.description}{source}", beside, style)
        width = self.page - self.margin - self.variables
        left, right = (
            max((cell_len(self.glyphs.written(row[column])) for row in rows.values()), default=0)
            for column in (0, 1)
        )
        right = min(right, max(width // 2, width - left - 2))
        edited = (cell_len(self.glyphs.written(one)) for step in self.trace.steps for one in step.edits)
        is_stacked = bool(changes) and left > _MAX_LIST_INDENT and max(edited, default=0) >= right
        left = min(left, width - right - 2)

        def lines(story: str, beside: str, style: str, edits: Sequence[str] = ()) -> Iterator[Text]:
            if is_stacked:
                yield from (Text(line, end="") for line in self.glyphs.wrapped(story, width, "", "  "))
                for text in self._filled([(one, style) for one in edits or [beside]], width - 4):
                    yield Text.assemble("    ", text, end="")
                return
            texts = [Text(line, style) for line in self.glyphs.wrapped(beside, right)]
            if edits and len(texts) > 1:
                texts = self._filled([(one, style) for one in edits], right)
            for a, b in itertools.zip_longest(self.glyphs.wrapped(story, left), texts):
                yield Text.assemble((a or "") + " " * (left + 2 - cell_len(a or "")), b or "", end="")

        if changes:
            values = start_values(self.trace)
            yield from self._row(0, lines(*rows[0], values if len(values) > 1 else ()))
        elif self.variables:
            yield from self._row(0, iter(()))
        for shown in self.layout.shown():
            if isinstance(shown, range):
                yield self._rule(describe_fold(self.trace, shown))
            else:
                yield from self._row(shown.number, lines(*rows[shown.number], shown.edits))
