"""Draws the roles of a protocol side by side: a state machine for a role with phases, and a table for any other."""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from itertools import accumulate
from pathlib import Path
from typing import Any

from attrs import field, frozen

from everyway.counterexamples.drawing.render import save_picture
from everyway.counterexamples.roles.machines import RoleMachine, Transition
from everyway.counterexamples.wording.metrics import PAD, shorten, text_width, wrapped
from everyway.language.protocol import Tone

from . import digraph
from .canvas import Anchor, Canvas, escaped
from .frame import Frame
from .role_graph import (
    LINE_HEIGHT,
    NAME_HEIGHT,
    NAME_SIZE,
    TEXT_SIZE,
    Box,
    RoleGraph,
    describe_omitted,
    lines_of,
)
from .theme import THEMES, Theme, ThemeName, in_page_colours

_MAX_ROW_WIDTH, _MAX_CELL_WIDTH = 1450.0, 220.0
_GAP, _HEADING_HEIGHT, _HEADING_SIZE = 16.0, 56.0, 15.0
_COLUMNS = ("receives, or does", "only if", "changes", "sends")


@frozen
class RoleDiagram:
    """The state machines of a protocol's roles. A notebook shows it as a picture."""

    title: str
    machines: tuple[RoleMachine, ...] = field(repr=False)
    scope: str
    """What was searched, as text."""
    is_complete: bool
    """Whether all states were searched. If not, states and transitions may be missing."""
    _tones: Mapping[str, Tone] = field(repr=False)

    def save(self, path: str | Path, theme: ThemeName = "light") -> Path:
        """Save the picture as ``.svg``, ``.png``, ``.pdf`` or ``.gv``, and return the path."""
        return save_picture(Path(path), theme, self.to_svg, self._to_dot)

    def to_svg(self, theme: ThemeName = "light") -> str:
        """Return the picture as an SVG document."""
        canvas = Canvas(THEMES[theme])
        right, bottom = PAD, 0.0
        for panel, left, top in _place(self._panels(canvas.theme)):
            canvas.add(_moved(panel.canvas, left, top))
            right, bottom = max(right, left + panel.width), max(bottom, top + panel.height)
        frame = Frame(self.title, notes=(self.legend,), scope=self.scope, is_violation=None)
        return frame.around(canvas, right + PAD, bottom, theme)

    def _repr_svg_(self) -> str:
        return self.to_svg()

    def _for_page(self) -> dict[str, Any]:
        """Return what ``page/roles.js`` reads. The pictures use the CSS variables of the page."""
        machines = []
        for machine, panel in zip(self.machines, self._panels(THEMES["light"]), strict=True):
            title = f"The steps of the {machine.role}"
            svg = panel.canvas.page(title, title, "", panel.width, panel.height, "light")
            machines.append({"nodes": machine.nodes, "svg": in_page_colours(svg)})
        return {"machines": machines, "legend": self.legend, "scope": self.scope}

    def _panels(self, colours: Theme) -> list[_Panel]:
        return [_Panel(machine, colours, self._tones) for machine in self.machines]

    @property
    def legend(self) -> str:
        """How to read the picture."""
        steps = [step for machine in self.machines for step in machine.transitions]
        sentences = []
        if any(machine.fields for machine in self.machines):
            sentences.append("A dot marks the start. Steps read “received / sent”.")
        if any(step.source and step.source == step.target for step in steps):
            sentences.append("Those inside a state stay in it.")
        if any(step.source and step.guard for step in steps):
            sentences.append("Brackets say when an arrow is taken.")
        if any(machine.omitted for machine in self.machines):
            sentences.append("Not drawn: handlers that did nothing in this search.")
        if any(step.needs_fault for step in steps):
            meaning = "needs a fault" if self.is_complete else "seen only after a fault"
            sentences.append(f"Red italics: {meaning}.")
        if any(machine.unreached for machine in self.machines):
            sentences.append(f"Dotted: declared, but {'never reached' if self.is_complete else 'not seen'}.")
        return " ".join(sentences)

    def _to_dot(self, theme: ThemeName) -> str:
        import graphviz

        colours = THEMES[theme]
        font = {"fontname": "Helvetica", "fontcolor": colours.ink}
        graph = graphviz.Digraph("roles", graph_attr=font, node_attr=font | {"color": colours.arrow})
        graph.attr(bgcolor=colours.background, label=digraph.escaped(f"{self.title} · {self.scope}"))
        for number, machine in enumerate(self.machines):
            graph.subgraph(RoleGraph(machine).as_cluster(f"role{number}", colours))
        return str(graph.source)


class _Panel:
    """The picture of one role. Its states and steps have ``data-`` attributes, by which the run page marks them."""

    def __init__(self, machine: RoleMachine, colours: Theme, tones: Mapping[str, Tone]) -> None:
        self._machine, self._colours, self._tones = machine, colours, tones
        self._body = Canvas(colours)
        width, height = self._paint_machine() if machine.fields else self._paint_table()
        about = shorten(", ".join(machine.nodes), TEXT_SIZE, _MAX_CELL_WIDTH)
        if machine.fields:
            about += f" · field: {', '.join(machine.fields)}"
        heading_width = max(text_width(machine.role, _HEADING_SIZE, bold=True), text_width(about, TEXT_SIZE))
        self.width = max(width, heading_width) + 2 * _GAP
        omitted = (
            wrapped(describe_omitted(machine), TEXT_SIZE, self.width - 4 * _GAP) if machine.omitted else []
        )
        body_end = _HEADING_HEIGHT + height
        self.height = body_end + LINE_HEIGHT * len(omitted) + _GAP
        self.canvas = Canvas(colours)
        x, y = self.width / 2, self.height / 2
        self.canvas.rounded_box(x, y, x - 1, y - 1, 10, "none", colours.line, 1)
        self.canvas.text(_GAP, 26, machine.role, _HEADING_SIZE, anchor="start", bold=True)
        self.canvas.text(_GAP, 42, about, TEXT_SIZE, colours.soft, "start")
        self.canvas.add(_moved(self._body, x - width / 2, _HEADING_HEIGHT))
        for number, line in enumerate(omitted, 1):
            self.canvas.text(
                _GAP, body_end + 4 + LINE_HEIGHT * number, line, TEXT_SIZE, colours.soft, "start"
            )

    def _paint_machine(self) -> tuple[float, float]:
        """Paint the states and arrows, and return their width and height."""
        graph = RoleGraph(self._machine)
        placement = graph.place()
        self._body.add(f'<g transform="translate(0 {placement.height:.1f})">')
        for link, (path, head) in zip(graph.links, placement.curves, strict=True):
            colour = self._colours.fault if link.needs_fault else self._colours.arrow
            dashes = ' stroke-dasharray="5 4"' if link.needs_fault else ""
            self._body.add(f'<path d="{path}" fill="none" stroke="{colour}" stroke-width="1.3"{dashes}/>')
            if head:
                self._body.add(f'<polygon points="{head}" fill="{colour}" stroke="{colour}"/>')
        for box, (x, y) in zip(graph.boxes, placement.centres, strict=True):
            self._paint_box(box, x, y)
        self._body.add("</g>")
        return placement.width, placement.height

    def _paint_box(self, box: Box, x: float, y: float) -> None:
        canvas, colours = self._body, self._colours
        half_width, half_height = (length / 2 for length in box.size)
        top = y - half_height
        if box.kind == "start":
            canvas.add(f'<circle cx="{x:.1f}" cy="{y:.1f}" r="{half_width}" fill="{colours.arrow}"/>')
        elif box.kind == "unreached":
            canvas.add('<g stroke-dasharray="2 3">')
            canvas.rounded_box(x, y, half_width, half_height, 7, "none", colours.soft, 1.4)
            canvas.add("</g>")
            canvas.text(x, top + 18.5, box.name, NAME_SIZE, colours.soft)
        elif box.kind == "state":
            shade = colours.tones[self._tones[box.name]]
            canvas.add(f'<g data-state="{escaped(box.name)}">')
            canvas.rounded_box(x, y, half_width, half_height, 7, shade.fill, shade.edge, 1.4)
            canvas.text(x, top + 18.5, box.name, NAME_SIZE, shade.ink, bold=True)
            canvas.add("</g>")
            if box.transitions:
                canvas.line(
                    x - half_width, top + NAME_HEIGHT, x + half_width, top + NAME_HEIGHT, shade.edge, 0.6
                )
            top += NAME_HEIGHT + 3
        for step in box.transitions:
            lines = lines_of(step)
            with self._step_group(step, x - half_width, top, 2 * half_width, LINE_HEIGHT * len(lines)):
                for line in lines:
                    self._write(step, x, top, line, "middle")
                    top += LINE_HEIGHT

    def _paint_table(self) -> tuple[float, float]:
        """Paint a row for each transition, and return the width and height of the table."""
        steps = self._machine.transitions
        if not steps:
            text = "no step changes or sends anything"
            self._body.text(0, 12, text, TEXT_SIZE, self._colours.soft, "start")
            return text_width(text, TEXT_SIZE), LINE_HEIGHT
        rows = [
            [
                wrapped(", ".join(cell), TEXT_SIZE, _MAX_CELL_WIDTH)
                for cell in ((step.trigger,), (step.guard,), step.changes, step.sent)
            ]
            for step in steps
        ]
        widths = [
            2 * _GAP + max(text_width(line, TEXT_SIZE) for row in rows for line in (heading, *row[column]))
            for column, heading in enumerate(_COLUMNS)
        ]
        *lefts, width = accumulate(widths, initial=0.0)
        for left, heading in zip(lefts, _COLUMNS, strict=True):
            self._body.text(left, 12, heading, TEXT_SIZE, self._colours.soft, "start")
        top = LINE_HEIGHT + 4
        for step, row in zip(steps, rows, strict=True):
            height = LINE_HEIGHT * max(map(len, row)) + 8
            self._body.line(0, top, width, top, self._colours.line, 1)
            with self._step_group(step, -4, top, width + 4, height):
                for left, lines in zip(lefts, row, strict=True):
                    for number, line in enumerate(filter(None, lines)):
                        self._write(step, left, top + 4 + LINE_HEIGHT * number, line, "start")
            top += height
        return width, top

    @contextmanager
    def _step_group(
        self, step: Transition, left: float, top: float, width: float, height: float
    ) -> Iterator[None]:
        """Group the texts of a step with an invisible background, which the run page can colour."""
        self._body.add(
            f'<g data-source="{escaped(step.source)}" data-target="{escaped(step.target)}" '
            f'data-event="{escaped(step.event)}">'
        )
        self._body.rounded_box(
            left + width / 2, top + height / 2, width / 2, height / 2, 3, "none", "none", 1
        )
        yield
        self._body.add("</g>")

    def _write(self, step: Transition, x: float, top: float, text: str, anchor: Anchor) -> None:
        colour = self._colours.fault if step.needs_fault else self._colours.ink
        self._body.text(x, top + 12, text, TEXT_SIZE, colour, anchor, italic=step.needs_fault)


def _place(panels: Iterable[_Panel]) -> Iterator[tuple[_Panel, float, float]]:
    """Yield each panel with its left and top edge. A panel goes below the previous one if their row has the room."""
    row_top = row_bottom = top = 0.0
    left = next_column = PAD
    for panel in panels:
        if top + panel.height > row_bottom:
            left, top = next_column, row_top
        if left > PAD and left + panel.width > _MAX_ROW_WIDTH:
            left = next_column = PAD
            top = row_top = row_bottom + _GAP
        yield panel, left, top
        row_bottom = max(row_bottom, top + panel.height)
        next_column = max(next_column, left + panel.width + _GAP)
        top += panel.height + _GAP


def _moved(canvas: Canvas, x: float, y: float) -> str:
    return "\n".join([f'<g transform="translate({x:.1f} {y:.1f})">', *canvas.elements, "</g>"])
